/**
 * Shuts down this node if another node's response shows that the cluster was recovered without it. It is not enough for
 * the other nodes to reject its Links: two outdated nodes can form a majority together, and a node on a log engine can
 * claim its shards on its own. Such nodes would acknowledge writes that the recovered cluster never receives. The same
 * applies when a node starts with a standalone server's disk and most of the other nodes belong to a different cluster.
 *
 * This node only queries the nodes in its own list and ignores incoming connections. A copy restored from a backup also
 * has a later epoch, and it might connect to the original node.
 */
import type { Timer, Timers } from '../../core/clock.ts';
import { ParleyError } from '../../core/errors.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import { isLaterEpoch, countLargestOtherCluster } from './cluster-discovery.ts';
import type { Introduction } from '../links/node-links.ts';

interface RecoveryWatchOptions {
  /** The other nodes that store conversations. */
  readonly others: readonly number[];
  /** Returns the nodes that have a Link to this node. They must be in the same epoch, so there is no need to query them. */
  readonly getLinkedNodes: () => Promise<readonly number[]>;
  readonly getLocalIntroduction: () => Introduction;
  readonly fetchIntroduction: (node: number) => Promise<Introduction | undefined>;
  readonly timers: Timers;
  readonly log: Logger;
  readonly shutDown: () => void;
}

const POLL_INTERVAL_MS = 2000;
const BEFORE_RECOVERY =
  "this node's data is from before the cluster was recovered, so it would acknowledge messages that the cluster never receives: move its data directory aside and start it empty (if it uses a log engine, also unset PARLEY_LOG_URL)";
const FOREIGN =
  "this node's data belongs to a different cluster than most nodes in PARLEY_CLUSTER_NODES: use its own data directory or an empty one, or correct the node list";

export class RecoveryWatch {
  readonly #options: RecoveryWatchOptions;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(options: RecoveryWatchOptions) {
    this.#options = options;
  }

  /**
   * Call this before the store starts and before each engine is opened. The first call also starts periodic polling of
   * the other nodes.
   */
  async assertCurrentEpoch(): Promise<void> {
    await this.#poll();
    if (this.#isStopped)
      throw new ParleyError('DRAINING', 'the node is stopping and will not open its logs');
    if (this.#timer === undefined) this.#schedulePoll();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #schedulePoll(): void {
    if (this.#isStopped) return;
    const { timers, log } = this.#options;
    const failed = (error: unknown): void =>
      log.warn('could not query the other nodes for their epoch', { cause: String(error) });
    this.#timer = timers.after(POLL_INTERVAL_MS, () => {
      void this.#poll()
        .catch(failed)
        .then(() => this.#schedulePoll());
    });
  }

  async #poll(): Promise<void> {
    const { others, getLinkedNodes, getLocalIntroduction, fetchIntroduction } = this.#options;
    const answers: Introduction[] = [];
    const query = async (node: number): Promise<void> => {
      const answer = await fetchIntroduction(node);
      if (answer === undefined) return;
      answers.push(answer);
      if (isLaterEpoch(answer, getLocalIntroduction())) this.#shutDown(BEFORE_RECOVERY, node);
      else if (2 * countLargestOtherCluster(answers, getLocalIntroduction()) > others.length + 1)
        this.#shutDown(FOREIGN, node);
    };
    const known = new Set(await getLinkedNodes());
    await Promise.all(others.filter((node) => !known.has(node)).map(query));
  }

  #shutDown(why: string, reportedBy: number): void {
    if (this.#isStopped) return;
    this.stop();
    this.#options.log.error(why, { toldBy: reportedBy });
    this.#options.shutDown();
  }
}
