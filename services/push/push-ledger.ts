/**
 * The push ledger (docs/decisions/0087-push-outcomes-per-round.md). A round's decisions share rows in `rounds`, which
 * are written before anything is sent and closed with the responses. A delivery gets its own row (push-tables.ts) only
 * if it waits, fails or has no response when its round closes.
 */
import { groupBy } from '../../core/chunks.ts';
import type { Clock, Timer, Timers } from '../../core/clock.ts';
import { encodeUuid, newRawId } from '../../core/ids.ts';
import type { Logger } from '../../core/observe.ts';
import type { Database } from '../../platform/database/database.ts';
import type { FieldCipher } from '../../platform/database/field-cipher.ts';
import { Job } from '../../platform/jobs/job.ts';
import { PUSH_JOB } from './contract.ts';
import type { Deletion } from './deletions.ts';
import {
  addShown,
  getMemberKey,
  getNotified,
  hasSameCount,
  mergeStates,
  removeShown,
  toMemberState,
  updateNotified,
  type Member,
  type ShownMessage,
} from './member-state.ts';
import { MemberStates } from './member-states.ts';
import {
  getDeliveryKey,
  PushTables,
  type ClaimedDelivery,
  type Delivery,
  type DeliveryWrite,
  type MessageRef,
  type ReadDelivery,
  type ReadPosition,
  type Settlement,
  type TracedDelivery,
  type UnreadCount,
} from './push-tables.ts';
import { RoundTables, type Round, type RoundEntry } from './round-tables.ts';

/** The operations that the worker needs. */
export type Ledger = Omit<PushLedger, 'prepare' | 'stop' | 'trace' | 'outcome' | 'addNotice'>;

interface PushLedgerOptions {
  readonly database: Database;
  readonly sealer: FieldCipher;
  /** False while a worker of version 0.3.0 or older may take over. Those read only `deliveries` and `unread`. */
  readonly usesRounds: () => boolean;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

/** A compressed row of this size fits in a page, so PostgreSQL does not split it into TOAST rows. */
const ENTRIES_PER_ROW = 100;
/** Longer than the worker's poll interval, so that under load each round's statement closes the round before it. */
const CLOSE_MS = 600;
/** How long a round waits for responses. This must be well below the worker's claim. */
const OPEN_MS_MAX = 4_000;
const RECOVER_MS = 1_000;
const MERGE_MS = 120_000;

export class PushLedger extends PushTables {
  readonly #options: PushLedgerOptions;
  readonly #rounds: RoundTables;
  readonly #members: MemberStates;
  /** This worker's open rounds, each with the monotonic time at which it stops waiting. */
  readonly #open = new Map<Round, number>();
  /** The deliveries that those rounds send, by key. */
  readonly #sending = new Map<string, RoundEntry>();
  readonly #mergeRetry: Job;
  #failedBatch = '';
  #queue: Promise<unknown> = Promise.resolve();
  #merging: Promise<void> = Promise.resolve();
  #closeTimer: Timer | undefined;
  #mergeTimer: Timer | undefined;
  #recoveredMs = -Infinity;
  #isStopped = false;

  constructor(options: PushLedgerOptions) {
    super(options.database, options.sealer);
    this.#options = options;
    this.#rounds = new RoundTables(options.database);
    this.#members = new MemberStates(this.#rounds);
    const run = (): Promise<void> => this.#rounds.merge(this.#failedBatch, 2 * MERGE_MS);
    this.#mergeRetry = new Job({ ...PUSH_JOB, timers: options.timers, log: options.log, run });
  }

  override stop(): Promise<void> {
    this.#isStopped = true;
    this.#closeTimer?.cancel();
    this.#mergeTimer?.cancel();
    void this.#mergeRetry.stop();
    return super.stop();
  }

  /** Closes every round and merges this worker's changes. Never rejects, because other workers can do both. */
  async flush(): Promise<void> {
    for (const round of this.#open.keys()) this.#open.set(round, -Infinity);
    await this.#runInBackground(() => this.#commit([], []));
    await this.#runInBackground(async () => this.#members.hasBatch && this.#merge());
    await this.#merging;
  }

  /**
   * Records the deliveries that the ledger does not have yet, and returns their keys. Stores the unread counts in the
   * same transaction. The recipient of each message must have a count.
   */
  add(
    writes: readonly DeliveryWrite[],
    counts: readonly UnreadCount[] = [],
  ): Promise<ReadonlySet<string>> {
    return this.#serialize(() => this.#commit(writes, counts));
  }

  /** Stores the counts of conversations in any worker's shards. */
  async storeCounts(counts: readonly UnreadCount[]): Promise<void> {
    await this.#rounds.write({ states: counts.map(toMemberState) });
  }

  /** Returns each user's unread count across conversations that are not muted. */
  async badges(users: readonly string[]): Promise<ReadonlyMap<string, number>> {
    return users.length === 0 ? new Map() : this.#members.badges(users);
  }

  /** A response for an open round stays in memory until the round closes. */
  override settle(results: readonly Settlement[]): Promise<void> {
    return this.#serialize(async () => {
      const rows: Settlement[] = [];
      for (const result of results) {
        const entry = this.#sending.get(getDeliveryKey(result));
        if (entry === undefined) rows.push(result);
        else entry.result = result;
      }
      if (rows.some(({ state }) => state === 'taken')) this.#members.invalidate();
      await super.settle(rows);
    });
  }

  override claim(limit: number, claimMs: number): Promise<readonly ClaimedDelivery[]> {
    return this.#serialize(async () => {
      const nowMs = this.#options.clock.monotonicMs();
      // After a database outage, this worker's responses must be stored before its rounds count as abandoned.
      if ([...this.#open.values()].some((untilMs) => untilMs <= nowMs)) await this.#commit([], []);
      if (nowMs - this.#recoveredMs >= RECOVER_MS) {
        this.#recoveredMs = nowMs;
        await this.#rounds.recover();
      }
      const claimed = await super.claim(limit, claimMs);
      if (claimed.length > 0) await this.#members.load(claimed);
      return claimed.map((one) => ({ ...one, isSuperseded: this.#members.isSuperseded(one) }));
    });
  }

  override left(conversation: string, members: readonly string[]): Promise<void> {
    return this.#serialize(async () => {
      await this.#members.load([]);
      const remaining = new Set(members);
      const former = [...this.#members.listChangedUsers(conversation)]
        .filter((user) => !remaining.has(user))
        .map((user) => ({ user, conversation }));
      await this.#members.loadIfMissing(former);
      for (const member of former)
        this.#members.update(member, (state) =>
          state.unread + state.mentions === 0
            ? state
            : { ...state, unread: 0, mentions: 0, position: state.position + 1 },
        );
      if (former.length > 0) await this.#commit([], []);
      await super.left(conversation, members);
    });
  }

  /**
   * Returns the newest notification of each device and conversation that the user has since read, once. The caller must
   * pass the retractions to `add`, even if there are none.
   */
  findAlreadyRead(reads: readonly ReadPosition[]): Promise<readonly ReadDelivery[]> {
    return this.#serialize(async () => {
      await this.#members.loadIfMissing(reads);
      const inRows = reads.filter((read) =>
        this.#members.getAccepted(read).some(({ first }) => first <= read.through),
      );
      const retracted = [...(await this.markRowsRead(inRows))];
      for (const read of reads) {
        const removed = this.#retract(read, (sequence) => sequence <= read.through);
        if (removed.length === 0) continue;
        this.#members.update(read, (state) => updateNotified(state, { read: read.through }));
        retracted.push(...removed);
      }
      if (inRows.length > 0) this.#members.invalidate();
      if (retracted.length === 0) return [];
      const shown = await this.#members.listShown([...new Set(retracted.map(({ user }) => user))]);
      return keepNewest(retracted).map((one) => ({
        ...one,
        hasOthers: (shown.get(one.device) ?? []).some(
          ({ conversation }) => conversation !== one.conversation,
        ),
      }));
    });
  }

  /** Returns the newest message that each member's devices display. Omits the members whose devices display none. */
  findNewestShown(members: readonly Member[]): Promise<readonly ShownMessage[]> {
    return this.#serialize(async () => {
      await this.#members.loadIfMissing(members);
      return members.flatMap(({ user, conversation }) => {
        const member = { user, conversation };
        const sequence = Math.max(
          0,
          ...Object.values(getNotified(this.#members.get(member)).shown).flat(),
          ...this.#members.getAccepted(member).map(({ last }) => last),
        );
        return sequence === 0 ? [] : { ...member, sequence };
      });
    });
  }

  /** Like `findAlreadyRead`, for the deleted messages that the devices of these members still display. */
  retractDeleted(
    deletions: readonly Deletion[],
    members: readonly Member[],
  ): Promise<readonly Delivery[]> {
    return this.#serialize(async () => {
      if (deletions.length === 0) return [];
      const retracted = [...(await this.markRowsDeleted(deletions))];
      await this.#members.load(members);
      const keys = new Set(deletions.map((one) => `${one.conversation} ${one.sequence}`));
      for (const one of members)
        retracted.push(
          ...this.#retract(one, (sequence) => keys.has(`${one.conversation} ${sequence}`)),
        );
      return keepNewest(retracted).filter((one) => !this.#members.isSuperseded(one));
    });
  }

  override async trace(message: MessageRef): Promise<readonly TracedDelivery[]> {
    const entries = await this.#rounds.trace(message);
    const retracted = new Set(
      entries.flatMap(({ kind, device }) => (kind === 'read' ? device : [])),
    );
    const inRounds = await this.#serialize(async () => {
      if (entries.length > 0) await this.#members.load(entries);
      return entries.filter(isMessage).map((one) => {
        const { read } = getNotified(this.#members.get(one));
        const isRead = one.state === 'taken' && (one.sequence <= read || retracted.has(one.device));
        return isRead ? { ...one, state: 'read' } : one;
      });
    });
    // A row continues the history of an entry, so the row takes precedence.
    const all = [...inRounds, ...(await super.trace(message))];
    return [...new Map(all.map((one) => [getDeliveryKey(one), one])).values()].sort(
      (a, b) => a.user.localeCompare(b.user) || a.device.localeCompare(b.device),
    );
  }

  /** Opens a round for the writes and closes the rounds that are ready, in one statement. */
  async #commit(
    writes: readonly DeliveryWrite[],
    counts: readonly UnreadCount[],
  ): Promise<ReadonlySet<string>> {
    const { clock } = this.#options;
    const usesRounds = this.#options.usesRounds();
    const isInRound = ({ state }: DeliveryWrite): boolean => usesRounds && state !== 'waiting';
    const closed = [...this.#open].flatMap(([round, untilMs]) =>
      untilMs <= clock.monotonicMs() || listSent(round).every(({ result }) => result) ? round : [],
    );
    const unaccepted = closed.flatMap(listSent).filter(({ result }) => result?.state !== 'taken');
    const hidden = unaccepted.map(({ write }) => write).filter(isMessage);
    try {
      const fresh = await this.#updateMembers(writes, counts, hidden);
      const entries = fresh
        .filter((one) => isInRound(one) && !this.#members.isErased(one.user))
        .map((write) => ({ write }));
      for (const { write } of entries)
        if (isMessage(write) && write.state === 'sending')
          this.#members.update(write, (state) =>
            addShown(state, write, (sequence) => this.#isUnconfirmed({ ...write, sequence })),
          );
      const opened = createRounds(entries, clock.nowMs());
      const rows = fresh.filter((one) => !isInRound(one)).map((write) => ({ write }));
      const round = { opened, closed, rows: [...unaccepted, ...rows], nowMs: clock.nowMs() };
      const own = await this.#members.write(round, usesRounds);
      for (const { write } of unaccepted) own.delete(getDeliveryKey(write));
      for (const { write } of entries) own.add(getDeliveryKey(write));
      this.#trackRounds(opened, closed);
      return own;
    } finally {
      this.#schedule();
    }
  }

  /** Returns the writes that the ledger does not have yet. `hidden` are messages that did not reach their devices. */
  async #updateMembers(
    writes: readonly DeliveryWrite[],
    counts: readonly UnreadCount[],
    hidden: readonly Delivery[],
  ): Promise<readonly DeliveryWrite[]> {
    const members = this.#members;
    if (counts.length + hidden.length === 0) return writes;
    const existing = await members.load([...counts, ...hidden], writes);
    for (const one of hidden)
      members.update(one, (state) =>
        removeShown(
          state,
          (device, sequence) => device === one.device && sequence === one.sequence,
        ),
      );
    for (const count of counts) {
      const known = members.get(count);
      const hasChanged = known === undefined || !hasSameCount(known, count);
      const counted = toMemberState(count);
      members.set(known === undefined ? counted : mergeStates(counted, known), hasChanged);
    }
    const undecided = [...new Map(writes.map((one) => [getDeliveryKey(one), one])).values()].filter(
      (one) => !isMessage(one) || one.sequence > getNotified(members.get(one)).through,
    );
    for (const own of groupBy(undecided.filter(isMessage), getMemberKey).values()) {
      const newest = own.reduce((a, b) => (a.sequence < b.sequence ? b : a));
      // A message has a write for each of the member's registered devices.
      const isUnregistered = (device: string): boolean => own.every((one) => one.device !== device);
      members.update(newest, (state) =>
        updateNotified(removeShown(state, isUnregistered), { through: newest.sequence }),
      );
    }
    return undecided.filter((one) => !existing.has(getDeliveryKey(one)));
  }

  #trackRounds(opened: readonly Round[], closed: readonly Round[]): void {
    for (const round of closed) {
      this.#open.delete(round);
      for (const { write } of listSent(round)) this.#sending.delete(getDeliveryKey(write));
    }
    const untilMs = this.#options.clock.monotonicMs() + OPEN_MS_MAX;
    for (const round of opened)
      for (const entry of listSent(round)) {
        this.#open.set(round, untilMs);
        this.#sending.set(getDeliveryKey(entry.write), entry);
      }
  }

  /** Removes and returns the member's matching notifications, except those that a retraction could overtake. */
  #retract(member: Member, matches: (sequence: number) => boolean): readonly Delivery[] {
    const { user, conversation } = member;
    const removed: Delivery[] = [];
    this.#members.update(member, (state) =>
      removeShown(state, (device, sequence) => {
        if (!matches(sequence)) return false;
        const one: Delivery = { device, conversation, sequence, kind: 'message', user, timeMs: 0 };
        if (this.#isUnconfirmed(one)) return false;
        removed.push(one);
        return true;
      }),
    );
    return removed;
  }

  /** Whether an open round sends the delivery and the push service has not accepted it. */
  #isUnconfirmed(delivery: Delivery): boolean {
    const entry = this.#sending.get(getDeliveryKey(delivery));
    return entry !== undefined && entry.result?.state !== 'taken';
  }

  #schedule(): void {
    const { timers } = this.#options;
    this.#closeTimer?.cancel();
    if (this.#isStopped) return;
    const close = (): void => void this.#runInBackground(() => this.#commit([], []));
    const merge = (): void => void this.#runInBackground(async () => this.#merge());
    if (this.#open.size > 0) this.#closeTimer = timers.after(CLOSE_MS, close);
    if (this.#members.isBatchFull) this.#merge();
    else if (this.#members.hasBatch) this.#mergeTimer ??= timers.after(MERGE_MS, merge);
  }

  /** Rounds continue meanwhile. A job repeats the latest failed merge, and later merges find older batches abandoned. */
  #merge(): void {
    this.#mergeTimer?.cancel();
    this.#mergeTimer = undefined;
    const batch = this.#members.endBatch();
    const previous = this.#merging;
    this.#merging = previous
      .then(() => this.#rounds.merge(batch, 2 * MERGE_MS))
      .catch(() => {
        this.#failedBatch = batch;
        this.#mergeRetry.wake();
        this.#mergeRetry.start();
      });
    // If merges fall behind, rounds wait, which bounds the number of batches.
    void this.#serialize(() => previous);
  }

  #serialize<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(work);
    this.#queue = result.catch(() => undefined);
    return result;
  }

  async #runInBackground(work: () => Promise<unknown>): Promise<void> {
    await this.#serialize(work).catch((cause: unknown) => {
      // If a round stays open until it is due, `claim` repeats the write, and the worker reports its failure.
      this.#options.log.debug('cannot update the push ledger yet', { cause: String(cause) });
    });
  }
}

function createRounds(entries: readonly RoundEntry[], createdMs: number): readonly Round[] {
  return Array.from({ length: Math.ceil(entries.length / ENTRIES_PER_ROW) }, (_, i) => ({
    id: encodeUuid(newRawId(createdMs)),
    createdMs,
    entries: entries.slice(i * ENTRIES_PER_ROW, (i + 1) * ENTRIES_PER_ROW),
  }));
}

function listSent({ entries }: Round): readonly RoundEntry[] {
  return entries.filter(({ write }) => write.state === 'sending');
}

function isMessage({ kind }: Delivery): boolean {
  return kind === 'message';
}

function keepNewest(deliveries: readonly Delivery[]): readonly Delivery[] {
  const sorted = deliveries.toSorted((a, b) => a.sequence - b.sequence);
  return [...new Map(sorted.map((one) => [`${one.device} ${one.conversation}`, one])).values()];
}
