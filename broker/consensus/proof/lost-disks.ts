/**
 * Generates random histories in which replicas lose their disks and rejoin under their old IDs while messages from
 * their previous incarnations are still in flight. Only a minority of replicas can be missing their state at any one
 * time. `SafetyChecker` checks every step. Membership changes and reads are covered by `simulation.ts`.
 */
import { invariant } from '../../../core/invariant.ts';
import type { Index, ReplicaId, Term } from '../../../core/ids.ts';
import { seededRandom } from '../../../core/testing/seeded-random.ts';
import type { Message } from '../message.ts';
import { SafetyChecker } from './safety-checker.ts';
import { SimulatedReplica } from './simulated-replica.ts';

const ELECTION_TICKS = 4;
const HEARTBEAT_TICKS = 1;
const NETWORK_MAX = 100;
const SETTLE_ROUNDS_MAX = 100;

/**
 * The replica that agreed to transfer its state to a wiped replica, and the log entry that the transferred state must
 * include.
 */
interface PendingTransfer {
  readonly by: SimulatedReplica;
  readonly term: Term;
  readonly index: Index;
}

export interface LostDisksResult {
  readonly committed: number;
  readonly elections: number;
  readonly lost: number;
  readonly returned: number;
}

/** Throws InvariantViolation at the first step that violates a guarantee. */
export function simulateLostDisks(seed: number, voters: number, steps: number): LostDisksResult {
  const simulation = new LostDiskSimulation(seed, voters);
  for (let i = 0; i < steps; i++) simulation.step();
  return simulation.result();
}

class LostDiskSimulation {
  readonly #random: () => number;
  readonly #replicas: readonly SimulatedReplica[];
  readonly #checker: SafetyChecker;
  /** Maps each replica that has lost its state to the state transfer it is waiting for, if any. */
  readonly #lacking = new Map<SimulatedReplica, PendingTransfer | undefined>();
  /**
   * The probability of skipping a queued message when choosing the next one to deliver. This makes some messages arrive
   * very late.
   */
  readonly #lateness: number;
  #network: Message[] = [];
  #proposals = 0;
  #lost = 0;
  #returned = 0;

  constructor(seed: number, voters: number) {
    const random = seededRandom(seed);
    this.#random = () => random.unit();
    const ids = Array.from({ length: voters }, (_, i) => (i + 1) as ReplicaId);
    this.#replicas = ids.map(
      (id) =>
        new SimulatedReplica({
          id,
          voters: ids,
          random: this.#random,
          electionTicks: ELECTION_TICKS,
          heartbeatTicks: HEARTBEAT_TICKS,
        }),
    );
    this.#checker = new SafetyChecker(this.#replicas);
    this.#lateness = this.#pick([0.1, 0.8, 0.95]);
  }

  step(): void {
    const drawn = this.#random();
    const replica = this.#pick(this.#replicas);
    const { raft } = replica;
    if (drawn < 0.7) this.#deliver();
    else if (drawn < 0.8) raft?.tick();
    else if (drawn < 0.84) raft?.propose([Uint8Array.of(++this.#proposals >> 8, this.#proposals)]);
    else if (drawn < 0.88) raft?.forgetLeader();
    else if (drawn < 0.91) raft?.campaign();
    else if (drawn < 0.915) this.#settle();
    else if (drawn < 0.94) this.#lose(replica);
    else if (drawn < 0.97) this.#requestTransfer();
    else this.#return();
    for (const one of this.#replicas) this.#turn(one);
  }

  result(): LostDisksResult {
    const { committed, elections } = this.#checker.getCounts();
    return { committed, elections, lost: this.#lost, returned: this.#returned };
  }

  #lose(replica: SimulatedReplica): void {
    const isMinority = 2 * (this.#lacking.size + 1) < this.#replicas.length;
    if (!isMinority || this.#lacking.has(replica)) return;
    this.#lost++;
    this.#lacking.set(replica, undefined);
    replica.crash();
    replica.wipe();
    this.#checker.afterCrash(replica);
    replica.restart(true);
  }

  /** Makes a wiped replica request a state transfer from a replica that believes it is the leader. */
  #requestTransfer(): void {
    const by = this.#pick(this.#replicas);
    const [replica] = this.#lacking.keys();
    if (replica === undefined || by.raft?.isReady !== true) return;
    const index = by.raft.forgetLog(replica.id);
    this.#lacking.set(replica, { by, index, term: by.raft.term });
  }

  #return(): void {
    for (const [replica, promised] of this.#lacking) {
      const status = promised?.by.raft?.status();
      if (promised === undefined || status === undefined) continue;
      const isLeading = status.role === 'leader' && status.term === promised.term;
      if (!isLeading || status.applied < promised.index) continue;
      promised.by.flush(status.applied);
      replica.copyStateFrom(promised.by);
      this.#checker.afterCrash(replica);
      this.#lacking.delete(replica);
      this.#returned++;
    }
  }

  #turn(replica: SimulatedReplica): void {
    while (replica.raft?.hasEffects() === true) {
      const effects = replica.runIteration();
      this.#checker.afterIteration(replica, effects);
      this.#network.push(...effects.sendNow);
      while (replica.writing.length > 0) {
        const messages = replica.sync();
        this.#checker.afterInput(replica);
        this.#checker.afterSync(replica, messages);
        this.#network.push(...messages);
      }
    }
  }

  #deliver(): void {
    let place = 0;
    while (place < this.#network.length - 1 && this.#random() < this.#lateness) place++;
    const [message] = this.#network.splice(place, 1);
    if (message !== undefined) this.#hand(message);
    if (this.#network.length > NETWORK_MAX)
      this.#network.splice(Math.floor(this.#random() * NETWORK_MAX), 1);
  }

  #hand(message: Message): void {
    const replica = this.#replicas[message.to - 1];
    invariant(replica !== undefined, 'lost-disks.replica-known', { id: message.to });
    replica.raft?.step(message);
    this.#checker.afterInput(replica);
    if (message.kind === 'snapshot')
      this.#replicas[message.from - 1]?.raft?.reportSnapshot(message.to, true);
  }

  /** Delivers all new messages immediately. Messages that are already delayed stay queued. */
  #settle(): void {
    const late = this.#network.splice(0);
    for (let round = 0; round < SETTLE_ROUNDS_MAX; round++) {
      for (const replica of this.#replicas) this.#turn(replica);
      const due = this.#network.splice(0);
      if (due.length === 0) break;
      for (const message of due) this.#hand(message);
    }
    this.#network = late;
  }

  #pick<T>(choices: readonly T[]): T {
    const chosen = choices[Math.floor(this.#random() * choices.length)];
    invariant(chosen !== undefined, 'lost-disks.picks-one');
    return chosen;
  }
}
