/**
 * Follows the journals as a consumer (platform/journal), and runs a round for new changes, due waits and due rows of the
 * queue. The README describes a round and its invariants.
 */
import type { Timer } from '../../core/clock.ts';
import { SLOT_COUNT } from '../../core/ids.ts';
import type { Metered, MetricSample } from '../../core/monitoring/observe.ts';
import { isQuietTime } from '../../core/portable/messages/quiet-time.ts';
import type { Conversations } from '../../platform/broker-client/broker-queries.ts';
import type { WorkTrigger } from '../../platform/database/work-probe.ts';
import { describeJobError, Job } from '../../platform/jobs/job.ts';
import type {
  Consumer,
  Journal,
  PositionStore,
  ShardChanges,
  ShardFailures,
} from '../../platform/journal/contract.ts';
import { JournalFollower } from '../../platform/journal/journal-follower.ts';
import type { KeyWrap } from '../accounts/identity/ports.ts';
import type { PushIds } from './application-ids.ts';
import { Backlogs } from './backlogs.ts';
import { toRawId, type Addressed } from './candidates.ts';
import { PUSH_JOB, type LiveUsers, type PushMessage, type UserLookup } from './contract.ts';
import { buildExpiryNotice } from './expired-sessions.ts';
import { NoticeFetcher } from './notice-fetcher.ts';
import { toNoticeMessage, TEST_MESSAGE } from './notice-text.ts';
import { Notifier } from './notifier.ts';
import { Outbox, type OutboxOptions } from './outbox.ts';
import type { ClaimedDelivery, Recipient } from './push-tables.ts';
import { Round } from './round.ts';
import { UnreadCounts } from './unread-counts.ts';
import { CLAIM_MS } from './unread-store.ts';
import { Waits } from './waits.ts';
import { getStrings } from '../../platform/i18n/strings.ts';

interface PushWorkerOptions extends OutboxOptions {
  readonly journal: Journal;
  readonly positions: PositionStore;
  readonly conversations: Conversations;
  readonly people: UserLookup;
  readonly ids: PushIds;
  readonly live: LiveUsers;
  readonly namesEncryptedSender?: boolean;
  readonly keyWrap: KeyWrap;
  /** The UUID of a canary device that receives one notification per minute, or '' if there is none. */
  readonly canary: string;
  /** Fires when a delivery in the ledger is due or about to be due. */
  readonly whenDue: WorkTrigger;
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
const PRUNE_MS = 3_600_000;
/** How often to check a store other than PostgreSQL for the in-flight lists of dead workers. */
const RECOVER_MS = 5_000;
const CANARY_MS = 60_000;

export class PushWorker implements Consumer, Metered {
  readonly begins = 'new';
  readonly replaysShortJournal = true;
  readonly isIdempotent = true;
  readonly #options: PushWorkerOptions;
  readonly #notices: NoticeFetcher;
  readonly #waits: Waits;
  readonly #backlogs: Backlogs;
  readonly #outbox: Outbox;
  readonly #notifier: Notifier;
  #follower: JournalFollower | undefined;
  #pruning: Job | undefined;
  #shards: ReadonlySet<number> = new Set();
  #slots: { readonly key: string; readonly held: readonly number[] } = { key: '', held: [] };
  #isAllStale = false;
  #hasTargets = false;
  #dueTimer: Timer | undefined;
  #dueUntilMs = -Infinity;
  #polledMs = -Infinity;
  #checkedTargetsMs = -Infinity;
  #recoveredMs = -Infinity;
  #canaryMs = -Infinity;

  constructor(options: PushWorkerOptions) {
    const { conversations, timers } = options;
    this.#options = options;
    this.#notices = new NoticeFetcher(conversations, timers);
    this.#waits = new Waits((conversation) => conversations.getShard(conversation));
    this.#outbox = new Outbox(options);
    const shared = { ...options, notices: this.#notices, waits: this.#waits, outbox: this.#outbox };
    this.#backlogs = new Backlogs(shared);
    this.#notifier = new Notifier({ ...shared, counts: new UnreadCounts(shared) });
  }

  /** Also restarts the worker after a completed handover. */
  start(): void {
    const { tables, timers, log } = this.#options;
    this.#follower = new JournalFollower({ ...this.#options, ...PUSH_JOB, consumer: this });
    this.#pruning = new Job({
      ...PUSH_JOB,
      timers,
      log,
      everyMs: PRUNE_MS,
      run: () => tables.prune(),
    });
    this.#dueTimer = this.#options.whenDue(() => this.expectDue());
    this.#follower.start();
  }

  /** True on one worker of a cluster, while any device is registered. */
  get scansDevices(): boolean {
    return this.#hasTargets && this.#shards.has(0);
  }

  /** Polls the ledger for due deliveries for a short time. */
  expectDue(): void {
    this.#dueUntilMs = this.#options.clock.monotonicMs() + EXPECT_DUE_MS;
    this.#follower?.wakeIfIdle();
  }

  /** Releases the shards. In-flight deliveries continue, and their outcomes are recorded. */
  async handOver(): Promise<void> {
    this.#dueTimer?.cancel();
    await Promise.all([this.#follower?.stop(), this.#pruning?.stop()]);
    this.#outbox.handOver(() => false);
    this.#retainDeferred(() => false);
    this.#notices.clear();
  }

  /** Aborts in-flight deliveries, which another worker then repeats. */
  async stop(): Promise<void> {
    await this.handOver();
    await this.#outbox.stop();
  }

  metrics(): readonly MetricSample[] {
    return [...this.#options.sender.metrics(), ...this.#outbox.delays.metrics()];
  }

  // ---- Consumer interface

  onAcquire(shards: readonly number[]): void {
    const held = new Set(shards);
    if ([...this.#shards].some((shard) => !held.has(shard))) this.#notices.clear();
    this.#shards = held;
    // If the store is unavailable, the next round fails too, which leads here again.
    this.#notifier.verifyLateStates().catch(() => undefined);
    this.#discardForeignWork();
  }

  getDeferredSince(shard: number): number | undefined {
    const [wait, backlog] = [
      this.#waits.getOldestSince(shard),
      this.#backlogs.getOldestSince(shard),
    ];
    return wait === undefined ? backlog : Math.min(wait, backlog ?? wait);
  }

  async process(changes: readonly ShardChanges[]): Promise<ShardFailures> {
    const { tables, unread, clock } = this.#options;
    // Check after reading the changes, so that a newly registered device receives every message sent after its
    // registration.
    this.#hasTargets ||= await tables.hasTargets();
    if (!this.#hasTargets) {
      if (!this.#isAllStale) await unread.markStale();
      this.#isAllStale = true;
      this.#retainDeferred(() => false);
      this.#notices.clear();
      return new Map();
    }
    this.#isAllStale = false;
    this.#discardForeignWork();
    const round = await this.#startRound();
    const failed = new Map<number, string>();
    const requests = changes.map((change) =>
      this.#backlogs.fetchComplete(change).catch((thrown: unknown) => {
        failed.set(change.shard, describeJobError(thrown));
        return [];
      }),
    );
    const found = (await Promise.all(requests)).flat();
    for (const one of found) await round.addChanges(one, one.since);
    const available = new Set(changes.flatMap(({ shard }) => (failed.has(shard) ? [] : shard)));
    await round.addDue(this.#waits.listDue(available, clock.nowMs()));
    await this.#notifier.run(round);
    this.#backlogs.markProcessed(found);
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
    this.#pruning?.start();
    if (this.#hasTargets && nowMs - this.#recoveredMs >= RECOVER_MS) {
      await this.#outbox.recover();
      this.#recoveredMs = nowMs;
    }
    if (!this.#hasTargets || (this.#follower?.isCalm === true && !isDue)) return IDLE_POLL_MS;
    const spentMs = clock.nowMs() - beganMs;
    return Math.max(1, POLL_MS - Math.max(0, spentMs));
  }

  async onEpochChange(shard: number): Promise<void> {
    this.#retainDeferred((other) => other !== shard);
    this.#notices.clear();
    await this.#options.tables.clearMessages();
    await this.#options.unread.markStale();
  }

  async onChangesSkipped(): Promise<void> {
    await this.#options.unread.markStale();
  }

  /** After a takeover or a split, the shard's next worker replays the messages. That worker may be this one. */
  #discardForeignWork(): void {
    this.#outbox.handOver((conversation) => this.#isHeld(toRawId(conversation)));
    if (this.#retainDeferred((shard) => this.#shards.has(shard))) this.#notices.clear();
  }

  /** Returns whether any waits were discarded. */
  #retainDeferred(isKept: (shard: number) => boolean): boolean {
    this.#backlogs.retain(isKept);
    return this.#waits.retain(isKept);
  }

  async #startRound(): Promise<Round> {
    await this.#outbox.catchUp();
    await this.#notifier.forgetUndelivered();
    return new Round({
      ...this.#options,
      notices: this.#notices,
      waits: this.#waits,
      outbox: this.#outbox,
    });
  }

  #isHeld(conversation: Uint8Array): boolean {
    return this.#shards.has(this.#options.conversations.getShard(conversation));
  }

  // ---- Due deliveries

  async #processDue(nowMs: number): Promise<void> {
    const { tables, canary } = this.#options;
    if (canary !== '' && nowMs - this.#canaryMs >= CANARY_MS) {
      this.#canaryMs = nowMs;
      await tables.addTest(canary, Math.floor(this.#options.clock.nowMs() / CANARY_MS));
    }
    const round = await this.#startRound();
    const claimed = await tables.claim(DUE_AT_ONCE, CLAIM_MS, this.#listSlots());
    if (claimed.length === 0) return;
    const people = await tables.people([...new Set(claimed.map(({ user }) => user))]);
    const signedOut = claimed.flatMap(({ kind, user }) => (kind === 'expired' ? user : []));
    const expired = signedOut.length > 0 ? await tables.people(signedOut, 'expired') : undefined;
    const [messages, retractions]: [Addressed[], Addressed[]] = [[], []];
    for (const delivery of claimed) {
      const person = (delivery.kind === 'expired' ? expired : people)?.get(delivery.user);
      const target = person?.targets.find(({ device }) => device === delivery.device);
      if (person === undefined || target === undefined)
        this.#outbox.finish(
          delivery,
          'dropped',
          'the device is signed out or has notifications turned off',
        );
      else if (delivery.kind === 'message') messages.push({ delivery, person, target });
      else if (delivery.kind === 'read') retractions.push({ delivery, person, target });
      else {
        const message = this.#buildOtherMessage(delivery, person);
        if (message === undefined) this.#outbox.finish(delivery, 'dropped', 'nothing left to send');
        else this.#outbox.send(delivery, target, message);
      }
    }
    await round.addClaimed(messages);
    await this.#notifier.run(round, retractions);
  }

  #listSlots(): readonly number[] {
    const id = Buffer.alloc(16, 255);
    // A split moves the last slot to a new shard.
    const key = [this.#options.conversations.getShard(id), ...this.#shards].join();
    if (this.#slots.key !== key) {
      const held = [...Array(SLOT_COUNT).keys()].filter((slot) => {
        id.writeUInt16BE(slot, 14);
        return this.#isHeld(id);
      });
      this.#slots = { key, held };
    }
    return this.#slots.held;
  }

  #buildOtherMessage(
    { kind, conversation, sealed }: ClaimedDelivery,
    recipient: Recipient,
  ): PushMessage | undefined {
    if (kind === 'test') return { ...TEST_MESSAGE, body: getStrings(recipient.language).push.test };
    if (kind === 'expired') return buildExpiryNotice(recipient, this.#options.clock.nowMs());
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
}
