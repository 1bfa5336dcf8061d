/**
 * Stops nodes that missed a recovery and cannot reach any recovered node, such as those of a lost site that comes back.
 * A recovery records its epoch in the accounts database, and every cluster node with access to that database polls it.
 *
 * This is deliberately not a lease. A node that cannot reach the database keeps serving, because chat must survive a
 * database outage (docs/decisions/0056-epoch-fence-and-checkpoints.md).
 */
import { hex } from '../../core/bytes.ts';
import type { Timer, Timers } from '../../core/clock.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import type { Cluster } from '../../platform/data-directory/cluster.ts';

export interface EpochStore {
  /** Resolves to 0 if no recovery of this cluster has been recorded. */
  read(clusterId: string): Promise<number>;
  /** Never lowers the recorded epoch. */
  raise(clusterId: string, epoch: number): Promise<void>;
  stop(): Promise<void>;
}

interface EpochFenceOptions {
  readonly cluster: Pick<Cluster, 'clusterId' | 'epoch' | 'isRecovered'>;
  readonly isBroker: boolean;
  readonly epochs: EpochStore;
  readonly timers: Timers;
  readonly log: Logger;
  readonly shutDown: () => void;
}

const POLL_MS = 2000;
/** The maximum time that an unresponsive database can delay startup. */
const FIRST_CHECK_MS = 3000;
/** A single failed check is usually just a restart or failover of the database. */
const FAILURES_LOGGED_AT = 5;

export class EpochFence {
  readonly #options: EpochFenceOptions;
  #timer: Timer | undefined;
  #failures = 0;
  #isStopped = false;

  constructor(options: EpochFenceOptions) {
    this.#options = options;
  }

  /** Call this before the node serves anything. Resolves after the first check, or when that check takes too long. */
  start(): Promise<void> {
    return new Promise((done) => {
      const deadline = this.#options.timers.after(FIRST_CHECK_MS, done);
      void this.#poll().then(() => {
        deadline.cancel();
        return done();
      });
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    // Closing a connection to a frozen server must not delay shutdown.
    this.#options.epochs.stop().catch(() => undefined);
  }

  async #poll(): Promise<void> {
    const { timers, log } = this.#options;
    try {
      await this.#check();
      this.#failures = 0;
    } catch (error) {
      if (++this.#failures === FAILURES_LOGGED_AT)
        log.warn('cannot check the epoch in the accounts database: this node keeps serving', {
          cause: String(error),
        });
    }
    if (!this.#isStopped) this.#timer = timers.after(POLL_MS, () => void this.#poll());
  }

  async #check(): Promise<void> {
    const { cluster, epochs, isBroker, log, shutDown } = this.#options;
    const clusterId = hex(cluster.clusterId);
    const recorded = await epochs.read(clusterId);
    if (this.#isStopped) return;
    if (recorded > cluster.epoch) {
      this.stop();
      log.error(describeFence(clusterId, isBroker), { epoch: cluster.epoch, recorded });
      shutDown();
    }
    // The record is also missing after the database has been restored from a backup.
    else if (recorded < cluster.epoch && cluster.isRecovered)
      await epochs.raise(clusterId, cluster.epoch);
  }
}

function describeFence(clusterId: string, isBroker: boolean): string {
  const fix = isBroker
    ? 'if it is one of the --survivors, recover it too; otherwise move its data directory aside and start it empty (if it uses a log engine, also unset PARLEY_LOG_URL)'
    : 'stop the old brokers, and restart this node so that it connects to the recovered ones';
  return `the accounts database shows that the cluster was recovered without this node, so it would acknowledge messages that the cluster never receives: ${fix}. If this node is the one to keep, for example because a test restore used this database, stop the recovered nodes, run this in the database, and start again: delete from parley_epochs where cluster_id = '${clusterId}'`;
}
