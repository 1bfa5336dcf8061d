/**
 * Stores pages of archived history. A segment comes from the previous backup if possible, and otherwise from Cassandra.
 * A pack with a superseded segment is rewritten, so erased messages leave the destination with the older backups.
 */
import { hex } from '../../../../core/bytes.ts';
import { toParleyError, ignoreReason } from '../../../../core/errors.ts';
import { MIB } from '../../../../core/units.ts';
import {
  getRecordId,
  isSegment,
  readSegment,
} from '../../../../storage-engine/archive/encrypted-archive.ts';
import type { SegmentReference, SegmentTable } from '../../../../storage-engine/contract.ts';
import { REAL_CLOCK } from '../../../../platform/system/real-time.ts';
import {
  COMPLETE,
  encodeChain,
  readIndex,
  readPack,
  type ArchiveCatalog,
  type Chain,
  type Pack,
  type Page,
  type PageIndex,
  type PartStore,
} from '../store/archive-pages.ts';
import type { BackupFile } from '../contract.ts';
import type { Throttle } from './throttle.ts';

const PACK_BYTES: number = 4 * MIB;
/** Each backup can add a small pack to a page. They are merged when there are this many. */
const SMALL_PACKS_MAX = 8;
const SMALL_PACK_BYTES: number = MIB;
const READS_AT_ONCE = 8;
/** A backup stops querying Cassandra after failed reads have taken this long. */
const FAILED_MS_MAX = 10_000;
/** Limits the number of reads that fail immediately. */
const FAILURE_MS_MIN = 100;

interface CopierDependencies {
  readonly backups: PartStore;
  readonly table: Pick<SegmentTable, 'get'>;
  readonly known: ArchiveCatalog;
  readonly throttle: Pick<Throttle, 'wait'>;
}

/** The stubs whose segments are not in a pack yet, by record ID. */
type Wanted = Map<string, SegmentReference>;

export class ArchiveCopier {
  readonly #deps: CopierDependencies;
  #failedMs = 0;
  /** The message of the latest failed read from Cassandra. */
  failure: string | undefined;

  constructor(deps: CopierDependencies) {
    this.#deps = deps;
  }

  async store(page: Page): Promise<{ readonly file: BackupFile; readonly missing: number }> {
    const { backups, known } = this.#deps;
    const same = known.findComplete(page);
    if (same !== undefined && (await this.#hasParts(same.parts))) return { file: same, missing: 0 };
    const wanted: Wanted = new Map(page.stubs.map((stub) => [hex(getRecordId(stub.key)), stub]));
    const writer = new PackWriter(this.#deps);
    await this.#reusePacks(page, wanted, writer);
    await this.#convertSingleRecords(wanted, writer);
    await this.#fetchSegments(wanted, writer);
    await writer.flush();
    const { packs } = writer;
    const missing = new Set(wanted.values());
    const index: PageIndex = {
      packs,
      redirects: page.stubs.flatMap((stub) => (missing.has(stub) ? [] : stub.redirects.map(hex))),
      missing: [...wanted.keys()],
    };
    const file = {
      path: page.path,
      bytes: packs.reduce((sum, { bytes }) => sum + bytes, 0),
      changed: missing.size === 0 ? COMPLETE : '',
      parts: [
        await backups.store(Buffer.from(JSON.stringify(index))),
        ...packs.map(({ part }) => part),
      ],
    };
    return { file, missing: missing.size };
  }

  async #hasParts(parts: readonly string[]): Promise<boolean> {
    for (const part of parts) if (!(await this.#deps.backups.has(part))) return false;
    return true;
  }

  async #reusePacks(page: Page, wanted: Wanted, writer: PackWriter): Promise<void> {
    const { backups, known } = this.#deps;
    for (const file of known.findOverlapping(page)) {
      const packs = (await readIndex(backups, file).catch(ignoreCorruption))?.packs ?? [];
      const small = packs.filter(({ bytes }) => bytes < SMALL_PACK_BYTES);
      const merged = small.length < SMALL_PACKS_MAX ? [] : small;
      for (const pack of packs) {
        const live = pack.ids.filter((id) => wanted.has(id));
        if (live.length === 0 || !(await backups.has(pack.part))) continue;
        if (live.length === pack.ids.length && !merged.includes(pack)) {
          writer.packs.push(pack);
          for (const id of live) wanted.delete(id);
          continue;
        }
        for (const [id, chain] of (await readPack(backups, pack).catch(ignoreCorruption)) ?? [])
          if (wanted.delete(id)) await writer.add(id, chain);
      }
    }
  }

  /** A backup of 0.3.0 may have the only copy of a record that Cassandra has lost. */
  async #convertSingleRecords(wanted: Wanted, writer: PackWriter): Promise<void> {
    const get: SegmentTable['get'] = (id) =>
      this.#deps.known.readSingleRecord(id).catch(ignoreCorruption);
    for (const [id, { key }] of wanted) {
      const chain = await readChain(get, key);
      if (chain !== undefined && wanted.delete(id)) await writer.add(id, chain);
    }
  }

  async #fetchSegments(wanted: Wanted, writer: PackWriter): Promise<void> {
    const { table } = this.#deps;
    // The first read needs no quorum, and the second has a longer deadline.
    const get: SegmentTable['get'] = (id) => table.get(id, isSegment).catch(() => table.get(id));
    const queue = [...wanted];
    while (queue.length > 0 && this.#failedMs < FAILED_MS_MAX) {
      const startMs = REAL_CLOCK.monotonicMs();
      const reads = await Promise.allSettled(
        queue
          .splice(0, READS_AT_ONCE)
          .map(async ([id, { key }]) => ({ id, chain: await readChain(get, key) })),
      );
      if (reads.some(({ status }) => status === 'rejected'))
        this.#failedMs += Math.max(FAILURE_MS_MIN, REAL_CLOCK.monotonicMs() - startMs);
      for (const read of reads)
        if (read.status === 'rejected') this.failure = toParleyError(read.reason).message;
        else if (read.value.chain !== undefined && wanted.delete(read.value.id))
          await writer.add(read.value.id, read.value.chain);
    }
  }
}

class PackWriter {
  readonly packs: Pack[] = [];
  readonly #deps: CopierDependencies;
  readonly #chains = new Map<string, Uint8Array>();
  #bytes = 0;

  constructor(deps: CopierDependencies) {
    this.#deps = deps;
  }

  async add(id: string, chain: Chain): Promise<void> {
    const encoded = encodeChain(chain);
    this.#chains.set(id, encoded);
    this.#bytes += encoded.length;
    if (this.#bytes >= PACK_BYTES) await this.flush();
  }

  async flush(): Promise<void> {
    if (this.#chains.size === 0) return;
    const part = await this.#deps.backups.store(Buffer.concat([...this.#chains.values()]));
    this.packs.push({ part, bytes: this.#bytes, ids: [...this.#chains.keys()] });
    await this.#deps.throttle.wait(this.#bytes);
    this.#chains.clear();
    this.#bytes = 0;
  }
}

/** Returns undefined unless the segment can be decrypted, so that a backup never keeps a corrupt record. */
async function readChain(get: SegmentTable['get'], key: Uint8Array): Promise<Chain | undefined> {
  const chain = new Map<string, Uint8Array>();
  const collect: SegmentTable['get'] = async (id) => {
    const record = await get(id);
    if (record !== undefined) chain.set(hex(id), record);
    return record;
  };
  return (await readSegment({ get: collect }, key)) && chain;
}

const ignoreCorruption = ignoreReason('CORRUPT_ENTRY');
