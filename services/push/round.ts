/** Collects the members and messages that one round decides: new changes, due waits and claimed rows. */
import type { Clock } from '../../core/clock.ts';
import { encodeId, encodeUuid } from '../../core/ids.ts';
import { getMentionText } from '../../core/portable/messages/mention-entities.ts';
import { findMention, isReadOnScreen } from '../../core/portable/messages/notification-rules.ts';
import { isThreadOnly } from '../../core/portable/messages/thread-only.ts';
import type { Conversations } from '../../platform/broker-client/broker-queries.ts';
import { getSenderUuid, type Addressed, type Candidate } from './candidates.ts';
import { ACK_WAIT_MS } from './decision.ts';
import { fetchDueNotices, type DueNotice } from './due-notices.ts';
import type { MemberUpdate } from './member-update.ts';
import {
  findMember,
  NOTICE_ROWS,
  type FetchedMessage,
  type FetchedNotice,
  type NoticeFetcher,
} from './notice-fetcher.ts';
import type { Outbox } from './outbox.ts';
import type { Ledger } from './push-tables.ts';
import { isUnread } from './relevance.ts';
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

export const DELETED = 'the message was deleted';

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
        wait: { sequence, timeMs, since, dueMs, isThreadOnly: isThreadOnly(one.message.content) },
        sender: getSenderUuid(one.message),
      };
    };
    const messages = notice.messages.map((message) => addWait({ found, message }));
    const { waits, unread } = this.#deps;
    // The notice of a long range may not list every deletion.
    const needsRecheck = notice.head - (found.after ?? Infinity) > NOTICE_ROWS;
    for (const member of notice.members) {
      const key = { user: encodeUuid(member.user), conversation };
      const known = waits.get(key);
      const omitted = found.omitted?.get(key.user);
      const fresh = (omitted ? [...omitted.map(addWait), ...messages] : messages).filter(
        ({ found: page, message, sender }) =>
          sender !== key.user &&
          isUnread(page.notice, message, member) &&
          !known.some((one) => one.sequence === message.sequence && one.devices?.length !== 0),
      );
      const mayWait =
        member.hasRoute &&
        fresh.length <= waits.room &&
        !fresh.some(({ message }) => isMentioned(message, member));
      if (mayWait && fresh.length > 0) waits.set(key, [...known, ...fresh.map(({ wait }) => wait)]);
      const all = waits.get(key);
      const unreadWaits = all.filter(
        (one) =>
          one.isRecheck ||
          !isReadOnScreen(one.sequence, one.isThreadOnly === true, {
            timeline: member.readThrough,
          }),
      );
      const hasNews = unreadWaits.length < all.length || notice.deleted.length > 0 || needsRecheck;
      // The end of the first wait brings the member's state up to date.
      if (mayWait && !hasNews && all.some(({ devices }) => devices === undefined)) continue;
      const update = this.#addMember(key, found);
      Object.assign(update, { waits: unreadWaits, countWait, since, needsRecheck });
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
    for (const [request, current] of await fetchDueNotices(notices, conversations, requests)) {
      const { user, conversation, sequence, wait, person } = request;
      if (current === undefined) {
        this.#deps.waits.set(request, []);
        continue;
      }
      const update = this.#addMember(request, current.found);
      update.needsRecheck ||= wait.isRecheck === true;
      Object.assign(update, {
        person,
        countWait: undefined,
        waits: update.waits.filter((one) => one !== wait),
      });
      update.since = Math.min(wait.since, update.since ?? Infinity);
      const fetched = findMessage(current, request);
      if (typeof fetched !== 'string') update.messages.push({ ...fetched, wait });
      else
        for (const device of wait.devices ?? person?.targets.map((one) => one.device) ?? [])
          outbox.finish(
            { device, conversation, sequence, kind: 'message', user, timeMs: wait.timeMs },
            'dropped',
            fetched,
          );
    }
  }

  /** If a shard has no leader, its deliveries become due again when their claim expires. */
  async addClaimed(claimed: readonly Addressed[]): Promise<void> {
    const { notices, conversations, outbox } = this.#deps;
    const requests = claimed.map((one) => ({ ...one.delivery, ...one }));
    const due = await fetchDueNotices(notices, conversations, requests);
    for (const [{ delivery, person }, current] of due) {
      const fetched = findMessage(current, delivery);
      if (typeof fetched === 'string' && fetched !== DELETED)
        outbox.finish(delivery, 'dropped', fetched);
      else if (current !== undefined) {
        const update = this.#addMember(delivery, current.found);
        update.person = person;
        if (typeof fetched !== 'string') update.messages.push({ ...fetched, claimed: delivery });
        else {
          update.deletedRetries.push(delivery);
          update.deleted = [...update.deleted, delivery.sequence];
        }
      }
    }
  }

  #addMember({ user, conversation }: Member, found: FetchedNotice): MemberUpdate {
    const key = getMemberKey({ user, conversation });
    const current = { found, member: findMember(found, user) };
    const update: MemberUpdate = this.updates.get(key) ?? {
      ...{ user, conversation, ...current, messages: [], deleted: [], shown: {}, extras: [] },
      ...{ superseded: {}, deletedRetries: [] },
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
  const text = getMentionText(message.content);
  if (!text.entities?.length) return false;
  return findMention(text, encodeId('usr', user), [], isThreadOnly(message.content)) !== undefined;
}

/** Returns the message, or the reason why it can no longer be sent. */
function findMessage(current: DueNotice | undefined, { user }: Member): FetchedMessage | string {
  if (current === undefined || findMember(current.found, user) === undefined)
    return 'the user is no longer a member';
  return current.fetched ?? DELETED;
}
