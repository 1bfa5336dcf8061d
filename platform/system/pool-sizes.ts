/** Sizes every pool of threads, processes and memory from the container's CPU and memory (docs/operate/resource-limits.md). */
import { KIB, MIB } from '../../core/units.ts';
import { readMachineResources, type MachineResources } from './machine-resources.ts';

interface PoolSizes {
  /** The default of PARLEY_MEMORY_BYTES, from which the caches are sized. */
  readonly memoryBudgetBytes: number;
  /** The default budget under heavy load. */
  readonly peakBudgetBytes: number;
  readonly gatewayThreads: (isBroker: boolean, budgetBytes: number) => number;
  readonly pushThreads: (budgetBytes: number) => number;
  readonly passwordThreads: (hashKib: number) => number;
  readonly compactionThreads: number;
  readonly codecThreads: number;
  readonly uploadProcesses: number;
  readonly scanProcesses: number;
  readonly videoProcesses: number;
  /** For libvips or ffmpeg in one process. Both would otherwise start a thread for each core of the host. */
  readonly decoderThreads: number;
  /** The resident memory of a process that handles one file. */
  readonly fileProcessMb: number;
  readonly fileHeapMb: number;
  /** The heap of an import or backup process. */
  readonly jobHeapMb: number;
}

/** Left for PostgreSQL and for the node's use beyond its budget. */
const RESERVED_MB = 512;
const GATEWAY_THREAD_MB = 256;
/** Leaves room for a gateway thread, which is sized from the same memory. */
const PUSH_THREAD_MB = 256 + GATEWAY_THREAD_MB;
/** A password thread needs this in addition to its hash. */
const PASSWORD_THREAD_MB = 16;

export function getPoolSizes(machine: MachineResources = readMachineResources()): PoolSizes {
  const { cores } = machine;
  const memoryMb = machine.memoryBytes / MIB;
  const budgetMb = fit([256, 512], memoryMb / 2);
  return {
    memoryBudgetBytes: budgetMb * MIB,
    peakBudgetBytes: fit([budgetMb, 2048], memoryMb / 4) * MIB,
    // Each thread adds a Link to every store, and a store has only one thread.
    gatewayThreads: (isBroker, budgetBytes) =>
      fit(
        [1, 4],
        cores * (isBroker ? 3 / 8 : 1 / 2),
        1 + (memoryMb - budgetBytes / MIB - RESERVED_MB) / GATEWAY_THREAD_MB,
      ),
    pushThreads: (budgetBytes) =>
      fit(
        [0, 4],
        cores / 2,
        1 + cores / 4,
        (memoryMb - budgetBytes / MIB - RESERVED_MB) / PUSH_THREAD_MB,
      ),
    passwordThreads: (hashKib) =>
      fit([1, 16], cores / 2, memoryMb / 8 / ((hashKib * KIB) / MIB + PASSWORD_THREAD_MB)),
    compactionThreads: fit([1, 16], cores / 2, memoryMb / 512),
    // These three ignore the cores, because their second slot keeps one account from delaying the others.
    codecThreads: fit([1, 2], memoryMb / 384),
    uploadProcesses: fit([1, 2], memoryMb / 384),
    scanProcesses: fit([1, 3], memoryMb / 384),
    videoProcesses: 1,
    decoderThreads: 1,
    fileProcessMb: fit([256, 512], memoryMb / 2),
    fileHeapMb: fit([128, 256], memoryMb / 4),
    jobHeapMb: fit([128, 1024], memoryMb / 2),
  };
}

/** Returns the largest whole number in the range that exceeds none of the bounds, or else the minimum. */
function fit([min, max]: readonly [number, number], ...bounds: readonly number[]): number {
  return Math.max(min, Math.floor(Math.min(max, ...bounds)));
}
