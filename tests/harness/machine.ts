/** Process resource usage as reported by Linux: CPU, memory and disk space. */
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const TICKS_PER_SECOND = 100;
/** See Documentation/block/stat.rst in the Linux source. */
const FLUSHES_FIELD = 15;
/** The files and ports that a process needs for other purposes than the users' connections. */
const SPARE_SOCKETS = 500;

export interface SocketLimits {
  /** The connections that one process can hold. */
  readonly files: number;
  /** The connections that one address can open to one port. */
  readonly ports: number;
}

export function readSocketLimits(): SocketLimits {
  const files = /Max open files\s+(\d+)/.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1];
  const ports = readFileSync('/proc/sys/net/ipv4/ip_local_port_range', 'utf8').split(/\s/);
  return {
    files: Number(files ?? Number.MAX_SAFE_INTEGER) - SPARE_SOCKETS,
    ports: Number(ports[1]) - Number(ports[0]) - SPARE_SOCKETS,
  };
}

/** Returns a process and all its descendants, including PostgreSQL backends. */
export function getProcessTree(root: number): number[] {
  const children = new Map<number, number[]>();
  for (const name of readdirSync('/proc')) {
    if (!/^\d+$/.test(name)) continue;
    const parent = Number(readStatFields(Number(name))?.[1] ?? 0);
    children.set(parent, [...(children.get(parent) ?? []), Number(name)]);
  }
  const tree: number[] = [];
  const queue = [root];
  for (let pid = queue.pop(); pid !== undefined; pid = queue.pop()) {
    tree.push(pid);
    queue.push(...(children.get(pid) ?? []));
  }
  return tree;
}

/** Returns the fields of /proc/<pid>/stat, starting at the state field. */
function readStatFields(pid: number): string[] | undefined {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, 'utf8');
    return text.slice(text.lastIndexOf(')') + 2).split(' ');
  } catch {
    return undefined;
  }
}

/** Returns the total user and system time of the processes in seconds, including reaped children. */
export function readCpuSeconds(pids: readonly number[]): number {
  let ticks = 0;
  for (const pid of pids) {
    const fields = readStatFields(pid);
    // utime, stime, cutime, cstime. Processes that have exited are counted under their parent.
    for (const field of fields?.slice(11, 15) ?? []) ticks += Number(field);
  }
  return ticks / TICKS_PER_SECOND;
}

/** Returns the CPU time of each running thread of these processes, by thread ID. It is precise to a microsecond. */
export function readThreadCpuMs(pids: readonly number[]): ReadonlyMap<string, number> {
  const times = new Map<string, number>();
  for (const pid of pids)
    for (const thread of listThreads(pid)) {
      const [nanoseconds] = readThreadFile(pid, thread, 'schedstat').split(' ');
      if (nanoseconds) times.set(thread, Number(nanoseconds) / 1e6);
    }
  return times;
}

/**
 * Returns the number of context switches across all threads of these processes, as a measure of scheduling overhead.
 * Threads that have exited are not counted.
 */
export function countContextSwitches(pids: readonly number[]): number {
  let switches = 0;
  for (const pid of pids)
    for (const thread of listThreads(pid))
      for (const [, count] of readThreadFile(pid, thread, 'status').matchAll(
        /^(?:non)?voluntary_ctxt_switches:\s+(\d+)/gm,
      ))
        switches += Number(count);
  return switches;
}

function listThreads(pid: number): readonly string[] {
  try {
    return readdirSync(`/proc/${pid}/task`);
  } catch {
    return [];
  }
}

function readThreadFile(pid: number, thread: string, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/task/${thread}/${name}`, 'utf8');
  } catch {
    return '';
  }
}

/** Returns resident memory in bytes. Shared memory, such as PostgreSQL's buffers, is counted once (PSS). */
export function readResidentBytes(pids: readonly number[]): number {
  let kib = 0;
  for (const pid of pids) {
    try {
      kib += Number(
        /^Pss:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8'))?.[1] ?? 0,
      );
    } catch {
      // The process has already exited.
    }
  }
  return kib * 1024;
}

/** Keeps owners and modes, which PostgreSQL checks. The copy is synced, so that its writes do not delay a measurement. */
export function copyFolder(from: string, to: string): void {
  execFileSync('cp', ['--archive', '--reflink=auto', '--no-target-directory', from, to]);
  execFileSync('sync', ['--file-system', to]);
}

/** Returns the disk usage of the files under a directory, in bytes. */
export function measureDiskBytes(directory: string): number {
  let bytes = 0;
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    const path = join(directory, entry.name);
    try {
      bytes += entry.isDirectory() ? measureDiskBytes(path) : statSync(path).blocks * 512;
    } catch {
      // The entry was removed during the scan.
    }
  }
  return bytes;
}

/**
 * Returns the number of cache flushes of the disk that holds the temporary directory. Every kind of sync, by any process,
 * causes one, but concurrent syncs can share it. Returns NaN if the disk does not report flushes.
 */
export function countDiskFlushes(): number {
  const { dev } = statSync(tmpdir());
  const device = `/sys/dev/block/${(dev >>> 8) & 0xfff}:${(dev & 0xff) | ((dev >>> 12) & 0xfff00)}`;
  // Linux counts the flushes of a partition on its disk.
  const file = existsSync(`${device}/partition`) ? `${device}/../stat` : `${device}/stat`;
  if (!existsSync(file)) return Number.NaN;
  return Number(readFileSync(file, 'utf8').trim().split(/\s+/)[FLUSHES_FIELD]) || Number.NaN;
}

/** Returns the library that serves the fast WebSocket port of a running node. */
export function detectWebSocketLibrary(pid: number): 'uWebSockets.js' | 'ws' {
  return /\/uws_\w+\.node/.test(readFileSync(`/proc/${pid}/maps`, 'utf8'))
    ? 'uWebSockets.js'
    : 'ws';
}
