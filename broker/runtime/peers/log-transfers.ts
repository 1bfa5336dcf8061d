/**
 * Decides how to send a replica entries that are no longer in memory. They come from the on-disk log if it goes back
 * far enough. Otherwise the replica needs a full state transfer (state-transfers.ts). Only one replica is served at a
 * time. If another replica has to wait, Raft repeats the request.
 */
import type { Clock, Timers } from '../../../core/clock.ts';
import type { ReplicaId } from '../../../core/ids.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import type { Tasks } from '../../../core/concurrency/tasks.ts';
import type { AppendRequest } from '../../consensus/message.ts';
import type { StoreStorage } from '../store-options.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';
import { LogSender, findLaggingFollower } from './log-sender.ts';

export interface LogTransfersDependencies {
  readonly units: readonly ShardUnit[];
  readonly openLog: StoreStorage['openLog'];
  readonly tasks: Tasks;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
  readonly sendEntries: (shard: number, message: AppendRequest) => void;
}

/** How long to wait for the leader to detect all the shards in which a replica is far behind. */
const GATHER_MS = 150;

export class LogTransfers {
  readonly #deps: LogTransfersDependencies;
  /** The replica that is currently being served or is about to be served. */
  #target: ReplicaId | undefined;
  #shards = new Set<number>();
  #sender: LogSender | undefined;
  #isStopped = false;
  /** Replica positions that are older than the start of the on-disk log, keyed by replica and shard. */
  readonly #tooOld = new Map<string, string>();
  #sentBytes = 0;

  constructor(deps: LogTransfersDependencies) {
    this.#deps = deps;
  }

  get sentBytes(): number {
    return this.#sentBytes + (this.#sender?.bytes ?? 0);
  }
  get underWay(): number {
    return this.#sender === undefined ? 0 : this.#shards.size;
  }

  stop(): void {
    this.#isStopped = true;
    this.#sender?.end();
  }

  /** Returns false if the replica needs a state transfer. */
  request(unit: ShardUnit, to: ReplicaId): boolean {
    const { shard } = unit.shard;
    const place = getPosition(unit, to);
    if (place !== undefined && this.#tooOld.get(`${to} ${shard}`) === place) return false;
    const isLate = this.#sender !== undefined || (this.#target ?? to) !== to;
    if (isLate || this.#isStopped) {
      unit.log.onStateSent(to, false);
      return true;
    }
    this.#shards.add(shard);
    if (this.#target === undefined) {
      this.#target = to;
      this.#deps.timers.after(GATHER_MS, () => this.#begin(to));
    }
    return true;
  }

  /** Makes the replica report its position, without sending it anything. Raft then repeats its request. */
  probe(unit: ShardUnit, to: ReplicaId): void {
    new LogSender({ ...this.#deps, to, units: [], send: this.#deps.sendEntries }).probe(unit);
    unit.log.onStateSent(to, false);
  }

  #begin(to: ReplicaId): void {
    const { units, tasks } = this.#deps;
    const wanted = units.filter(({ shard }) => this.#shards.has(shard.shard));
    try {
      tasks.run('store.send-log', () => this.#run(to, wanted));
    } catch {
      // Too many tasks are running. Raft will repeat the request for this replica.
      this.#finish(to, wanted);
    }
  }

  async #run(to: ReplicaId, units: readonly ShardUnit[]): Promise<void> {
    const { log, clock, sendEntries: send } = this.#deps;
    const sender = new LogSender({ ...this.#deps, to, units, send });
    this.#sender = sender;
    const startedMs = clock.monotonicMs();
    try {
      if (this.#isStopped) return;
      const tooOld = await sender.run();
      for (const unit of units) {
        const place = getPosition(unit, to);
        const { shard } = unit.shard;
        if (tooOld.has(shard) && place !== undefined) this.#tooOld.set(`${to} ${shard}`, place);
      }
    } catch (error) {
      log.warn('cannot read the on-disk log for another replica: sending the state instead', {
        to,
        cause: String(error),
      });
      for (const unit of units) {
        const place = getPosition(unit, to);
        if (place !== undefined) this.#tooOld.set(`${to} ${unit.shard.shard}`, place);
      }
    } finally {
      this.#sentBytes += sender.bytes;
      this.#sender = undefined;
      this.#finish(to, units);
    }
    const ms = Math.round(clock.monotonicMs() - startedMs);
    log.info('sent missing entries to a replica', { to, bytes: sender.bytes, ms });
  }

  #finish(to: ReplicaId, units: readonly ShardUnit[]): void {
    this.#target = undefined;
    this.#shards = new Set();
    for (const { log } of units) log.onStateSent(to, false);
  }
}

/** Returns the replica's position as known to this leader, or undefined if all entries that the replica needs are in memory. */
function getPosition(unit: ShardUnit, to: ReplicaId): string | undefined {
  const match = findLaggingFollower(unit, to)?.match;
  return match === undefined ? undefined : `${unit.log.leaderTerm} ${match}`;
}
