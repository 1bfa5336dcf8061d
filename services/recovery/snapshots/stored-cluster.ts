/**
 * Stores the cluster's identity (cluster.ts), encrypted at rest, in the file `cluster` next to the snapshots. If all
 * nodes lose their disks, this is the only copy. It also prevents two clusters from using each other's snapshots.
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { SnapshotOptions } from '../../../broker/runtime/snapshots/contract.ts';
import { text, utf8 } from '../../../core/bytes.ts';
import { ParleyError, wrapError } from '../../../core/errors.ts';
import { CLUSTER_FILE } from '../../../platform/data-directory/cluster.ts';

interface StoredClusterOptions extends Pick<SnapshotOptions, 'files' | 'seal'> {
  readonly dataDir: string;
}

const NAME = 'cluster';

export class StoredCluster {
  readonly #options: StoredClusterOptions;

  constructor(options: StoredClusterOptions) {
    this.#options = options;
  }

  /** Returns the contents of the cluster file, or undefined if this location does not contain any cluster's snapshots. */
  async read(): Promise<string | undefined> {
    const { files, seal } = this.#options;
    const sealed = await files.read(NAME);
    try {
      return sealed && text(seal.unwrap(sealed));
    } catch (cause) {
      throw wrapError(
        'CORRUPT_ENTRY',
        `${files.label}/${NAME} was encrypted with a different key file, or is damaged: restore the key file of its cluster, or set PARLEY_KEY_FILE to its path. A new cluster needs its own media storage`,
        cause,
      );
    }
  }

  async matchesLocal(): Promise<boolean> {
    const kept = await this.read();
    return kept !== undefined && parseIdentity(kept) === parseIdentity(await this.#readLocal());
  }

  async claim(): Promise<void> {
    const { files, seal } = this.#options;
    const [kept, own] = [await this.read(), await this.#readLocal()];
    const hasSplit =
      kept !== undefined &&
      parseIdentity(kept) === parseIdentity(own) &&
      parseShards(kept) < parseShards(own);
    if (kept === undefined || hasSplit) {
      await files.write(NAME, seal.wrap(utf8(own)));
      await files.settle();
    } else if (parseIdentity(kept) !== parseIdentity(own))
      throw new ParleyError(
        'BAD_FIELD',
        `${files.label} contains the snapshots of another cluster, or of this cluster before it was restored or recovered: use separate media storage, or remove that folder if the other cluster is permanently gone`,
      );
  }

  #readLocal(): Promise<string> {
    return readFile(join(this.#options.dataDir, CLUSTER_FILE), 'utf8');
  }
}

function parseIdentity(file: string): string {
  return String([/"clusterId":"(\w+)"/, /"epoch":(\d+)/].map((part) => part.exec(file)?.[1]));
}

function parseShards(file: string): number {
  return Number(/"shards":(\d+)/.exec(file)?.[1]);
}
