/**
 * Replaces local shard state with state received from other stores. Once the first record arrives, the shard's stored
 * data is invalid, so this store keeps requesting the state from the current leader until it has all of it. When all
 * transfers have finished, the store restarts with the new state.
 */
import type { Clock, Timer, Timers } from '../../../core/clock.ts';
import type { Index, ReplicaId, Term } from '../../../core/ids.ts';
import type { Logger } from '../../../core/observe.ts';
import { STATE_FLAG } from '../../../core/record-flags.ts';
import type { Tasks } from '../../../core/tasks.ts';
import type { StateStore } from '../../../storage-engine/contract.ts';
import { shardKey } from '../../../storage-engine/keys.ts';
import type { EntryId } from '../../consensus/contract.ts';
import { getMembers } from '../../consensus/configuration.ts';
import {
  SHARD_PART,
  decodeApplied,
  encodeApplied,
  encodeReplaced,
  type ReplacedMeta,
} from '../flush/shard-meta.ts';
import type { Flusher } from '../flush/flusher.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';
import { StateReceiver } from './state-receiver.ts';
import type { PeerStateRecord } from './state-sender.ts';

/** A shard that has no local state. */
interface MissingState {
  /**
   * The replicas that may have the state. If empty, the shard is not assigned to this store until a leader adds this
   * replica as a member.
   */
  readonly members: readonly ReplicaId[];
  /** State from this index or later includes everything that this replica has acknowledged. 0 if unknown. */
  readonly from: number;
}

interface InboundTransfer {
  readonly from: ReplicaId;
  readonly transfer: number;
  readonly receiver: StateReceiver;
  heardMs: number;
  /** The number of records from this transfer that are currently being written. */
  working: number;
}

/** How often a replica that has no state requests a state transfer. */
const REQUEST_MS = 500;
/**
 * The delay between receiving a shard's last record and requesting the next shard. It is short so that the next
 * transfer starts promptly.
 */
const REQUEST_NEXT_MS = 20;
/** A sender that has not sent anything for this long is assumed to be down. */
const SILENT_MS = 5000;
/** Shards arrive one at a time, so wait this long before restarting in case a shard has not been requested yet. */
const LAST_MS = 1000;
/**
 * How long to delay the restart for a shard that has already been requested. Waiting is worthwhile because every
 * restart interrupts all shards.
 */
const NEXT_MS = 10_000;
const NOTHING = new Uint8Array(0);
/** The placeholder that is stored for a shard when this store should not request its state from anywhere. */
const NO_STATE = encodeApplied({
  at: {
    index: 0 as Index,
    term: 0 as Term,
    configuration: { voters: [], outgoing: [], learners: [] },
  },
  stampMs: 0,
});

export interface StateTransfersOptions {
  /** This store's replica ID. */
  readonly replica: ReplicaId;
  readonly state: StateStore;
  readonly units: readonly ShardUnit[];
  readonly flusher: Flusher;
  readonly tasks: Tasks;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
  readonly send: (record: PeerStateRecord) => void;
  /** Called when all state has arrived and the store must restart. */
  readonly restart: () => void;
}

export class InboundTransfers {
  readonly #options: StateTransfersOptions;
  readonly #missing = new Map<number, MissingState>();
  readonly #transfers = new Map<number, InboundTransfer>();
  /** Shards whose state is being dropped. */
  readonly #leaving = new Set<number>();
  /** The shard whose state is being restored from a snapshot. */
  #restoring: number | undefined;
  #requestTimer: Timer | undefined;
  #nextTimer: Timer | undefined;
  /** When data last arrived, or when the wait began if nothing has arrived yet. */
  #lastReceivedMs = 0;
  /** The number of shards fully received since the store started. */
  #completed = 0;
  bytes = 0;

  constructor(options: StateTransfersOptions) {
    this.#options = options;
  }

  get underWay(): number {
    return this.#transfers.size;
  }
  /** The number of shards waiting for their state. */
  get lacking(): number {
    let lacking = 0;
    for (const { members } of this.#missing.values()) if (members.length > 0) lacking++;
    return lacking;
  }
  /** True if the shard is not assigned to this store and there is no local state for it. */
  isAbsent(shard: number): boolean {
    return this.#missing.get(shard)?.members.length === 0;
  }
  /** Whether the shard is waiting for its state and no transfer is in progress. */
  isAwaiting(shard: number): boolean {
    const members = this.#missing.get(shard)?.members ?? [];
    return members.length > 0 && !this.#transfers.has(shard) && !this.#leaving.has(shard);
  }
  /** The time since data was last received for any shard that is missing its state. */
  get silentMs(): number {
    return this.lacking === 0 ? 0 : this.#nowMs - this.#lastReceivedMs;
  }

  /** Registers the shards that had no state at startup. */
  start(lacking: ReadonlyMap<number, ReplacedMeta>): void {
    const { log, timers } = this.#options;
    this.#lastReceivedMs = this.#nowMs;
    for (const [shard, { members }] of lacking) this.#missing.set(shard, { members, from: 0 });
    if (this.lacking > 0)
      log.warn('shards are waiting for their state from other nodes', { shards: this.lacking });
    // The previous process may have exited before it finished dropping the state.
    for (const shard of lacking.keys()) if (this.isAbsent(shard)) this.#drop(shard);
    this.#requestTimer = timers.every(REQUEST_MS, () => {
      this.#requestMissing();
      this.#restartIfComplete();
    });
  }

  /** Called when the disk has lost acknowledged writes. There is no way to know what else is missing. */
  onWritesLost(unit: ShardUnit): void {
    const { shard } = unit.shard;
    if (this.#missing.has(shard) || unit.shard.isStopped) return;
    const { log } = this.#options;
    log.error('the disk lost synced data: restoring the shard from other nodes', { shard });
    this.refetch(unit);
  }

  /** Invalidates the shard's stored state. This replica must not be the leader. */
  refetch(unit: ShardUnit): void {
    const { shard } = unit.shard;
    if (this.#missing.has(shard) || unit.shard.isStopped) return;
    const { state, tasks } = this.#options;
    const members = getMembers(unit.log.status.configuration);
    this.#missing.set(shard, { members, from: 0 });
    unit.retire();
    const batch = state.newBatch();
    batch.put(shardKey(shard, SHARD_PART.replaced), encodeReplaced({ index: 0, members }));
    tasks.run('store.mark-lost', () => batch.write({ sync: true }));
  }

  /** Drops the state of a shard that is no longer assigned to this store. */
  leave(unit: ShardUnit): void {
    const { shard } = unit.shard;
    // A joining store may be waiting for a shard that the cluster map places elsewhere.
    const isBusy =
      this.#transfers.has(shard) || this.#leaving.has(shard) || shard === this.#restoring;
    if (this.isAbsent(shard) || isBusy || unit.shard.isLeading) return;
    this.#options.log.info('a shard has moved from this node to other nodes', { shard });
    this.#drop(shard);
  }

  /**
   * Restores the state from the parts of a snapshot, one shard at a time. If the promise rejects, the shard is left
   * without state.
   */
  async restore(
    unit: ShardUnit,
    applied: Uint8Array,
    parts: AsyncIterable<Uint8Array>,
  ): Promise<void> {
    const { state, units, flusher } = this.#options;
    const { shard } = unit.shard;
    const members = getMembers(decodeApplied(applied).at.configuration);
    const receiver = new StateReceiver({
      state,
      shard,
      shards: units.length,
      onWritten: () => undefined,
    });
    this.#restoring = shard;
    this.#missing.set(shard, { members, from: 0 });
    unit.retire();
    try {
      await flusher.hold(shard);
      await receiver.begin(applied);
      let number = 0;
      for await (const part of parts) await receiver.writePart(++number, part);
      await receiver.end(number, applied);
      this.#complete(shard);
    } finally {
      flusher.release(shard);
      this.#restoring = undefined;
      this.#lastReceivedMs = this.#nowMs;
    }
  }

  /**
   * Called when a leader contacts this replica, which implies that the replica is a member. Only the leader sends state,
   * and it may have joined the shard after this store last learned the members.
   */
  onLeaderContact(shard: number, leader: ReplicaId): void {
    const missing = this.#missing.get(shard);
    if (missing === undefined || missing.members.includes(leader) || this.#leaving.has(shard))
      return;
    this.#missing.set(shard, { ...missing, members: [...missing.members, leader] });
  }

  #drop(shard: number): void {
    const { state, units, flusher, tasks } = this.#options;
    const receiver = new StateReceiver({
      state,
      shard,
      shards: units.length,
      onWritten: () => undefined,
    });
    this.#leaving.add(shard);
    tasks.run('store.drop-state', async () => {
      try {
        // After a flush, the shard has no pending data in memory.
        await flusher.hold(shard);
        units[shard]?.retire();
        this.#missing.set(shard, { members: [], from: 0 });
        await receiver.begin(NO_STATE);
        flusher.dropShard(shard);
      } finally {
        flusher.release(shard);
        this.#leaving.delete(shard);
      }
    });
  }

  stop(): void {
    this.#requestTimer?.cancel();
    this.#nextTimer?.cancel();
  }

  receive(record: PeerStateRecord): void {
    const { shard, peer, transfer, flags, position } = record;
    const payload = record.payload.slice();
    const unit = this.#options.units[shard];
    if (unit === undefined || unit.shard.isLeading || shard === this.#restoring)
      return this.#reject(record);
    if (flags === STATE_FLAG.begin && !this.#begin(unit, record)) return;
    const arrival = this.#transfers.get(shard);
    if (arrival?.from !== peer || arrival.transfer !== transfer) return this.#reject(record);
    this.#recordProgress(arrival);
    this.bytes += payload.length;
    const { receiver } = arrival;
    const work = async (): Promise<void> => {
      if (flags === STATE_FLAG.part) return receiver.writePart(position, payload);
      if (flags === STATE_FLAG.end) {
        await receiver.end(position, payload);
        return this.#complete(shard);
      }
      // An in-progress flush would write to the state that is being dropped.
      await this.#options.flusher.hold(shard);
      return receiver.begin(payload);
    };
    arrival.working++;
    this.#options.tasks.run('store.take-state', () =>
      work()
        .catch((error: unknown) => {
          const cause = String(error);
          this.#options.log.warn('failed to receive the state of a shard', { shard, cause });
          if (this.#transfers.get(shard) === arrival) this.#abort(shard, arrival);
        })
        .finally(() => {
          arrival.working--;
          this.#recordProgress(arrival);
        }),
    );
  }

  /** Returns false if the local state is at least as recent. */
  #begin(unit: ShardUnit, record: PeerStateRecord): boolean {
    const { shard, peer, transfer, position } = record;
    const { at } = decodeApplied(record.payload);
    const lacking = this.#missing.get(shard);
    if (lacking === undefined && !unit.log.isBehind(at)) {
      this.#respond(record, STATE_FLAG.known, 0);
      return false;
    }
    if (lacking !== undefined && position !== 1 && !coversIndex(lacking, at)) {
      this.#reject(record);
      return false;
    }
    this.#missing.set(shard, { members: getMembers(at.configuration), from: at.index });
    unit.retire();
    const { state, units } = this.#options;
    const receiver = new StateReceiver({
      state,
      shard,
      shards: units.length,
      onWritten: (through) => this.#respond({ shard, peer, transfer }, STATE_FLAG.written, through),
    });
    const lastSeenMs = this.#nowMs;
    this.#transfers.set(shard, { from: peer, transfer, receiver, heardMs: lastSeenMs, working: 0 });
    return true;
  }

  #complete(shard: number): void {
    this.#transfers.delete(shard);
    this.#missing.delete(shard);
    this.#completed++;
    this.#nextTimer?.cancel();
    this.#nextTimer = this.#options.timers.after(REQUEST_NEXT_MS, () => this.#requestMissing());
  }

  #requestMissing(): void {
    const { replica } = this.#options;
    for (const [shard, { members, from }] of this.#missing) {
      const arrival = this.#transfers.get(shard);
      if (arrival !== undefined) {
        if (arrival.working > 0 || this.#nowMs - arrival.heardMs < SILENT_MS) continue;
        this.#abort(shard, arrival);
      }
      for (const peer of members)
        if (peer !== replica) this.#respond({ shard, peer, transfer: 0 }, STATE_FLAG.wanted, from);
    }
  }

  #restartIfComplete(): void {
    if (this.#completed === 0 || this.#transfers.size > 0 || this.#restoring !== undefined) return;
    if (this.#nowMs - this.#lastReceivedMs < (this.lacking > 0 ? NEXT_MS : LAST_MS)) return;
    this.#completed = 0;
    this.#options.log.info('received state from other nodes: restarting the store with it');
    this.#options.restart();
  }

  #abort(shard: number, { from: peer, transfer }: InboundTransfer): void {
    this.#transfers.delete(shard);
    this.#options.flusher.release(shard);
    this.#reject({ shard, peer, transfer });
  }

  #recordProgress(arrival: InboundTransfer): void {
    arrival.heardMs = this.#nowMs;
    this.#lastReceivedMs = this.#nowMs;
  }

  get #nowMs(): number {
    return this.#options.clock.monotonicMs();
  }

  #reject(to: Pick<PeerStateRecord, 'shard' | 'peer' | 'transfer'>): void {
    this.#respond(to, STATE_FLAG.ended, 0);
  }

  #respond(
    { shard, peer, transfer }: Pick<PeerStateRecord, 'shard' | 'peer' | 'transfer'>,
    flags: number,
    position: number,
  ): void {
    this.#options.send({ shard, peer, transfer, flags, position, payload: NOTHING });
  }
}

function coversIndex({ from }: MissingState, { index }: EntryId): boolean {
  return from > 0 && index >= from;
}
