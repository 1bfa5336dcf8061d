/**
 * Snapshots as they lie in media storage. A disk format.
 *
 *   <shard>/<name>.<n>       part n, from 1 on: entries of the state store, as peers/state-parts.ts packs them
 *   <shard>/<name>.whole     written when all parts are durable: u53 time · u32 parts · u53 bytes · bytes applied
 *   <name>                   index (16 digits) - attempt at that index (6) - chance (8, hex)
 *
 * Each file is sealed, and begins inside with u8 version and its own path, so that none passes for another.
 *
 * Several nodes may take themselves for the owner. So names have one order for all, and nobody removes anything but
 * what lies below a snapshot that it has read whole: the highest sound one always stays.
 */
import { ByteReader, ByteWriter, hex } from '../../../core/bytes.ts';
import { ParleyError } from '../../../core/errors.ts';
import { OWN_REPLICAS } from '../../consensus/keeper.ts';
import { decodeApplied } from '../flush/shard-meta.ts';
import type { Snapshot, SnapshotOptions } from './contract.ts';

/** What lies there of one shard. */
export interface Shelved {
  /** Those that have all their files, the newest first. */
  readonly snapshots: readonly Snapshot[];
  /** What is wrong with others that were whole once. */
  readonly faults: readonly string[];
  /** Of all files, also those of snapshots that were never finished. */
  readonly paths: readonly string[];
}

const VERSION = 1;
const WHOLE = 'whole';
const PATH = /^\d+\/((\d{16})-(\d{6})-[0-9a-f]{8})\./;
/** Parts that are being read at once. */
const READ_AHEAD = 4;

export class SnapshotShelf {
  readonly #options: Pick<SnapshotOptions, 'files' | 'seal'>;

  constructor(options: Pick<SnapshotOptions, 'files' | 'seal'>) {
    this.#options = options;
  }

  async find(shard: number): Promise<Shelved> {
    const paths = await this.#paths(shard);
    const there = new Set(paths);
    const snapshots: Snapshot[] = [];
    const faults: string[] = [];
    for (const name of new Set(paths.map(nameIn).toSorted().toReversed())) {
      if (!there.has(pathOf({ shard, name }, WHOLE))) continue;
      try {
        const snapshot = await this.#described(shard, name);
        const lost = partPaths(snapshot).find((path) => !there.has(path));
        // A list that is made while files come may show a later one and not an earlier.
        if (lost !== undefined) await this.#read(lost);
        snapshots.push(snapshot);
      } catch (error) {
        if (!isDamage(error)) throw error;
        faults.push(error.message);
      }
    }
    return { snapshots, faults, paths };
  }

  /** Above all that are known of this index or a lower one. */
  newName({ paths }: Shelved, index: number, chance: Uint8Array): string {
    const place = String(index).padStart(16, '0');
    const attempts = paths
      .map((path) => PATH.exec(path))
      .map((found) => (found?.[2] === place ? Number(found[3]) : 0));
    const attempt = attempts.reduce((most, one) => Math.max(most, one), 0) + 1;
    return [place, String(attempt).padStart(6, '0'), hex(chance)].join('-');
  }

  writePart(of: Pick<Snapshot, 'shard' | 'name'>, part: number, bytes: Uint8Array): Promise<void> {
    return this.#write(pathOf(of, part), bytes);
  }

  /** All parts are written. When this resolves the snapshot exists, and is durable. */
  async finish(snapshot: Snapshot): Promise<void> {
    const { files } = this.#options;
    const { timeMs, parts, bytes, applied } = snapshot;
    const out = new ByteWriter().u53(timeMs).u32(parts).u53(bytes);
    await files.settle();
    await this.#write(pathOf(snapshot, WHOLE), out.bytes(applied).finish());
    await files.settle();
  }

  /** In order. Throws CORRUPT_ENTRY, with the file's name, at one that is missing or damaged. */
  async *parts(snapshot: Snapshot): AsyncGenerator<Uint8Array> {
    const reads: Promise<Uint8Array>[] = [];
    for (const path of partPaths(snapshot)) {
      const read = this.#read(path);
      // Its failure is met in its turn, or an earlier one has ended the reading.
      read.catch(() => undefined);
      reads.push(read);
      const next = reads.length === READ_AHEAD ? reads.shift() : undefined;
      if (next !== undefined) yield await next;
    }
    for (const read of reads) yield await read;
  }

  /** Removes the snapshots of the shard whose names are chosen, finished or not. */
  async remove(shard: number, isChosen: (name: string) => boolean): Promise<void> {
    const chosen = (await this.#paths(shard)).filter((path) => isChosen(nameIn(path)));
    const isWhole = (path: string): number => Number(path.endsWith(WHOLE));
    // What is left by a crash here must not look like a snapshot that has lost parts.
    for (const path of chosen.toSorted((a, b) => isWhole(b) - isWhole(a)))
      await this.#options.files.remove(path);
  }

  async #paths(shard: number): Promise<string[]> {
    const paths: string[] = [];
    for await (const { name } of this.#options.files.list(String(shard)))
      if (PATH.test(name)) paths.push(name);
    return paths;
  }

  async #described(shard: number, name: string): Promise<Snapshot> {
    const input = new ByteReader(await this.#read(pathOf({ shard, name }, WHOLE)));
    const [timeMs, parts, bytes] = [input.u53(), input.u32(), input.u53()];
    return { shard, name, timeMs, parts, bytes, ...placeIn(input.bytes()) };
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
      throw damage('is damaged, or was sealed with another key file', cause);
    }
    if (input.u8() !== VERSION) throw damage('was written by a newer version of Parley');
    if (input.text() !== path) throw damage('is another file under this name');
    return input.rest();
  }
}

/** A file of a snapshot is missing or wrong; anything else means that media storage gave no answer. */
export function isDamage(error: unknown): error is ParleyError {
  return (
    error instanceof ParleyError &&
    error.reason === 'CORRUPT_ENTRY' &&
    error.details['problem'] === undefined
  );
}

export function placeIn(applied: Uint8Array): Pick<Snapshot, 'at' | 'applied' | 'keeper'> {
  const { at } = decodeApplied(applied);
  return { at, applied, keeper: at.keeper ?? OWN_REPLICAS };
}

function pathOf({ shard, name }: Pick<Snapshot, 'shard' | 'name'>, part: number | string): string {
  return `${shard}/${name}.${part}`;
}

function partPaths(snapshot: Snapshot): string[] {
  return Array.from({ length: snapshot.parts }, (_, i) => pathOf(snapshot, i + 1));
}

export function indexIn(name: string): number {
  return Number.parseInt(name, 10);
}

function nameIn(path: string): string {
  return PATH.exec(path)?.[1] ?? '';
}
