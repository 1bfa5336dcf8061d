/** Divides PARLEY_MEMORY_BYTES among a node's caches, buffers and heaps (docs/decisions/0014). */
import { GIB, KIB, MIB } from '../../core/units.ts';
import type { Config } from './config-table.ts';

export type MemorySettings = Pick<
  Config,
  'memoryBytes' | 'flushBytesMax' | 'stateCacheBytes' | 'residentBytesMax'
>;

interface MemoryShares extends Omit<MemorySettings, 'memoryBytes'> {
  readonly unflushedBytesMax: number;
  readonly hotTailBytesMax: number;
  readonly blockCacheBytesMax: number;
  /** The flushed log that each shard keeps in memory for lagging replicas. */
  readonly retainedLogBytes: number;
  /** RocksDB has two write buffers of this size. */
  readonly writeBufferBytes: number;
  /** For the gateway thread and for the store thread. */
  readonly youngGenerationMb: number;
  readonly heapGrowthPercent: number;
}

export const SHARE_MINIMUMS: readonly (readonly [keyof MemorySettings, number])[] = [
  ['flushBytesMax', 64 * KIB],
  ['stateCacheBytes', MIB],
  ['residentBytesMax', 4 * MIB],
];

/**
 * A setting other than 0 overrides its share. Shares that stop paying off at some size are capped there. `peakBytes` sizes
 * only the shares that a small server never fills, however long it runs.
 */
export function divideMemory(
  config: MemorySettings,
  peakBytes: number = config.memoryBytes,
): MemoryShares {
  const share = (divisor: number, bytesMax = Infinity): number =>
    Math.min(Math.floor(config.memoryBytes / divisor), bytesMax);
  const peakShare = (divisor: number, bytesMax = Infinity): number =>
    Math.min(Math.floor(peakBytes / divisor), bytesMax);
  return {
    flushBytesMax: config.flushBytesMax || peakShare(32, 256 * MIB),
    // This is only reached while the disk stalls. A limit near `flushBytesMax` would reject sends after brief stalls.
    unflushedBytesMax: 2 * config.flushBytesMax || peakShare(4, GIB / 2),
    hotTailBytesMax: share(32, 256 * MIB),
    residentBytesMax: config.residentBytesMax || peakShare(4),
    blockCacheBytesMax: share(32),
    stateCacheBytes: config.stateCacheBytes || share(64),
    retainedLogBytes: share(1024, 4 * MIB),
    writeBufferBytes: share(32, 64 * MIB),
    heapGrowthPercent: Math.min(300, Math.round((150 * config.memoryBytes) / GIB)),
    // V8 would round up to three times a power of two.
    youngGenerationMb: 3 * 2 ** Math.floor(Math.log2(share(32, 32 * MIB) / MIB)),
  };
}

export function getMemoryWarnings(memoryBytes: number, availableBytes: number): readonly string[] {
  if (memoryBytes <= availableBytes) return [];
  return [
    `PARLEY_MEMORY_BYTES is ${Math.round(memoryBytes / MIB)} MiB, but only ${Math.round(availableBytes / MIB)} MiB are available: lower it, or the node may run out of memory`,
  ];
}
