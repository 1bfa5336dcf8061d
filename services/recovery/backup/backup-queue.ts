/** Starts a node's backups and tests one at a time, in turn with the other nodes. Operators' requests precede the schedule. */
import { randomUUID } from 'node:crypto';
import { BoundedMap } from '../../../core/collections/bounded-map.ts';
import type { Clock, Timers } from '../../../core/clock.ts';
import { ParleyError, toParleyError } from '../../../core/errors.ts';
import { MINUTE } from '../../../core/units.ts';
import type { Fields } from '../../../proto/codec.ts';
import type { BackupWork } from '../../../proto/gen/parley/admin/v1/backup_pb.ts';
import {
  fetchStatuses,
  isCheckRound,
  type BackupPeers,
  type NodeStatus,
} from './create/backup-coordinator.ts';
import type { BackupOutcome } from './backup-job.ts';
import type { BackupRequest, BackupRunner } from './backup-runner.ts';
import type { BackupAct, BackupSchedule } from './backup-schedule.ts';
import { createStepCaller } from './create/backup-steps.ts';

interface QueueDependencies {
  readonly node: number;
  readonly peers: BackupPeers;
  readonly schedule: BackupSchedule;
  readonly runner: Pick<BackupRunner, 'running' | 'getStatus'>;
  readonly start: (act: BackupAct, request: BackupRequest) => Promise<BackupOutcome>;
  /** Updates the schedule from the destination. Never rejects. */
  readonly adoptResults: () => Promise<void>;
  readonly getLayout: () => string;
  readonly clock: Clock;
  readonly timers: Timers;
}

interface Order extends Pick<BackupRequest, 'place' | 'readAll'> {
  readonly act: BackupAct;
  readonly isScheduledPlace: boolean;
}

const REQUESTS_MAX = 8;
const WAIT_MINUTES_MAX = 60;
const WAIT_POLL_MS = 1000;
const CLAIM_ROUNDS_MAX = 5;
const CLAIM_POLL_MS = 200;

export class BackupQueue {
  readonly #deps: QueueDependencies;
  /** The IDs of the unfinished requests, oldest first. */
  readonly #pending: string[] = [];
  readonly #results = new BoundedMap<string, Fields<BackupWork>>(4 * REQUESTS_MAX);
  /** Empty if scheduled work has started since the last request. */
  #lastId = '';
  #runningId = '';
  #checkRounds = 0;
  #isChecking = false;
  #isClaiming = false;
  #isStopped = false;

  constructor(deps: QueueDependencies) {
    this.#deps = deps;
  }

  /** True from finding that work is due until starting it or yielding to another node. */
  get isClaiming(): boolean {
    return this.#isClaiming;
  }

  stop(): void {
    this.#isStopped = true;
    this.#deps.schedule.setRunning();
  }

  /** Returns the ID for `getWork`. */
  request(order: Order): string {
    if (this.#pending.length >= REQUESTS_MAX)
      throw new ParleyError(
        'BACKEND_UNAVAILABLE',
        `${REQUESTS_MAX} backups or backup tests are already in progress or waiting: try again when one has finished`,
      );
    const workId = (this.#lastId = randomUUID());
    this.#pending.push(workId);
    void this.#runRequest(workId, order)
      .catch((error: unknown) => ({ fault: toParleyError(error).message }))
      .then((result) => this.#results.set(workId, result))
      .finally(() => this.#pending.splice(this.#pending.indexOf(workId), 1));
    return workId;
  }

  /** An empty ID means the latest work. */
  getWork(wantedId: string): Fields<BackupWork> {
    const { runner } = this.#deps;
    const workId = wantedId || this.#lastId;
    if (workId === '') return runner.getStatus();
    if (!this.#pending.includes(workId)) return this.#results.get(workId) ?? {};
    if (workId !== this.#runningId) return this.#results.get(workId) ?? { running: true };
    const { doneBytes, allBytes } = runner.getStatus();
    return { running: true, doneBytes, allBytes };
  }

  async runIfDue(): Promise<void> {
    const { node, peers, runner, schedule, adoptResults } = this.#deps;
    const isIdle = (): boolean =>
      !this.#isStopped && runner.running === undefined && this.#pending.length === 0;
    if (this.#isChecking || !isIdle()) return;
    if (!isCheckRound(peers.listNodes(), node, this.#checkRounds++)) return;
    this.#isChecking = true;
    if (schedule.due !== undefined || schedule.hasProblem) await adoptResults();
    const statuses = schedule.due && (await this.#claimTurn());
    this.#isChecking = this.#isClaiming = false;
    const { due: act } = schedule;
    if (act === undefined) return schedule.resetPostponed();
    if (statuses === undefined || !isIdle()) return;
    if (!isReady(statuses, peers.listNodes()) && schedule.postpone(act)) return;
    this.#lastId = '';
    await this.#run({ act, place: '', isScheduledPlace: true }, false);
  }

  async #runRequest(workId: string, order: Order): Promise<Fields<BackupWork>> {
    const { runner, clock } = this.#deps;
    const untilMs = clock.monotonicMs() + WAIT_MINUTES_MAX * MINUTE;
    for (; !this.#isStopped; await this.#sleep(WAIT_POLL_MS)) {
      const isLate = clock.monotonicMs() >= untilMs;
      if (this.#pending[0] === workId && runner.running === undefined && !this.#isChecking) {
        // A backup may overlap with another node's work, so that work only delays the request.
        const isTurn = isLate || (await this.#claimTurn(order.isScheduledPlace)) !== undefined;
        this.#isClaiming = false;
        if (isTurn && runner.running === undefined) {
          this.#runningId = workId;
          return this.#run(order, true);
        }
      }
      if (isLate)
        return {
          fault: `another backup or backup test is still in progress after ${WAIT_MINUTES_MAX} minutes: try again when it has finished`,
        };
      if (!this.#isChecking) this.#results.set(workId, { running: true, waiting: true });
    }
    return {};
  }

  /**
   * Returns the nodes' statuses, or undefined if another node goes first. Each node announces its claim before it queries
   * the others, so at most one of two connected nodes proceeds.
   */
  async #claimTurn(isScheduledPlace = true): Promise<readonly NodeStatus[] | undefined> {
    const { node: own, peers, adoptResults } = this.#deps;
    this.#isClaiming = true;
    for (let round = 0; round < CLAIM_ROUNDS_MAX; round++) {
      const statuses = await fetchStatuses(peers);
      const others = statuses.filter(({ node }) => node !== own);
      if (others.some(({ node, running, due }) => running || (due && node < own))) break;
      if (others.every(({ due }) => !due)) {
        // Another node may have just finished.
        if (isScheduledPlace) await adoptResults();
        return statuses;
      }
      await this.#sleep(CLAIM_POLL_MS);
    }
    return undefined;
  }

  async #run(
    { act, place, readAll, isScheduledPlace }: Order,
    isAwaited: boolean,
  ): Promise<Fields<BackupWork>> {
    const { schedule, runner, start, getLayout, clock } = this.#deps;
    const [begunMs, layout] = [clock.nowMs(), getLayout()];
    // An operator may want to start over in an empty location.
    const lastPlace = isAwaited ? '' : schedule.state.place;
    if (!isAwaited) schedule.setRunning({ act, begunMs, layout, isAwaited });
    const outcome = await start(act, { place, readAll, lastPlace, isAwaited, layout });
    schedule.setRunning();
    const result = runner.getStatus();
    const hasFailed = outcome.is === 'failed';
    // Work that a shutdown interrupts runs again at the next startup. A given location may have other credentials.
    if (!isScheduledPlace || (hasFailed && (this.#isStopped || place !== ''))) return result;
    schedule.record(outcome, { act, begunMs, layout, isAwaited });
    if (!hasFailed) await this.#clearOtherNodes();
    return result;
  }

  /** A node that misses this call adopts the result at its next check. */
  async #clearOtherNodes(): Promise<void> {
    const { node: own, peers } = this.#deps;
    const calls = (await fetchStatuses(peers))
      .filter(
        ({ node, fault, test, gaps }) => node !== own && (fault || test?.fault || gaps.length > 0),
      )
      .map(({ node }) => createStepCaller(peers.getCalls(node), node, '')('adoptResults', {}));
    await Promise.allSettled(calls);
  }

  #sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.#deps.timers.after(delayMs, resolve));
  }
}

/** Whether the nodes that have started can supply every shard and, unless no member has them, the accounts and files. */
function isReady(statuses: readonly NodeStatus[], nodes: readonly number[]): boolean {
  const shardCount = Math.max(1, ...statuses.map(({ shardTimesMs }) => shardTimesMs.length));
  const started = statuses.filter((one) => one.storedShards.length > 0 || one.hasAccounts);
  return (
    new Set(statuses.flatMap(({ storedShards }) => storedShards)).size >= shardCount &&
    (statuses.some(({ hasFiles }) => hasFiles) || started.length === nodes.length)
  );
}
