/** Fetches the current state of the messages whose delayed pushes are due. */
import { toRawId } from './candidates.ts';
import {
  findListed,
  type FetchedMessage,
  type FetchedNotice,
  type NoticeFetcher,
} from './notice-fetcher.ts';
import type { Delivery, Recipient } from './push-tables.ts';
import type { Conversations } from '../../platform/broker-client/broker-queries.ts';

interface DueDelivery extends Pick<Delivery, 'conversation' | 'sequence'> {
  readonly person: Recipient | undefined;
}

export interface DueNotice {
  readonly found: FetchedNotice;
  /** Undefined if the message was deleted. */
  readonly fetched: FetchedMessage | undefined;
}

/** A delivery is absent if its query failed, and has no notice if its conversation no longer exists. */
type DueNotices<T> = (readonly [T, DueNotice | undefined])[];

export async function fetchDueNotices<T extends DueDelivery>(
  fetcher: NoticeFetcher,
  conversations: Conversations,
  due: readonly T[],
): Promise<DueNotices<T>> {
  const byShard = Map.groupBy(due, ({ conversation }) =>
    conversations.getShard(toRawId(conversation)),
  );
  const results = await Promise.all(
    [...byShard].map(([shard, deliveries]) =>
      fetchFromShard(fetcher, shard, deliveries).catch(() => []),
    ),
  );
  return results.flat();
}

async function fetchFromShard<T extends DueDelivery>(
  fetcher: NoticeFetcher,
  shard: number,
  due: readonly T[],
): Promise<DueNotices<T>> {
  const byConversation = Map.groupBy(due, ({ conversation }) => conversation);
  const questions = [...byConversation].map(([id, own]) => ({
    conversation: toRawId(id),
    after: own.reduce((min, { sequence }) => Math.min(min, sequence), Infinity) - 1,
    sinceIndex: 0,
  }));
  const results = new Map<T, DueNotice | undefined>(due.map((one) => [one, undefined]));
  for (const found of await fetcher.query(shard, questions)) {
    const own = byConversation.get(found.conversation) ?? [];
    const sequences = own.flatMap(({ person, sequence }) => (person ? sequence : []));
    const omitted = await fetcher.fetchOmitted(found, sequences).catch(() => undefined);
    for (const one of own) {
      const fetched = findListed(found, one.sequence) ?? omitted?.get(one.sequence);
      if (fetched || omitted) results.set(one, { found, fetched });
      else results.delete(one);
    }
  }
  return [...results];
}
