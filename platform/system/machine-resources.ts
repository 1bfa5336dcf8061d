/** Reads the CPU and memory that this process may use. No other code reads the host's, which can be far more. */
import { existsSync, readFileSync } from 'node:fs';
import { availableParallelism, cpus, freemem, totalmem } from 'node:os';
import { join } from 'node:path';

export interface MachineResources {
  readonly platform: string;
  /** Can be a fraction. */
  readonly cores: number;
  readonly memoryBytes: number;
}

interface CoreCounts {
  readonly hostCores: number;
  /** The cores that CPU affinity and Node's own reading of the quota leave to this process. */
  readonly allowedCores: number;
}

export interface MemoryLimit {
  readonly bytes: number;
  /** Covers every process under the limit. Excludes the page cache, which the kernel reclaims before it kills. */
  readUsedBytes(): number;
}

const UNRECLAIMABLE_V1 = /^total_(?:rss|shmem) (\d+)$/gm;
const UNRECLAIMABLE_V2 = /^(?:anon|shmem|sock|kernel_stack|pagetables|slab_unreclaimable) (\d+)$/gm;

/**
 * Takes CPU affinity and the limits of a container or a systemd unit into account. `root` contains /proc and /sys. A
 * resource is divided among `nodes`, unless the process's own cgroup sets its lowest limit.
 */
export function readMachineResources(
  root: string = '/',
  nodes: number = 1,
  { hostCores, allowedCores }: CoreCounts = countCores(nodes),
): MachineResources {
  const divide = (
    controller: string,
    hostAmount: number,
    readLimit: (dir: string) => number,
  ): number => {
    const limits = listCgroups(root, controller).filter(existsSync).map(readLimit);
    const lowest = Math.min(...limits);
    const isOwn = Number.isFinite(lowest) && lowest === limits.at(-1);
    return Math.min(hostAmount, lowest) / (isOwn ? 1 : nodes);
  };
  const limitBytes = divide('memory', totalmem(), readLimitBytes);
  return {
    platform: process.platform,
    // Node applies a CPU quota itself, but some versions ignore a quota of less than one core.
    cores: Math.min(allowedCores, divide('cpu', hostCores, readQuotaCores)),
    memoryBytes: Math.min(limitBytes, process.constrainedMemory() || Infinity),
  };
}

function countCores(nodes: number): CoreCounts {
  const allowedCores = availableParallelism();
  // Listing the cores is slow on large hosts, and finds none without /proc.
  return { hostCores: Math.max(allowedCores, nodes > 1 ? cpus().length : 0), allowedCores };
}

function readQuotaCores(dir: string): number {
  const read = (name: string): string => readKernelFile(join(dir, name));
  const limit = read('cpu.max') || `${read('cpu.cfs_quota_us')} ${read('cpu.cfs_period_us')}`;
  const [quota = 0, period = 0] = limit.split(/\s+/).map(Number);
  return quota > 0 ? quota / period : Infinity;
}

/** Returns Infinity if the host's memory runs out first. */
function readLimitBytes(dir: string): number {
  const read = (name: string): string => readKernelFile(join(dir, name));
  const bytes = Number(read('memory.max') || read('memory.limit_in_bytes'));
  return bytes > 0 && bytes < totalmem() ? bytes : Infinity;
}

/** Returns the lowest memory limit of this process's cgroups, or undefined if the host's memory runs out first. */
export function findContainerLimit(root: string = '/'): MemoryLimit | undefined {
  let lowest: MemoryLimit | undefined;
  for (const dir of listCgroups(root, 'memory')) {
    const read = (name: string): string => readKernelFile(join(dir, name));
    const bytes = readLimitBytes(dir);
    if (bytes >= (lowest?.bytes ?? Infinity)) continue;
    const counters = read('memory.max') === '' ? UNRECLAIMABLE_V1 : UNRECLAIMABLE_V2;
    const readUsedBytes = (): number =>
      [...read('memory.stat').matchAll(counters)].reduce((sum, [, used]) => sum + Number(used), 0);
    lowest = { bytes, readUsedBytes };
  }
  return lowest;
}

/** Falls back to the host's memory. Returns undefined outside Linux, where caches count as used memory. */
export function findMemoryLimit(): MemoryLimit | undefined {
  if (process.platform !== 'linux') return undefined;
  return findContainerLimit() ?? { bytes: totalmem(), readUsedBytes: () => totalmem() - freemem() };
}

/** Returns '' if the system has no such file. */
export function readKernelFile(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

/** Lists the directories of this process's cgroup and its ancestors. A container may mount its own cgroup as the top. */
function listCgroups(root: string, controller: string): string[] {
  const memberships = readKernelFile(join(root, 'proc/self/cgroup'));
  // Version 2 has one hierarchy without a name, and version 1 has one for each controller.
  return ['', controller].flatMap((hierarchy) => {
    const line = new RegExp(`^\\d+:(?:\\w+,)*${hierarchy}(?:,\\w+)*:(.*)$`, 'm');
    const names = (line.exec(memberships)?.[1] ?? '').replace(/\/$/, '').split('/');
    return names.map((_, i) => join(root, 'sys/fs/cgroup', hierarchy, ...names.slice(0, i + 1)));
  });
}
