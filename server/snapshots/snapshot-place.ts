/** The location of shard snapshots: the `snapshots` folder in media storage. */
import { join, resolve } from 'node:path';
import {
  SNAPSHOT_LIMITS,
  type SnapshotFiles,
  type SnapshotOptions,
} from '../../broker/runtime/snapshots/contract.ts';
import { ParleyError } from '../../core/errors.ts';
import { placeOf } from '../../services/backup/place-of.ts';
import type { Config } from '../config/config-table.ts';
import { secretWrap } from '../storage/key-wrap.ts';
import { KeptCluster } from './kept-cluster.ts';
import { SNAPSHOT_FOLDER } from '../../services/backup/contract.ts';

/** Plain data, so that it can be posted to a thread. */
export interface SnapshotSlice {
  /** A directory, or a bucket with its key. Empty if the nodes have no shared storage. */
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

export function mustHaveSnapshotPlace(config: Config): void {
  if (snapshotSlice(config).mediaStorage === '') throw noPlace();
}

/** If true, the snapshots are lost if this node's disk fails, even though the log engine has been trimmed up to those snapshots. */
export function areSnapshotsOnOwnDisk({ mediaDir, mediaS3Url }: Config): boolean {
  return mediaDir === '' && mediaS3Url.isEmpty();
}

/** Nothing is loaded, read or written until first use. */
export function snapshotOptions(
  { mediaStorage, dataDir, bytesMin, keptMs }: SnapshotSlice,
  secret: Uint8Array,
): SnapshotOptions & { readonly kept: KeptCluster } {
  const files = new LateFiles(mediaStorage);
  const seal = secretWrap(secret, 'snapshots');
  const kept = new KeptCluster({ files, seal, dataDir });
  const ours = { areOurs: () => kept.isOurs(), makeOurs: () => kept.makeOurs() };
  return { ...SNAPSHOT_LIMITS, bytesMin, keptMs, files, seal, ...ours, kept };
}

/** Loads lazily, because the bucket client is large and few servers use a log engine. */
class LateFiles implements SnapshotFiles {
  /** Set by the first call. */
  label = '';
  readonly #storage: string;
  #place: Promise<SnapshotFiles> | undefined;

  constructor(storage: string) {
    this.#storage = storage;
  }

  async read(name: string): Promise<Uint8Array | undefined> {
    return (await this.#opened()).read(name);
  }

  async write(name: string, bytes: Uint8Array): Promise<void> {
    return (await this.#opened()).write(name, bytes);
  }

  async settle(): Promise<void> {
    return (await this.#opened()).settle();
  }

  async remove(name: string): Promise<void> {
    return (await this.#opened()).remove(name);
  }

  async *list(folder: string): AsyncGenerator<{ readonly name: string }> {
    yield* (await this.#opened()).list(folder);
  }

  async #opened(): Promise<SnapshotFiles> {
    if (this.#storage === '') throw noPlace();
    const place = await (this.#place ??= placeOf(this.#storage, {}, SNAPSHOT_FOLDER, 'snapshots'));
    this.label = place.label;
    return place;
  }
}

function noPlace(): ParleyError {
  return new ParleyError(
    'BAD_FIELD',
    'a log engine requires snapshot storage that all nodes can access: set PARLEY_MEDIA_S3_URL, or set PARLEY_MEDIA_DIR to a shared directory',
  );
}
