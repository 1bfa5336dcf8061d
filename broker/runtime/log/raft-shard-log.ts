/**
 * A ShardLog backed by Raft and driven by the store loop. Once per loop iteration, `collect` packs the log's writes
 * into the store's frame, and `persisted` is called when that frame is durable. This class does not perform disk I/O
 * itself, so that the writes of all shards can share one sync.
 */
import type { Index, ReplicaId, Term } from '../../../core/ids.ts';
import type { FrameWriter } from '../../../storage-engine/wal/frame.ts';
import { isJoint, getMembers } from '../../consensus/configuration.ts';
import type {
  ConfigurationTarget,
  Effects,
  EntryId,
  PersistToken,
  RestoredReplica,
  Status,
  Transition,
} from '../../consensus/contract.ts';
import { RAFT_LIMITS } from '../../consensus/contract.ts';
import type { Configuration, Entry, Message, SnapshotDescriptor } from '../../consensus/message.ts';
import { Raft } from '../../consensus/raft.ts';
import type {
  AppendResult,
  ShardLogEntry,
  LogEntryKind,
  ShardLog,
  ShardLogEvents,
} from './shard-log.ts';
import { encodeClaim, packEffects } from './wal-records.ts';

export interface RaftShardLogOptions {
  readonly shard: number;
  readonly id: ReplicaId;
  readonly random: () => number;
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  readonly uncommittedBytesMax: number;
  /** How much of the flushed log to keep in memory for lagging replicas. */
  readonly keptBytes: number;
  readonly restored: RestoredReplica;
  readonly events: ShardLogEvents;
  /** Sends messages to the other replicas of this shard. */
  readonly send: (shard: number, messages: readonly Message[]) => void;
  readonly onTransition: (shard: number, transition: Transition) => void;
  /**
   * Called when the given replica needs entries that are no longer available here. The outcome is reported through
   * `onStateSent`.
   */
  readonly sendState: (shard: number, to: ReplicaId) => void;
}

/** Entries are dropped in batches of this size, because each drop copies the remaining entries. */
const FORGOTTEN_AT_ONCE = 64;

const REFUSED = {
  not_leader: 'not_owner',
  overloaded: 'overloaded',
  transferring: 'handing_over',
} as const;

const KIND: Readonly<Record<'claim' | 'command' | 'config', LogEntryKind>> = {
  claim: 'claim',
  command: 'command',
  config: 'other',
};

export class RaftShardLog implements ShardLog {
  readonly shard: number;
  readonly #raft: Raft;
  readonly #events: ShardLogEvents;
  readonly #send: (shard: number, messages: readonly Message[]) => void;
  readonly #onTransition: (shard: number, transition: Transition) => void;
  readonly #sendState: (shard: number, to: ReplicaId) => void;
  readonly #retainedBytes: number;
  isApplyBlocked = false;
  #isRetired = false;
  /** If set, this replica does not receive Raft messages and identifies the leader only from leader announcements. */
  #isPassive: boolean;
  #knownLeader: { readonly leader: ReplicaId; readonly term: number } = {
    leader: 0 as ReplicaId,
    term: 0,
  };
  #committed: number;
  #leaderTerm = 0;
  #forgotten: number;
  /** Messages that must not be sent until the writes for their token are durable, oldest first. */
  #deferred: { readonly token: PersistToken; readonly messages: readonly Message[] }[] = [];
  /** The newest token whose writes are in the frame being packed. */
  #packed: PersistToken | undefined;
  #inFlight: PersistToken | undefined;
  #durable: PersistToken | undefined;

  constructor(options: RaftShardLogOptions) {
    this.shard = options.shard;
    this.#events = options.events;
    this.#send = options.send;
    this.#onTransition = options.onTransition;
    this.#sendState = options.sendState;
    this.#retainedBytes = options.keptBytes;
    this.#committed = options.restored.applied;
    this.#forgotten = options.restored.applied;
    this.#isPassive = options.restored.isSuspect;
    this.#raft = new Raft({
      id: options.id,
      random: options.random,
      electionTicks: options.electionTicks,
      heartbeatTicks: options.heartbeatTicks,
      limits: { ...RAFT_LIMITS, uncommittedBytesMax: options.uncommittedBytesMax },
      claimPayload: encodeClaim(options.id),
      restored: options.restored,
    });
  }

  protected get raft(): Raft {
    return this.#raft;
  }
  get isReady(): boolean {
    return this.#raft.isReady;
  }
  get leaderTerm(): number {
    return this.#leaderTerm;
  }
  /** The current leader as known to this replica, or 0 if there is none. */
  get leader(): ReplicaId {
    return this.#isPassive ? this.#knownLeader.leader : this.#raft.leader;
  }
  /** True while this replica cannot vote, for example because it is waiting for its state. */
  get isPassive(): boolean {
    return this.#isPassive;
  }
  get isFollowing(): boolean {
    return this.leader !== 0 && this.#leaderTerm === 0;
  }
  get committed(): number {
    return this.#committed;
  }
  get lastTerm(): number {
    return this.#raft.log.lastTerm;
  }
  get status(): Status {
    return this.#raft.status();
  }

  /** Returns the snapshot descriptor for a flush of everything through `index`. */
  snapshotAt(index: number, term: number): SnapshotDescriptor {
    const configuration = this.#raft.configurationAt(index as Index);
    return { index: index as Index, term: term as Term, configuration };
  }

  append(payloads: readonly Uint8Array[]): AppendResult {
    const proposed = this.#raft.propose(payloads);
    if (proposed.ok) return proposed;
    return { ok: false, why: REFUSED[proposed.why] };
  }

  getEntry(index: number): ShardLogEntry {
    const { term, kind, payload } = this.#raft.entry(index as Index);
    return { index, term, kind: KIND[kind], payload };
  }

  /** Returns the entries in memory from this index on, including uncommitted ones. */
  listEntries(from: number): readonly Entry[] {
    const { log } = this.#raft;
    return log.slice(Math.max(from, log.first) as Index, Infinity);
  }

  /**
   * A replica without peers drops entries from memory as soon as they are applied, because it reads them from disk
   * after a restart. When we kept them until the flush, they used as much memory as the resulting rows and accounted
   * for half of the GC marking time. Limitation: the log's base index may be ahead of the flushed index, so the first
   * replica to join must be sent a state that was flushed at or after the base index (replication).
   */
  reportApplied(index: number): void {
    this.#raft.reportApplied(index as Index);
    if (index - this.#forgotten < FORGOTTEN_AT_ONCE) return;
    this.#forgotten = index;
    if (this.isAlone) this.#raft.compact(index as Index);
  }

  trim(index: number): void {
    if (this.isAlone) this.#raft.compact(index as Index);
    else this.#raft.compact(this.#findTrimIndex(index) as Index);
  }

  readIndex(context: number): boolean {
    return this.#raft.readIndex(context).ok;
  }

  // ---- for the store loop

  /** Stops sending and receiving messages. */
  retire(): void {
    const { leader, term } = this.#raft;
    // A term without a leader may be ahead of the real leader's term, and would hide its announcements.
    if (!this.#isPassive && leader !== 0) this.recordLeader(leader, term);
    this.#isRetired = true;
    this.#isPassive = true;
  }

  /** Records the given replica's announcement that it leads the shard in this term. */
  recordLeader(leader: ReplicaId, term: number): void {
    if (term >= this.#knownLeader.term) this.#knownLeader = { leader, term };
  }

  /** The latest term in which a leader has contacted this replica. A failed election raises only the current term. */
  get lastLeaderTerm(): number {
    const { leader, term, log } = this.#raft;
    return leader === 0 ? log.lastTerm : term;
  }

  /** The configuration as of the last applied entry. Unlike the latest configuration, it cannot be rolled back. */
  get appliedConfiguration(): Configuration {
    return this.#raft.configurationAt(this.#raft.status().applied);
  }

  /** Whether the replica is still a member, or could become one again after a leader change. */
  hasMember(replica: ReplicaId): boolean {
    const { configuration } = this.#raft.status();
    const settled = this.appliedConfiguration;
    return (
      isJoint(settled) ||
      [...getMembers(settled), ...getMembers(configuration)].some((id) => id === replica)
    );
  }

  /** Rejected while another change is in progress, or if a new voter is far behind. */
  reconfigure(target: ConfigurationTarget): void {
    this.#raft.proposeConf(target);
  }

  transferLeader(to: ReplicaId): void {
    this.#raft.transferLeader(to);
  }

  /**
   * Called when the connection to the given replica is lost. If that replica was the leader, an election starts without
   * waiting for the timeout.
   */
  onDisconnect(replica: ReplicaId): void {
    if (this.#knownLeader.leader === replica)
      this.#knownLeader = { ...this.#knownLeader, leader: 0 as ReplicaId };
    if (this.#raft.leader === replica) this.#raft.forgetLeader();
    else this.#raft.reportUnreachable(replica);
  }

  /** Discards the acknowledgements of a replica that has lost its log. Returns the index that its new state must reach. */
  resetFollower(replica: ReplicaId): number {
    return this.#raft.forgetLog(replica);
  }

  /**
   * The commit index in a heartbeat never exceeds what this replica has acknowledged. If that entry is missing from the
   * log, it must have been lost from disk.
   */
  hasLostEntries(message: Message): boolean {
    if (message.kind !== 'heartbeat' || message.term < this.#raft.term) return false;
    return message.commit > this.#raft.lastIndex;
  }

  /** Whether the state at the given committed entry contains anything that this replica is missing. */
  isBehind({ index, term }: EntryId): boolean {
    const { commit, last } = this.#raft.status();
    return index > commit && (index > last || this.#raft.entry(index as Index).term !== term);
  }

  onStateSent(to: ReplicaId, isWhole: boolean): void {
    this.#raft.reportSnapshot(to, isWhole);
  }

  tick(weight = 1, isDiskBlocked = false): void {
    if (!this.#isRetired) this.#raft.tick(weight, isDiskBlocked);
  }

  campaign(): void {
    this.#raft.campaign();
  }

  step(message: Message): void {
    if (!this.#isRetired) this.#raft.step(message);
  }

  /** Whether the message acknowledges entries that this leader never wrote. */
  isForeign(message: Message): boolean {
    if (message.kind !== 'append-reply' || message.term !== this.#raft.term) return false;
    return this.#leaderTerm !== 0 && message.index > this.#raft.lastIndex;
  }

  hasEffects(): boolean {
    return !this.#isRetired && this.#raft.hasEffects();
  }

  /** Executes the Raft core's effects and packs its writes into the frame. Returns true if anything was written. */
  collect(frame: FrameWriter): boolean {
    const effects = this.#raft.take();
    const before = frame.records;
    this.#sendMessages(effects.sendNow);
    packEffects(this.shard, effects, frame);
    this.#deferUntilDurable(effects);
    if (effects.committed !== undefined) this.#committed = effects.committed.to;
    for (const { context, index } of effects.reads) this.#events.onRead(context, index);
    for (const context of effects.refusedReads) this.#events.onRead(context, undefined);
    for (const transition of effects.transitions) this.#onTransition(this.shard, transition);
    const now = effects.transitions.at(-1);
    const leaderTerm = now === undefined ? this.#leaderTerm : now.role === 'leader' ? now.term : 0;
    if (leaderTerm !== this.#leaderTerm) {
      this.#leaderTerm = leaderTerm;
      this.#events.onLeadershipChange(leaderTerm);
    }
    return frame.records > before;
  }

  /** Called when the frame packed by `collect` is submitted to the disk. */
  onSubmitted(): void {
    this.#inFlight = this.#packed ?? this.#inFlight;
    this.#packed = undefined;
  }

  /** Called when the in-flight frame is durable. The next frame may be submitted before the Raft core is notified. */
  onDurable(): void {
    this.#durable = this.#inFlight ?? this.#durable;
    this.#inFlight = undefined;
  }

  /** Notifies the Raft core that the writes are durable, and sends the messages that were waiting on them. */
  notifyPersisted(): void {
    const token = this.#durable;
    if (token === undefined) return;
    this.#durable = undefined;
    this.#raft.persisted(token);
    while ((this.#deferred[0]?.token.number ?? Infinity) <= token.number) {
      const { messages } = this.#deferred.shift() ?? { messages: [] };
      this.#sendMessages(messages);
    }
  }

  #sendMessages(messages: readonly Message[]): void {
    if (messages.length === 0) return;
    const sent = messages.filter(({ kind }) => kind !== 'snapshot');
    for (const { kind, to } of messages) if (kind === 'snapshot') this.#sendState(this.shard, to);
    this.send(sent);
  }

  protected send(messages: readonly Message[]): void {
    this.#send(this.shard, messages);
  }

  /** Whether anything is waiting for a sync, even if no records were written. */
  get wantsSync(): boolean {
    return this.#packed !== undefined;
  }

  /** Whether this is the only replica. */
  get isAlone(): boolean {
    const { voters, outgoing, learners } = this.#raft.status().configuration;
    return voters.length === 1 && outgoing.length === 0 && learners.length === 0;
  }

  /** Returns the highest index that the log can be compacted to while still retaining the newest entries. */
  #findTrimIndex(flushed: number): number {
    const { first } = this.#raft.status();
    let bytes = 0;
    let index = flushed;
    for (; index >= first && bytes < this.#retainedBytes; index--)
      bytes += this.#raft.entry(index as Index).payload.length;
    return index;
  }

  #deferUntilDurable(effects: Effects): void {
    const { token, sendAfterPersist } = effects;
    if (token === undefined) return;
    this.#packed = token;
    if (sendAfterPersist.length > 0) this.#deferred.push({ token, messages: sendAfterPersist });
  }
}
