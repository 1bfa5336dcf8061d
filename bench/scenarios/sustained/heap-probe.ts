/**
 * Measures the live heap of the server's main, gateway and store threads, and of its edges. Each thread preloads this file, and runs a
 * full garbage collection when a request file appears in the probe's folder. It also logs the full collections that
 * V8 starts by itself.
 */
import { readdirSync, readFileSync, renameSync, watch, writeFileSync } from 'node:fs';
import { appendFile } from 'node:fs/promises';
import { Session } from 'node:inspector';
import { join, parse } from 'node:path';
import { constants, PerformanceObserver } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { getHeapStatistics, writeHeapSnapshot } from 'node:v8';
import { isMainThread, threadId } from 'node:worker_threads';

const RESPONSE_MS_MAX = 180_000;
const THREADS = ['main', 'gateway', 'store', 'edges'] as const;

/** Has a field for each kind of thread that is running. */
export type Heaps = Record<string, number>;

export interface Collections {
  readonly count: number;
  /** The final pause. It excludes the marking steps that precede it. */
  readonly longestMs: number;
  /** The heap after the last collection, without buffers. */
  readonly liveMb: number;
}

/** Returns the flag for the server's Node. */
export function getProbeFlag(folder: string): string {
  return `--import=${import.meta.url}?folder=${encodeURIComponent(folder)}`;
}

/** Returns bytes, including buffers. With `snapshots`, each gateway thread also writes a heap snapshot to that folder. */
export async function measureHeaps(folder: string, label: string, snapshots = ''): Promise<Heaps> {
  const listFiles = (extension: string): string[] =>
    readdirSync(folder).filter((name) => name.endsWith(`.${extension}`));
  writeAtomically(join(folder, `${label}.request`), snapshots);
  const deadline = AbortSignal.timeout(RESPONSE_MS_MAX);
  while (listFiles(label).length < listFiles('started').length) {
    if (deadline.aborted) throw new TypeError('a server thread did not report its heap');
    await sleep(100);
  }
  const heaps: Heaps = { main: 0, gateway: 0, store: 0 };
  for (const name of listFiles(label)) {
    const thread = name.slice(0, name.indexOf('.'));
    heaps[thread] = (heaps[thread] ?? 0) + Number(readFileSync(join(folder, name), 'utf8'));
  }
  return heaps;
}

/** Returns the full collections between two wall-clock times, for each kind of thread that had any. */
export function readCollections(
  folder: string,
  fromMs: number,
  toMs: number,
): Record<string, Collections> {
  const all: Record<string, Collections> = {};
  for (const name of readdirSync(folder).filter((one) => one.endsWith('.collections'))) {
    const rows = readFileSync(join(folder, name), 'utf8')
      .split('\n')
      .map((line) => line.split(' ').map(Number))
      .filter(([atMs = 0]) => atMs >= fromMs && atMs < toMs);
    if (rows.length === 0) continue;
    const thread = name.slice(0, name.indexOf('.'));
    const { count = 0, longestMs = 0, liveMb = 0 } = all[thread] ?? {};
    all[thread] = {
      count: count + rows.length,
      longestMs: Math.max(longestMs, ...rows.map((row) => row[1] ?? 0)),
      liveMb: liveMb + (rows.at(-1)?.[2] ?? 0),
    };
  }
  return all;
}

function logCollections(file: string): void {
  new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      const { detail } = entry as unknown as { detail: { kind: number } };
      if (detail.kind !== constants.NODE_PERFORMANCE_GC_MAJOR) continue;
      const row = [Date.now(), entry.duration, getHeapStatistics().used_heap_size / 1e6];
      // The folder is removed when the benchmark ends.
      appendFile(file, `${row.map(Math.round).join(' ')}\n`).catch(() => undefined);
    }
  }).observe({ type: 'gc' });
}

function writeAtomically(file: string, text: string): void {
  writeFileSync(`${file}.partial`, text);
  renameSync(`${file}.partial`, file);
}

function serveRequests(folder: string, thread: string): void {
  const prefix = join(folder, `${thread}.${process.pid}.${threadId}`);
  writeFileSync(`${prefix}.started`, '');
  logCollections(`${prefix}.collections`);
  watch(folder, { persistent: false }, (_, file) => {
    if (file?.endsWith('.request') !== true) return;
    const label = parse(file).name;
    const snapshots = readFileSync(join(folder, file), 'utf8');
    const session = new Session();
    session.connect();
    session.post('HeapProfiler.collectGarbage', () =>
      setImmediate(() => {
        session.disconnect();
        const heap = getHeapStatistics();
        if (snapshots !== '' && thread === 'gateway')
          writeHeapSnapshot(join(snapshots, `gateway.${process.pid}.${threadId}.heapsnapshot`));
        writeAtomically(`${prefix}.${label}`, String(heap.used_heap_size + heap.external_memory));
      }),
    );
  });
}

const probeFolder = new URL(import.meta.url).searchParams.get('folder');
const mainName = process.env['PARLEY_ROLES'] === 'edge' ? 'edges' : 'main';
const ownName = isMainThread ? mainName : parse(process.argv[1] ?? '').name;
const ownThread = THREADS.find((name) => ownName.startsWith(name));
if (probeFolder !== null && ownThread !== undefined) serveRequests(probeFolder, ownThread);
