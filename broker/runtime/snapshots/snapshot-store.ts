/**
 * The format of snapshots in media storage.
 *
 * - `<shard>/<name>.<n>` is part n, starting at 1. It contains state store entries, packed as in peers/state-parts.ts.
 * - `<shard>/<name>.whole` is written once all parts are durable. It contains a u53 time, a u32 part count, a u53 size
 *   in bytes, and the length-prefixed metadata of the applied entry.
 *
 * `<name>` has three fields separated by hyphens: the log index (16 digits), the attempt number at that index (6
 * digits) and 8 random hex digits.
 *
 * Each file is encrypted at rest. Its plaintext starts with a u8 version and the file's own path, so one file cannot be
 * substituted for another.
 *
 * Several nodes may each believe that they are the owner. To make this safe, snapshot names are globally ordered, and a
 * node only deletes files that sort before a snapshot that it has read in full. This guarantees that the last intact
 * snapshot in that order is never deleted.
 */
import { ByteReader, ByteWriter, hex } from '../../../core/bytes.ts';
import { ParleyError } from '../../../core/errors.ts';
import { NATIVE_BACKEND } from '../../consensus/log-backend.ts';
import { decodeApplied } from '../flush/shard-meta.ts';
import type { Snapshot, SnapshotOptions } from './contract.ts';

/** The snapshot files stored for one shard. */
export interface SnapshotListing {
  /** The complete snapshots, newest first. */
  readonly snapshots: readonly Snapshot[];
  /** Error messages for snapshots that were written successfully but have since been corrupted. */
  readonly faults: readonly string[];
  /** The paths of all files, including those of unfinished snapshots. */
  readonly paths: readonly string[];
}

const VERSION = 1;
const WHOLE = 'whole';
const PATH = /^\d+\/((\d{16})-(\d{6})-[0-9a-f]{8})\./;
/** The number of parts to read concurrently. */
const READ_AHEAD = 4;

export class SnapshotStore {
  readonly #options: Pick<SnapshotOptions, 'files' | 'seal'>;

  constructor(options: Pick<SnapshotOptions, 'files' | 'seal'>) {
    this.#options = options;
  }

  async list(shard: number): Promise<SnapshotListing> {
    const paths = await this.#listPaths(shard);
    const there = new Set(paths);
    const snapshots: Snapshot[] = [];
    const faults: string[] = [];
    for (const name of new Set(paths.map(parseName).toSorted().toReversed())) {
      if (!there.has(buildPath({ shard, name }, WHOLE))) continue;
      try {
        const snapshot = await this.#readMetadata(shard, name);
        const lost = getPartPaths(snapshot).find((path) => !there.has(path));
        // Try to read the missing part, because a listing made while files are being written can include a later file
        // but miss an earlier one.
        if (lost !== undefined) await this.#read(lost);
        snapshots.push(snapshot);
      } catch (error) {
        if (!isCorruptionError(error)) throw error;
        faults.push(error.message);
      }
    }
    return { snapshots, faults, paths };
  }

  /** Returns a new name that sorts after all existing names with the same or a lower index. */
  createName({ paths }: SnapshotListing, index: number, nonce: Uint8Array): string {
    const place = String(index).padStart(16, '0');
    const attempts = paths
      .map((path) => PATH.exec(path))
      .map((found) => (found?.[2] === place ? Number(found[3]) : 0));
    const attempt = attempts.reduce((most, one) => Math.max(most, one), 0) + 1;
    return [place, String(attempt).padStart(6, '0'), hex(nonce)].join('-');
  }

  writePart(of: Pick<Snapshot, 'shard' | 'name'>, part: number, bytes: Uint8Array): Promise<void> {
    return this.#write(buildPath(of, part), bytes);
  }

  /** Call this after all parts are written. When it resolves, the snapshot exists and is durable. */
  async finish(snapshot: Snapshot): Promise<void> {
    const { files } = this.#options;
    const { timeMs, parts, bytes, applied } = snapshot;
    const out = new ByteWriter().u53(timeMs).u32(parts).u53(bytes);
    await files.settle();
    await this.#write(buildPath(snapshot, WHOLE), out.bytes(applied).finish());
    await files.settle();
  }

  /** Yields the parts in order. Throws CORRUPT_ENTRY with the file name if a part is missing or damaged. */
  async *parts(snapshot: Snapshot): AsyncGenerator<Uint8Array> {
    const reads: Promise<Uint8Array>[] = [];
    for (const path of getPartPaths(snapshot)) {
      const read = this.#read(path);
      // Errors are thrown when this read is awaited, unless an earlier error has already ended the loop.
      read.catch(() => undefined);
      reads.push(read);
      const next = reads.length === READ_AHEAD ? reads.shift() : undefined;
      if (next !== undefined) yield await next;
    }
    for (const read of reads) yield await read;
  }

  /** Deletes the shard's snapshots whose names match `isChosen`, including unfinished ones. */
  async remove(shard: number, isChosen: (name: string) => boolean): Promise<void> {
    const chosen = (await this.#listPaths(shard)).filter((path) => isChosen(parseName(path)));
    const isWhole = (path: string): number => Number(path.endsWith(WHOLE));
    // If the process crashes here, the remaining files must not look like a complete snapshot with missing parts.
    for (const path of chosen.toSorted((a, b) => isWhole(b) - isWhole(a)))
      await this.#options.files.remove(path);
  }

  async #listPaths(shard: number): Promise<string[]> {
    const paths: string[] = [];
    for await (const { name } of this.#options.files.list(String(shard)))
      if (PATH.test(name)) paths.push(name);
    return paths;
  }

  async #readMetadata(shard: number, name: string): Promise<Snapshot> {
    const input = new ByteReader(await this.#read(buildPath({ shard, name }, WHOLE)));
    const [timeMs, parts, bytes] = [input.u53(), input.u32(), input.u53()];
    return { shard, name, timeMs, parts, bytes, ...decodePosition(input.bytes()) };
  }

  #write(path: string, bytes: Uint8Array): Promise<void> {
    const { files, seal } = this.#options;
    const out = new ByteWriter(5 + path.length + bytes.length).u8(VERSION).text(path);
    return files.write(path, seal.wrap(out.raw(bytes).finish()));
  }

  async #read(path: string): Promise<Uint8Array> {
    const { files, seal } = this.#options;
    const damage = (what: string, cause?: unknown): ParleyError =>
      new ParleyError('CORRUPT_ENTRY', `${files.label}/${path} ${what}`, {}, { cause });
    const sealed = await files.read(path);
    if (sealed === undefined) throw damage('is missing');
    let input: ByteReader;
    try {
      input = new ByteReader(seal.unwrap(sealed));
    } catch (cause) {
      throw damage('is damaged, or was encrypted with a different key file', cause);
    }
    if (input.u8() !== VERSION) throw damage('was written by a newer version of Parley');
    if (input.text() !== path) throw damage('does not match its file name');
    return input.rest();
  }
}

/**
 * Returns true if the error means that a snapshot file is missing or corrupt. Any other error means that media storage
 * did not respond.
 */
export function isCorruptionError(error: unknown): error is ParleyError {
  return (
    error instanceof ParleyError &&
    error.reason === 'CORRUPT_ENTRY' &&
    error.details['problem'] === undefined
  );
}

export function decodePosition(applied: Uint8Array): Pick<Snapshot, 'at' | 'applied' | 'keeper'> {
  const { at } = decodeApplied(applied);
  return { at, applied, keeper: at.keeper ?? NATIVE_BACKEND };
}

function buildPath(
  { shard, name }: Pick<Snapshot, 'shard' | 'name'>,
  part: number | string,
): string {
  return `${shard}/${name}.${part}`;
}

function getPartPaths(snapshot: Snapshot): string[] {
  return Array.from({ length: snapshot.parts }, (_, i) => buildPath(snapshot, i + 1));
}

export function parseIndex(name: string): number {
  return Number.parseInt(name, 10);
}

function parseName(path: string): string {
  return PATH.exec(path)?.[1] ?? '';
}
