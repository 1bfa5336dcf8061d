/**
 * Sends push notifications. The worker follows the journals as a consumer (services/consumers). For each changed
 * conversation, it fetches the new messages and read markers, makes a decision per device, and writes the decision to
 * the ledger before sending anything. Pending ledger entries are re-evaluated when they are due.
 *
 * Invariants:
 * - A position advances only when everything before it is in the ledger.
 * - A message has one ledger entry per device, and only the worker that wrote the entry sends it.
 * - A device is only notified of messages that were unread when the broker was last queried.
 */
import type { Clock, Random, Timers } from '../../core/clock.ts';
import { toParleyError } from '../../core/errors.ts';
import { encodeId, encodeUuid } from '../../core/ids.ts';
import type { Logger, Metered, MetricSample } from '../../core/observe.ts';
import type { Consumer, Journal, Positions, ShardChanges } from '../consumers/contract.ts';
import { JournalFollower } from '../consumers/journal-follower.ts';
import type { KeyWrap } from '../identity/ports.ts';
import type {
  Conversations,
  LivePeople,
  People,
  PushAnswer,
  PushMessage,
  PushTarget,
} from './contract.ts';
import {
  candidatesOf,
  joinedWith,
  newestOfEach,
  rawOf,
  senderOf,
  type Candidate,
  type Judged,
} from './candidates.ts';
import { decide, levelOf } from './decision.ts';
import { FoundNotices, type FoundNotice } from './found-notices.ts';
import { isMentioned, messageOf, readOf } from './wording.ts';
import { openNotice, TEST_MESSAGE } from './notice-text.ts';
import { PushDelays } from './push-delays.ts';
import {
  keyOf,
  type Claimed,
  type Delivery,
  type DeliveryWrite,
  type Ledger,
  type Person,
} from './push-tables.ts';
import { QuietClock } from './quiet.ts';
import { Retractions } from './retractions.ts';
import type { Sender } from './sender.ts';
import { Settlements } from './settlements.ts';
import { UnreadCounts } from './unread-counts.ts';

interface PushWorkerParts {
  readonly journal: Journal;
  readonly positions: Positions;
  readonly conversations: Conversations;
  readonly tables: Ledger;
  readonly people: People;
  readonly live: LivePeople;
  readonly sender: Sender;
  readonly keyWrap: KeyWrap;
  /** The UUID of a canary device that receives one notification per minute, or '' if there is none. */
  readonly canary: string;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly log: Logger;
}

/** Poll intervals: while users are sending messages, while idle, and while no user has a push device. */
const LOOK_MS = 50;
const IDLE_LOOK_MS = 250;
const NO_TARGETS_LOOK_MS = 1_000;
const BUSY_MS = 10_000;
/** Slightly less than two idle poll intervals, so that the check runs on every second poll. */
const DUE_MS = 490;
const DUE_AT_ONCE = 256;
/** Longer than the provider timeout. If this worker dies, another worker sends the notification after this time. */
const CLAIM_MS = 15_000;
const RETRY_MS = 5_000;
const RETRY_MS_MAX = 600_000;
const GIVEN_UP_MS = 24 * 3600 * 1000;
const PRUNE_MS = 3_600_000;
const CANARY_MS = 60_000;
const NOBODY: ReadonlySet<number> = new Set();

export class PushWorker implements Consumer, Metered {
  readonly begins = 'new';
  readonly replaysShortJournal = true;
  readonly #parts: PushWorkerParts;
  readonly #follower: JournalFollower;
  readonly #notices: FoundNotices;
  readonly #counts: UnreadCounts;
  readonly #settlements: Settlements;
  readonly #quiet = new QuietClock();
  readonly #delays = new PushDelays();
  readonly #retractions: Retractions;
  #sent: Promise<void> = Promise.resolve();
  #hasTargets = false;
  #lookedMs = -Infinity;
  #changedMs = -Infinity;
  #prunedMs = -Infinity;
  #canaryMs = -Infinity;

  constructor(parts: PushWorkerParts) {
    const { journal, positions, conversations, tables, clock, timers, log } = parts;
    this.#parts = parts;
    this.#notices = new FoundNotices(conversations, timers);
    this.#counts = new UnreadCounts(tables, conversations, this.#notices);
    this.#retractions = new Retractions({
      ...{ tables, clock, log, live: parts.live },
      sending: (nowMs) => this.#sending(nowMs),
      deliver: (delivery, target, message) => void this.#deliver(delivery, target, message, 0),
    });
    this.#settlements = new Settlements(tables, timers, log, (taken) =>
      this.#retractions.taken(taken),
    );
    this.#follower = new JournalFollower({
      name: 'sending push notifications',
      journal,
      positions,
      consumer: this,
      clock,
      timers,
      log,
    });
  }

  start(): void {
    this.#follower.start();
  }

  /** Aborts in-flight deliveries, which are already recorded in the ledger. */
  async stop(): Promise<void> {
    await this.#follower.stop();
    await this.#sent;
    this.#retractions.clear();
    await this.#parts.sender.stop();
    await this.#settlements.stop();
  }

  metrics(): readonly MetricSample[] {
    return [...this.#parts.sender.metrics(), ...this.#delays.metrics()];
  }

  // ---- Consumer interface

  async take(changes: readonly ShardChanges[]): Promise<ReadonlySet<number>> {
    const { tables, clock } = this.#parts;
    // Check after reading the changes, so that a newly registered device receives every message sent after its
    // registration.
    this.#hasTargets = await tables.hasTargets();
    if (!this.#hasTargets) {
      await this.#counts.missed();
      return NOBODY;
    }
    this.#changedMs = clock.monotonicMs();
    const failed = new Set<number>();
    const asked = changes.map((change) =>
      this.#notices.changed(change).catch((thrown: unknown) => {
        failed.add(change.shard);
        this.#parts.log.debug('cannot process a shard’s changes for push notifications', {
          shard: change.shard,
          cause: toParleyError(thrown).message,
        });
        return [];
      }),
    );
    const found = (await Promise.all(asked)).flat();
    await this.#tell(found);
    this.#notices.passed(found);
    return failed;
  }

  async rested(_isComplete: boolean, beganMs: number): Promise<number> {
    const { tables, clock } = this.#parts;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#lookedMs >= DUE_MS) {
      this.#lookedMs = nowMs;
      this.#hasTargets = await tables.hasTargets();
      if (this.#hasTargets) await this.#due(nowMs);
    }
    if (nowMs - this.#prunedMs >= PRUNE_MS) {
      this.#prunedMs = nowMs;
      await tables.prune();
    }
    if (!this.#hasTargets) return NO_TARGETS_LOOK_MS;
    const spentMs = clock.nowMs() - beganMs;
    const restMs = nowMs - this.#changedMs < BUSY_MS ? LOOK_MS : IDLE_LOOK_MS;
    return Math.max(1, restMs - Math.max(0, spentMs));
  }

  isVoid(): Promise<void> {
    this.#retractions.clear();
    return this.#parts.tables.forgetMessages();
  }

  // ---- New messages

  async #tell(found: readonly FoundNotice[]): Promise<void> {
    const { tables } = this.#parts;
    const users = found.flatMap(({ notice }) => notice.members.map(({ user }) => encodeUuid(user)));
    const people = await tables.people([...new Set(users)]);
    await this.#counts.changed(found, people);
    if (people.size === 0) return;
    const judged = await this.#judge(found.flatMap((one) => candidatesOf(one, people)));
    const writes = judged.map((one) => this.#writeOf(one));
    const own = await tables.add(joinedWith(writes));
    const sent = judged.filter(
      ({ decision, delivery }) => decision.is === 'push' && own.has(keyOf(delivery)),
    );
    await this.#sendNext(newestOfEach(sent));
    await this.#retractions.changed(found, people);
  }

  // ---- Due deliveries

  async #due(nowMs: number): Promise<void> {
    const { tables, canary } = this.#parts;
    if (canary !== '' && nowMs - this.#canaryMs >= CANARY_MS) {
      this.#canaryMs = nowMs;
      await tables.addTest(canary, Math.floor(this.#parts.clock.nowMs() / CANARY_MS));
    }
    const claimed = await tables.claim(DUE_AT_ONCE, CLAIM_MS);
    if (claimed.length === 0) return;
    const people = await tables.people([...new Set(claimed.map(({ user }) => user))]);
    const messages: (Claimed & { readonly person: Person; readonly target: PushTarget })[] = [];
    for (const one of claimed) {
      const person = people.get(one.user);
      const target = person?.targets.find(({ device }) => device === one.device);
      if (person === undefined || target === undefined)
        this.#over(one, 'dropped', 'the device is signed out or has notifications turned off');
      else if (one.kind === 'message') messages.push({ ...one, person, target });
      else {
        const message = this.#otherMessage(one, person);
        if (message === undefined) this.#over(one, 'dropped', 'nothing left to send');
        else void this.#deliver(one, target, message, one.tries);
      }
    }
    const tries = new Map(messages.map((one) => [keyOf(one), one.tries]));
    const judged = await this.#judge(await this.#asTheyStand(messages));
    const due = newestOfEach(judged.filter(({ decision }) => decision.is === 'push'));
    const going = new Set(due.map(({ delivery }) => keyOf(delivery)));
    for (const one of judged) {
      if (going.has(keyOf(one.delivery))) continue;
      const write = this.#writeOf(one);
      const isJoined = one.decision.is === 'push';
      if (isJoined) this.#over(one.delivery, 'joined', 'superseded by a later message');
      else this.#settlements.add({ ...write, tried: false });
    }
    await this.#sendNext(due, tries);
  }

  /** Fetches the messages of these deliveries again, along with the recipients' read markers. */
  async #asTheyStand(
    due: readonly (Claimed & { readonly person: Person; readonly target: PushTarget })[],
  ): Promise<readonly Candidate[]> {
    const { conversations } = this.#parts;
    const byShard = new Map<number, Map<string, number>>();
    for (const { conversation, sequence } of due) {
      const shard = conversations.shardOf(rawOf(conversation));
      const first = byShard.get(shard) ?? new Map<string, number>();
      first.set(conversation, Math.min(first.get(conversation) ?? Infinity, sequence));
      byShard.set(shard, first);
    }
    const found = new Map<string, FoundNotice>();
    const away = new Set<number>();
    await Promise.all(
      [...byShard].map(async ([shard, first]) => {
        const questions = [...first].map(([conversation, sequence]) => ({
          conversation: rawOf(conversation),
          after: sequence - 1,
          sinceIndex: 0,
        }));
        // If the shard has no leader, these deliveries become due again when their claim expires.
        const answers = await this.#notices.ask(shard, questions).catch(() => undefined);
        if (answers === undefined) away.add(shard);
        for (const one of answers ?? []) found.set(one.conversation, one);
      }),
    );
    return due.flatMap((delivery) => {
      const { conversation, sequence, user, person, target } = delivery;
      if (away.has(conversations.shardOf(rawOf(conversation)))) return [];
      const one = found.get(conversation);
      const member = one?.notice.members.find((each) => encodeUuid(each.user) === user);
      const message = one?.notice.messages.find((each) => each.sequence === sequence);
      if (one === undefined || member === undefined) {
        this.#over(delivery, 'dropped', 'the user is no longer a member');
        return [];
      }
      if (message === undefined) {
        const isOlder = sequence < (one.notice.messages[0]?.sequence ?? 0);
        if (isOlder) this.#over(delivery, 'joined', 'superseded by later messages');
        else this.#over(delivery, 'dropped', 'the message was deleted');
        return [];
      }
      return [{ delivery, found: one, message, member, person, target }];
    });
  }

  #otherMessage(
    { kind, conversation, sequence, sealed }: Claimed,
    { quietHours }: Person,
  ): PushMessage | undefined {
    if (kind === 'test') return TEST_MESSAGE;
    if (kind === 'read') return readOf(conversation, sequence, undefined);
    if (sealed === undefined) return undefined;
    const { keyWrap, clock } = this.#parts;
    const isQuiet = this.#quiet.isQuiet(quietHours, clock.nowMs());
    return { ...openNotice(conversation, sealed, keyWrap), isQuiet };
  }

  // ---- Deciding and sending

  async #judge(candidates: readonly Candidate[]): Promise<readonly Judged[]> {
    const { live, clock } = this.#parts;
    const unread = candidates.filter(
      ({ member, message }) => member.readThrough < message.sequence,
    );
    const users = [...new Set(unread.map(({ delivery }) => delivery.user))];
    const [present, blocked] = await Promise.all([live.of(users), this.#blocked(unread)]);
    const nowMs = clock.nowMs();
    return candidates.map((one) => {
      const { delivery, message, member } = one;
      const { user, device, sequence, timeMs } = delivery;
      const isMention = isMentioned(message, encodeId('usr', member.user));
      const reader = {
        readThrough: member.readThrough,
        deliveredThrough: member.deliveredThrough,
        level: levelOf(member, nowMs),
        live: present.get(user) ?? [],
        isBlocked: blocked.has(`${senderOf(message)} ${user}`),
      };
      const decision = decide({ sequence, timeMs, isMention }, reader, device, nowMs);
      return { ...one, decision, isMention };
    });
  }

  /** Returns blocked pairs as `sender user`. In a direct conversation, the log itself rejects messages from a blocked sender. */
  async #blocked(candidates: readonly Candidate[]): Promise<ReadonlySet<string>> {
    const bySender = new Map<string, string[]>();
    for (const { found, message, delivery } of candidates) {
      if (found.notice.kind !== 'group') continue;
      const sender = senderOf(message);
      const users = bySender.get(sender) ?? [];
      users.push(delivery.user);
      bySender.set(sender, users);
    }
    const asked = [...bySender].map(async ([sender, users]) => {
      const blocked = await this.#parts.people.blocked(sender, [...new Set(users)]);
      return [...blocked].map((user) => `${sender} ${user}`);
    });
    return new Set((await Promise.all(asked)).flat());
  }

  /**
   * Sends in the background while the next round runs. Batches stay in order, so a later message never overtakes an
   * earlier one.
   */
  async #sendNext(judged: readonly Judged[], tries?: ReadonlyMap<string, number>): Promise<void> {
    if (judged.length === 0) return;
    await this.#sent;
    // Deliveries that fail here become due again when their claim expires.
    this.#sent = this.#send(judged, tries).catch((cause: unknown) => {
      this.#parts.log.debug('push notifications are delayed', { cause: String(cause) });
    });
  }

  async #send(judged: readonly Judged[], tries?: ReadonlyMap<string, number>): Promise<void> {
    const { tables, people, clock } = this.#parts;
    const [names, badges] = await Promise.all([
      people.names([...new Set(judged.map(({ message }) => senderOf(message)))]),
      tables.badges([...new Set(judged.map(({ delivery }) => delivery.user))]),
    ]);
    const nowMs = clock.nowMs();
    for (const { delivery, found, message, person, target, isMention } of judged) {
      const told = {
        conversation: delivery.conversation,
        isGroup: found.notice.kind === 'group',
        name: found.notice.name,
        sender: names.get(senderOf(message)) ?? '',
        message,
        isMention,
        isQuiet: this.#quiet.isQuiet(person.quietHours, nowMs),
        badge: badges.get(delivery.user),
        nowMs,
      };
      void this.#deliver(
        delivery,
        target,
        messageOf(told, target),
        tries?.get(keyOf(delivery)) ?? 0,
      );
    }
  }

  /** Never rejects. */
  async #deliver(
    delivery: Delivery,
    target: PushTarget,
    message: PushMessage,
    tries: number,
  ): Promise<void> {
    const { sender, clock, tables, log } = this.#parts;
    const answer = await sender.send(target, message);
    const nowMs = clock.nowMs();
    if (answer.is === 'taken' && tries === 0 && delivery.kind === 'message')
      this.#delays.add(nowMs - delivery.timeMs);
    if (answer.is === 'gone')
      await tables.forget(target).catch((cause: unknown) => {
        log.debug('cannot remove an invalid push registration', { cause: String(cause) });
      });
    const tried = answer.is !== 'later' || answer.isAway === true;
    const said = { atMs: nowMs, what: `${target.provider}: ${answer.text}` };
    this.#settlements.add({ ...delivery, ...this.#after(answer, delivery, tries), said, tried });
  }

  #after(
    answer: PushAnswer,
    { timeMs }: Delivery,
    tries: number,
  ): Pick<DeliveryWrite, 'state' | 'dueMs'> {
    const { clock, random } = this.#parts;
    const nowMs = clock.nowMs();
    if (answer.is === 'taken') return { state: 'taken', dueMs: undefined };
    if (answer.is !== 'later' || nowMs - timeMs > GIVEN_UP_MS)
      return { state: 'dropped', dueMs: undefined };
    const backoffMs = Math.min(RETRY_MS_MAX, RETRY_MS * 2 ** Math.min(tries, 10));
    const waitMs = Math.max(
      answer.retryAfterMs ?? 0,
      answer.isAway ? backoffMs * (0.5 + random.unit() / 2) : 0,
    );
    return { state: 'waiting', dueMs: nowMs + waitMs };
  }

  #writeOf({ delivery, decision }: Judged): DeliveryWrite {
    const nowMs = this.#parts.clock.nowMs();
    if (decision.is === 'push') return { ...delivery, ...this.#sending(nowMs) };
    const said = { atMs: nowMs, what: decision.why };
    if (decision.is === 'drop') return { ...delivery, state: 'dropped', dueMs: undefined, said };
    return { ...delivery, state: 'waiting', dueMs: decision.untilMs, said };
  }

  #sending(nowMs: number): Pick<DeliveryWrite, 'state' | 'dueMs' | 'said'> {
    return {
      state: 'sending',
      dueMs: nowMs + CLAIM_MS,
      said: { atMs: nowMs, what: 'queued for push' },
    };
  }

  #over(delivery: Delivery, state: 'dropped' | 'joined', what: string): void {
    const said = { atMs: this.#parts.clock.nowMs(), what };
    this.#settlements.add({ ...delivery, state, dueMs: undefined, said, tried: false });
  }
}
