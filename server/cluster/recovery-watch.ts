/**
 * Shuts down this node when another node's response shows that the cluster was recovered without it. Rejecting its
 * Links is not enough: two old nodes can form a majority together, and a node on a log engine can claim its shards on
 * its own. Such nodes would acknowledge writes that the recovered cluster never receives. The same applies when a node
 * starts with a standalone server's disk and most of the other nodes belong to a different cluster.
 *
 * The node queries only the nodes in its own list and ignores incoming connections, because a restored copy that
 * connects to the original node also has a later epoch.
 */
import type { Timer, Timers } from '../../core/clock.ts';
import { ParleyError } from '../../core/errors.ts';
import type { Logger } from '../../core/observe.ts';
import { isLaterEpoch, mostOfAnother } from './joining.ts';
import type { Introduction } from '../links/node-links.ts';

interface RecoveryWatchParts {
  /** The other nodes that store conversations. */
  readonly others: readonly number[];
  /** Nodes with a Link to this one are in the same epoch, so they are not queried. */
  readonly linked: () => Promise<readonly number[]>;
  readonly own: () => Introduction;
  readonly introductionOf: (node: number) => Promise<Introduction | undefined>;
  readonly timers: Timers;
  readonly log: Logger;
  readonly end: () => void;
}

const ASK_AGAIN_MS = 2000;
const BEFORE_RECOVERY =
  "this node's data is from before the cluster was recovered, so it would acknowledge messages that the cluster never receives: move its data directory aside and start it empty, without PARLEY_LOG_URL";
const FOREIGN =
  "this node's data belongs to a different cluster than most nodes in PARLEY_CLUSTER_NODES: use its own data directory or an empty one, or correct the node list";

export class RecoveryWatch {
  readonly #parts: RecoveryWatchParts;
  #timer: Timer | undefined;
  #isOver = false;

  constructor(parts: RecoveryWatchParts) {
    this.#parts = parts;
  }

  /**
   * Call this before the store starts and before each engine is opened. The first call also starts periodic polling of
   * the other nodes.
   */
  async admit(): Promise<void> {
    await this.#look();
    if (this.#isOver)
      throw new ParleyError('DRAINING', 'the node is stopping and will not open its logs');
    if (this.#timer === undefined) this.#askLater();
  }

  stop(): void {
    this.#isOver = true;
    this.#timer?.cancel();
  }

  #askLater(): void {
    if (this.#isOver) return;
    const { timers, log } = this.#parts;
    const failed = (error: unknown): void =>
      log.warn('could not query the other nodes for their epoch', { cause: String(error) });
    this.#timer = timers.after(ASK_AGAIN_MS, () => {
      void this.#look()
        .catch(failed)
        .then(() => this.#askLater());
    });
  }

  async #look(): Promise<void> {
    const { others, linked, own, introductionOf } = this.#parts;
    const answers: Introduction[] = [];
    const ask = async (node: number): Promise<void> => {
      const answer = await introductionOf(node);
      if (answer === undefined) return;
      answers.push(answer);
      if (isLaterEpoch(answer, own())) this.#end(BEFORE_RECOVERY, node);
      else if (2 * mostOfAnother(answers, own()) > others.length + 1) this.#end(FOREIGN, node);
    };
    const known = await linked();
    await Promise.all(others.filter((node) => !known.includes(node)).map(ask));
  }

  #end(why: string, toldBy: number): void {
    if (this.#isOver) return;
    this.stop();
    this.#parts.log.error(why, { toldBy });
    this.#parts.end();
  }
}
