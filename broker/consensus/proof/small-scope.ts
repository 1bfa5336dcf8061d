/**
 * Explores every possible history of a few replicas, up to a state limit. This is a breadth-first search over all
 * possible next events (any message in any order, any sync, a crash, an election, a proposal). Each state is reached by
 * replaying its history on fresh cores, and each distinct state is visited once.
 */
import { invariant } from '../../../core/invariant.ts';
import type { Index, ReplicaId } from '../../../core/ids.ts';
import type { Message } from '../message.ts';
import { SafetyChecker } from './safety-checker.ts';
import { SimulatedReplica } from './simulated-replica.ts';
import { formatEntry, formatMessage, formatStatus } from './transcript-format.ts';

export interface Scope {
  readonly replicas: number;
  /** The actions to run at the start of every history. */
  readonly prefix: readonly Action[];
  readonly candidacies: number;
  readonly proposals: number;
  readonly crashes: number;
  /**
   * If true, a sync can happen at any time. Otherwise every input is immediately followed by a sync, which lets the
   * search go deeper.
   */
  readonly areDisksSlow: boolean;
  /** The search ends after this many states. */
  readonly statesMax: number;
}

/** `settle` delivers and syncs until the system is quiescent. Every other action is a single input. */
export type Action =
  | { readonly do: 'settle' }
  | { readonly do: 'stand' | 'propose' | 'sync' | 'crash'; readonly id: number }
  | { readonly do: 'deliver'; readonly place: number };

interface SearchResult {
  readonly states: number;
  readonly depth: number;
  /** False if the search stopped at `statesMax`. */
  readonly isExhausted: boolean;
}

export function searchSmallScope(scope: Scope): SearchResult {
  const seen = new Set<string>();
  let frontier: Action[][] = [[]];
  for (let depth = 0; frontier.length > 0; depth++) {
    const next: Action[][] = [];
    for (const history of frontier) {
      const simulation = replay(scope, history);
      const fingerprint = simulation.fingerprint();
      if (seen.has(fingerprint)) continue;
      seen.add(fingerprint);
      if (seen.size >= scope.statesMax) return { states: seen.size, depth, isExhausted: false };
      for (const act of simulation.choices(scope, history)) next.push([...history, act]);
    }
    frontier = next;
    if (next.length === 0) return { states: seen.size, depth, isExhausted: true };
  }
  return { states: seen.size, depth: 0, isExhausted: true };
}

function replay(scope: Scope, history: readonly Action[]): ScopedSimulation {
  const simulation = new ScopedSimulation(scope);
  for (const act of scope.prefix) simulation.run(act);
  for (const act of history) simulation.run(act);
  return simulation;
}

const SETTLE_ROUNDS_MAX = 100;

/** The maximum number of runtime iterations that one input may cause. */
const TURNS_MAX = 20;

class ScopedSimulation {
  readonly #replicas: SimulatedReplica[];
  readonly #checker: SafetyChecker;
  readonly #areDisksSlow: boolean;
  #network: Message[] = [];
  #proposals = 0;

  constructor(scope: Scope) {
    this.#areDisksSlow = scope.areDisksSlow;
    const ids = Array.from({ length: scope.replicas }, (_, i) => (i + 1) as ReplicaId);
    this.#replicas = ids.map(
      (id) =>
        new SimulatedReplica({
          id,
          voters: ids,
          random: () => 0,
          electionTicks: 10,
          heartbeatTicks: 2,
          limits: { appendBytesMax: 0 },
        }),
    );
    this.#checker = new SafetyChecker(this.#replicas);
  }

  run(act: Action): void {
    if (act.do === 'settle') this.#settle();
    else if (act.do === 'deliver') {
      const [message] = this.#network.splice(act.place, 1);
      if (message !== undefined) this.#hand(message);
    } else this.#runOn(this.#replica(act.id), act.do);
  }

  choices(scope: Scope, history: readonly Action[]): Action[] {
    const left = (kind: Action['do'], budget: number): boolean =>
      history.filter((act) => act.do === kind).length < budget;
    const choices: Action[] = this.#network.map((_, place) => ({ do: 'deliver', place }));
    for (const replica of this.#replicas) {
      const { id, raft, writing } = replica;
      if (writing.length > 0) choices.push({ do: 'sync', id });
      if (left('crash', scope.crashes)) choices.push({ do: 'crash', id });
      if (raft?.role === 'leader' && left('propose', scope.proposals))
        choices.push({ do: 'propose', id });
      if (raft?.role === 'follower' && left('stand', scope.candidacies))
        choices.push({ do: 'stand', id });
    }
    return choices;
  }

  /** Captures all state that can affect future behavior. Network order is excluded, because any message may be delivered next. */
  fingerprint(): string {
    const network = this.#network.map(formatMessage).sort().join('|');
    const replicas = this.#replicas.map((replica) => {
      const { disk, writing, raft } = replica;
      const log: string[] = [];
      const status = raft?.status();
      if (raft !== undefined && status !== undefined)
        for (let at = status.first; at <= status.last; at = (at + 1) as Index)
          log.push(formatEntry(raft.entry(at)));
      const written = `${disk.hard.term},${disk.hard.vote},${disk.entries.map(formatEntry).join()}`;
      const waiting = writing.map(
        ({ hard, truncateTo, append, sendAfterPersist }) =>
          `${hard?.term},${hard?.vote},${truncateTo?.index},${append.length},${sendAfterPersist.map(formatMessage).join()}`,
      );
      return `${formatStatus(replica)} ${status?.vote} ${log.join()} ${written} ${waiting.join(';')}`;
    });
    return `${network} ${replicas.join(' ')}`;
  }

  #runOn(replica: SimulatedReplica, what: 'stand' | 'propose' | 'sync' | 'crash'): void {
    switch (what) {
      case 'stand':
        replica.raft?.forgetLeader();
        replica.raft?.campaign();
        break;
      case 'propose':
        replica.raft?.propose([Uint8Array.of(65 + this.#proposals++)]);
        break;
      case 'sync':
        this.#sync(replica);
        break;
      case 'crash':
        replica.crash();
        this.#checker.afterCrash(replica);
        replica.restart();
        break;
    }
    this.#turn(replica);
  }

  #sync(replica: SimulatedReplica): void {
    const messages = replica.sync();
    this.#checker.afterInput(replica);
    this.#checker.afterSync(replica, messages);
    this.#network.push(...messages);
  }

  #turn(replica: SimulatedReplica): void {
    for (let turns = 0; replica.raft?.hasEffects() === true; turns++) {
      invariant(turns < TURNS_MAX, 'scope.effects-end');
      const effects = replica.runIteration();
      this.#checker.afterIteration(replica, effects);
      this.#network.push(...effects.sendNow);
      while (!this.#areDisksSlow && replica.writing.length > 0) this.#sync(replica);
    }
  }

  #hand(message: Message): void {
    const replica = this.#replica(message.to);
    // The search does not model time, so assume that a follower's leader timeout can expire at any point.
    if (message.kind === 'vote' || message.kind === 'pre-vote') replica.raft?.forgetLeader();
    replica.raft?.step(message);
    this.#checker.afterInput(replica);
    this.#turn(replica);
  }

  #settle(): void {
    for (let round = 0; round < SETTLE_ROUNDS_MAX; round++) {
      for (const replica of this.#replicas) {
        this.#turn(replica);
        while (replica.writing.length > 0) this.#sync(replica);
      }
      const due = this.#network;
      this.#network = [];
      if (due.length === 0) return;
      due.forEach((message) => this.#hand(message));
    }
    invariant(false, 'scope.prefix-settles');
  }

  #replica(id: number): SimulatedReplica {
    const replica = this.#replicas[id - 1];
    invariant(replica !== undefined, 'scope.replica-known', { id });
    return replica;
  }
}
