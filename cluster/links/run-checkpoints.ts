/**
 * Detects a disk that was rolled back to a snapshot taken during a run, which the start counter in known-runs.ts cannot
 * reveal. While its store is writing, a node increments a counter, syncs it to its disk, and only then announces it in
 * the store's `clock` records. A crash or power failure therefore never leaves the counter below a value that a peer knows.
 *
 *   checkpoints.json  {own: [[run name, checkpoint]], cluster, peers: {number: [run name, checkpoint]}}
 */
import { join } from 'node:path';
import type { Logger } from '../../core/monitoring/observe.ts';
import { writeFileAtomicAsync } from '../../platform/system/atomic-write.ts';
import { readJson } from './known-runs.ts';

type Checkpoint = readonly [run: string, checkpoint: number];

interface CheckpointFile {
  /** The last checkpoint of each of this directory's runs, newest first. */
  readonly own?: readonly Checkpoint[];
  readonly cluster?: string;
  readonly peers?: Readonly<Record<string, Checkpoint>>;
}

interface RunCheckpointsOptions {
  readonly dataDir: string;
  /** The name of this node's current run. */
  readonly run: string;
  readonly log: Logger;
}

const FILE = 'checkpoints.json';
const EARLIER_MAX = 64;
/** Peers announce their last checkpoint shortly after this node writes its own. Later ones do not make an idle node sync. */
const QUIET_CALLS_MAX = 2;
const ROLLED_BACK =
  'its disk was rolled back to a snapshot, and may be missing acknowledged writes: move its data directory aside and start it empty. If most nodes were rolled back, use "parley recover --force"';

export class RunCheckpoints {
  readonly #options: RunCheckpointsOptions;
  readonly #file: string;
  #cluster = '';
  /** Undefined until the first `advance`. */
  #earlier: readonly Checkpoint[] | undefined;
  /** The highest checkpoint of this run that is known to be on disk. */
  #durable = 0;
  /** The store's sync count when that checkpoint was written. */
  #syncCount: number | undefined;
  #peers = new Map<number, Checkpoint>();
  #arePeersSaved = true;
  /** The number of `advance` calls since the sync count last changed. */
  #quietCalls = 0;
  #saving: Promise<void> | undefined;
  #isFailing = false;
  #isStopped = false;

  constructor(options: RunCheckpointsOptions) {
    this.#options = options;
    this.#file = join(options.dataDir, FILE);
  }

  /** Sets the current cluster. Records of nodes from another cluster or epoch are discarded. */
  setCluster(cluster: string): void {
    this.#cluster = cluster;
    const stored = this.#read();
    const peers = stored.cluster === cluster ? Object.entries(stored.peers ?? {}) : [];
    this.#peers = new Map(peers.map(([node, known]) => [Number(node), known]));
  }

  /** The checkpoint that may be announced. */
  get durable(): number {
    return this.#durable;
  }

  /** The greeting field that lists the last checkpoint of each earlier run. */
  get greeting(): string {
    return (this.#earlier ?? []).map((checkpoint) => checkpoint.join(':')).join(' ');
  }

  /** Returns the reason for rejecting the node's Link. A run that the greeting does not list proves nothing. */
  getRejection(node: number, greeting = ''): string | undefined {
    const [run, known = 0] = this.#peers.get(node) ?? [];
    for (const [, name, checkpoint] of greeting.matchAll(/(\w+):(\d+)/g))
      if (name === run && Number(checkpoint) < known) return ROLLED_BACK;
    return undefined;
  }

  /** Records a peer's checkpoint. The caller must have accepted the run, or a rolled-back node could erase the evidence. */
  record(node: number, run: string, checkpoint: number): void {
    const [knownRun, known = 0] = this.#peers.get(node) ?? [];
    if (knownRun === run && checkpoint <= known) return;
    this.#peers.set(node, [run, checkpoint]);
    this.#arePeersSaved = false;
  }

  /**
   * Writes a checkpoint if the store's sync count has changed. Call this periodically, and only while
   * holding the store's lock. Resolves when the checkpoint is on disk, and never rejects.
   */
  async advance(syncCount: number): Promise<void> {
    if (this.#saving !== undefined || this.#isStopped) return;
    this.#quietCalls = syncCount === this.#syncCount ? this.#quietCalls + 1 : 0;
    if (this.#quietCalls === 0 || (!this.#arePeersSaved && this.#quietCalls <= QUIET_CALLS_MAX)) {
      this.#saving = this.#save(syncCount);
      await this.#saving;
      this.#saving = undefined;
    }
  }

  /** Waits for a write in progress, so that it cannot overwrite the file of the directory's next owner. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#saving;
  }

  async #save(syncCount: number): Promise<void> {
    const { run, log } = this.#options;
    // The previous owner of the directory may still have been writing when this process started.
    this.#earlier ??= (this.#read().own ?? []).slice(0, EARLIER_MAX);
    const checkpoint = this.#durable + (syncCount === this.#syncCount ? 0 : 1);
    const file: CheckpointFile = {
      own: [[run, checkpoint], ...this.#earlier],
      cluster: this.#cluster,
      peers: Object.fromEntries(this.#peers),
    };
    this.#arePeersSaved = true;
    try {
      await writeFileAtomicAsync(this.#file, `${JSON.stringify(file)}\n`);
      this.#durable = checkpoint;
      this.#syncCount = syncCount;
      this.#isFailing = false;
    } catch (error) {
      this.#arePeersSaved = false;
      if (!this.#isFailing)
        log.warn(`could not write ${FILE}, which detects disk rollbacks: check the disk`, {
          cause: String(error),
        });
      this.#isFailing = true;
    }
  }

  #read(): CheckpointFile {
    return (readJson(this.#file) as CheckpointFile | null | undefined) ?? {};
  }
}
