/** Finds the channels on this server that occupy the names of an export's channels. */
import { sameBytes } from '../../../core/bytes.ts';
import { NO_ID } from '../../../core/commands/command.ts';
import {
  decodeId,
  encodeId,
  groupConversationRaw,
  parseId,
  SEQUENCE_MAX,
} from '../../../core/ids.ts';
import type { ShardCount } from '../../../core/shard-count.ts';
import { deriveGroupRequestId } from '../row-names.ts';
import type { ChannelConflict, SourceChannel } from './contract.ts';
import type { BrokerClient } from '../../../platform/broker-client/broker-client.ts';

interface ConflictSources {
  readonly broker: Pick<BrokerClient, 'findChannels' | 'journal' | 'pages'>;
  readonly shards: ShardCount;
}

const WITHOUT_ROWS = { through: SEQUENCE_MAX - 1, changesThrough: SEQUENCE_MAX };
const PAGE = 200;

/** A channel that an earlier import of the same source created is not a conflict. */
export async function findChannelConflicts(
  { broker, shards }: ConflictSources,
  source: string,
  channels: readonly SourceChannel[],
): Promise<readonly ChannelConflict[]> {
  const conflicts: ChannelConflict[] = [];
  for (const { key, name } of channels) {
    const search = { query: name, exact: true, limit: 1 };
    const [conversationId] = await broker.findChannels(shards, search);
    if (conversationId === undefined) continue;
    const raw = parseId('cnv', conversationId, 'conversationId');
    const { conversation: channel, first = 1 } =
      (await broker.journal.readState(raw, WITHOUT_ROWS)) ?? {};
    if (channel === undefined) continue;
    const creator = decodeId('usr', channel.creatorUserId) ?? NO_ID;
    if (sameBytes(groupConversationRaw(creator, deriveGroupRequestId(source, key)), raw)) continue;
    const empty =
      channel.messageCount === 0 && !(await hasMessages(broker, raw, { ...channel, first }));
    conflicts.push({ conversationId, name: channel.name, empty });
  }
  return conflicts;
}

/** Reads the rows, because the broker's own count omits imported and silent messages. */
async function hasMessages(
  { pages }: ConflictSources['broker'],
  raw: Uint8Array,
  { epoch, first, head }: Readonly<Record<'epoch' | 'first' | 'head', number>>,
): Promise<boolean> {
  const conversationId = encodeId('cnv', raw);
  for (let sequence = Math.max(0, first - 1); sequence < head;) {
    const cursor = { epoch, sequence };
    const { rows } = await pages.rows(raw, { conversationId, cursor, limit: PAGE });
    if (rows.some(({ body }) => body?.message ?? body?.sealed)) return true;
    sequence = rows.at(-1)?.sequence ?? head;
  }
  return false;
}
