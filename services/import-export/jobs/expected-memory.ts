/** Compares the memory that an import will need with the server's limit, at the end of its dry run. */
import { KIB, MIB } from '../../../core/units.ts';
import type { MemoryLimit } from '../../../platform/system/machine-resources.ts';
import { readSpareBytes } from '../../../platform/system/memory-guard.ts';
import type { JobOutcome } from './contract.ts';

/** An import adds buffers for files, and fills the server's caches until they reach their bounds. */
const BASE_BYTES = 32 * MIB;
const MESSAGE_BYTES = 2 * KIB;
const GROWTH_BYTES_MAX = 256 * MIB;

/** Call this while the dry run's process is alive, so that the memory in use includes what reading the export takes. */
export function checkExpectedMemory(
  outcome: JobOutcome,
  limit: MemoryLimit | undefined,
): JobOutcome {
  if (outcome.review === undefined || limit === undefined) return outcome;
  const messages = outcome.summary?.counts.find(({ kind }) => kind === 'messages')?.imported ?? 0;
  const growthBytes = Math.min(BASE_BYTES + messages * MESSAGE_BYTES, GROWTH_BYTES_MAX);
  const missingBytes = growthBytes - readSpareBytes(limit);
  if (missingBytes <= 0) return outcome;
  // The guard's margin grows with the limit.
  const neededMb = Math.ceil((limit.bytes + 1.25 * missingBytes) / MIB / 64) * 64;
  return {
    error: `the server needs about ${neededMb} MiB of memory to import this export, but has ${Math.round(limit.bytes / MIB)} MiB: give it more memory, or export a shorter date range`,
  };
}
