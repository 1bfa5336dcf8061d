/** Determines what has become of the messages in members' states: their displayed notifications and their extras. */
import type { Clock } from '../../core/clock.ts';
import { isReadOnScreen } from '../../core/portable/messages/notification-rules.ts';
import { toRawId } from './candidates.ts';
import { getNotified, type MemberUpdate } from './member-update.ts';
import type { FetchedMessage, NoticeFetcher } from './notice-fetcher.ts';
import { getRelevance, getThreadPosition, isReadable, isUnread } from './relevance.ts';

/** One conversation's fetched messages. A message that no longer exists maps to undefined. */
type Fetched = Map<number, FetchedMessage | undefined>;

export class NotifiedStatus {
  readonly #notices: NoticeFetcher;
  readonly #clock: Clock;
  readonly #fetched = new Map<MemberUpdate, Fetched>();

  constructor(notices: NoticeFetcher, clock: Clock) {
    this.#notices = notices;
    this.#clock = clock;
  }

  /** A fetched reply has every member's thread marker, so a conversation's members share the queries. */
  async load(updates: readonly MemberUpdate[]): Promise<void> {
    const groups = Map.groupBy(updates.filter(needsFetch), ({ conversation }) => conversation);
    await Promise.all(
      [...groups].map(([id, own]) =>
        this.#fetch(id, own).catch((thrown: unknown) => this.#retryLater(own, thrown)),
      ),
    );
  }

  /** `gone` means that the member can no longer read the message. */
  get(update: MemberUpdate, sequence: number): 'unread' | 'read' | 'gone' {
    const { member, deleted, extras } = update;
    if (!member || !isReadable(member, sequence) || deleted.includes(sequence)) return 'gone';
    const fetched = this.#fetched.get(update);
    const current = fetched?.get(sequence);
    if (current) return isUnread(current.found.notice, current.message, member) ? 'unread' : 'read';
    if (fetched?.has(sequence)) return 'gone';
    const { root = 0, isThreadOnly = false } =
      extras.find((one) => one.sequence === sequence) ?? {};
    const markers = {
      timeline: member.readThrough,
      thread: this.#getThread(update, root)?.readThrough,
    };
    return isReadOnScreen(sequence, isThreadOnly && isReadable(member, root), markers)
      ? 'read'
      : 'unread';
  }

  /** An unfollow or an edit can end this too. */
  isStillExtra(update: MemberUpdate, sequence: number): boolean {
    const { member, person } = update;
    if (!member || !person || this.get(update, sequence) !== 'unread') return false;
    const current = this.#fetched.get(update)?.get(sequence);
    if (current === undefined) return true;
    const audience = { member, settings: person.settings, isOnline: true };
    const relevance = getRelevance(
      current.found.notice,
      current.message,
      audience,
      this.#clock.nowMs(),
    );
    return relevance.isAddressed && !relevance.isCountedMention;
  }

  /** The newest reply in a followed thread reveals the status of the others, so the second query is usually empty. */
  async #fetch(conversation: string, updates: readonly MemberUpdate[]): Promise<void> {
    const fetched: Fetched = new Map();
    for (const update of updates) this.#fetched.set(update, fetched);
    const fetchUnread = async (select: (update: MemberUpdate) => number[]): Promise<void> => {
      const sequences = updates.flatMap((update) =>
        select(update).filter((one) => !fetched.has(one) && this.get(update, one) === 'unread'),
      );
      const messages = await this.#notices.fetchMessages(toRawId(conversation), sequences);
      for (const one of sequences) fetched.set(one, messages.get(one));
    };
    await fetchUnread(({ shown, extras }) => [
      ...Object.values(shown).flat(),
      ...new Map(extras.map(({ root, sequence }) => [root, sequence])).values(),
    ]);
    await fetchUnread((update) =>
      update.extras
        .filter(({ root }) => update.needsRecheck || !this.#getThread(update, root)?.isFollowing)
        .map(({ sequence }) => sequence),
    );
  }

  #getThread(update: MemberUpdate, root: number): ReturnType<typeof getThreadPosition> | undefined {
    const [{ member }, fetched] = [update, this.#fetched.get(update)];
    if (root === 0 || !member || !fetched) return undefined;
    const newest = update.extras.findLast((one) => one.root === root && fetched.get(one.sequence));
    const notice = newest && fetched.get(newest.sequence)?.found.notice;
    return notice && getThreadPosition(notice, root, member.user);
  }

  /** An unavailable shard must not delay other notifications, so a wait repeats the check. */
  #retryLater(updates: readonly MemberUpdate[], thrown: unknown): void {
    const timeMs = this.#clock.nowMs();
    for (const update of updates) {
      const { since, found, waits } = update;
      // A claimed row has no journal position to hold, so its claim must expire instead.
      if (since === undefined) throw thrown;
      const sequence = found.notice.head;
      update.waits = [
        ...waits,
        { sequence, timeMs, since, dueMs: timeMs, devices: [], isRecheck: true },
      ];
    }
  }
}

function needsFetch(update: MemberUpdate): boolean {
  const { member, deleted, needsRecheck } = update;
  const { shown, extras } = getNotified(update);
  const displayed = Object.values(shown).flat();
  if (member === undefined || (displayed.length === 0 && !extras)) return false;
  const mayRestore = extras !== undefined && displayed.some((one) => deleted.includes(one));
  return member.mayHaveReadThread || needsRecheck === true || mayRestore;
}
