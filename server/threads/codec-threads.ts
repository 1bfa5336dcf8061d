/** The pool of codec threads. Threads start on demand and exit when idle, and an application uses one at a time. */
import { Worker } from 'node:worker_threads';
import { ParleyError } from '../../core/errors.ts';
import { FairPool } from '../../core/concurrency/fair-pool.ts';
import { resolveThreadFile } from '../../core/thread-file.ts';
import type { BodyCodec, BodyCodecPool } from '../../services/backend/server-api/contract.ts';
import { getWorkContext } from '../../platform/system/work-context.ts';
import type { Config } from '../../platform/config/config-table.ts';
import { createRpcClient } from '../../cluster/links/rpc.ts';
import { REAL_TIMERS } from '../../platform/system/real-time.ts';
import { getPoolSizes } from '../../platform/system/pool-sizes.ts';

interface CodecThread {
  readonly worker: Worker;
  readonly calls: BodyCodec;
  idleTimer?: NodeJS.Timeout;
  onExit?: (() => void) | undefined;
}

const IDLE_MS = 120_000;
const WAIT_MS_MAX = 10_000;

export class CodecThreads implements BodyCodecPool {
  readonly #logLevel: Config['logLevel'];
  readonly #idle = new Set<CodecThread>();
  /** The dispatcher limits the calls that can wait. */
  readonly #pool = new FairPool({
    slots: getPoolSizes().codecThreads,
    slotsPerOwner: 1,
    waitingMax: Infinity,
    timeout: { ms: WAIT_MS_MAX, timers: REAL_TIMERS },
    createFullError: () => overloadedError('too many large calls are in flight'),
  });

  constructor({ logLevel }: Pick<Config, 'logLevel'>) {
    this.#logLevel = logLevel;
  }

  use<T>(work: (codec: BodyCodec) => Promise<T>): Promise<T> {
    return this.#pool.run(getWorkContext().owner, async () => {
      const thread = [...this.#idle].at(-1) ?? this.#start();
      this.#idle.delete(thread);
      clearTimeout(thread.idleTimer);
      try {
        return await new Promise<T>((resolve, reject) => {
          thread.onExit = () =>
            reject(overloadedError('the thread that decodes large calls exited'));
          work(thread.calls).then(resolve, reject);
        });
      } finally {
        this.#release(thread);
      }
    });
  }

  #start(): CodecThread {
    const worker = new Worker(resolveThreadFile('./codec-thread', import.meta.url), {
      workerData: this.#logLevel,
    });
    const thread: CodecThread = { worker, calls: createRpcClient<BodyCodec>(worker) };
    // An exit event follows.
    worker.on('error', () => undefined);
    worker.on('exit', () => {
      this.#idle.delete(thread);
      thread.onExit?.();
    });
    worker.unref();
    return thread;
  }

  #release(thread: CodecThread): void {
    thread.onExit = undefined;
    const hasExited = thread.worker.threadId < 0;
    if (hasExited) return;
    this.#idle.add(thread);
    thread.idleTimer = setTimeout(() => {
      this.#idle.delete(thread);
      void thread.worker.terminate();
    }, IDLE_MS).unref();
  }
}

function overloadedError(cause: string): ParleyError {
  const message = `${cause}: retry with fewer or smaller calls`;
  return new ParleyError('OVERLOADED', message, {}, { retryAfterMs: 1000 });
}
