/** Starts a node's threads. If a thread fails, the process exits. */
import { setFlagsFromString } from 'node:v8';
import { Worker, type Transferable } from 'node:worker_threads';
import type { Logger } from '../../core/observe.ts';
import { resolveThreadFile } from '../../core/thread-file.ts';

const EXIT_THREAD_FAILED = 72;
/**
 * Objects allocated for a send only live for a few milliseconds, so with a larger young generation, almost none of them
 * survive long enough to be copied.
 */
const YOUNG_GENERATION_MB = 64;
const OLD_GENERATION_MIN_MB = 128;

interface SpawnOptions {
  /** The name of the thread's file in this directory. */
  readonly name: string;
  readonly workerData: object;
  readonly transferList: Transferable[];
}

interface ThreadHooks {
  readonly log: Logger;
  readonly onFatal: (code: number) => void;
  /** Called when the thread exits on its own, with the exit code that the process should use. */
  readonly onExit: (code: number) => void;
}

/** A thread in this process and the proxy for calling it. */
export interface Thread<Calls> {
  readonly worker: Worker;
  readonly calls: Calls;
}

/**
 * Applies to threads started after this call. With a small heap, V8 runs a full GC after every few MiB of buffer
 * allocations, and in a cluster each message passes through several buffers (docs/decisions/0014). Worker does not have
 * an option for this setting.
 */
export function reduceGcFrequency(): void {
  setFlagsFromString(`--initial-old-space-size=${OLD_GENERATION_MIN_MB}`);
}

export function spawnThread(start: SpawnOptions, { log, onFatal, onExit }: ThreadHooks): Worker {
  const { name, workerData, transferList } = start;
  const worker = new Worker(resolveThreadFile(`./${name}`, import.meta.url), {
    workerData,
    transferList,
    resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MB },
  });
  worker.on('error', (error) => {
    log.error('a thread failed', { thread: name, cause: String(error) });
    onFatal(EXIT_THREAD_FAILED);
  });
  worker.on('exit', (code) => onExit(code === 0 ? EXIT_THREAD_FAILED : code));
  return worker;
}
