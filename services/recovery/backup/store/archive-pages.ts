/**
 * The layout of archived history in a backup.
 *
 * A shard's stubs are divided into pages. The boundaries depend only on the stubs' positions, so replicas have the same
 * pages, and a new or rewritten segment changes only its own page. Each page is one line of the file list, with the path
 * `history/<shard count>/<shard>/<first position>-<last position>-<digest>`. Its first part is a PageIndex, and the
 * other parts are packs of encrypted records. No part contains a segment's key.
 *
 * Version 0.3.0 stored each record as the file `history/<record ID>`.
 */
import { createHash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { ByteReader, ByteWriter, hex } from '../../../../core/bytes.ts';
import type { SegmentReference } from '../../../../storage-engine/contract.ts';
import type { BackupStore } from './backup-store.ts';
import type { BackupFile } from '../contract.ts';

const FOLDER = 'history/';
const PAGE_PATH = /^history\/(\d+)\/(\d+)\/(\w+)-(\w+)-\w+$/;
const PAGE_STUBS_MEAN = 1024;
const PAGE_STUBS_MAX = 8192;

/** The `changed` field of a page that lacks no segment. */
export const COMPLETE = 'complete';

export type FileLines = Iterable<BackupFile> | AsyncIterable<BackupFile>;
export type PartStore = Pick<BackupStore, 'store' | 'has' | 'read'>;

export interface OpenedStubs {
  /** Yields the shard's references in the order of their positions. */
  scan(shard: number, shardCount: number): AsyncIterable<SegmentReference>;
  close(): Promise<void>;
}

interface PageRange {
  readonly shardCount: number;
  readonly shard: number;
  readonly first: string;
  readonly last: string;
}

export interface Page extends PageRange {
  readonly path: string;
  readonly stubs: readonly SegmentReference[];
}

export interface Pack {
  readonly part: string;
  readonly bytes: number;
  readonly ids: readonly string[];
}

/** IDs and redirects are hexadecimal. */
export interface PageIndex {
  readonly packs: readonly Pack[];
  /** The redirects that lead from superseded versions to the packed segments. */
  readonly redirects: readonly string[];
  /** The segments that could not be copied. */
  readonly missing: readonly string[];
}

/** The records that reading one segment needs, by ID: any redirects, and then the segment. */
export type Chain = ReadonlyMap<string, Uint8Array>;

export function isArchived(path: string): boolean {
  return path.startsWith(FOLDER);
}

/** Returns the record ID if the path names a single record, as written by 0.3.0. */
export function parseRecordPath(path: string): string | undefined {
  return isArchived(path) && !PAGE_PATH.test(path) ? path.slice(FOLDER.length) : undefined;
}

export async function* listPages(
  source: OpenedStubs,
  shard: number,
  shardCount: number,
): AsyncGenerator<Page> {
  let stubs: SegmentReference[] = [];
  for await (const stub of source.scan(shard, shardCount)) {
    stubs.push(stub);
    if (crc32(stub.position) % PAGE_STUBS_MEAN !== 0 && stubs.length < PAGE_STUBS_MAX) continue;
    yield createPage(stubs, shard, shardCount);
    stubs = [];
  }
  if (stubs.length > 0) yield createPage(stubs, shard, shardCount);
}

function createPage(stubs: readonly SegmentReference[], shard: number, shardCount: number): Page {
  const digest = createHash('sha256');
  for (const { key, redirects } of stubs)
    for (const bytes of [key, ...redirects]) digest.update(bytes);
  const [first = '', last = ''] = [stubs[0], stubs.at(-1)].map(
    (stub) => stub && hex(stub.position),
  );
  const path = `${FOLDER}${shardCount}/${shard}/${first}-${last}-${digest.digest('hex')}`;
  return { path, shardCount, shard, first, last, stubs };
}

export function encodeChain(chain: Chain): Uint8Array {
  const out = new ByteWriter(256).u16(chain.size);
  for (const [id, record] of chain) out.bytes(Buffer.from(id, 'hex')).bytes(record);
  return out.finish();
}

/** A pack is a sequence of encoded chains. Returns them by the ID that the stub references. */
export async function readPack(
  backups: PartStore,
  { part }: Pick<Pack, 'part'>,
): Promise<Map<string, Chain>> {
  const input = new ByteReader(await backups.read(part, 'archived history'));
  const chains = new Map<string, Chain>();
  while (input.remaining > 0) {
    const records = Array.from(
      { length: input.u16() },
      () => [hex(input.bytes()), input.bytes()] as const,
    );
    chains.set(records[0]?.[0] ?? '', new Map(records));
  }
  return chains;
}

export async function readIndex(backups: PartStore, { parts }: BackupFile): Promise<PageIndex> {
  const bytes = await backups.read(parts[0] ?? '', 'archived history');
  return JSON.parse(Buffer.from(bytes).toString()) as PageIndex;
}

/** The archived history that a file list contains. */
export class ArchiveCatalog {
  readonly #backups: PartStore;
  readonly #pages: (PageRange & { readonly file: BackupFile })[] = [];
  readonly #complete = new Map<string, BackupFile>();
  /** The part of each record. This is empty unless 0.3.0 wrote the list. */
  readonly #records = new Map<string, string | undefined>();

  private constructor(backups: PartStore) {
    this.#backups = backups;
  }

  static async load(backups: PartStore, files: FileLines): Promise<ArchiveCatalog> {
    const catalog = new ArchiveCatalog(backups);
    for await (const file of files) {
      const id = parseRecordPath(file.path);
      if (id !== undefined) catalog.#records.set(id, file.parts[0]);
      const [, shardCount, shard, first, last] = PAGE_PATH.exec(file.path) ?? [];
      if (first === undefined || last === undefined) continue;
      catalog.#pages.push({
        shardCount: Number(shardCount),
        shard: Number(shard),
        first,
        last,
        file,
      });
      if (file.changed === COMPLETE) catalog.#complete.set(file.path, file);
    }
    return catalog;
  }

  findComplete({ path }: Page): BackupFile | undefined {
    return this.#complete.get(path);
  }

  /** Returns the pages that may hold some of this page's segments, including those from before a shard split. */
  findOverlapping(page: Page): BackupFile[] {
    const complete = this.findComplete(page);
    if (complete !== undefined) return [complete];
    const overlaps = ({ shard, shardCount, first, last }: PageRange): boolean =>
      (shard - page.shard) % Math.min(shardCount, page.shardCount) === 0 &&
      first <= page.last &&
      last >= page.first;
    return this.#pages.filter(overlaps).map(({ file }) => file);
  }

  async readSingleRecord(id: Uint8Array): Promise<Uint8Array | undefined> {
    const part = this.#records.get(hex(id));
    return part === undefined ? undefined : this.#backups.read(part, 'archived history');
  }
}
