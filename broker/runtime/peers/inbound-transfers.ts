/**
 * Replaces local shard state with state from other stores or from a snapshot. A replica keeps its old state, and keeps
 * voting, until the new state is completely staged (staged-state.ts). The shard is then reloaded on its own
 * (shard-reloader.ts). A shard that has no usable state requests it from the other members until it has all of it.
 */
import { EMPTY } from '../../../core/bytes.ts';
import type { Clock, Timer, Timers } from '../../../core/clock.ts';
import type { ReplicaId } from '../../../core/ids.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import { STATE_FLAG } from '../../../core/wire/record-flags.ts';
import type { Tasks } from '../../../core/concurrency/tasks.ts';
import type { StateStore } from '../../../storage-engine/contract.ts';
import { shardKey } from '../../../storage-engine/keys.ts';
import { getMembers } from '../../consensus/configuration.ts';
import {
  decodeApplied,
  encodeReplaced,
  getModulus,
  SHARD_PART,
  type StagedMeta,
} from '../flush/shard-meta.ts';
import type { Flusher } from '../flush/flusher.ts';
import type { ShardReloader } from '../shard/shard-reloader.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';
import type { LackingShard } from '../store-recovery.ts';
import { scanEntries } from './shard-content.ts';
import { StagedState } from './staged-state.ts';
import { checkPart } from './state-parts.ts';
import { StateReceiver } from './state-receiver.ts';
import { RESUME_MS, type PeerStateRecord } from './state-sender.ts';

interface InboundTransfer {
  readonly receiver: StateReceiver;
  heardMs: number;
}

/** How often a replica that has no state requests a state transfer. */
const REQUEST_MS = 500;
/** The delay between completing a shard and requesting the next one. The sender needs this time to end the transfer. */
const REQUEST_NEXT_MS = 20;
/** A sender that has not sent anything for this long may be down, so the state is requested from all members again. */
const SILENT_MS = 5000;

export interface StateTransfersOptions {
  /** This store's replica ID. */
  readonly replica: ReplicaId;
  readonly state: StateStore;
  readonly units: readonly ShardUnit[];
  readonly initialShards: number;
  readonly flusher: Flusher;
  readonly reloader: ShardReloader;
  readonly tasks: Tasks;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
  readonly isDiskLow: () => boolean;
  readonly send: (record: PeerStateRecord) => void;
}

export class InboundTransfers {
  readonly #options: StateTransfersOptions;
  /**
   * The shards that have no usable state, and the replicas that may have it. If the list is empty, the shard is not
   * assigned to this store until a leader adds this replica as a member.
   */
  readonly #missing = new Map<number, readonly ReplicaId[]>();
  /** The missing shards that are assigned to this store. */
  readonly #awaited = new Map<number, readonly ReplicaId[]>();
  readonly #transfers = new Map<number, InboundTransfer>();
  /** Each shard's last completed transfer. Its sender probes again if the final acknowledgement is lost. */
  readonly #completed = new Map<number, StateReceiver>();
  /** Shards whose state is being dropped, switched or restored from a snapshot. They accept no new transfer. */
  readonly #busy = new Set<number>();
  /** All writes run in order, one job at a time. A sender has a limited number of parts in flight, which bounds the queue. */
  #queue: Promise<unknown> = Promise.resolve();
  #requestTimer: Timer | undefined;
  #nextTimer: Timer | undefined;
  #isStopped = false;
  /** When data last arrived, or when the wait began if nothing has arrived yet. */
  #lastReceivedMs = 0;
  bytes = 0;
  /** The number of times that a shard has switched to received state. */
  replaced = 0;

  constructor(options: StateTransfersOptions) {
    this.#options = options;
  }

  get underWay(): number {
    return this.#transfers.size;
  }
  /** The number of shards waiting for their state. */
  get lacking(): number {
    return this.#awaited.size;
  }
  /** True if the shard is not assigned to this store and there is no local state for it. */
  isAbsent(shard: number): boolean {
    return this.#missing.get(shard)?.length === 0 && !this.#isStored(shard);
  }
  /** Whether the shard is waiting for its state and no transfer is making progress. */
  isAwaiting(shard: number): boolean {
    const isIdle = !this.#isReceiving(shard) && !this.#busy.has(shard);
    return (this.#missing.get(shard)?.length ?? 0) > 0 && isIdle && !this.#isStored(shard);
  }
  /** The time since data was last received for any shard that is missing its state. */
  get silentMs(): number {
    return this.lacking === 0 ? 0 : this.#nowMs - this.#lastReceivedMs;
  }

  /** Registers the shards that had no state at startup. */
  start(lacking: ReadonlyMap<number, LackingShard>): void {
    const { log, timers, reloader } = this.#options;
    this.#lastReceivedMs = this.#nowMs;
    for (const [shard, { members }] of lacking) this.#setMissing(shard, members);
    if (this.lacking > 0)
      log.warn('shards are waiting for their state from other nodes', { shards: this.lacking });
    // The previous process may have exited before it finished dropping the state.
    const absent = [...lacking].filter(([, { members }]) => members.length === 0);
    for (const [shard, { isUnused }] of absent)
      if (isUnused) reloader.markAbsent(shard);
      else this.#drop(shard);
    void this.#dropLeftovers(absent.flatMap(([shard, { isUnused }]) => (isUnused ? [shard] : [])));
    this.#requestTimer = timers.every(REQUEST_MS, () => {
      this.#checkTransfers();
      this.#requestMissing();
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#requestTimer?.cancel();
    this.#nextTimer?.cancel();
  }

  /** Registers a shard that a split adds. It has no state until its parent splits on this store or a leader sends it. */
  addShard(shard: number): void {
    this.#setMissing(shard, []);
  }

  /** Starts a shard whose state a split has just stored. Call this from a queued job. */
  startChild(shard: number): Promise<void> {
    this.#abort(shard);
    return this.#reload(shard);
  }

  /** Called when the disk has lost acknowledged writes. There is no way to know what else is missing. */
  onWritesLost(unit: ShardUnit): void {
    const { shard } = unit.shard;
    if (this.#missing.has(shard) || unit.log.isPassive) return;
    const { log } = this.#options;
    log.error('the disk lost synced data: restoring the shard from other nodes', { shard });
    this.refetch(unit);
  }

  /** Invalidates the shard's stored state. This replica must not be the leader. */
  refetch(unit: ShardUnit): void {
    const { shard } = unit.shard;
    if (this.#missing.has(shard) || unit.log.isPassive) return;
    const { state, tasks } = this.#options;
    const members = getMembers(unit.log.status.configuration);
    // State that is already in flight may not include everything that this replica has acknowledged.
    this.#abort(shard);
    this.#setMissing(shard, members);
    this.#lastReceivedMs = this.#nowMs;
    unit.retire();
    const batch = state.newBatch();
    batch.put(shardKey(shard, SHARD_PART.replaced), encodeReplaced({ index: 0, members }));
    tasks.run('store.mark-lost', () => batch.write({ sync: true }));
  }

  /** Requests state for a replica that cannot apply its log. Position 1 means that the log is intact. */
  requestState(shard: number, peer: ReplicaId): void {
    if (this.#isReceiving(shard) || this.#busy.has(shard)) return;
    this.#options.send({
      shard,
      peer,
      transfer: 0,
      flags: STATE_FLAG.wanted,
      position: 1,
      payload: EMPTY,
    });
  }

  /** Drops the state of a shard that is no longer assigned to this store. */
  leave(unit: ShardUnit): void {
    const { shard } = unit.shard;
    // A joining store may be waiting for a shard that the cluster map places elsewhere.
    const isBusy = this.#busy.has(shard) || this.#isReceiving(shard);
    if (this.isAbsent(shard) || isBusy || unit.shard.isLeading) return;
    this.#options.log.info('a shard has moved from this node to other nodes', { shard });
    this.#drop(shard);
  }

  /**
   * Restores the state from the parts of a snapshot. If the promise rejects, the old state is unchanged. Resolves to
   * false if the replica no longer needs the snapshot.
   */
  async restore(
    shard: number,
    applied: Uint8Array,
    parts: AsyncIterable<Uint8Array>,
  ): Promise<boolean> {
    if (this.#busy.has(shard)) return false;
    this.#abort(shard);
    this.#busy.add(shard);
    try {
      let count = 0;
      for await (const part of parts) {
        checkPart(part);
        const number = ++count;
        await this.enqueue(() => this.#getStaged(shard).stage(number, part));
      }
      return (await this.enqueue(() => this.#install(shard, { parts: count, applied }))) === true;
    } finally {
      this.#discard(shard);
      this.#busy.delete(shard);
      this.#lastReceivedMs = this.#nowMs;
    }
  }

  /**
   * Called when a leader contacts this replica, which implies that the replica is a member. Only the leader sends state,
   * and it may have joined the shard after this store last learned the members.
   */
  onLeaderContact(shard: number, leader: ReplicaId): void {
    const members = this.#missing.get(shard);
    if (members === undefined || members.includes(leader) || this.#busy.has(shard)) return;
    this.#setMissing(shard, [...members, leader]);
  }

  receive(record: PeerStateRecord): void {
    const { shard, flags } = record;
    if (flags === STATE_FLAG.begin) return this.#begin(record);
    const transfer = this.#transfers.get(shard);
    if (transfer?.receiver.owns(record) !== true) {
      const completed = this.#completed.get(shard);
      if (flags === STATE_FLAG.ended) return;
      if (completed?.owns(record) === true) completed.acknowledge();
      else this.#respond(record, STATE_FLAG.ended);
      return;
    }
    if (flags === STATE_FLAG.ended) return this.#abort(shard);
    // A full disk would end the store, including the shards that are healthy.
    if (flags === STATE_FLAG.part && this.#options.isDiskLow()) {
      this.#options.log.warn('stopped receiving a shard: free up disk space', { shard });
      return this.#abort(shard);
    }
    transfer.heardMs = this.#nowMs;
    this.#lastReceivedMs = this.#nowMs;
    this.bytes += record.payload.length;
    try {
      transfer.receiver.receive(record);
    } catch (error) {
      const cause = String(error);
      this.#options.log.warn('failed to receive the state of a shard', { shard, cause });
      this.#abort(shard);
    }
  }

  #begin(record: PeerStateRecord): void {
    const { shard, position } = record;
    const unit = this.#options.units[shard];
    // A replica without state does not know what it has acknowledged, so the sender must guarantee that nothing is lost.
    const isUnsafe = this.#missing.has(shard) && position !== 1;
    const isUnable = this.#busy.has(shard) || this.#options.isDiskLow();
    if (unit === undefined || unit.shard.isLeading || isUnable || isUnsafe)
      return this.#respond(record, STATE_FLAG.ended);
    const applied = record.payload.slice();
    if (this.#overlaps(shard, applied)) return this.#respond(record, STATE_FLAG.ended);
    if (!this.#needsState(shard, applied)) return this.#respond(record, STATE_FLAG.known);
    this.#abort(shard);
    this.#completed.delete(shard);
    const isCurrent = (): boolean => this.#transfers.get(shard)?.receiver === receiver;
    const receiver: StateReceiver = new StateReceiver({
      begin: { ...record, payload: applied },
      send: this.#options.send,
      stage: (number, part, done) =>
        void this.enqueue(async () => {
          if (isCurrent()) await this.#getStaged(shard).stage(number, part);
          if (isCurrent()) done();
        }),
      install: (staged) =>
        void this.enqueue(async () => {
          if (isCurrent()) await this.#complete(shard, receiver, staged);
        }),
    });
    this.#lastReceivedMs = this.#nowMs;
    this.#transfers.set(shard, { receiver, heardMs: this.#nowMs });
    receiver.acknowledge();
  }

  async #complete(shard: number, receiver: StateReceiver, staged: StagedMeta): Promise<void> {
    this.#busy.add(shard);
    const isInstalled = await this.#install(shard, staged);
    this.#busy.delete(shard);
    this.#transfers.delete(shard);
    this.#discard(shard);
    if (this.#isStopped) return;
    if (!isInstalled) return receiver.respond(STATE_FLAG.known);
    this.#options.log.info('received the state of a shard from another node', { shard });
    this.#completed.set(shard, receiver);
    this.#lastReceivedMs = this.#nowMs;
    receiver.onWritten();
    this.#nextTimer?.cancel();
    this.#nextTimer = this.#options.timers.after(REQUEST_NEXT_MS, () => this.#requestMissing());
  }

  /** Returns false if the replica caught up during the transfer. The switch would then discard acknowledged entries. */
  async #install(shard: number, staged: StagedMeta): Promise<boolean> {
    if (!this.#needsState(shard, staged.applied) || this.#overlaps(shard, staged.applied))
      return false;
    const { flusher, reloader } = this.#options;
    this.#setMissing(shard, getMembers(decodeApplied(staged.applied).at.configuration));
    await this.#unload(shard);
    await this.#getStaged(shard).install(staged);
    await this.#dropChildren(
      shard,
      getModulus(decodeApplied(staged.applied), this.#options.initialShards),
    );
    reloader.onErase(shard);
    if (this.#isStopped) return false;
    await this.#reload(shard);
    flusher.release(shard);
    return true;
  }

  #reload(shard: number): Promise<void> {
    return this.#options.reloader.reload(shard, () => {
      this.#missing.delete(shard);
      this.#awaited.delete(shard);
      this.replaced++;
    });
  }

  /** Whether the shard's slots are in use here, by the shard itself or by a parent that has not split yet. */
  #isStored(shard: number): boolean {
    const { units, initialShards } = this.#options;
    for (let modulus = initialShards; modulus <= units.length; modulus *= 2) {
      const owner = shard % modulus;
      if (!this.#missing.has(owner) && units[owner]?.modulus === modulus) return true;
    }
    return false;
  }

  /** Whether installing this state would overwrite slots that another local shard stores. */
  #overlaps(shard: number, applied: Uint8Array): boolean {
    const { units, initialShards } = this.#options;
    const modulus = getModulus(decodeApplied(applied), initialShards);
    // The cluster map will bring the new shard count.
    if (modulus > units.length) return true;
    return units.some(
      (unit, other) =>
        other !== shard &&
        !this.#missing.has(other) &&
        (other - shard) % Math.min(modulus, unit.modulus) === 0,
    );
  }

  /** Deletes the slots that an unloaded shard stored for its future children, except those within its new modulus. */
  async #dropChildren(shard: number, newModulus: number): Promise<void> {
    const { units } = this.#options;
    const step = units[shard]?.modulus ?? units.length;
    for (let child = shard + step; child < units.length; child += step)
      if (child % newModulus !== shard && !this.#isStored(child))
        await this.#getStaged(child).drop(units.length);
  }

  #needsState(shard: number, applied: Uint8Array): boolean {
    const { at } = decodeApplied(applied);
    const unit = this.#options.units[shard];
    if (unit?.shard.fault !== undefined && at.index >= unit.log.status.last) return true;
    return this.#missing.has(shard) || unit?.log.isBehind(at) === true;
  }

  /** Stops the shard at once, and resolves when nothing else writes to its state. The caller must release the flusher. */
  async #unload(shard: number): Promise<void> {
    const { units, flusher, reloader } = this.#options;
    units[shard]?.retire();
    await flusher.hold(shard);
    // A retired parent may have cached this shard's rows, and this shard may have cached its children's rows.
    const { initialShards } = this.#options;
    reloader.evict(
      [...units.keys()].filter(
        (other) => (other - shard) % initialShards === 0 && !this.#isStored(other),
      ),
    );
  }

  #drop(shard: number): void {
    const { units, flusher, reloader } = this.#options;
    this.#abort(shard);
    this.#busy.add(shard);
    reloader.markAbsent(shard);
    this.#setMissing(shard, []);
    void this.enqueue(async () => {
      if (this.#isStored(shard)) return void this.#busy.delete(shard);
      await this.#unload(shard);
      await this.#getStaged(shard).drop(units.length);
      await this.#dropChildren(shard, Infinity);
      reloader.onErase(shard);
      flusher.setFlushed(shard, Infinity);
      flusher.release(shard);
      this.#busy.delete(shard);
    });
  }

  /** A drop syncs the disk, and thousands of shards may be unused. These only have data if a crash interrupted a drop. */
  async #dropLeftovers(unused: readonly number[]): Promise<void> {
    const { state, units } = this.#options;
    for (const shard of unused)
      await this.enqueue(async () => {
        const { done } = await scanEntries(state, { shard, shards: units.length }).next();
        const isIdle = !this.#busy.has(shard) && !this.#transfers.has(shard);
        if (done !== true && isIdle && this.isAbsent(shard)) this.#drop(shard);
      });
  }

  #setMissing(shard: number, members: readonly ReplicaId[]): void {
    this.#missing.set(shard, members);
    if (members.length > 0) this.#awaited.set(shard, members);
    else this.#awaited.delete(shard);
  }

  #checkTransfers(): void {
    for (const [shard, transfer] of this.#transfers) {
      const { receiver } = transfer;
      if (receiver.isWriting) {
        // The sender gives up on a silent receiver, and switching a large shard takes a long time.
        transfer.heardMs = this.#nowMs;
        this.#lastReceivedMs = this.#nowMs;
        receiver.acknowledge();
      } else if (this.#getSilentMs(transfer) >= (receiver.isResumable ? RESUME_MS : SILENT_MS))
        this.#abort(shard);
    }
  }

  #requestMissing(): void {
    const { replica, isDiskLow } = this.#options;
    if (isDiskLow()) return;
    for (const [shard, members] of this.#awaited) {
      if (!this.isAwaiting(shard)) continue;
      for (const peer of members)
        if (peer !== replica) this.#respond({ shard, peer, transfer: 0 }, STATE_FLAG.wanted);
    }
  }

  /** Ends the shard's transfer, if there is one and its switch has not begun. */
  #abort(shard: number): void {
    const transfer = this.#transfers.get(shard);
    if (transfer === undefined || this.#busy.has(shard)) return;
    this.#transfers.delete(shard);
    transfer.receiver.respond(STATE_FLAG.ended);
    this.#discard(shard);
  }

  #discard(shard: number): void {
    void this.enqueue(async () => {
      if (await this.#getStaged(shard).discard()) this.#options.reloader.onErase(shard);
    });
  }

  /** Never rejects. A failed job is fatal, because it may leave a shard half replaced. Resolves to undefined after a stop. */
  enqueue<T>(job: () => Promise<T>): Promise<T | undefined> {
    const result = this.#queue
      .then(() => (this.#isStopped ? undefined : job()))
      .catch((error: unknown) => {
        this.stop();
        this.#options.reloader.onFatal(error);
        return undefined;
      });
    this.#queue = result;
    return result;
  }

  #getStaged(shard: number): StagedState {
    const { state, initialShards } = this.#options;
    return new StagedState(state, { shard, shards: initialShards });
  }

  #isReceiving(shard: number): boolean {
    const transfer = this.#transfers.get(shard);
    return transfer !== undefined && this.#getSilentMs(transfer) < SILENT_MS;
  }

  #getSilentMs({ heardMs }: InboundTransfer): number {
    return this.#nowMs - heardMs;
  }

  get #nowMs(): number {
    return this.#options.clock.monotonicMs();
  }

  #respond(
    { shard, peer, transfer }: Pick<PeerStateRecord, 'shard' | 'peer' | 'transfer'>,
    flags: number,
  ): void {
    this.#options.send({ shard, peer, transfer, flags, position: 0, payload: EMPTY });
  }
}
