/**
 * Sends push notifications. The worker follows the journals as a consumer (platform/journal). For each changed
 * conversation, it fetches the new messages and read markers, decides whether to notify each device, and writes the
 * decision to the ledger before sending anything. Pending ledger entries are re-evaluated when they become due.
 *
 * Invariants:
 * - The consumer position only advances once everything before it is in the ledger.
 * - A message has one ledger entry per device, and only the worker that wrote the entry sends it.
 * - A device is only notified of messages that were unread when the broker was last queried.
 */
import type { Clock, Random, Timer, Timers } from '../../core/clock.ts';
import { encodeUuid } from '../../core/ids.ts';
import { isQuietTime } from '../../core/quiet-time.ts';
import type { Logger, Metered, MetricSample } from '../../core/observe.ts';
import { computeBackoffMs } from '../../core/backoff.ts';
import type {
  Consumer,
  Journal,
  PositionStore,
  ShardChanges,
  ShardFailures,
} from '../../platform/journal/contract.ts';
import { JournalFollower } from '../../platform/journal/journal-follower.ts';
import type { KeyWrap } from '../accounts/identity/ports.ts';
import {
  type LiveUsers,
  type UserLookup,
  type PushResult,
  type PushMessage,
  type PushTarget,
  PUSH_JOB,
} from './contract.ts';
import {
  findCandidates,
  coalesceWrites,
  selectNewest,
  getSenderUuid,
  type Candidate,
  type DecidedCandidate,
} from './candidates.ts';
import { getGroupTitle, listTitleUsers } from './group-dm-title.ts';
import { decide } from './decision.ts';
import { fetchDueNotices } from './due-notices.ts';
import { NoticeFetcher, type FetchedNotice } from './notice-fetcher.ts';
import { loadApplicationIds, toSubject, type PushIds } from './application-ids.ts';
import { buildPushMessage, buildReadPush } from './push-content.ts';
import { toNoticeMessage, TEST_MESSAGE } from './notice-text.ts';
import { PushDelays } from './push-delays.ts';
import type { Ledger } from './push-ledger.ts';
import {
  getDeliveryKey,
  QUEUED,
  type ClaimedDelivery,
  type Delivery,
  type DeliveryWrite,
  type Recipient,
} from './push-tables.ts';
import { countNotifyingMessages, getRelevance, isThreadOnly } from './relevance.ts';
import { Retractions } from './retractions.ts';
import type { Sender } from './sender.ts';
import { Settlements } from './settlements.ts';
import { ThreadReads } from './thread-reads.ts';
import { UnreadCounts } from './unread-counts.ts';
import { findBlockedCandidates } from './blocked-pairs.ts';
import type { WorkTrigger } from '../../platform/database/work-probe.ts';
import type { Conversations } from '../../platform/broker-client/broker-queries.ts';
import { describeJobError, Job } from '../../platform/jobs/job.ts';

interface PushWorkerOptions {
  readonly journal: Journal;
  readonly positions: PositionStore;
  readonly conversations: Conversations;
  readonly tables: Ledger;
  readonly people: UserLookup;
  readonly ids: PushIds;
  readonly live: LiveUsers;
  readonly sender: Sender;
  readonly keyWrap: KeyWrap;
  /** The UUID of a canary device that receives one notification per minute, or '' if there is none. */
  readonly canary: string;
  /** Fires when a delivery in the ledger is due or about to be due. */
  readonly whenDue: WorkTrigger;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly log: Logger;
}

/** A round costs several queries however few messages it covers. After a quiet period, a message starts one at once. */
const POLL_MS = 350;
const IDLE_POLL_MS = 1_000;
/** How long the ledger is polled after `whenDue` fires. This is longer than the interval at which it fires. */
const EXPECT_DUE_MS = 1_600;
/** Slightly less than the poll interval, so that every round checks while a delivery is due. */
const DUE_MS = 340;
/** How often to check whether the last push device is gone. */
const TARGETS_MS = 60_000;
const DUE_AT_ONCE = 256;
/** Must be longer than the provider timeout. If this worker dies, another worker sends the notification after this long. */
const CLAIM_MS = 15_000;
const RETRY_MS = 5_000;
const RETRY_MS_MAX = 600_000;
const GIVEN_UP_MS = 24 * 3600 * 1000;
const PRUNE_MS = 3_600_000;
/** The name under which the follower reports a batch that failed in the background. */
const SEND_ITEM = 'preparing notifications';
const CANARY_MS = 60_000;

export class PushWorker implements Consumer, Metered {
  readonly begins = 'new';
  readonly replaysShortJournal = true;
  readonly isIdempotent = true;
  readonly #options: PushWorkerOptions;
  readonly #follower: JournalFollower;
  readonly #pruning: Job;
  readonly #notices: NoticeFetcher;
  readonly #counts: UnreadCounts;
  readonly #settlements: Settlements;
  readonly #delays = new PushDelays();
  readonly #retractions: Retractions;
  #inFlight: Promise<void> = Promise.resolve();
  #hasTargets = false;
  #dueTimer: Timer | undefined;
  #dueUntilMs = -Infinity;
  #polledMs = -Infinity;
  #checkedTargetsMs = -Infinity;
  #sendFailedMs = -Infinity;
  #canaryMs = -Infinity;

  constructor(options: PushWorkerOptions) {
    const { conversations, tables, clock, timers, log } = options;
    this.#options = options;
    this.#notices = new NoticeFetcher(conversations, timers);
    this.#counts = new UnreadCounts(tables, conversations, this.#notices);
    this.#retractions = new Retractions({
      ...{ tables, clock, log, live: options.live },
      threadReads: new ThreadReads({ tables, conversations, notices: this.#notices, log }),
      sending: (nowMs) => this.#buildSendingState(nowMs),
      deliver: (delivery, target, message) => void this.#deliver(delivery, target, message, 0),
    });
    this.#settlements = new Settlements(tables, timers, log, (taken) =>
      this.#retractions.taken(taken),
    );
    this.#follower = new JournalFollower({ ...options, ...PUSH_JOB, consumer: this });
    this.#pruning = new Job({
      ...PUSH_JOB,
      timers,
      log,
      everyMs: PRUNE_MS,
      run: () => tables.prune(),
    });
  }

  start(): void {
    this.#dueTimer = this.#options.whenDue(() => this.expectDue());
    this.#follower.start();
  }

  /** Polls the ledger for due deliveries for a short time. */
  expectDue(): void {
    this.#dueUntilMs = this.#options.clock.monotonicMs() + EXPECT_DUE_MS;
    this.#follower.wakeIfIdle();
  }

  /** Aborts in-flight deliveries, which are already recorded in the ledger. */
  async stop(): Promise<void> {
    this.#dueTimer?.cancel();
    await Promise.all([this.#follower.stop(), this.#pruning.stop()]);
    await this.#inFlight;
    this.#retractions.clear();
    await this.#options.sender.stop();
    await this.#settlements.stop();
    await this.#options.tables.flush();
  }

  metrics(): readonly MetricSample[] {
    return [...this.#options.sender.metrics(), ...this.#delays.metrics()];
  }

  // ---- Consumer interface

  async process(changes: readonly ShardChanges[]): Promise<ShardFailures> {
    const { tables } = this.#options;
    // Check after reading the changes, so that a newly registered device receives every message sent after its
    // registration.
    this.#hasTargets ||= await tables.hasTargets();
    if (!this.#hasTargets) {
      await this.#counts.markAllStale();
      return new Map();
    }
    const failed = new Map<number, string>();
    const requests = changes.map((change) =>
      this.#notices.fetchChanged(change).catch((thrown: unknown) => {
        failed.set(change.shard, describeJobError(thrown));
        return [];
      }),
    );
    const found = (await Promise.all(requests)).flat();
    await this.#notifyMembers(found);
    this.#notices.markProcessed(found);
    return failed;
  }

  async onRoundEnd(_isComplete: boolean, beganMs: number): Promise<number> {
    const { tables, clock, canary } = this.#options;
    const nowMs = clock.monotonicMs();
    const isDue =
      nowMs < this.#dueUntilMs || (canary !== '' && nowMs - this.#canaryMs >= CANARY_MS);
    if (nowMs - this.#polledMs >= (isDue ? DUE_MS : TARGETS_MS)) {
      this.#polledMs = nowMs;
      if (!this.#hasTargets || nowMs - this.#checkedTargetsMs >= TARGETS_MS) {
        this.#checkedTargetsMs = nowMs;
        this.#hasTargets = await tables.hasTargets();
      }
      if (this.#hasTargets) await this.#processDue(nowMs);
    }
    // A worker that never holds a shard does not prune.
    this.#pruning.start();
    // A batch that still cannot be sent would have been claimed, and have failed, again.
    if (nowMs - this.#sendFailedMs > 2 * CLAIM_MS) this.#follower.succeed(SEND_ITEM);
    if (!this.#hasTargets || (this.#follower.isCalm && !isDue)) return IDLE_POLL_MS;
    const spentMs = clock.nowMs() - beganMs;
    return Math.max(1, POLL_MS - Math.max(0, spentMs));
  }

  onEpochChange(): Promise<void> {
    this.#retractions.clear();
    this.#notices.clear();
    return this.#options.tables.clearMessages();
  }

  // ---- New messages

  async #notifyMembers(found: readonly FetchedNotice[]): Promise<void> {
    const { tables } = this.#options;
    const users = found.flatMap(({ notice }) => notice.members.map(({ user }) => encodeUuid(user)));
    const people = await tables.people([...new Set(users)]);
    const counts = await this.#counts.handleChanges(found, people);
    if (people.size === 0) return;
    const evaluated = await this.#evaluateCandidates(
      found.flatMap((one) => findCandidates(one, people)),
    );
    const writes = evaluated.map((one) => this.#toDeliveryWrite(one));
    const own = await tables.add(coalesceWrites(writes), counts);
    const sent = evaluated.filter(
      ({ decision, delivery }) => decision.is === 'push' && own.has(getDeliveryKey(delivery)),
    );
    await this.#sendInBackground(selectNewest(sent));
    await this.#retractions.handleChanges(found, people);
  }

  // ---- Due deliveries

  async #processDue(nowMs: number): Promise<void> {
    const { tables, canary } = this.#options;
    if (canary !== '' && nowMs - this.#canaryMs >= CANARY_MS) {
      this.#canaryMs = nowMs;
      await tables.addTest(canary, Math.floor(this.#options.clock.nowMs() / CANARY_MS));
    }
    const claimed = await tables.claim(DUE_AT_ONCE, CLAIM_MS);
    if (claimed.length === 0) return;
    const users = await tables.people([...new Set(claimed.map(({ user }) => user))]);
    const messages: (ClaimedDelivery & {
      readonly person: Recipient;
      readonly target: PushTarget;
    })[] = [];
    for (const one of claimed) {
      const user = users.get(one.user);
      const target = user?.targets.find(({ device }) => device === one.device);
      if (user === undefined || target === undefined)
        this.#finishDelivery(
          one,
          'dropped',
          'the device is signed out or has notifications turned off',
        );
      else if (one.isSuperseded === true)
        this.#finishDelivery(one, 'joined', 'superseded by a later message');
      else if (one.kind === 'message') messages.push({ ...one, person: user, target });
      else {
        const message = this.#buildOtherMessage(one, user);
        if (message === undefined) this.#finishDelivery(one, 'dropped', 'nothing left to send');
        else void this.#deliver(one, target, message, one.tries);
      }
    }
    const tries = new Map(messages.map((one) => [getDeliveryKey(one), one.tries]));
    const evaluated = await this.#evaluateCandidates(await this.#refetchCandidates(messages));
    const due = selectNewest(evaluated.filter(({ decision }) => decision.is === 'push'));
    const going = new Set(due.map(({ delivery }) => getDeliveryKey(delivery)));
    for (const one of evaluated) {
      if (going.has(getDeliveryKey(one.delivery))) continue;
      const write = this.#toDeliveryWrite(one);
      const isJoined = one.decision.is === 'push';
      if (isJoined) this.#finishDelivery(one.delivery, 'joined', 'superseded by a later message');
      else this.#settlements.add({ ...write, tried: false });
    }
    await this.#sendInBackground(due, tries);
  }

  /** Fetches the messages of these deliveries again, along with the recipients' read markers. */
  async #refetchCandidates(
    due: readonly (ClaimedDelivery & { readonly person: Recipient; readonly target: PushTarget })[],
  ): Promise<readonly Candidate[]> {
    const { conversations, clock } = this.#options;
    const found = await fetchDueNotices(this.#notices, conversations, due, clock.nowMs());
    return due.flatMap((delivery) => {
      const { sequence, user, person, target } = delivery;
      // If the shard has no leader, the delivery becomes due again when its claim expires.
      if (!found.has(delivery)) return [];
      const one = found.get(delivery);
      const member = one?.notice.members.find((each) => encodeUuid(each.user) === user);
      const message = one?.notice.messages.find((each) => each.sequence === sequence);
      if (one === undefined || member === undefined) {
        this.#finishDelivery(delivery, 'dropped', 'the user is no longer a member');
        return [];
      }
      if (message === undefined) {
        const { messages, deleted } = one.notice;
        const isOlder = sequence < (messages.at(-1)?.sequence ?? 0) && !deleted.includes(sequence);
        if (isOlder) this.#finishDelivery(delivery, 'joined', 'superseded by later messages');
        else this.#finishDelivery(delivery, 'dropped', 'the message was deleted');
        return [];
      }
      return [{ delivery, found: one, message, member, person, target }];
    });
  }

  #buildOtherMessage(
    { kind, conversation, sequence, sealed }: ClaimedDelivery,
    recipient: Recipient,
  ): PushMessage | undefined {
    if (kind === 'test') return TEST_MESSAGE;
    if (kind === 'read') return buildReadPush(conversation, sequence, undefined);
    if (sealed === undefined) return undefined;
    const { keyWrap, clock, log } = this.#options;
    const isQuiet = isQuietTime(recipient, clock.nowMs());
    try {
      return { ...toNoticeMessage(conversation, sealed, keyWrap), isQuiet };
    } catch {
      // Throwing would fail the other claimed deliveries, which become due together with this one again.
      log.warn('dropped a push notification that cannot be decrypted', { notice: conversation });
      return undefined;
    }
  }

  // ---- Deciding and sending

  async #evaluateCandidates(
    candidates: readonly Candidate[],
  ): Promise<readonly DecidedCandidate[]> {
    const { live, clock } = this.#options;
    const unread = candidates.filter(
      ({ member, message }) => member.readThrough < message.sequence || isThreadOnly(message),
    );
    const [present, blocked] = await Promise.all([
      live.getDevices(unread.map(({ delivery }) => delivery)),
      findBlockedCandidates(this.#options.people, unread),
    ]);
    const nowMs = clock.nowMs();
    return candidates.map((one) => {
      const { delivery, found, message, member } = one;
      const { settings } = one.person;
      const { user, device, sequence, timeMs } = delivery;
      const audience = { member, settings, isOnline: present.has(user) };
      const { isMention, level, readThrough } = getRelevance(
        found.notice,
        message,
        audience,
        nowMs,
      );
      const reader = {
        readThrough,
        deliveredThrough: member.deliveredThrough,
        level,
        snoozeUntilMs: settings.snoozeUntilMs,
        live: present.get(user) ?? [],
        isBlocked: blocked.has(one),
      };
      const decision = decide({ sequence, timeMs, isMention }, reader, device, nowMs);
      return { ...one, decision, isMention };
    });
  }

  /**
   * Sends in the background while the next round runs. Batches stay in order, so a later message never overtakes an
   * earlier one.
   */
  async #sendInBackground(
    evaluated: readonly DecidedCandidate[],
    tries?: ReadonlyMap<string, number>,
  ): Promise<void> {
    if (evaluated.length === 0) return;
    await this.#inFlight;
    // Deliveries that fail here become due again when their claim expires.
    this.#inFlight = this.#send(evaluated, tries).catch((cause: unknown) => {
      this.#sendFailedMs = this.#options.clock.monotonicMs();
      this.#follower.fail(SEND_ITEM, describeJobError(cause));
    });
  }

  async #send(
    evaluated: readonly DecidedCandidate[],
    tries?: ReadonlyMap<string, number>,
  ): Promise<void> {
    const { tables, people: users, clock } = this.#options;
    const named = evaluated.flatMap(({ message, found }) => [
      getSenderUuid(message),
      ...listTitleUsers(found.notice),
    ]);
    const [names, badges, addIds] = await Promise.all([
      users.getNames([...new Set(named)]),
      tables.badges([...new Set(evaluated.map(({ delivery }) => delivery.user))]),
      loadApplicationIds(this.#options.ids, evaluated.map(toSubject)),
    ]);
    const nowMs = clock.nowMs();
    for (const one of evaluated) {
      const { delivery, found, message, member, person: user, target, isMention } = one;
      const context = {
        conversation: delivery.conversation,
        isGroup: found.notice.kind === 'group',
        name: getGroupTitle(found.notice, delivery.user, names),
        sender: names.get(getSenderUuid(message)) ?? '',
        message,
        isMention,
        isQuiet: isQuietTime(user, nowMs),
        badge: badges.get(delivery.user),
        count: countNotifyingMessages(found.notice, { member, settings: user.settings }, nowMs),
        nowMs,
      };
      void this.#deliver(
        delivery,
        target,
        addIds(buildPushMessage(context, target), toSubject(one), target),
        tries?.get(getDeliveryKey(delivery)) ?? 0,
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
    const { sender, clock, tables, log } = this.#options;
    const answer = await sender.send(target, message);
    const nowMs = clock.nowMs();
    if (answer.is === 'taken' && tries === 0 && delivery.kind === 'message')
      this.#delays.add(nowMs - delivery.timeMs);
    if (answer.is === 'gone')
      await tables.forget(target).catch((cause: unknown) => {
        log.debug('cannot remove an invalid push registration', { cause: String(cause) });
      });
    const tried = answer.is !== 'later' || answer.isAway === true;
    const logEntry = { atMs: nowMs, what: `${target.provider}: ${answer.text}` };
    this.#settlements.add({
      ...delivery,
      ...this.#computeNextState(answer, delivery, tries),
      said: logEntry,
      tried,
    });
  }

  #computeNextState(
    answer: PushResult,
    { timeMs }: Delivery,
    tries: number,
  ): Pick<DeliveryWrite, 'state' | 'dueMs'> {
    const { clock, random } = this.#options;
    const nowMs = clock.nowMs();
    if (answer.is === 'taken') return { state: 'taken', dueMs: undefined };
    if (answer.is !== 'later' || nowMs - timeMs > GIVEN_UP_MS)
      return { state: 'dropped', dueMs: undefined };
    const backoffMs = computeBackoffMs(tries, RETRY_MS, RETRY_MS_MAX);
    const waitMs = Math.max(
      answer.retryAfterMs ?? 0,
      answer.isAway ? backoffMs * (0.5 + random.unit() / 2) : 0,
    );
    return { state: 'waiting', dueMs: nowMs + waitMs };
  }

  #toDeliveryWrite({ delivery, decision }: DecidedCandidate): DeliveryWrite {
    const nowMs = this.#options.clock.nowMs();
    if (decision.is === 'push') return { ...delivery, ...this.#buildSendingState(nowMs) };
    const logEntry = { atMs: nowMs, what: decision.why };
    if (decision.is === 'drop')
      return { ...delivery, state: 'dropped', dueMs: undefined, said: logEntry };
    return { ...delivery, state: 'waiting', dueMs: decision.untilMs, said: logEntry };
  }

  #buildSendingState(nowMs: number): Pick<DeliveryWrite, 'state' | 'dueMs' | 'said'> {
    return {
      state: 'sending',
      dueMs: nowMs + CLAIM_MS,
      said: { atMs: nowMs, what: QUEUED },
    };
  }

  #finishDelivery(delivery: Delivery, state: 'dropped' | 'joined', what: string): void {
    const logEntry = { atMs: this.#options.clock.nowMs(), what };
    this.#settlements.add({ ...delivery, state, dueMs: undefined, said: logEntry, tried: false });
  }
}
