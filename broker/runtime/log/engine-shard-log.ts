/**
 * A ShardLog that can be stored in an engine. While the log is stored by the shard's own replicas, this class behaves
 * like its base class, RaftShardLog. On an engine, the engine's chain (engine-replica.ts) replaces voting and quorums.
 * Everything else is unchanged: the on-disk log, sending entries and state to other replicas, membership, and
 * leadership transfer.
 */
import type { Index } from '../../../core/ids.ts';
import type { FrameWriter } from '../../../storage-engine/wal/frame.ts';
import { isJoint } from '../../consensus/configuration.ts';
import type { ConfigurationTarget } from '../../consensus/contract.ts';
import {
  encodeBackend,
  getEra,
  getFirstTerm,
  isEngineEra,
  isEngineTerm,
} from '../../consensus/log-backend.ts';
import type { LogBackend, Message, SnapshotDescriptor } from '../../consensus/message.ts';
import { isQuorum } from '../../consensus/quorum.ts';
import type { ChainFault } from './chain-reader.ts';
import type { EngineConnection } from './engine-connection.ts';
import { EngineReplica, type EngineReplicaOptions } from './engine-replica.ts';
import { RaftShardLog, type RaftShardLogOptions } from './raft-shard-log.ts';
import type { AppendResult, ShardLogEvents } from './shard-log.ts';

/** own: the log is not on an engine. away: the engine is temporarily unavailable. */
export type EngineState = 'own' | 'well' | 'away' | ChainFault;

/** Shared by all shards of a store. */
export interface EngineAccess
  extends Pick<EngineReplicaOptions, 'hearsMost' | 'isBehind' | 'schedule'> {
  /** Maps the address recorded in the log to the address that this node should use. */
  readonly resolveUrl: (named: string) => string;
  /** Each `take` must be paired with one `release`. */
  readonly acquire: (url: string) => EngineConnection;
  readonly release: (url: string) => void;
  readonly onFault: (shard: number, fault: ChainFault) => void;
}

export interface EngineShardLogOptions extends RaftShardLogOptions {
  readonly engines: EngineAccess;
}

export class EngineShardLog extends RaftShardLog {
  readonly #options: EngineShardLogOptions;
  #engineReplica: EngineReplica | undefined;
  /** An EngineReplica that has ended but whose pending reads have not been rejected yet. */
  #endedReplica: EngineReplica | undefined;
  #isSilent: boolean;
  /**
   * The handover message for the successor. It is held back until the engine has stored all entries, because the
   * successor's claim would cut off any remaining entries.
   */
  #transferMessage: Message | undefined;
  #previousReadBytes = 0;

  constructor(options: EngineShardLogOptions) {
    super({ ...options, events: withStepDownEvents(options.events) });
    this.#options = options;
    this.#isSilent = options.restored.isSuspect;
  }

  /** Where the log is stored, as of the last committed entry. */
  get keeper(): LogBackend {
    const { keepers, commit } = this.raft.log;
    return keepers.at(commit);
  }

  get engineState(): EngineState {
    const replica = this.#engineReplica;
    if (replica === undefined || !isEngineEra(this.keeper.era)) return 'own';
    return replica.line.trouble === undefined ? (replica.fault ?? 'well') : 'away';
  }

  get isEngineAway(): boolean {
    const state = this.engineState;
    return state === 'away' || state === 'lost';
  }

  /** The total size of the records that this process has written to or read from engines. Never decreases. */
  get readBytes(): number {
    return this.#previousReadBytes + (this.#engineReplica?.readBytes ?? 0);
  }

  /** Trims the records that are covered by a snapshot stored elsewhere. The argument is that snapshot's `keeper`. */
  async trimEngine({ era, position }: LogBackend): Promise<void> {
    const replica = this.#engineReplica;
    if (replica?.era !== era || position === 0) return;
    await (await replica.line.waitUntilOpen()).trim(this.shard, position);
  }

  /**
   * Ends the era if this replica is its leader. The log moves to the engine, starting after the given position, or back
   * to its replicas if `to` is undefined. Returns false if the move is not possible right now.
   */
  move(to: Omit<LogBackend, 'era'> | undefined): boolean {
    const { log, term, leadership } = this.raft;
    const isSettled = !isJoint(log.configuration) && log.configurationIndex <= log.commit;
    if (!this.isReady || this.#isMoving || !isSettled || leadership?.transferee !== 0) return false;
    if (isEngineTerm(term) === (to !== undefined) || !this.#hasHealthyMajority) return false;
    leadership.recordBackend(encodeBackend({ url: '', position: 0, ...to, era: getEra(term) + 1 }));
    return true;
  }

  override snapshotAt(index: number, term: number): SnapshotDescriptor {
    const backend = this.raft.log.keepers.at(index);
    const at = super.snapshotAt(index, term);
    return backend.era === 0 ? at : { ...at, keeper: backend };
  }

  override append(payloads: readonly Uint8Array[]): AppendResult {
    return this.#isMoving ? { ok: false, why: 'handing_over' } : super.append(payloads);
  }

  /**
   * Reject reads once a move has been appended to the log, because the next era can start on another replica without a
   * majority knowing about it.
   */
  override readIndex(context: number): boolean {
    if (this.#isMoving) return false;
    if (!isEngineTerm(this.raft.term)) return super.readIndex(context);
    return this.isReady && this.#engineReplica?.reads.add(context) === true;
  }

  override reconfigure(target: ConfigurationTarget): void {
    if (!this.#isMoving) super.reconfigure(target);
  }

  override retire(): void {
    super.retire();
    this.close();
  }

  /** Stops all reads from and writes to engines. */
  close(): void {
    this.#isSilent = true;
    this.#endEngineReplica();
  }

  override tick(weight = 1, isDiskBlocked = false): void {
    this.#engineReplica?.tick();
    this.#syncBackend();
    super.tick(weight, isDiskBlocked);
  }

  override campaign(): void {
    this.#syncBackend();
    super.campaign();
  }

  override step(message: Message): void {
    if (isEngineTerm(message.term)) {
      // The engine decides the leader of an engine term, so votes do not count.
      if (message.kind === 'vote' || message.kind === 'pre-vote') return;
      if (message.kind === 'timeout-now' && message.term === this.raft.term)
        this.#engineReplica?.becomeSuccessor();
    }
    super.step(message);
  }

  override hasEffects(): boolean {
    if (super.hasEffects()) return true;
    return (
      this.#engineReplica?.reads.hasWork === true ||
      (this.#endedReplica !== undefined && !this.#isSilent)
    );
  }

  override collect(frame: FrameWriter): boolean {
    this.#syncBackend();
    const hasWritten = super.collect(frame);
    if (this.#endedReplica !== undefined) this.#completeReads(this.#endedReplica);
    this.#endedReplica = undefined;
    if (this.#engineReplica !== undefined) this.#completeReads(this.#engineReplica);
    if (this.#transferMessage !== undefined) this.#transferIfDue(this.#transferMessage);
    return hasWritten;
  }

  protected override send(messages: readonly Message[]): void {
    if (this.#engineReplica === undefined || !this.#engineReplica.isOwner)
      return super.send(messages);
    this.#transferMessage =
      messages.find(({ kind }) => kind === 'timeout-now') ?? this.#transferMessage;
    super.send(messages.filter(({ kind }) => kind !== 'timeout-now'));
  }

  #transferIfDue(message: Message): void {
    const { log, leadership } = this.raft;
    const isWanted = leadership?.transferee === message.to;
    if (isWanted && log.commit < log.last) return;
    this.#transferMessage = undefined;
    if (isWanted) super.send([message]);
  }

  #completeReads({ reads }: EngineReplica): void {
    if (!reads.hasWork) return;
    for (const { context, index } of reads.take(this.raft.log.commit))
      this.#options.events.onRead(context, index);
  }

  /** Whether this replica is the leader and has already appended the entry that ends the current era. */
  get #isMoving(): boolean {
    const { log, term, role } = this.raft;
    return role === 'leader' && log.keepers.findEraEnd(term) !== Infinity;
  }

  /** Without a healthy majority, a log that moved back to its replicas could not elect a leader. */
  get #hasHealthyMajority(): boolean {
    const { id, configuration, followers } = this.status;
    const well = followers.filter(({ isActive, state }) => isActive && state === 'replicate');
    return isQuorum(configuration, (voter) => voter === id || well.some((one) => one.id === voter));
  }

  /** Switches to the storage backend recorded in the log. */
  #syncBackend(): void {
    const { current } = this.raft.log.keepers;
    if ((current.era === 0 && this.#engineReplica === undefined) || this.#isSilent) return;
    const { keeper: backend } = this;
    // A move may already have been committed without this replica knowing. It can find out by reading from the engine.
    const engine = isEngineEra(backend.era) || !isEngineEra(current.era) ? backend : current;
    const { engines } = this.#options;
    const url = engines.resolveUrl(engine.url);
    const replica = this.#engineReplica;
    if (
      replica !== undefined &&
      (replica.era !== engine.era || (replica.url !== url && !replica.isOwner))
    )
      this.#endEngineReplica();
    if (isEngineEra(engine.era))
      this.#engineReplica ??= new EngineReplica({
        ...this.#options,
        ...engines,
        era: engine.era,
        url,
        raft: this.raft,
        isApplyBlocked: () => this.isApplyBlocked,
        line: engines.acquire(url),
        onFault: (fault) => engines.onFault(this.shard, fault),
      });
    if (!isEngineEra(backend.era)) this.#returnToRaft(backend.era);
    this.#engineReplica?.drive();
  }

  /** Called when the log has moved back to its replicas, which must now elect a leader. */
  #returnToRaft(era: number): void {
    const { raft } = this;
    const { log } = raft;
    const hasLed = raft.role === 'leader';
    const isDue = getEra(raft.term) < era;
    // The owner must first respond to all the commands that it has accepted.
    if (isDue && hasLed && log.appliedIndex < log.commit && !this.isApplyBlocked) return;
    if (isDue) raft.assumeRole(getFirstTerm(era), 'follower');
    const next = log.termAt((log.commit + 1) as Index);
    if (next !== undefined && getEra(next) < era) log.dropUncommitted();
    if (isDue && hasLed) raft.campaign();
  }

  #endEngineReplica(): void {
    const replica = this.#engineReplica;
    if (replica === undefined) return;
    replica.end();
    this.#previousReadBytes += replica.readBytes;
    this.#options.engines.release(replica.url);
    this.#endedReplica = replica;
    this.#engineReplica = undefined;
  }
}

/**
 * On an engine, a replica can go from leading one term to leading another within a single event loop iteration. The end
 * of the first term must still be reported.
 */
function withStepDownEvents(events: ShardLogEvents): ShardLogEvents {
  let led = 0;
  return {
    onRead: (context, index) => events.onRead(context, index),
    onLeadershipChange: (leaderTerm) => {
      if (led !== 0 && leaderTerm !== 0) events.onLeadershipChange(0);
      led = leaderTerm;
      events.onLeadershipChange(leaderTerm);
    },
  };
}
