/**
 * Maintains unread counts for users with push-enabled devices, so that a badge count can be summed in the database
 * instead of querying every shard. All of a new user's conversations are counted once up front. After that, the counts
 * are updated from the journal.
 */
import { groupBy } from '../../core/chunks.ts';
import { decodeUuid, encodeUuid } from '../../core/ids.ts';
import { isDirectMessage } from '../../core/notification-rules.ts';
import type { FetchedNotice, NoticeFetcher } from './notice-fetcher.ts';
import type { Ledger } from './push-ledger.ts';
import type { Recipient, UnreadCount } from './push-tables.ts';
import type { Conversations } from '../../platform/broker-client/broker-queries.ts';

const COUNTED_AT_ONCE = 64;
const WAITING_MAX = 10_000;
/**
 * The maximum number of new users whose counts we wait for, so that their first notification includes a badge. If there
 * are more, the badge is sent later.
 */
const WAITED_FOR_MAX = 4;
const UNCOUNTED_MAX = 100_000;
const NO_ROWS = Number.MAX_SAFE_INTEGER;

export class UnreadCounts {
  readonly #tables: Ledger;
  readonly #conversations: Conversations;
  readonly #notices: NoticeFetcher;
  /** New users waiting to be counted. */
  readonly #pending = new Set<string>();
  #counting: Promise<void> | undefined;
  /** Users without a push device whose counts are already marked stale in the database. */
  readonly #staleUsers = new Set<string>();
  #isAllStale = false;

  constructor(tables: Ledger, conversations: Conversations, notices: NoticeFetcher) {
    this.#tables = tables;
    this.#conversations = conversations;
    this.#notices = notices;
  }

  /** Returns the changed counts, which the caller stores together with the round's deliveries. */
  async handleChanges(
    found: readonly FetchedNotice[],
    users: ReadonlyMap<string, Recipient>,
  ): Promise<readonly UnreadCount[]> {
    const counts = extractCounts(found);
    await this.#markStale(counts.map(({ user }) => user).filter((user) => !users.has(user)));
    this.#isAllStale = false;
    for (const { conversation, notice } of found)
      if (notice.whole)
        await this.#tables.left(
          conversation,
          notice.members.map(({ user }) => encodeUuid(user)),
        );
    for (const { user, isCounted } of users.values()) {
      this.#staleUsers.delete(user);
      if (!isCounted && this.#pending.size < WAITING_MAX) this.#pending.add(user);
    }
    if (this.#pending.size > 0)
      this.#counting ??= this.#countPending().finally(() => {
        this.#counting = undefined;
      });
    if (this.#pending.size <= WAITED_FOR_MAX) await this.#counting;
    return counts.filter(({ user }) => users.has(user));
  }

  /** Marks all counts as stale. Called when there are no push-enabled devices, in which case nothing is being counted. */
  async markAllStale(): Promise<void> {
    if (this.#isAllStale) return;
    await this.#tables.uncount();
    this.#isAllStale = true;
  }

  /** Marks these users' counts as stale, so that they are recounted if the users register a device again. */
  async #markStale(users: readonly string[]): Promise<void> {
    const fresh = [...new Set(users)].filter((user) => !this.#staleUsers.has(user));
    if (fresh.length === 0) return;
    await this.#tables.uncount(fresh);
    if (this.#staleUsers.size > UNCOUNTED_MAX) this.#staleUsers.clear();
    for (const user of fresh) this.#staleUsers.add(user);
  }

  /** Never rejects. Users who could not be counted are retried on the next message. */
  async #countPending(): Promise<void> {
    while (this.#pending.size > 0) {
      const users = [...this.#pending].slice(0, COUNTED_AT_ONCE);
      const counts = new Map<string, readonly UnreadCount[]>();
      await Promise.all(
        users.map(async (user) => {
          const all = await this.#fetchCounts(user).catch(() => undefined);
          if (all !== undefined) counts.set(user, all);
        }),
      );
      await this.#tables
        .storeCounts([...counts.values()].flat())
        .then(() => this.#tables.counted([...counts.keys()]))
        .catch(() => undefined);
      for (const user of users) this.#pending.delete(user);
    }
  }

  async #fetchCounts(user: string): Promise<readonly UnreadCount[]> {
    const raw = decodeUuid(user) ?? new Uint8Array(16);
    const open = await this.#conversations.listConversations(raw);
    const byShard = groupBy(open, (id) => this.#conversations.getShard(id));
    const requests = [...byShard].map(([shard, conversations]) => {
      const questions = conversations.map((conversation) => ({
        conversation,
        after: NO_ROWS,
        sinceIndex: -1,
      }));
      return this.#notices.query(shard, questions, raw);
    });
    return extractCounts((await Promise.all(requests)).flat());
  }
}

function toStoredLevel(
  { notify, notifyOverride }: FetchedNotice['notice']['members'][number],
  notice: FetchedNotice['notice'],
): string {
  if (notify === 'mentions' || notify === 'none') return notify;
  if (notifyOverride) return 'always';
  return isDirectMessage(notice) ? 'direct' : 'all';
}

function extractCounts(found: readonly FetchedNotice[]): readonly UnreadCount[] {
  return found.flatMap(({ conversation, notice, epoch, index }) =>
    notice.members.map((member) => ({
      user: encodeUuid(member.user),
      conversation,
      unread: member.unreadCount,
      mentions: member.mentionCount,
      notify: toStoredLevel(member, notice),
      muteUntilMs: member.muteUntilMs,
      epoch,
      position: index,
    })),
  );
}
