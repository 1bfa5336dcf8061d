/** Fetches the current state of the messages whose delayed pushes are due. */
import { groupBy } from '../../core/chunks.ts';
import { resolveNotifyLevel } from '../../core/notification-rules.ts';
import { toRawId } from './candidates.ts';
import { findMember, type FetchedNotice, type NoticeFetcher } from './notice-fetcher.ts';
import type { Delivery, Recipient } from './push-tables.ts';
import { isThreadOnly } from './relevance.ts';
import type { Conversations } from '../../platform/broker-client/broker-queries.ts';

interface DueDelivery extends Pick<Delivery, 'user' | 'conversation' | 'sequence'> {
  readonly person: Recipient | undefined;
}

/** A delivery is absent if its query failed, and maps to undefined if its conversation no longer exists. */
type DueNotices<T> = Map<T, FetchedNotice | undefined>;

export async function fetchDueNotices<T extends DueDelivery>(
  fetcher: NoticeFetcher,
  conversations: Conversations,
  due: readonly T[],
  nowMs: number,
): Promise<DueNotices<T>> {
  const byShard = groupBy(due, ({ conversation }) => conversations.getShard(toRawId(conversation)));
  const results = await Promise.all(
    [...byShard].map(([shard, deliveries]) =>
      fetchFromShard(fetcher, shard, deliveries, nowMs).catch(() => []),
    ),
  );
  return new Map(results.flatMap((found) => [...found]));
}

async function fetchFromShard<T extends DueDelivery>(
  fetcher: NoticeFetcher,
  shard: number,
  due: readonly T[],
  nowMs: number,
): Promise<DueNotices<T>> {
  const first = new Map<string, number>();
  for (const { conversation, sequence } of due)
    first.set(conversation, Math.min(first.get(conversation) ?? Infinity, sequence));
  const answers = await fetcher.query(
    shard,
    [...first].map(([id, sequence]) => ({
      conversation: toRawId(id),
      after: sequence - 1,
      sinceIndex: 0,
    })),
  );
  const newest = new Map(answers.map((answer) => [answer.conversation, answer]));
  const found: DueNotices<T> = new Map(due.map((one) => [one, newest.get(one.conversation)]));
  const displaced = due.filter((one) => isDisplaced(one, found.get(one), nowMs));
  const questions = new Map(
    displaced.map(({ conversation, sequence }) => [
      `${conversation} ${sequence}`,
      {
        conversation: toRawId(conversation),
        after: sequence - 1,
        through: sequence,
        sinceIndex: 0,
      },
    ]),
  );
  // A 0.2.0 broker rejects `through`, so these deliveries wait until the shard's leader is upgraded.
  const exact = await fetcher.query(shard, [...questions.values()]).catch(() => undefined);
  for (const delivery of displaced) {
    const answer = exact?.find(
      ({ conversation, notice }) =>
        conversation === delivery.conversation && notice.head === delivery.sequence,
    );
    if (exact === undefined) found.delete(delivery);
    else if (answer !== undefined) found.set(delivery, answer);
  }
  return found;
}

/** Whether the notice omits the message in favor of later rows that may not notify this user. */
function isDisplaced(
  { user, sequence, person }: DueDelivery,
  found: FetchedNotice | undefined,
  nowMs: number,
): boolean {
  if (found === undefined || person === undefined) return false;
  const { kind, groupDm, messages, deleted } = found.notice;
  if (deleted.includes(sequence) || messages.some((one) => one.sequence === sequence)) return false;
  const member = findMember(found, user);
  if (member === undefined) return false;
  return (
    resolveNotifyLevel({ ...member, kind, groupDm }, person.settings.level, nowMs) === 'mentions' ||
    !messages.some((one) => one.sequence > sequence && !isThreadOnly(one))
  );
}
