/**
 * A ShardLog over Raft. The store loop drives it: `collect` once a turn packs its writes into the
 * store's frame, `persisted` when that frame is durable. It owns nothing of the disk itself, so
 * that the writes of all shards share one sync.
 */
import type { Index, ReplicaId, Term } from '../../../core/ids.ts';
import type { FrameWriter } from '../../../storage-engine/wal/frame.ts';
import { isJoint, membersOf } from '../../consensus/configuration.ts';
import type {
  ConfigurationTarget,
  Effects,
  LogPlace,
  PersistToken,
  RestoredReplica,
  Status,
  Transition,
} from '../../consensus/contract.ts';
import { RAFT_LIMITS } from '../../consensus/contract.ts';
import type { Message, SnapshotDescriptor } from '../../consensus/message.ts';
import { Raft } from '../../consensus/raft.ts';
import type {
  AppendResult,
  LoggedEntry,
  LoggedKind,
  ShardLog,
  ShardLogEvents,
} from './shard-log.ts';
import { claimPayload, packEffects } from './wal-records.ts';

export interface RaftShardLogOptions {
  readonly shard: number;
  readonly id: ReplicaId;
  readonly random: () => number;
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  readonly uncommittedBytesMax: number;
  /** Of the flushed log, in memory for replicas that are behind. */
  readonly keptBytes: number;
  readonly restored: RestoredReplica;
  readonly events: ShardLogEvents;
  /** Carries messages to the other replicas of this shard. */
  readonly send: (shard: number, messages: readonly Message[]) => void;
  readonly became: (shard: number, transition: Transition) => void;
  /** This replica lacks entries that are no longer here. `stateSent` says how that ended. */
  readonly sendState: (shard: number, to: ReplicaId) => void;
}

/** Entries dropped at once, because each time the remaining ones are copied. */
const FORGOTTEN_AT_ONCE = 64;

const REFUSED = {
  not_leader: 'not_owner',
  overloaded: 'overloaded',
  transferring: 'handing_over',
} as const;

const KIND: Readonly<Record<'claim' | 'command' | 'config', LoggedKind>> = {
  claim: 'claim',
  command: 'command',
  config: 'other',
};

export class RaftShardLog implements ShardLog {
  readonly shard: number;
  readonly #raft: Raft;
  readonly #events: ShardLogEvents;
  readonly #send: (shard: number, messages: readonly Message[]) => void;
  readonly #became: (shard: number, transition: Transition) => void;
  readonly #sendState: (shard: number, to: ReplicaId) => void;
  readonly #keptBytes: number;
  #isRetired = false;
  /** This replica hears nothing of Raft: who leads is known from what leaders say of themselves. */
  #isDeaf: boolean;
  #told: { readonly leader: ReplicaId; readonly term: number } = {
    leader: 0 as ReplicaId,
    term: 0,
  };
  #committed: number;
  #leaderTerm = 0;
  #forgotten: number;
  /** What must not leave before the writes of its token are durable, oldest first. */
  #held: { readonly token: PersistToken; readonly messages: readonly Message[] }[] = [];
  /** The newest token whose writes are in the frame being packed. */
  #packed: PersistToken | undefined;
  #inFlight: PersistToken | undefined;
  #landed: PersistToken | undefined;

  constructor(options: RaftShardLogOptions) {
    this.shard = options.shard;
    this.#events = options.events;
    this.#send = options.send;
    this.#became = options.became;
    this.#sendState = options.sendState;
    this.#keptBytes = options.keptBytes;
    this.#committed = options.restored.applied;
    this.#forgotten = options.restored.applied;
    this.#isDeaf = options.restored.isSuspect;
    this.#raft = new Raft({
      id: options.id,
      random: options.random,
      electionTicks: options.electionTicks,
      heartbeatTicks: options.heartbeatTicks,
      limits: { ...RAFT_LIMITS, uncommittedBytesMax: options.uncommittedBytesMax },
      claimPayload: claimPayload(options.id),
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
  /** The replica that leads, as far as is known here; 0 = none. */
  get leader(): ReplicaId {
    return this.#isDeaf ? this.#told.leader : this.#raft.leader;
  }
  get isFollowing(): boolean {
    return this.leader !== 0 && this.#leaderTerm === 0;
  }
  get committed(): number {
    return this.#committed;
  }
  get status(): Status {
    return this.#raft.status();
  }

  /** The place that a flush of everything through `index` is of. */
  snapshotAt(index: number, term: number): SnapshotDescriptor {
    const configuration = this.#raft.configurationAt(index as Index);
    return { index: index as Index, term: term as Term, configuration };
  }

  append(payloads: readonly Uint8Array[]): AppendResult {
    const proposed = this.#raft.propose(payloads);
    if (proposed.ok) return proposed;
    return { ok: false, why: REFUSED[proposed.why] };
  }

  entry(index: number): LoggedEntry {
    const { term, kind, payload } = this.#raft.entry(index as Index);
    return { index, term, kind: KIND[kind], payload };
  }

  /**
   * A replica without peers drops entries from memory once they are applied: a restart reads them from
   * the disk. Kept until they were flushed, they took as much memory as the rows made of them, and were
   * half of what the garbage collector had to mark.
   * LIMIT: the base may lie above what is flushed, so the first replica that joins has to be sent a
   * state that was flushed at or above it (replication).
   */
  applied(index: number): void {
    this.#raft.applied(index as Index);
    if (index - this.#forgotten < FORGOTTEN_AT_ONCE) return;
    this.#forgotten = index;
    if (this.isAlone) this.#raft.compact(index as Index);
  }

  trim(index: number): void {
    if (this.isAlone) this.#raft.compact(index as Index);
    else this.#raft.compact(this.#withoutNewest(index) as Index);
  }

  readIndex(context: number): boolean {
    return this.#raft.readIndex(context).ok;
  }

  // ---- for the store loop

  /** From now on it hears and says nothing. */
  retire(): void {
    if (!this.#isDeaf) this.#told = { leader: this.#raft.leader, term: this.#raft.term };
    this.#isRetired = true;
    this.#isDeaf = true;
  }

  /** That replica says that it leads the shard in this term. */
  ledBy(leader: ReplicaId, term: number): void {
    if (term >= this.#told.term) this.#told = { leader, term };
  }

  /** Whether the log still counts the replica in, or might do so again after a change of leader. */
  hasMember(replica: ReplicaId): boolean {
    const { applied, configuration } = this.#raft.status();
    const settled = this.#raft.configurationAt(applied);
    return (
      isJoint(settled) ||
      [...membersOf(settled), ...membersOf(configuration)].some((id) => id === replica)
    );
  }

  /** Refused while a change is under way, and for a new voter that lacks much. */
  reconfigure(target: ConfigurationTarget): void {
    this.#raft.proposeConf(target);
  }

  transferLeader(to: ReplicaId): void {
    this.#raft.transferLeader(to);
  }

  /** The connection to this replica broke. If it led, an election begins without waiting for the timeout. */
  lost(replica: ReplicaId): void {
    if (this.#told.leader === replica) this.#told = { ...this.#told, leader: 0 as ReplicaId };
    if (this.#raft.leader === replica) this.#raft.forgetLeader();
    else this.#raft.reportUnreachable(replica);
  }

  /**
   * The replica lost its log: what it acknowledged before counts no longer. Returns the index that its new state
   * has to reach.
   */
  forget(replica: ReplicaId): number {
    return this.#raft.forgetLog(replica);
  }

  /** A leader names only what this replica has acknowledged. If it is not in the log, the disk lost it. */
  hasLost(message: Message): boolean {
    if (message.kind !== 'heartbeat' || message.term < this.#raft.term) return false;
    return message.commit > this.#raft.lastIndex;
  }

  /** Whether the state of that entry, which is committed, would bring anything new. */
  lacks({ index, term }: LogPlace): boolean {
    const { commit, last } = this.#raft.status();
    return index > commit && (index > last || this.#raft.entry(index as Index).term !== term);
  }

  stateSent(to: ReplicaId, isWhole: boolean): void {
    this.#raft.snapshotStatus(to, isWhole);
  }

  tick(): void {
    if (!this.#isRetired) this.#raft.tick();
  }

  campaign(): void {
    this.#raft.campaign();
  }

  step(message: Message): void {
    if (!this.#isRetired) this.#raft.step(message);
  }

  /** Whether the message acknowledges what this leader never wrote. */
  isForeign(message: Message): boolean {
    if (message.kind !== 'append-reply' || message.term !== this.#raft.term) return false;
    return this.#leaderTerm !== 0 && message.index > this.#raft.lastIndex;
  }

  hasEffects(): boolean {
    return !this.#isRetired && this.#raft.hasEffects();
  }

  /** Performs what the core asks for; its writes go into the frame. True = it wrote something. */
  collect(frame: FrameWriter): boolean {
    const effects = this.#raft.take();
    const before = frame.records;
    this.#tell(effects.sendNow);
    packEffects(this.shard, effects, frame);
    this.#keep(effects);
    if (effects.committed !== undefined) this.#committed = effects.committed.to;
    for (const { context, index } of effects.reads) this.#events.read(context, index);
    for (const context of effects.refusedReads) this.#events.read(context, undefined);
    for (const transition of effects.transitions) this.#became(this.shard, transition);
    const now = effects.transitions.at(-1);
    const leaderTerm = now === undefined ? this.#leaderTerm : now.role === 'leader' ? now.term : 0;
    if (leaderTerm !== this.#leaderTerm) {
      this.#leaderTerm = leaderTerm;
      this.#events.leadershipChanged(leaderTerm);
    }
    return frame.records > before;
  }

  /** The frame that `collect` packed leaves for the disk. */
  submitted(): void {
    this.#inFlight = this.#packed ?? this.#inFlight;
    this.#packed = undefined;
  }

  /** The frame in flight is durable; the next may leave before the core hears of it. */
  landed(): void {
    this.#landed = this.#inFlight ?? this.#landed;
    this.#inFlight = undefined;
  }

  /** Tells the core of what has landed, and sends what waited for that. */
  persisted(): void {
    const token = this.#landed;
    if (token === undefined) return;
    this.#landed = undefined;
    this.#raft.persisted(token);
    while ((this.#held[0]?.token.number ?? Infinity) <= token.number) {
      const { messages } = this.#held.shift() ?? { messages: [] };
      this.#tell(messages);
    }
  }

  #tell(messages: readonly Message[]): void {
    if (messages.length === 0) return;
    const sent = messages.filter(({ kind }) => kind !== 'snapshot');
    for (const { kind, to } of messages) if (kind === 'snapshot') this.#sendState(this.shard, to);
    this.send(sent);
  }

  protected send(messages: readonly Message[]): void {
    this.#send(this.shard, messages);
  }

  /** Something waits for a sync, though nothing of it may be a record. */
  get wantsSync(): boolean {
    return this.#packed !== undefined;
  }

  /** There is no other replica. */
  get isAlone(): boolean {
    const { voters, outgoing, learners } = this.#raft.status().configuration;
    return voters.length === 1 && outgoing.length === 0 && learners.length === 0;
  }

  /** The highest index through which the log may go, if the newest entries are to stay. */
  #withoutNewest(flushed: number): number {
    const { first } = this.#raft.status();
    let bytes = 0;
    let index = flushed;
    for (; index >= first && bytes < this.#keptBytes; index--)
      bytes += this.#raft.entry(index as Index).payload.length;
    return index;
  }

  #keep(effects: Effects): void {
    const { token, sendAfterPersist } = effects;
    if (token === undefined) return;
    this.#packed = token;
    if (sendAfterPersist.length > 0) this.#held.push({ token, messages: sendAfterPersist });
  }
}
