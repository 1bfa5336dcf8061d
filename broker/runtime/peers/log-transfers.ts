/**
 * Decides how a replica receives entries that are no longer in memory: from the on-disk log if it goes back far enough,
 * otherwise by a full state transfer (state-transfers.ts). One replica is served at a time. Raft repeats the request
 * for any replica that has to wait.
 */
import type { Clock, Timers } from '../../../core/clock.ts';
import type { ReplicaId } from '../../../core/ids.ts';
import type { Logger } from '../../../core/observe.ts';
import type { Tasks } from '../../../core/tasks.ts';
import type { AppendRequest } from '../../consensus/message.ts';
import type { StoreStorage } from '../store-options.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';
import { LogSender, lackingFollower } from './log-sender.ts';

export interface LogTransfersParts {
  readonly units: readonly ShardUnit[];
  readonly openLog: StoreStorage['openLog'];
  readonly tasks: Tasks;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
  readonly sendEntries: (shard: number, message: AppendRequest) => void;
}

/** The time allowed for a leader to detect all the shards in which a replica is far behind. */
const GATHER_MS = 150;

export class LogTransfers {
  readonly #parts: LogTransfersParts;
  /** The replica that is currently being served or is about to be served. */
  #to: ReplicaId | undefined;
  #shards = new Set<number>();
  #sender: LogSender | undefined;
  #isStopped = false;
  /** Replica positions that are older than the start of the on-disk log, keyed by replica and shard. */
  readonly #tooOld = new Map<string, string>();
  #sentBytes = 0;

  constructor(parts: LogTransfersParts) {
    this.#parts = parts;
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
  wanted(unit: ShardUnit, to: ReplicaId): boolean {
    const { shard } = unit.shard;
    const place = placeOf(unit, to);
    if (place !== undefined && this.#tooOld.get(`${to} ${shard}`) === place) return false;
    const isLate = this.#sender !== undefined || (this.#to ?? to) !== to;
    if (isLate || this.#isStopped) {
      unit.log.stateSent(to, false);
      return true;
    }
    this.#shards.add(shard);
    if (this.#to === undefined) {
      this.#to = to;
      this.#parts.timers.after(GATHER_MS, () => this.#begin(to));
    }
    return true;
  }

  #begin(to: ReplicaId): void {
    const { units, tasks } = this.#parts;
    const wanted = units.filter(({ shard }) => this.#shards.has(shard.shard));
    try {
      tasks.run('store.send-log', () => this.#run(to, wanted));
    } catch {
      // Too many tasks are running. Raft will repeat the request for this replica.
      this.#done(to, wanted);
    }
  }

  async #run(to: ReplicaId, units: readonly ShardUnit[]): Promise<void> {
    const { log, clock, sendEntries: send } = this.#parts;
    const sender = new LogSender({ ...this.#parts, to, units, send });
    this.#sender = sender;
    const startedMs = clock.monotonicMs();
    try {
      if (this.#isStopped) return;
      const tooOld = await sender.run();
      for (const unit of units) {
        const place = placeOf(unit, to);
        const { shard } = unit.shard;
        if (tooOld.has(shard) && place !== undefined) this.#tooOld.set(`${to} ${shard}`, place);
      }
    } catch (error) {
      log.warn('cannot read the on-disk log for another replica: sending the state instead', {
        to,
        cause: String(error),
      });
      for (const unit of units) {
        const place = placeOf(unit, to);
        if (place !== undefined) this.#tooOld.set(`${to} ${unit.shard.shard}`, place);
      }
    } finally {
      this.#sentBytes += sender.bytes;
      this.#sender = undefined;
      this.#done(to, units);
    }
    const ms = Math.round(clock.monotonicMs() - startedMs);
    log.info('sent missing entries to a replica', { to, bytes: sender.bytes, ms });
  }

  #done(to: ReplicaId, units: readonly ShardUnit[]): void {
    this.#to = undefined;
    this.#shards = new Set();
    for (const { log } of units) log.stateSent(to, false);
  }
}

/** Returns the replica's position as known to this leader, or undefined if all entries that the replica needs are in memory. */
function placeOf(unit: ShardUnit, to: ReplicaId): string | undefined {
  const match = lackingFollower(unit, to)?.match;
  return match === undefined ? undefined : `${unit.log.leaderTerm} ${match}`;
}
