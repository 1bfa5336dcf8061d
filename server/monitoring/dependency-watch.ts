/**
 * Takes a node out of rotation while it lacks a dependency that most other nodes have. A node leaves only on the word of
 * peers that have just used all of their dependencies and are ready, so some node always stays.
 */
import { withDeadline } from '../../platform/system/deadline.ts';
import type { Timer, Timers } from '../../core/clock.ts';
import { gauge, type Logger, type MetricSample } from '../../core/monitoring/observe.ts';
import type { Dependency } from '../../platform/system/dependency-state.ts';

export interface DependencyStatus {
  /** One line for each lost dependency. */
  readonly problems: readonly string[];
  /** True if other nodes serve users better, so this node is not ready. */
  readonly isAlone: boolean;
}

interface DependencyWatchOptions {
  readonly isLost: (dependency: Dependency) => boolean;
  /** Uses every dependency once. Returns true if they work and this node is ready. */
  readonly probe: () => Promise<boolean>;
  readonly listPeers: () => readonly number[];
  /** Calls `canServe` on a peer. Rejects if that node is unreachable or serves no users. */
  readonly queryPeer: (node: number) => Promise<boolean>;
  readonly onChange: (status: DependencyStatus) => Promise<void>;
  readonly timers: Timers;
  readonly log: Logger;
}

const DEPENDENCIES: readonly Dependency[] = ['database', 'files'];
const PROBLEMS: Readonly<Record<Dependency, string>> = {
  database: 'the accounts database cannot commit: sign-ins, uploads and push must wait',
  files: 'the file store is unavailable: uploads and downloads fail',
};
const POLL_MS = 1_000;
const PROBE_MS = 1_000;
const PEER_MS = 1_500;
const PEERS_MAX = 8;
/** After a shared outage, nodes recover at slightly different times. */
const ROUNDS_TO_LEAVE = 3;

export class DependencyWatch {
  readonly #options: DependencyWatchOptions;
  readonly #timer: Timer;
  #probe: Promise<boolean> | undefined;
  #isVoting = false;
  #outvotedRounds = 0;
  #firstPeer = 0;
  #status: DependencyStatus = { problems: [], isAlone: false };

  constructor(options: DependencyWatchOptions) {
    this.#options = options;
    this.#timer = options.timers.every(POLL_MS, () => void this.#poll());
  }

  get status(): DependencyStatus {
    return this.#status;
  }

  stop(): void {
    this.#timer.cancel();
  }

  /** Probes, because an idle node may not have noticed an outage. A probe that hangs is not repeated. */
  async canServe(): Promise<boolean> {
    if (this.#listProblems().length > 0) return false;
    this.#probe ??= this.#options.probe().finally(() => (this.#probe = undefined));
    return withDeadline(this.#probe, PROBE_MS).catch(() => false);
  }

  metrics(): readonly MetricSample[] {
    const help = '0 while this node cannot commit to the database, or cannot use the file store.';
    return DEPENDENCIES.map((dependency) => ({
      ...gauge('parley_dependency_up', help, +!this.#options.isLost(dependency)),
      labels: { dependency },
    }));
  }

  #listProblems(): readonly string[] {
    return DEPENDENCIES.filter(this.#options.isLost).map((dependency) => PROBLEMS[dependency]);
  }

  async #poll(): Promise<void> {
    this.#publish();
    if (this.#isVoting || this.#status.problems.length === 0) return;
    this.#isVoting = true;
    this.#outvotedRounds = (await this.#isOutvoted()) ? this.#outvotedRounds + 1 : 0;
    this.#isVoting = false;
    this.#publish();
  }

  async #isOutvoted(): Promise<boolean> {
    const { listPeers, queryPeer } = this.#options;
    const all = listPeers();
    const peers = all.slice(this.#firstPeer, this.#firstPeer + PEERS_MAX);
    const results = await Promise.allSettled(
      peers.map((node) => withDeadline(queryPeer(node), PEER_MS)),
    );
    const votes = results.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
    // In a large cluster, all of these nodes may be brokers.
    if (votes.length === 0)
      this.#firstPeer = this.#firstPeer + PEERS_MAX < all.length ? this.#firstPeer + PEERS_MAX : 0;
    return 2 * votes.filter(Boolean).length > votes.length;
  }

  #publish(): void {
    const { onChange, log } = this.#options;
    const [previous, problems] = [this.#status, this.#listProblems()];
    if (problems.length === 0) this.#outvotedRounds = 0;
    const isAlone = this.#outvotedRounds >= ROUNDS_TO_LEAVE;
    if (isAlone === previous.isAlone && problems.join() === previous.problems.join()) return;
    if (isAlone)
      log.error('this node is not ready, because it lacks a dependency that other nodes have', {
        cause: problems.join('; '),
      });
    this.#status = { problems, isAlone };
    // The next poll repeats a failed call.
    onChange(this.#status).catch(() => (this.#status = previous));
  }
}
