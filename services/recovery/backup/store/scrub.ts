/**
 * Looks for damage in all retained backups. Each run checks that every referenced part exists, and reads the parts in the
 * next ranges of hashes. A part's hash never changes, so every part is read within one rotation.
 */
import { MIB } from '../../../../core/units.ts';
import { REAL_CLOCK } from '../../../../platform/system/real-time.ts';
import type { BackupStore } from './backup-store.ts';
import type { ScrubCoverage } from '../contract.ts';
import { assessDamage, type FolderDamage, saveDamage } from './damage.ts';
import { readRecord, writeRecord } from './folder-records.ts';
import { HashIndex } from './hash-index.ts';
import { listReferences } from './part-references.ts';
import type { Throttle } from '../create/throttle.ts';

interface ScrubOptions {
  readonly backups: BackupStore;
  readonly throttle: Pick<Throttle, 'wait'>;
  /** The least that a run reads in each folder. Infinity reads everything. */
  readonly bytesMin?: number | undefined;
  readonly onProgress?: ((doneBytes: number, allBytes: number) => void) | undefined;
}

interface ScrubResult {
  readonly coverage: ScrubCoverage;
  readonly damage: readonly FolderDamage[];
}

const RANGES = 4096;
const BYTES_MIN: number = 1024 * MIB;
/** Daily tests complete a rotation before the oldest backup expires. */
const RUNS_MAX = 28;
const READS_AT_ONCE = 4;

export async function scrubBackups(options: ScrubOptions): Promise<ScrubResult> {
  const results: ScrubResult[] = [];
  for (const folder of options.backups.splitFolders())
    results.push(await scrubFolder(folder, options));
  const collect = (field: keyof ScrubCoverage): number[] =>
    results.map(({ coverage }) => coverage[field]);
  return {
    damage: results.flatMap(({ damage }) => damage),
    coverage: {
      readBytes: sum(collect('readBytes')),
      totalBytes: sum(collect('totalBytes')),
      percent: Math.min(...collect('percent')),
      completeTimeMs: Math.min(...collect('completeTimeMs')),
    },
  };
}

async function scrubFolder(folder: BackupStore, options: ScrubOptions): Promise<ScrubResult> {
  const { throttle, onProgress, bytesMin = BYTES_MIN } = options;
  const { backups } = await folder.list();
  const sizes = await folder.parts();
  async function* listParts(): AsyncGenerator<string> {
    const seen = new HashIndex();
    for await (const { part } of listReferences(folder, backups)) {
      if (!seen.has(part)) yield part;
      seen.set(part, 0);
    }
  }
  const missing: string[] = [];
  const rangeBytes = Array.from({ length: RANGES }, () => 0);
  for await (const part of listParts()) {
    const bytes = sizes.get(part);
    if (bytes === undefined) missing.push(part);
    else rangeBytes[toRange(part)] = (rangeBytes[toRange(part)] ?? 0) + bytes;
  }
  const totalBytes = sum(rangeBytes);
  const budget = Math.max(bytesMin, totalBytes / RUNS_MAX);
  const start = totalBytes <= budget ? 0 : (await readRecord(folder.storage, 'scrub')).cursor;
  let [end, readBytes, doneBytes] = [start, 0, 0];
  while (end < RANGES && (readBytes < budget || rangeBytes[end] === 0))
    readBytes += rangeBytes[end++] ?? 0;
  const batch: string[] = [];
  const readBatch = async (): Promise<void> => {
    const bytes = sum(batch.map((part) => sizes.get(part) ?? 0));
    await Promise.all(batch.splice(0).map((part) => folder.verify(part)));
    doneBytes += bytes;
    onProgress?.(doneBytes, readBytes);
    await throttle.wait(bytes);
  };
  for await (const part of listParts()) {
    if (toRange(part) >= start && toRange(part) < end && sizes.has(part)) batch.push(part);
    if (batch.length === READS_AT_ONCE) await readBatch();
  }
  await readBatch();
  const damage = await assessDamage(folder, [...missing, ...options.backups.damagedParts]);
  await saveDamage(folder, damage);
  const record = await readRecord(folder.storage, 'scrub');
  const completeTimeMs = end === RANGES ? REAL_CLOCK.nowMs() : record.completeTimeMs;
  if (backups.length > 0)
    await writeRecord(folder.storage, 'scrub', { ...record, cursor: end % RANGES, completeTimeMs });
  const percent =
    end === RANGES ? 100 : Math.floor((100 * sum(rangeBytes.slice(0, end))) / totalBytes);
  return { damage: [damage], coverage: { readBytes, totalBytes, percent, completeTimeMs } };
}

function toRange(part: string): number {
  return Number.parseInt(part.slice(0, 3), 16);
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
