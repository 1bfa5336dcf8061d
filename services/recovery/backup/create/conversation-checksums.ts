/**
 * Computes a checksum for each of a conversation's latest messages, so that two copies can be compared. Messages that
 * have since changed are omitted, because their checksums would differ.
 */
import { createHash } from 'node:crypto';
import { ParleyError } from '../../../../core/errors.ts';
import { SEQUENCE_MAX } from '../../../../core/ids.ts';
import { getCodec, type Fields, type Plain } from '../../../../proto/codec.ts';
import type {
  ConversationSums,
  ListConversationIdsResponse,
} from '../../../../proto/gen/parley/admin/v1/backup_pb.ts';
import { ContentSchema } from '../../../../proto/gen/parley/v1/content_pb.ts';
import type { BrokerJournal } from '../../../../platform/broker-client/broker-queries.ts';

export const SUM_BYTES = 8;
export const SUMMED_AT_ONCE = 100;
const NEWEST = 50;
const CONTENT = getCodec(ContentSchema);

/** If `through` is omitted, covers the conversation up to its head. */
export async function computeChecksums(
  journal: BrokerJournal,
  conversation: Uint8Array,
  through?: number,
): Promise<Fields<ConversationSums>> {
  const above = (sequence: number): ReturnType<BrokerJournal['readState']> =>
    journal.readState(conversation, { through: sequence, changesThrough: SEQUENCE_MAX });
  const last = through ?? (await above(SEQUENCE_MAX - 1))?.conversation?.head ?? 0;
  const found = await above(Math.max(0, last - NEWEST));
  if (found?.conversation === undefined) return {};
  const { messages, conversation: shape } = found;
  const same = messages.filter((one) => one.sequence <= last && one.changeSequence <= last);
  return {
    head: shape.head,
    createTimeMs: shape.createTimeMs,
    sequences: same.map(({ sequence }) => sequence),
    sums: Buffer.concat(same.map((message) => hashMessage(message))),
    nextTimeMs: messages.find(({ sequence }) => sequence > last)?.timeMs ?? 0,
  };
}

type Message = NonNullable<Awaited<ReturnType<BrokerJournal['readState']>>>['messages'][number];

function hashMessage({ messageId, senderUserId, timeMs, deleted, content }: Message): Uint8Array {
  const hash = createHash('sha256').update(`${messageId} ${senderUserId} ${timeMs} ${deleted}`);
  if (content !== undefined) hash.update(CONTENT.encode(content));
  return hash.digest().subarray(0, SUM_BYTES);
}

export async function listIdsAfter(
  journal: BrokerJournal,
  shard: number,
  after: Uint8Array,
): Promise<Fields<ListConversationIdsResponse>> {
  const { conversations } = await journal.stored(shard, after);
  return { conversations };
}

/** Describes how the restored messages differ from the server's, or returns undefined if they match. */
export function describeDifference(
  restored: Plain<ConversationSums>,
  live: Plain<ConversationSums>,
): string | undefined {
  // The conversation has since been removed.
  if (live.head === 0) return undefined;
  const known = new Map(
    restored.sequences.map((sequence, i) => [sequence, checksumAt(restored, i)]),
  );
  const first = restored.sequences[0] ?? 0;
  const isOther = live.sequences.some(
    (sequence, i) => sequence >= first && known.get(sequence) !== checksumAt(live, i),
  );
  return isOther ? 'has different messages' : undefined;
}

function checksumAt({ sums }: Plain<ConversationSums>, i: number): string {
  return Buffer.from(sums.subarray(i * SUM_BYTES, (i + 1) * SUM_BYTES)).toString('hex');
}

export function assertBatchSize(conversations: readonly Uint8Array[]): void {
  if (conversations.length > SUMMED_AT_ONCE)
    throw new ParleyError(
      'BAD_FIELD',
      `at most ${SUMMED_AT_ONCE} conversations can be checksummed per request`,
    );
}
