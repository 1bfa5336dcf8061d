/**
 * State transfers between this store and its peers. Outgoing transfers go to replicas that need entries that are no
 * longer in the local log, either in memory or on disk (log-transfers.ts). Incoming transfers bring state from a leader
 * to local replicas (inbound-transfers.ts). Only one shard is sent at a time, and Raft retries any request that cannot be
 * served yet.
 */
import { ParleyError } from '../../../core/errors.ts';
import type { ReplicaId } from '../../../core/ids.ts';
import { STATE_FLAG } from '../../../core/wire/record-flags.ts';
import type { StateView } from '../../../storage-engine/contract.ts';
import { shardKey } from '../../../storage-engine/keys.ts';
import { decodeApplied, getModulus, SHARD_PART } from '../flush/shard-meta.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';
import { isChildStarting } from '../split/split-progress.ts';
import { LogPins, type LogPinsOptions } from './log-pins.ts';
import { LogTransfers, type LogTransfersDependencies } from './log-transfers.ts';
import { InboundTransfers, type StateTransfersOptions } from './inbound-transfers.ts';
import type { MapReplica } from './map-replica.ts';
import { StateSender, type PeerStateRecord } from './state-sender.ts';

/** How often a leader checks whether the other replicas have committed the entry that it is waiting for. */
const COMMIT_POLL_MS = 5;
/** A transfer whose receiver has been silent for this long is canceled if another replica is waiting for state. */
const YIELD_MS = 30_000;
/** The delay before state is offered again to a replica that rejected it, for example because its disk is nearly full. */
const RETRY_MS = 5000;

type Options = StateTransfersOptions &
  LogTransfersDependencies &
  LogPinsOptions & { readonly maps: Pick<MapReplica, 'map'> };

export class StateTransfers {
  readonly #options: Options;
  readonly arrivals: InboundTransfers;
  readonly pins: LogPins;
  readonly #logs: LogTransfers;
  #sending: { readonly to: ReplicaId; readonly shard: number; sender: StateSender } | undefined;
  /** The current transfer's ID. It starts from the clock, so that responses meant for an earlier process do not match. */
  #transfers: number;
  #sentBytes = 0;
  /** When each replica last rejected a transfer. */
  readonly #rejectedMs = new Map<ReplicaId, number>();

  constructor(options: Options) {
    this.#options = options;
    this.arrivals = new InboundTransfers(options);
    this.#transfers = Math.floor(options.clock.nowMs()) % 2 ** 30;
    this.pins = new LogPins(options);
    this.#logs = new LogTransfers(options);
  }

  get sentBytes(): number {
    return this.#logs.sentBytes + this.#sentBytes + (this.#sending?.sender.bytes ?? 0);
  }
  get underWay(): number {
    return this.#logs.underWay + this.arrivals.underWay + (this.#sending === undefined ? 0 : 1);
  }

  get isSending(): boolean {
    return this.#sending !== undefined;
  }

  stop(): void {
    this.arrivals.stop();
    this.#logs.stop();
    this.#sending?.sender.end();
  }

  /** Called when a replica needs entries that are no longer in memory. */
  catchUp(shard: number, to: ReplicaId): void {
    const unit = this.#options.units[shard];
    if (unit === undefined) return;
    // The position that this leader knows is from before the transfer, and would lead to another transfer.
    if (this.pins.isAwaitingPosition(unit, to)) this.#logs.probe(unit, to);
    else if (!this.#logs.request(unit, to)) this.onStateNeeded(shard, to);
  }

  /**
   * Called when a replica needs entries that are no longer in the local log. A leader may send its flushed state even
   * before it is serving, because it might not be able to commit anything until that replica has caught up.
   */
  onStateNeeded(shard: number, to: ReplicaId, hasLostLog = false): void {
    const unit = this.#options.units[shard];
    if (unit === undefined) return;
    const { units, clock, timers, tasks } = this.#options;
    const isDue = clock.monotonicMs() - (this.#rejectedMs.get(to) ?? -Infinity) >= RETRY_MS;
    const mayServe = hasLostLog ? unit.shard.isServing : unit.log.leaderTerm !== 0 && isDue;
    const sending = this.#sending;
    if (mayServe && sending?.to !== to && (sending?.sender.silentMs ?? 0) > YIELD_MS)
      sending?.sender.end();
    if (sending !== undefined || !mayServe || isChildStarting(unit, units)) {
      unit.log.onStateSent(to, false);
      return;
    }
    const transfer = ++this.#transfers;
    const sender = new StateSender({
      shard,
      transfer,
      isSettled: hasLostLog,
      clock,
      timers,
      send: (record) => this.#options.send({ ...record, peer: to }),
    });
    // If too many tasks are running, this task is rejected and the transfer is not marked as in progress.
    tasks.run('store.send-state', () => {
      this.#sending = { to, shard, sender };
      return this.#sendState(unit, { to, hasLostLog, sender });
    });
  }

  receive(record: PeerStateRecord): void {
    const { shard, peer, transfer, flags, position } = record;
    const sending = this.#sending;
    const isSameReplica = sending?.to === peer && sending.shard === shard;
    const isOurs = isSameReplica && transfer === this.#transfers;
    switch (flags) {
      case STATE_FLAG.wanted:
        if (isSameReplica) sending.sender.onRequestRepeated();
        if (this.#mayHold(shard, peer)) this.onStateNeeded(shard, peer, position === 0);
        return;
      case STATE_FLAG.written:
      case STATE_FLAG.known:
      case STATE_FLAG.resend:
        if (isOurs) sending.sender.receive(record);
        return;
      case STATE_FLAG.ended:
        if (isOurs) sending.sender.receive(record);
        else this.arrivals.receive(record);
        return;
      default:
        this.arrivals.receive(record);
    }
  }

  /** A store that has not seen the cluster map, or was removed from it, requests the shards that its own list implies. */
  #mayHold(shard: number, peer: ReplicaId): boolean {
    const { maps, units } = this.#options;
    const isPlaced = maps.map?.placement[shard]?.includes(peer) ?? true;
    return isPlaced || units[shard]?.log.hasMember(peer) === true;
  }

  async #sendState(
    unit: ShardUnit,
    to: { readonly to: ReplicaId; readonly hasLostLog: boolean; readonly sender: StateSender },
  ): Promise<void> {
    const { log, clock } = this.#options;
    const { shard } = unit.shard;
    const startedMs = clock.monotonicMs();
    let isSent = false;
    let takenAt: number | undefined;
    let view: StateView | undefined;
    try {
      if (to.hasLostLog) await this.#waitForCommit(unit, to.to);
      const indexMin = unit.shard.applied;
      this.pins.add(unit, to.to);
      view = await this.#openFlushedView(shard);
      const gte = shardKey(shard, SHARD_PART.applied);
      const [applied] = await view.range({ gte, lt: shardKey(shard, SHARD_PART.applied + 1) });
      const index = applied === undefined ? 0 : decodeApplied(applied.value).at.index;
      // A stopped shard is not flushed, and its state may be in the middle of being replaced.
      if (applied === undefined || index < indexMin || unit.shard.isStopped)
        throw new ParleyError('SHARD_UNAVAILABLE', 'the shard has stopped', { shard });
      const modulus = getModulus(decodeApplied(applied.value), this.#options.initialShards);
      if (modulus !== unit.modulus || isChildStarting(unit, this.#options.units))
        throw new ParleyError('SHARD_UNAVAILABLE', 'the shard is being split', { shard });
      if (await to.sender.run(view, applied.value, modulus)) takenAt = index;
      isSent = true;
    } catch (error) {
      log.info('a replica did not accept the state of a shard', { shard, cause: String(error) });
      if (to.sender.bytes === 0) this.#rejectedMs.set(to.to, clock.monotonicMs());
    } finally {
      this.pins.onSent(unit, to.to, takenAt);
      this.#sentBytes += to.sender.bytes;
      this.#sending = undefined;
      unit.log.onStateSent(to.to, isSent);
    }
    await view?.close();
    const ms = Math.round(clock.monotonicMs() - startedMs);
    if (isSent)
      log.info('sent the state of a shard to a replica', {
        shard,
        to: to.to,
        bytes: to.sender.bytes,
        ms,
      });
  }

  async #openFlushedView(shard: number): Promise<StateView> {
    const { flusher, state, reloader } = this.#options;
    try {
      await flusher.flushNow(shard);
      return await state.openView();
    } catch (error) {
      reloader.onFatal(error);
      throw error;
    }
  }

  /**
   * The replica has lost its record of what it acknowledged and who it voted for. The state we send it must therefore
   * include an entry that the other replicas committed afterward, without its help. This guarantees that the state
   * contains every entry that the replica helped commit, and that no candidate it voted for can still win.
   */
  async #waitForCommit({ log, shard }: ShardUnit, replica: ReplicaId): Promise<void> {
    const { timers } = this.#options;
    const { leaderTerm } = log;
    const index = log.resetFollower(replica);
    for (;;) {
      await shard.readIndex();
      if (log.leaderTerm !== leaderTerm)
        throw new ParleyError('NOT_LEADER', 'a new term has started', { shard: shard.shard });
      if (shard.applied >= index) return;
      await new Promise<void>((done) => timers.after(COMMIT_POLL_MS, done));
    }
  }
}
