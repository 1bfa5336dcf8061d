/**
 * Copies new entries to this node's backup destination. The destination's head is the only record of progress, so an
 * empty destination or a new epoch gets the whole table, and nodes that share a destination need no lease.
 */
import type { Clock, Timers } from '../../../core/clock.ts';
import { gauge, type Logger, type MetricSample } from '../../../core/monitoring/observe.ts';
import { MINUTE } from '../../../core/units.ts';
import type { WorkTrigger } from '../../../platform/database/work-probe.ts';
import { describeJobError, Job, type Wait } from '../../../platform/jobs/job.ts';
import { withDeadline } from '../../../platform/system/deadline.ts';
import { COPY_JOB } from './contract.ts';
import {
  type Destination,
  type Head,
  readHeads,
  readLogFile,
  toFileName,
  toHeadName,
  writeLogFile,
} from './destination-files.ts';
import { type Batch, isUpgradeError, type RevocationFeed } from './table-feed.ts';

export interface CopierOptions {
  readonly node: number;
  readonly epoch: number;
  readonly feed: RevocationFeed;
  /** Rejects if the destination is not mounted, or belongs to another installation. */
  readonly openDestination: () => Promise<Destination>;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

export interface CopyStatus {
  /** The destination has every entry before this time. Zero until this node has read the destination. */
  readonly completeUntilMs: number;
  /** The number of entries that the destination lacks. */
  readonly backlog: number;
  /** How long the copy has been behind. */
  readonly delayMs: number;
  /** Why the last attempt failed, or ''. */
  readonly fault: string;
}

/** An idle server rewrites only the head, so that a restore can tell silence from an outage. */
const HEARTBEAT_MS = MINUTE;
/** A node leaves the work for this long to the node that wrote the head. */
const STANDBY_MS = 3_000;
/** Cloudflare R2 accepts one write per second to a key. During a backlog, a turn also ends after this time. */
const HEAD_INTERVAL_MS = 1_000;
const SLOW_FOLLOWER_MS = 2_000;
/** During a rolling upgrade, no node may have the log yet. That is not a failure. */
const UPGRADE_MS = 10_000;
const COUNT_MS = 500;

export class RevocationCopier {
  readonly #options: CopierOptions;
  readonly #job: Job;
  #head: Head | undefined;
  /** The monotonic time of this node's last write. */
  #writtenMs = -Infinity;
  /** While another node copies, the head that this node saw last. */
  #seen: Head | undefined;
  /** The time that the conversation follower has yet to reach. */
  #wantedMs: number | undefined;
  #behindSinceMs: number | undefined;
  #backlog = 0;
  #fault = '';
  #followerFault = '';

  constructor(options: CopierOptions) {
    this.#options = options;
    const { timers, log } = options;
    this.#job = new Job({ ...COPY_JOB, timers, log, run: () => this.#runTurn() });
  }

  start(): void {
    this.#job.start();
  }

  /** Copies the last entries. The caller is responsible for applying a timeout. */
  async stop(): Promise<void> {
    await this.#job.stop();
    if (this.#head === undefined || this.#fault !== '') return;
    const destination = await this.#options.openDestination();
    while ((await this.#copy(destination, await this.#readHead(destination), true)).hasMore);
  }

  async getStatus(): Promise<CopyStatus> {
    const { feed, clock } = this.#options;
    if (this.#behindSinceMs === undefined) this.#backlog = 0;
    else
      this.#backlog = await withDeadline(feed.count(this.#head?.through), COUNT_MS).catch(
        () => this.#backlog,
      );
    const nowMs = clock.monotonicMs();
    return {
      completeUntilMs: this.#head?.completeUntilMs ?? 0,
      backlog: this.#backlog,
      delayMs: Math.round(nowMs - (this.#behindSinceMs ?? nowMs)),
      fault: this.#fault || this.#followerFault,
    };
  }

  async metrics(): Promise<readonly MetricSample[]> {
    const { completeUntilMs, backlog } = await this.getStatus();
    return [
      gauge(
        'parley_revocations_backlog',
        'Entries of the revocation log that have not reached the backup destination, up to 100,000',
        backlog,
      ),
      gauge(
        'parley_revocations_complete_timestamp_seconds',
        'The Unix time up to which the backup destination has every revocation, or 0 if it is unknown',
        completeUntilMs / 1000,
      ),
    ];
  }

  async #runTurn(): Promise<Wait> {
    const nowMs = this.#options.clock.monotonicMs();
    this.#behindSinceMs ??= nowMs;
    const waitMs = this.#writtenMs + HEAD_INTERVAL_MS - nowMs;
    if (waitMs > 0) return waitMs;
    try {
      const wait = await this.#copyOrStandBy();
      this.#fault = '';
      return wait;
    } catch (error) {
      if (isUpgradeError(error)) {
        [this.#fault, this.#behindSinceMs] = ['', undefined];
        return UPGRADE_MS;
      }
      this.#fault = describeJobError(error);
      throw error;
    }
  }

  async #copyOrStandBy(): Promise<Wait> {
    const { node, openDestination, clock } = this.#options;
    const destination = await openDestination();
    const head = await this.#readHead(destination);
    const isOtherActive =
      head !== undefined && head.node !== node && head.timeMs !== this.#seen?.timeMs;
    if (isOtherActive) {
      // The first head that this node reads does not show whether its writer still runs.
      const isAdvancing = head.completeUntilMs > (this.#seen?.completeUntilMs ?? Infinity);
      [this.#seen, this.#followerFault] = [head, ''];
      if (!isAdvancing) return STANDBY_MS;
      this.#behindSinceMs = undefined;
      return this.#whenNew(head.through, HEARTBEAT_MS, STANDBY_MS);
    }
    const batch = await this.#copy(destination, head, this.#wantedMs !== undefined);
    const { through, completeUntilMs, requestTimeMs, awaitsUpgrade } = batch;
    this.#followerFault = awaitsUpgrade ? '' : batch.fault;
    if (batch.hasMore) return 0;
    if (completeUntilMs > (head?.completeUntilMs ?? 0)) this.#behindSinceMs = undefined;
    if (this.#wantedMs === undefined || through !== head?.through) this.#wantedMs = requestTimeMs;
    if (!awaitsUpgrade && completeUntilMs < Math.min(this.#wantedMs, requestTimeMs))
      return SLOW_FOLLOWER_MS;
    [this.#wantedMs, this.#behindSinceMs] = [undefined, undefined];
    return this.#whenNew(through, this.#writtenMs + HEARTBEAT_MS - clock.monotonicMs(), 0);
  }

  async #readHead(destination: Destination): Promise<Head | undefined> {
    const head = await readLogFile<Head>(destination, toHeadName(this.#options.epoch));
    this.#head = head;
    return head;
  }

  /** Writes the head at most once, and returns the last batch. Without entries, a later time waits for the next heartbeat unless `isUrgent`. */
  async #copy(
    destination: Destination,
    found: Head | undefined,
    isUrgent: boolean,
  ): Promise<Batch> {
    const { feed, epoch, node, clock } = this.#options;
    const others = found?.others ?? (await readOtherHeads(destination, epoch));
    const endMs = clock.monotonicMs() + HEAD_INTERVAL_MS;
    for (let head = found; ; this.#job.recordProgress()) {
      const after = head?.through ?? 0;
      const batch = await feed.read(after);
      const { entries, through } = batch;
      const completeUntilMs = batch.completeUntilMs || (head?.completeUntilMs ?? 0);
      const isDue = head === undefined || clock.monotonicMs() - this.#writtenMs >= HEARTBEAT_MS;
      const isLater = isUrgent && completeUntilMs !== head?.completeUntilMs;
      if (entries.length === 0 && head === found && !isDue && !isLater) return batch;
      const name = toFileName(epoch, { after, through });
      if (entries.length > 0) await writeLogFile(destination, name, { entries, completeUntilMs });
      // After a long outage, the table may have lost entries that were never copied.
      const startMs: number =
        head && batch.startMs <= head.completeUntilMs ? head.startMs : batch.startMs;
      head = { through, startMs, completeUntilMs, timeMs: clock.nowMs(), node, others };
      if (batch.hasMore && clock.monotonicMs() < endMs) continue;
      await writeLogFile(destination, toHeadName(epoch), head);
      [this.#head, this.#writtenMs] = [head, clock.monotonicMs()];
      return batch;
    }
  }

  /** Fires `delayMs` after an entry has followed `through`, or after the next heartbeat is due. */
  #whenNew(through: number, heartbeatMs: number, delayMs: number): WorkTrigger {
    const { feed, timers } = this.#options;
    return (fire) => {
      let timer = timers.after(Math.max(0, heartbeatMs) + delayMs, fire);
      const watch = feed.whenAfter(through)(() => {
        watch.cancel();
        timer.cancel();
        timer = timers.after(delayMs, fire);
      });
      return {
        cancel: () => {
          watch.cancel();
          timer.cancel();
        },
      };
    };
  }
}

async function readOtherHeads(destination: Destination, own: number): Promise<Head['others']> {
  const others: Record<string, number> = {};
  for (const [epoch, head] of await readHeads(destination))
    if (epoch !== own) others[epoch] = head.timeMs;
  return others;
}
