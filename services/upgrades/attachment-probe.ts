/**
 * Samples recent messages for attachments that the database does not record, which restores by 0.3.0 and earlier could
 * leave. An uploader can also delete an attached file, so the result is a note and does not fail the check.
 */
import { decodeId, encodeUuid, SEQUENCE_MAX, splitRawIds } from '../../core/ids.ts';
import { getMediaIds } from '../../core/rules/message-media.ts';
import type { BrokerJournal } from '../../platform/broker-client/broker-queries.ts';
import type { Database } from '../../platform/database/database.ts';
import type { Plain } from '../../proto/codec.ts';
import type { Probe } from '../../proto/gen/parley/admin/v1/troubles_pb.ts';

const SHARDS_MAX = 16;
const CONVERSATIONS_MAX = 64;
const ROWS_MAX = 50;

export async function probeAttachments(
  database: Pick<Database, 'query'>,
  journal: BrokerJournal,
  shards: number,
): Promise<Partial<Plain<Probe>>> {
  const length = Math.min(shards, SHARDS_MAX);
  const ids = new Set<string>();
  const sampleShard = async (shard: number): Promise<void> => {
    const { conversations } = await journal.stored(shard, new Uint8Array());
    for (const conversation of splitRawIds(conversations).slice(0, CONVERSATIONS_MAX / length))
      for (const id of await listAttachments(journal, conversation)) ids.add(encodeUuid(id));
  };
  await Promise.all(Array.from({ length }, (_, shard) => sampleShard(shard)));
  const text = `select media_id from media where media_id = any(string_to_array($1, ',')::uuid[])`;
  const recorded = await database.query({ name: 'health_attachments', text, isRead: true }, [
    [...ids].join(),
  ]);
  if (recorded.length === ids.size) return {};
  return {
    notes: [
      `Warning: ${ids.size - recorded.length} of ${ids.size} sampled attachments have no file. Unless their uploaders deleted them, a restore lost them: see "Damage from earlier versions" in docs/operate/old-data.md.`,
    ],
  };
}

async function listAttachments(
  journal: BrokerJournal,
  conversation: Uint8Array,
): Promise<Uint8Array[]> {
  const readAfter = (through: number): ReturnType<BrokerJournal['readState']> =>
    journal.readState(conversation, { through, changesThrough: SEQUENCE_MAX });
  const head = (await readAfter(SEQUENCE_MAX - 1))?.conversation?.head ?? 0;
  const messages = (await readAfter(Math.max(0, head - ROWS_MAX)))?.messages ?? [];
  return messages
    .flatMap(({ content }) => getMediaIds(content))
    .flatMap((id) => decodeId('med', id) ?? []);
}
