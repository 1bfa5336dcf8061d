/** Collects the members and messages that one round decides: new changes, due waits and claimed rows. */
import type { Clock } from '../../core/clock.ts';
import { encodeId, encodeUuid } from '../../core/ids.ts';
import { findMention } from '../../core/notification-rules.ts';
import type { Conversations } from '../../platform/broker-client/broker-queries.ts';
import { getSenderUuid, type Addressed, type Candidate } from './candidates.ts';
import { ACK_WAIT_MS } from './decision.ts';
import { fetchDueNotices } from './due-notices.ts';
import type { MemberUpdate } from './member-update.ts';
import {
  findMember,
  type FetchedMessage,
  type FetchedNotice,
  type NoticeFetcher,
} from './notice-fetcher.ts';
import type { Outbox } from './outbox.ts';
import { SUPERSEDED, type Ledger } from './push-tables.ts';
import { getReadMarker, isThreadOnly } from './relevance.ts';
import { getMemberKey, type Member, type UnreadStore } from './unread-store.ts';
import type { Wait, WaitingMember, Waits } from './waits.ts';

interface RoundDependencies {
  readonly tables: Ledger;
  readonly unread: UnreadStore;
  readonly conversations: Conversations;
  readonly notices: NoticeFetcher;
  readonly waits: Waits;
  readonly outbox: Outbox;
  readonly clock: Clock;
}

export class Round {
  readonly updates: Map<string, MemberUpdate> = new Map();
  readonly startedMs: number;
  readonly #deps: RoundDependencies;

  constructor(deps: RoundDependencies) {
    this.#deps = deps;
    this.startedMs = deps.clock.monotonicMs();
  }

  /** Safe to repeat after a failed round, which adds waits but removes none. */
  async addChanges(found: FetchedNotice, since: number): Promise<void> {
    const { conversation, notice } = found;
    const nowMs = this.#deps.clock.nowMs();
    const countWait = {
      sequence: notice.head,
      timeMs: nowMs,
      since,
      dueMs: nowMs + ACK_WAIT_MS,
      devices: [],
    };
    const addWait = (one: FetchedMessage): FetchedMessage & { wait: Wait; sender: string } => {
      const { sequence, timeMs } = one.message;
      const dueMs = Math.min(timeMs, nowMs) + ACK_WAIT_MS;
      return {
        ...one,
        wait: { sequence, timeMs, since, dueMs },
        sender: getSenderUuid(one.message),
      };
    };
    const messages = notice.messages.map((message) => addWait({ found, message }));
    const { waits, unread } = this.#deps;
    for (const member of notice.members) {
      const key = { user: encodeUuid(member.user), conversation };
      const known = waits.get(key);
      const omitted = found.omitted?.get(key.user);
      const fresh = (omitted ? [addWait(omitted), ...messages] : messages).filter(
        ({ message, sender }) =>
          sender !== key.user &&
          message.sequence > getReadMarker(notice, message, member) &&
          !known.some((one) => one.sequence === message.sequence && one.devices?.length !== 0),
      );
      const mayWait =
        member.hasRoute &&
        fresh.length <= waits.room &&
        !fresh.some(({ message }) => isMentioned(message, member));
      if (mayWait && fresh.length > 0) waits.set(key, [...known, ...fresh.map(({ wait }) => wait)]);
      const all = waits.get(key);
      const unreadWaits = all.filter((one) => one.sequence > member.readThrough);
      const hasNews = unreadWaits.length < all.length || notice.deleted.length > 0;
      // The end of the first wait brings the member's state up to date.
      if (mayWait && !hasNews && all.some(({ devices }) => devices === undefined)) continue;
      const update = this.#addMember(key, found);
      Object.assign(update, { waits: unreadWaits, countWait, since });
      if (!mayWait) update.messages.push(...fresh);
    }
    const stored = notice.whole ? await unread.listUsers?.(conversation) : undefined;
    for (const user of new Set([...notice.left.map((raw) => encodeUuid(raw)), ...(stored ?? [])]))
      if (findMember(found, user) === undefined) this.#addMember({ user, conversation }, found);
  }

  /** Fetches the messages again, because the journal may lag behind the read markers. */
  async addDue(members: readonly WaitingMember[]): Promise<void> {
    const { tables, notices, conversations, outbox, clock } = this.#deps;
    const due = members.flatMap(({ user, conversation, waits }) => {
      const left = this.updates.get(getMemberKey({ user, conversation }))?.waits ?? waits;
      const isDue = left.some(({ dueMs }) => dueMs <= clock.nowMs());
      return isDue
        ? left.map((wait) => ({ user, conversation, sequence: wait.sequence, wait }))
        : [];
    });
    if (due.length === 0) return;
    const people = await tables.people([...new Set(due.map(({ user }) => user))]);
    const requests = due.map((one) => ({ ...one, person: people.get(one.user) }));
    for (const [request, found] of await fetchDueNotices(
      notices,
      conversations,
      requests,
      clock.nowMs(),
    )) {
      const { user, conversation, sequence, wait, person } = request;
      if (found === undefined) {
        this.#deps.waits.set(request, []);
        continue;
      }
      const update = this.#addMember(request, found);
      Object.assign(update, {
        person,
        countWait: undefined,
        waits: update.waits.filter((one) => one !== wait),
      });
      update.since = Math.min(wait.since, update.since ?? Infinity);
      const message = findMessage(found, request);
      if (!Array.isArray(message)) update.messages.push({ found, message, wait });
      else
        for (const device of wait.devices ?? person?.targets.map((one) => one.device) ?? [])
          outbox.finish(
            { device, conversation, sequence, kind: 'message', user, timeMs: wait.timeMs },
            ...message,
          );
    }
  }

  /** If a shard has no leader, its deliveries become due again when their claim expires. */
  async addClaimed(claimed: readonly Addressed[]): Promise<void> {
    const { notices, conversations, outbox, clock } = this.#deps;
    const requests = claimed.map((one) => ({ ...one.delivery, ...one }));
    for (const [{ delivery, person }, found] of await fetchDueNotices(
      notices,
      conversations,
      requests,
      clock.nowMs(),
    )) {
      const message = findMessage(found, delivery);
      if (Array.isArray(message)) outbox.finish(delivery, ...message);
      else if (found !== undefined) {
        const update = this.#addMember(delivery, found);
        update.person = person;
        update.messages.push({ found, message, claimed: delivery });
      }
    }
  }

  #addMember({ user, conversation }: Member, found: FetchedNotice): MemberUpdate {
    const key = getMemberKey({ user, conversation });
    const current = { found, member: findMember(found, user) };
    const update: MemberUpdate = this.updates.get(key) ?? {
      ...{ user, conversation, ...current, messages: [], deleted: [], shown: {} },
      ...{ countWait: undefined, waits: this.#deps.waits.get({ user, conversation }) },
    };
    if (found.index >= update.found.index) Object.assign(update, current);
    const { deleted } = found.notice;
    update.deleted =
      update.deleted.length === 0 ? deleted : [...new Set([...update.deleted, ...deleted])];
    this.updates.set(key, update);
    return update;
  }
}

/** Keywords do not count, because they are stored with the account. */
function isMentioned(message: Candidate['message'], { user }: Candidate['member']): boolean {
  const text = message.content?.message?.text;
  if (text === undefined || text.entities.length === 0) return false;
  return findMention(text, encodeId('usr', user), [], isThreadOnly(message)) !== undefined;
}

/** Returns the message, or the outcome of its deliveries if it can no longer be sent. */
function findMessage(
  found: FetchedNotice | undefined,
  { user, sequence }: { readonly user: string; readonly sequence: number },
): Candidate['message'] | ['dropped' | 'joined', string] {
  if (found === undefined || findMember(found, user) === undefined)
    return ['dropped', 'the user is no longer a member'];
  const { messages, deleted } = found.notice;
  const isOlder = sequence < (messages.at(-1)?.sequence ?? 0) && !deleted.includes(sequence);
  return (
    messages.find((one) => one.sequence === sequence) ??
    (isOlder ? ['joined', SUPERSEDED] : ['dropped', 'the message was deleted'])
  );
}
