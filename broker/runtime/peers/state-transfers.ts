/**
 * State transfers between this store and its peers. Outgoing transfers go to replicas that need entries that are no
 * longer in the local log, either in memory or on disk (log-transfers.ts). Incoming transfers bring state from a leader
 * to local replicas (inbound-transfers.ts). Only one shard is sent at a time, and Raft retries any request that cannot be
 * served yet.
 */
import { ParleyError } from '../../../core/errors.ts';
import type { ReplicaId } from '../../../core/ids.ts';
import { STATE_FLAG } from '../../../core/record-flags.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';
import { LogTransfers, type LogTransfersDependencies } from './log-transfers.ts';
import { InboundTransfers, type StateTransfersOptions } from './inbound-transfers.ts';
import { StateSender, type PeerStateRecord } from './state-sender.ts';

/** How often a leader checks whether the other replicas have committed the entry that it is waiting for. */
const COMMIT_POLL_MS = 5;

export class StateTransfers {
  readonly #options: StateTransfersOptions;
  readonly arrivals: InboundTransfers;
  readonly #logs: LogTransfers;
  #sending: { readonly to: ReplicaId; readonly shard: number; sender: StateSender } | undefined;
  #transfers = 0;
  #sentBytes = 0;

  constructor(options: StateTransfersOptions & LogTransfersDependencies) {
    this.#options = options;
    this.arrivals = new InboundTransfers(options);
    this.#logs = new LogTransfers(options);
  }

  get sentBytes(): number {
    return this.#logs.sentBytes + this.#sentBytes + (this.#sending?.sender.bytes ?? 0);
  }
  get underWay(): number {
    return this.#logs.underWay + this.arrivals.underWay + (this.#sending === undefined ? 0 : 1);
  }

  stop(): void {
    this.arrivals.stop();
    this.#logs.stop();
    this.#sending?.sender.end();
  }

  /** Called when a replica needs entries that are no longer in memory. */
  catchUp(shard: number, to: ReplicaId): void {
    const unit = this.#options.units[shard];
    if (unit !== undefined && !this.#logs.request(unit, to)) this.onStateNeeded(shard, to);
  }

  /**
   * Called when a replica needs entries that are no longer in the local log. A leader may send its flushed state even
   * before it is serving, because it might not be able to commit anything until that replica has caught up.
   */
  onStateNeeded(shard: number, to: ReplicaId, hasLostLog = false): void {
    const unit = this.#options.units[shard];
    if (unit === undefined) return;
    const mayServe = hasLostLog ? unit.shard.isServing : unit.log.leaderTerm !== 0;
    if (this.#sending !== undefined || !mayServe) {
      unit.log.onStateSent(to, false);
      return;
    }
    const { state, units, clock, timers, tasks } = this.#options;
    const transfer = ++this.#transfers;
    const sender = new StateSender({
      shard,
      shards: units.length,
      transfer,
      isSettled: hasLostLog,
      state,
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
    const isOurs = sending?.to === peer && sending.shard === shard && transfer === this.#transfers;
    switch (flags) {
      case STATE_FLAG.wanted:
        this.onStateNeeded(shard, peer, position === 0);
        return;
      case STATE_FLAG.written:
        if (isOurs) sending.sender.acknowledge(position);
        return;
      case STATE_FLAG.ended:
        if (isOurs) sending.sender.end();
        return;
      case STATE_FLAG.known:
        if (isOurs) sending.sender.acknowledgeAll();
        return;
      default:
        this.arrivals.receive(record);
    }
  }

  async #sendState(
    unit: ShardUnit,
    to: { readonly to: ReplicaId; readonly hasLostLog: boolean; readonly sender: StateSender },
  ): Promise<void> {
    const { flusher, log, clock } = this.#options;
    const { shard } = unit.shard;
    const startedMs = clock.monotonicMs();
    let isSent = false;
    try {
      if (to.hasLostLog) await this.#waitForCommit(unit, to.to);
      await flusher.hold(shard);
      await to.sender.run();
      isSent = true;
    } catch (error) {
      log.info('a replica did not accept the state of a shard', { shard, cause: String(error) });
    } finally {
      flusher.release(shard);
      this.#sentBytes += to.sender.bytes;
      this.#sending = undefined;
      unit.log.onStateSent(to.to, isSent);
    }
    const ms = Math.round(clock.monotonicMs() - startedMs);
    if (isSent)
      log.info('sent the state of a shard to a replica', {
        shard,
        to: to.to,
        bytes: to.sender.bytes,
        ms,
      });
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
