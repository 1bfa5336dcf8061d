/** The location of shard snapshots: the `snapshots` folder in media storage. */
import { join, resolve } from 'node:path';
import {
  SNAPSHOT_LIMITS,
  type SnapshotFiles,
  type SnapshotOptions,
} from '../../../broker/runtime/snapshots/contract.ts';
import { ParleyError } from '../../../core/errors.ts';
import { parseBackupLocation } from '../backup/store/backup-location.ts';
import type { Config } from '../../../platform/config/config-table.ts';
import { createSecretWrap } from '../../../platform/data-directory/key-wrap.ts';
import { StoredCluster } from './stored-cluster.ts';
import { SNAPSHOT_FOLDER } from '../backup/contract.ts';

/** Contains only plain data, so that it can be posted to a worker thread. */
export interface SnapshotSlice {
  /** Either a directory, or a bucket along with its key. Empty if the nodes do not have shared storage. */
  readonly mediaStorage: string;
  readonly dataDir: string;
  readonly bytesMin: number;
  readonly keptMs: number;
}

export function snapshotSlice(config: Config): SnapshotSlice {
  const { mediaS3Url, mediaDir, dataDir, clusterNodes } = config;
  const directory = mediaDir || (clusterNodes.length === 0 ? join(dataDir, 'media') : '');
  return {
    mediaStorage: mediaS3Url.isEmpty() ? directory && resolve(directory) : mediaS3Url.reveal(),
    dataDir,
    bytesMin: config.snapshotBytesMin,
    keptMs: config.snapshotKeptMs,
  };
}

export function requireSnapshotStorage(config: Config): void {
  if (snapshotSlice(config).mediaStorage === '') throw noStorageError();
}

/** If true, the snapshots are lost if this node's disk fails, even though the log engine has been trimmed up to those snapshots. */
export function areSnapshotsLocal({ mediaDir, mediaS3Url }: Config): boolean {
  return mediaDir === '' && mediaS3Url.isEmpty();
}

/** Nothing is loaded, read or written until first use. */
export function createSnapshotOptions(
  { mediaStorage, dataDir, bytesMin, keptMs }: SnapshotSlice,
  secret: Uint8Array,
): SnapshotOptions & { readonly kept: StoredCluster } {
  const files = new LazySnapshotFiles(mediaStorage);
  const seal = createSecretWrap(secret, 'snapshots');
  const kept = new StoredCluster({ files, seal, dataDir });
  const ours = { isOwned: () => kept.matchesLocal(), claimOwnership: () => kept.claim() };
  return { ...SNAPSHOT_LIMITS, bytesMin, keptMs, files, seal, ...ours, kept };
}

/** Loads lazily, because the bucket client is large and few servers use a log engine. */
class LazySnapshotFiles implements SnapshotFiles {
  /** Set by the first call. */
  label = '';
  readonly #storage: string;
  #files: Promise<SnapshotFiles> | undefined;

  constructor(storage: string) {
    this.#storage = storage;
  }

  async read(name: string): Promise<Uint8Array | undefined> {
    return (await this.#open()).read(name);
  }

  async write(name: string, bytes: Uint8Array): Promise<void> {
    return (await this.#open()).write(name, bytes);
  }

  async settle(): Promise<void> {
    return (await this.#open()).settle();
  }

  async remove(name: string): Promise<void> {
    return (await this.#open()).remove(name);
  }

  async *list(folder: string): AsyncGenerator<{ readonly name: string }> {
    yield* (await this.#open()).list(folder);
  }

  async #open(): Promise<SnapshotFiles> {
    if (this.#storage === '') throw noStorageError();
    const place = await (this.#files ??= parseBackupLocation(
      this.#storage,
      {},
      SNAPSHOT_FOLDER,
      'snapshots',
    ));
    this.label = place.label;
    return place;
  }
}

function noStorageError(): ParleyError {
  return new ParleyError(
    'BAD_FIELD',
    'a log engine requires snapshot storage that all nodes can access: set PARLEY_MEDIA_S3_URL, or set PARLEY_MEDIA_DIR to a shared directory',
  );
}
