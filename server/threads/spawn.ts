/** Starts a node's threads. If a thread fails, the process exits. */
import { Worker, type Transferable } from 'node:worker_threads';
import type { Logger } from '../../core/monitoring/observe.ts';
import { resolveThreadFile } from '../../core/thread-file.ts';
import { watchThreadHeap } from './heap-flags.ts';

const EXIT_THREAD_FAILED = 72;

interface SpawnOptions {
  /** The name of the thread's file in this directory. */
  readonly name: string;
  readonly workerData: object;
  readonly transferList: Transferable[];
  readonly youngGenerationMb?: number;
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

export function spawnThread(start: SpawnOptions, { log, onFatal, onExit }: ThreadHooks): Worker {
  const { name, workerData, transferList, youngGenerationMb } = start;
  const worker = new Worker(resolveThreadFile(`./${name}`, import.meta.url), {
    workerData,
    transferList,
    resourceLimits: { maxYoungGenerationSizeMb: youngGenerationMb },
  });
  watchThreadHeap(worker);
  worker.on('error', (error) => {
    log.error('a thread failed', { thread: name, cause: String(error) });
    onFatal(EXIT_THREAD_FAILED);
  });
  worker.on('exit', (code) => onExit(code === 0 ? EXIT_THREAD_FAILED : code));
  return worker;
}
