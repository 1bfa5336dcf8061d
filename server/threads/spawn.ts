/** Starts a thread of a node. One that fails ends the process. */
import { setFlagsFromString } from 'node:v8';
import { Worker, type Transferable } from 'node:worker_threads';
import type { Logger } from '../../core/observe.ts';
import { threadFile } from '../../core/thread-file.ts';

const EXIT_THREAD_FAILED = 72;
/** Objects of a send live for a few milliseconds: in a larger nursery hardly any is ever copied. */
const YOUNG_GENERATION_MB = 64;
const OLD_GENERATION_MIN_MB = 128;

interface ThreadStart {
  /** Of its file in this folder. */
  readonly name: string;
  readonly workerData: object;
  readonly transferList: Transferable[];
}

interface ThreadWatch {
  readonly log: Logger;
  readonly fatal: (code: number) => void;
  /** It has ended by itself, with the code that the process is to end with. */
  readonly ended: (code: number) => void;
}

/** A thread of this process, and how it is asked. */
export interface Thread<Calls> {
  readonly worker: Worker;
  readonly calls: Calls;
}

/**
 * For threads that begin from now on. V8 collects a small heap whole after every few MiB of buffers, and in a cluster
 * each message passes through several (docs/decisions/0014). A Worker has no option for this bound.
 */
export function collectLessOften(): void {
  setFlagsFromString(`--initial-old-space-size=${OLD_GENERATION_MIN_MB}`);
}

export function spawnThread(start: ThreadStart, { log, fatal, ended }: ThreadWatch): Worker {
  const { name, workerData, transferList } = start;
  const worker = new Worker(threadFile(`./${name}`, import.meta.url), {
    workerData,
    transferList,
    resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MB },
  });
  worker.on('error', (error) => {
    log.error('a thread failed', { thread: name, cause: String(error) });
    fatal(EXIT_THREAD_FAILED);
  });
  worker.on('exit', (code) => ended(code === 0 ? EXIT_THREAD_FAILED : code));
  return worker;
}
