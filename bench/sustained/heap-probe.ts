/**
 * Measures the live heap of the server's main, gateway and store threads. Each thread preloads this file, and runs a
 * full garbage collection when a request file appears in the probe's folder.
 */
import { readdirSync, readFileSync, renameSync, watch, writeFileSync } from 'node:fs';
import { Session } from 'node:inspector';
import { join, parse } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { getHeapStatistics, writeHeapSnapshot } from 'node:v8';
import { isMainThread, threadId } from 'node:worker_threads';

const RESPONSE_MS_MAX = 180_000;
const THREADS = ['main', 'gateway', 'store'] as const;

export type Heaps = Record<(typeof THREADS)[number], number>;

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
  const heaps = { main: 0, gateway: 0, store: 0 };
  for (const name of listFiles(label))
    heaps[name.split('.')[0] as keyof Heaps] += Number(readFileSync(join(folder, name), 'utf8'));
  return heaps;
}

function writeAtomically(file: string, text: string): void {
  writeFileSync(`${file}.partial`, text);
  renameSync(`${file}.partial`, file);
}

function serveRequests(folder: string, thread: string): void {
  const prefix = join(folder, `${thread}.${threadId}`);
  writeFileSync(`${prefix}.started`, '');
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
const ownName = isMainThread ? 'main' : parse(process.argv[1] ?? '').name;
const ownThread = THREADS.find((name) => ownName.startsWith(name));
if (probeFolder !== null && ownThread !== undefined) serveRequests(probeFolder, ownThread);
