/**
 * Checks Raft's guarantees from outside the core by observing what replicas send, write and apply. The guarantees are:
 * at most one leader per term, log matching, leader completeness and state-machine safety (Ongaro 2014 §3.2). In
 * addition, entries commit only when a quorum has them on disk, promises are sent only once they are durable, and reads
 * see all acknowledged writes.
 */
import { invariant } from '../../../core/invariant.ts';
import type { Index, ReplicaId, Term } from '../../../core/ids.ts';
import { decodeConfiguration } from '../configuration.ts';
import type { Effects } from '../contract.ts';
import type { Configuration, Entry, HardState, Message } from '../message.ts';
import { isQuorum } from '../quorum.ts';
import type { Raft } from '../raft.ts';
import type { SimulatedReplica } from './simulated-replica.ts';

/** The observed state of one replica, retained across crashes. */
interface ObservedState {
  hard: HardState;
  /** The highest commit index checked so far. Reset to 0 after a crash. */
  commit: number;
}

export class SafetyChecker {
  readonly #replicas: readonly SimulatedReplica[];
  readonly #leaders = new Map<Term, ReplicaId>();
  /** Maps every (index, term) ever written to its payload and the previous entry's term. */
  readonly #written = new Map<number, { payload: Uint8Array; before: Term | undefined }>();
  /** The committed entries by index. A committed entry must never be replaced by an entry with a different term. */
  readonly #committed: { term: Term; payload: Uint8Array; inTerm: Term }[] = [];
  readonly #readFloor = new Map<number, number>();
  readonly #seen: Map<ReplicaId, ObservedState>;
  #snapshots = 0;
  #reads = 0;
  #configurations = 0;

  constructor(replicas: readonly SimulatedReplica[]) {
    this.#replicas = replicas;
    this.#seen = new Map(replicas.map(({ id, disk }) => [id, { hard: disk.hard, commit: 0 }]));
  }

  /** Called after every input. */
  afterInput(replica: SimulatedReplica): void {
    const { raft } = replica;
    if (raft === undefined) return;
    const seen = this.#getObserved(replica);
    const commit = raft.commitIndex;
    if (commit !== seen.commit) this.#checkCommit(replica, raft, seen.commit);
    seen.commit = commit;
  }

  /** Called after each loop iteration of a replica, before any of the resulting messages are delivered. */
  afterIteration(replica: SimulatedReplica, effects: Effects): void {
    for (const { role, term } of effects.transitions)
      if (role === 'leader') this.#elected(replica, term);
    for (const message of effects.sendNow) checkImmediateSend(message);
    for (const entry of effects.append) this.#checkWritten(replica, entry);
    if (effects.hard !== undefined) this.#checkHardState(replica, effects.hard);
    if (effects.installSnapshot !== undefined) {
      this.#snapshots++;
      const { index, term } = effects.installSnapshot;
      const known = this.#committed[index - 1];
      invariant(known?.term === term, 'judge.snapshot-of-committed', { index });
    }
    this.#checkApplied(replica, effects);
    for (const read of effects.reads) this.#checkRead(read);
  }

  /** Called once writes become durable. `messages` contains the messages that were waiting for those writes. */
  afterSync(replica: SimulatedReplica, messages: readonly Message[]): void {
    for (const message of messages) {
      if (message.kind === 'append-reply')
        invariant(message.index <= replica.durableLast, 'judge.acknowledged-is-durable');
      if (message.kind !== 'vote-reply' || !message.isGranted) continue;
      const { term, vote } = replica.disk.hard;
      const isKept = term > message.term || (term === message.term && vote === message.to);
      invariant(isKept, 'judge.vote-is-durable', { term: message.term });
    }
  }

  afterCrash(replica: SimulatedReplica): void {
    const seen = this.#getObserved(replica);
    seen.hard = replica.disk.hard;
    seen.commit = 0;
  }

  /** The read must see everything that is committed at this point. */
  onReadRequested(context: number): void {
    this.#readFloor.set(context, this.#committed.length);
  }

  onReconfigured(): void {
    this.#configurations++;
  }

  getCounts(): {
    committed: number;
    elections: number;
    snapshots: number;
    reads: number;
    configurations: number;
  } {
    return {
      committed: this.#committed.length,
      elections: this.#leaders.size,
      snapshots: this.#snapshots,
      reads: this.#reads,
      configurations: this.#configurations,
    };
  }

  #elected(replica: SimulatedReplica, term: Term): void {
    const first = this.#leaders.get(term) ?? replica.id;
    invariant(first === replica.id, 'judge.one-leader-per-term', { term });
    this.#leaders.set(term, replica.id);
    const status = replica.raft?.status();
    if (status === undefined || status.term !== term) return;
    // The deciding vote may arrive after a later term has already committed entries. This leader is not required to
    // have those entries.
    const known = this.#committed.findLastIndex(({ inTerm }) => inTerm <= term) + 1;
    invariant(status.last >= known, 'judge.leader-complete', { term });
    for (let at = status.first; at <= known; at = (at + 1) as Index)
      invariant(
        replica.raft?.entry(at).term === this.#committed[at - 1]?.term,
        'judge.leader-complete',
        { term, at },
      );
  }

  /** Checks log matching by induction: the same (index, term) implies the same payload and the same predecessor. */
  #checkWritten(replica: SimulatedReplica, entry: Entry): void {
    const key = entry.term * 1e6 + entry.index;
    const before = this.#termBefore(replica, entry);
    const known = this.#written.get(key);
    if (known === undefined) {
      this.#written.set(key, { payload: entry.payload, before });
      return;
    }
    const { index, term } = entry;
    invariant(known.payload === entry.payload, 'judge.logs-match', { index, term });
    const isKnown = before !== undefined && known.before !== undefined;
    invariant(!isKnown || known.before === before, 'judge.logs-match-before', { index, term });
  }

  #termBefore({ raft }: SimulatedReplica, entry: Entry): Term | undefined {
    const at = (entry.index - 1) as Index;
    if (raft === undefined || at < raft.status().first) return undefined;
    return raft.entry(at).term;
  }

  #checkHardState(replica: SimulatedReplica, hard: HardState): void {
    const seen = this.#getObserved(replica);
    const { term, vote } = seen.hard;
    invariant(hard.term >= term, 'judge.term-never-falls', { id: replica.id });
    const isFirstVote = hard.term > term || vote === 0 || vote === hard.vote;
    invariant(isFirstVote, 'judge.one-vote-per-term', { id: replica.id, term });
    seen.hard = hard;
  }

  #checkCommit(replica: SimulatedReplica, raft: Raft, from: number): void {
    const { commit, first } = raft.status();
    for (let at = Math.max(from + 1, first); at <= commit; at++) {
      const entry = raft.entry(at as Index);
      const known = this.#committed[at - 1];
      if (known === undefined) this.#checkFirstCommit(raft, entry);
      else
        invariant(
          known.term === entry.term && known.payload === entry.payload,
          'judge.committed-stays',
          { at, id: replica.id },
        );
    }
    invariant(commit <= this.#committed.length, 'judge.commit-known', { commit });
  }

  #checkFirstCommit(raft: Raft, entry: Entry): void {
    invariant(entry.index === this.#committed.length + 1, 'judge.commits-in-order');
    invariant(raft.role === 'leader' || raft.leader === 0, 'judge.leaders-commit');
    const holds = (id: ReplicaId): boolean => this.#replicas[id - 1]?.hasEntry(entry) === true;
    // A single input may commit entries under one configuration and then switch to the next configuration.
    invariant(
      getActiveConfigurations(raft).some((configuration) => isQuorum(configuration, holds)),
      'judge.committed-on-a-quorum-of-disks',
      { at: entry.index },
    );
    this.#committed.push({ term: entry.term, payload: entry.payload, inTerm: raft.term });
  }

  #checkApplied(replica: SimulatedReplica, { committed }: Effects): void {
    if (committed === undefined || replica.raft === undefined) return;
    for (let at = committed.from; at <= committed.to; at = (at + 1) as Index) {
      const entry = replica.raft.entry(at);
      invariant(entry.payload === this.#committed[at - 1]?.payload, 'judge.applied-is-committed');
      invariant(replica.hasEntry(entry), 'judge.applied-is-durable', { at, id: replica.id });
    }
  }

  #checkRead(read: { readonly context: number; readonly index: Index }): void {
    this.#reads++;
    const floor = this.#readFloor.get(read.context) ?? 0;
    invariant(read.index >= floor, 'judge.read-sees-what-was-committed', {
      index: read.index,
      floor,
    });
  }

  #getObserved({ id }: SimulatedReplica): ObservedState {
    const seen = this.#seen.get(id);
    invariant(seen !== undefined, 'judge.replica-known', { id });
    return seen;
  }
}

/** Returns the current configuration, plus the previous one if the current one is not committed yet. */
function getActiveConfigurations(raft: Raft): Configuration[] {
  const { first, last, commit, configuration } = raft.status();
  const before: Configuration[] = [];
  for (let at = last; at >= first && before.length < 2; at = (at - 1) as Index) {
    const entry = raft.entry(at);
    if (entry.kind !== 'config') continue;
    before.push(decodeConfiguration(entry.payload));
    if (at <= commit) break;
  }
  return [configuration, ...before];
}

/** A message that is sent immediately must not promise anything that a crash could undo. */
function checkImmediateSend(message: Message): void {
  const isPromise =
    message.kind === 'append-reply' ||
    message.kind === 'vote' ||
    (message.kind === 'vote-reply' && message.isGranted);
  invariant(!isPromise, 'judge.promises-wait-for-the-disk', { from: message.from });
}
