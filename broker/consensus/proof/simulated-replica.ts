/**
 * A replica whose simulated disk loses unsynced writes. It executes Effects exactly as `contract.ts` specifies. Used by
 * the transcripts, the simulation and the small-scope search.
 */
import { invariant } from '../../../core/invariant.ts';
import type { Index, ReplicaId, Term } from '../../../core/ids.ts';
import { decodeConfiguration } from '../configuration.ts';
import { type Effects, RAFT_LIMITS, type RaftLimits, type RestoredReplica } from '../contract.ts';
import type { Configuration, Entry, HardState, Message, SnapshotDescriptor } from '../message.ts';
import { Raft } from '../raft.ts';

/** The state that survives a crash. */
export interface Disk {
  hard: HardState;
  /** The flushed state. The log holds the entries that come after this snapshot. */
  snapshot: SnapshotDescriptor;
  entries: Entry[];
}

interface SimulatedReplicaOptions {
  readonly id: ReplicaId;
  /** The shard's initial voters. Empty for a replica that joins later. */
  readonly voters: readonly ReplicaId[];
  readonly random: () => number;
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  readonly limits?: Partial<RaftLimits>;
}

export class SimulatedReplica {
  readonly id: ReplicaId;
  readonly #options: SimulatedReplicaOptions;
  disk: Disk;
  /** Undefined while the process is down. */
  raft: Raft | undefined;
  /** Writes that have been submitted to the disk but are not yet durable, oldest first. */
  writing: Effects[] = [];
  /** This replica's previous disks, which were lost. */
  readonly #lost: Disk[] = [];

  constructor(options: SimulatedReplicaOptions) {
    this.id = options.id;
    this.#options = options;
    this.disk = createBlankDisk(createInitialState(options.voters));
    this.raft = this.#open(false);
  }

  restart(isSuspect = false): void {
    invariant(this.raft === undefined, 'simulated.restarts-once');
    this.raft = this.#open(isSuspect);
  }

  /** Simulates a crash. Only the first `kept` in-flight writes reach the disk. */
  crash(kept = 0): void {
    for (const effects of this.writing.slice(0, kept)) this.#write(effects);
    this.writing = [];
    this.raft = undefined;
  }

  /** Replaces the disk with an empty one. The replica keeps its ID. */
  wipe(): void {
    this.#lost.push(this.disk);
    this.disk = createBlankDisk(createInitialState([]));
    this.disk.snapshot = { ...this.disk.snapshot, configuration: this.#firstConfiguration() };
  }

  /** Resets this replica to a copy of another replica's flushed state. */
  copyStateFrom(from: SimulatedReplica): void {
    const { snapshot } = from.disk;
    const { index: commit, term } = snapshot;
    this.disk = { hard: { term, vote: 0 as ReplicaId, commit }, snapshot, entries: [] };
    this.writing = [];
    this.raft = this.#open(false);
  }

  /**
   * Runs one iteration of the runtime loop: takes the effects, queues the writes and applies committed entries. The
   * caller sends the messages.
   */
  runIteration(): Effects {
    const raft = this.#running();
    const effects = raft.take();
    if (effects.token !== undefined) this.writing.push(effects);
    if (effects.committed !== undefined) raft.reportApplied(effects.committed.to);
    return effects;
  }

  /** Makes the oldest write durable and returns the messages that were waiting for it. */
  sync(): readonly Message[] {
    const effects = this.writing.shift();
    if (effects?.token === undefined) return [];
    this.#write(effects);
    this.#running().persisted(effects.token);
    return effects.sendAfterPersist;
  }

  /** Makes the applied state durable and drops the log entries that it covers. */
  flush(index: Index): void {
    const raft = this.#running();
    const { snapshot, entries } = this.disk;
    if (index <= snapshot.index) return;
    const entry = entries[index - snapshot.index - 1];
    invariant(entry !== undefined, 'simulated.flushes-durable', { index });
    const configuration = getConfigurationAt(this.disk, index);
    this.disk.snapshot = { index, term: entry.term, configuration };
    this.disk.entries = entries.slice(index - snapshot.index);
    raft.compact(index);
  }

  /** The last index on disk. */
  get durableLast(): number {
    return this.disk.snapshot.index + this.disk.entries.length;
  }

  /** Returns true if the entry is in the log or the flushed state of either the current disk or a previously lost disk. */
  hasEntry(entry: { readonly index: Index; readonly term: number }): boolean {
    return [this.disk, ...this.#lost].some(({ snapshot, entries }) => {
      if (entry.index <= snapshot.index) return true;
      return entries[entry.index - snapshot.index - 1]?.term === entry.term;
    });
  }

  #running(): Raft {
    invariant(this.raft !== undefined, 'simulated.process-runs', { id: this.id });
    return this.raft;
  }

  #open(isSuspect: boolean): Raft {
    const { hard, snapshot, entries } = this.disk;
    const { id, random, electionTicks, heartbeatTicks, limits } = this.#options;
    return new Raft({
      id,
      random,
      electionTicks,
      heartbeatTicks,
      limits: { ...RAFT_LIMITS, ...limits },
      claimPayload: new Uint8Array(0),
      restored: { hard, snapshot, entries, applied: snapshot.index, isSuspect },
    });
  }

  #write(effects: Effects): void {
    const { disk } = this;
    if (effects.installSnapshot !== undefined) {
      disk.snapshot = effects.installSnapshot;
      disk.entries = [];
    }
    if (effects.truncateTo !== undefined) {
      const kept = effects.truncateTo.index - disk.snapshot.index;
      invariant(kept >= 0 && kept <= disk.entries.length, 'simulated.truncates-what-it-holds');
      disk.entries.length = kept;
    }
    for (const entry of effects.append) {
      invariant(entry.index === this.durableLast + 1, 'simulated.writes-dense', {
        index: entry.index,
      });
      disk.entries.push(entry);
    }
    if (effects.hard !== undefined) disk.hard = effects.hard;
  }

  #firstConfiguration(): Configuration {
    return createInitialState(this.#options.voters).snapshot.configuration;
  }
}

/**
 * Returns the state of a replica that has never run. All initial voters are given the same `voters`. A replica that
 * joins later is given an empty list and learns the voters from the log.
 */
export function createInitialState(voters: readonly ReplicaId[]): RestoredReplica {
  const zero = 0 as Index & Term;
  const configuration = { voters, outgoing: [], learners: [] };
  return {
    hard: { term: zero, vote: 0 as ReplicaId, commit: zero },
    snapshot: { index: zero, term: zero, configuration },
    entries: [],
    applied: zero,
    isSuspect: false,
  };
}

function createBlankDisk(restored: RestoredReplica): Disk {
  return { hard: restored.hard, snapshot: restored.snapshot, entries: [] };
}

function getConfigurationAt(disk: Disk, index: Index): Configuration {
  const { snapshot, entries } = disk;
  const change = entries.findLast((entry) => entry.kind === 'config' && entry.index <= index);
  return change === undefined ? snapshot.configuration : decodeConfiguration(change.payload);
}
