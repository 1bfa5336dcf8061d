/**
 * Hashes passwords on dedicated threads. The queue is bounded, because each check takes 15 ms of CPU time and anyone
 * can trigger one. Threads are started on demand and exit when idle, so they do not use any memory between sign-ins.
 */
import { Worker } from 'node:worker_threads';
import { FairPool } from '../../../../core/concurrency/fair-pool.ts';
import { ParleyError } from '../../../../core/errors.ts';
import { resolveThreadFile, SMALL_HEAP } from '../../../../core/thread-file.ts';
import type { PasswordHasher } from '../ports.ts';
import type { ArgonResult, ArgonJob, ArgonThreadOptions } from './argon-worker.ts';
import { getWorkContext } from '../../../../platform/system/work-context.ts';

interface ArgonOptions {
  /** One thread for every two cores. Any more would slow down message acknowledgments. */
  readonly threads: number;
  /** The maximum number of queued jobs. Above it, the address or account with the most jobs gets OVERLOADED. */
  readonly passwordQueueMax: number;
  /** The amount of memory to use per hash. Hashes that were created with a different setting can still be verified. */
  readonly memoryKib?: number;
  readonly idleMs?: number;
}

interface Job {
  readonly resolve: (answer: ArgonResult) => void;
  readonly reject: (error: Error) => void;
}

interface Thread {
  readonly worker: Worker;
  running: Job | undefined;
  idle: NodeJS.Timeout | undefined;
}

const MEMORY_KIB = 19_456;
const IDLE_MS = 30_000;
/** The minimum duration of one check, used for `retryAfterMs`. */
const JOB_MS = 15;

export class ArgonPasswords implements PasswordHasher {
  readonly #options: ArgonOptions;
  readonly #pool: FairPool;
  readonly #threads = new Set<Thread>();
  #lastId = 0;
  #isStopped = false;

  constructor(options: ArgonOptions) {
    this.#options = options;
    this.#pool = new FairPool({
      slots: options.threads,
      waitingMax: options.passwordQueueMax,
      createFullError: () => this.#overloadedError(),
    });
  }

  async hash(password: string): Promise<string> {
    const { passwordHash } = await this.#run(password, '');
    return passwordHash;
  }

  async verify(passwordHash: string, password: string): Promise<boolean> {
    const { isRight } = await this.#run(password, passwordHash);
    return isRight;
  }

  /** Terminates the threads and rejects the queued jobs. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all([...this.#threads].map((thread) => this.#stopThread(thread)));
  }

  async #run(password: string, passwordHash: string): Promise<ArgonResult> {
    if (this.#isStopped) throw drainingError();
    const job = { id: ++this.#lastId, password, passwordHash };
    const answer = await this.#pool.run(getWorkContext().owner, () => this.#dispatch(job));
    if (answer.failure === '') return answer;
    throw new ParleyError('INVARIANT', `a password hash could not be used (${answer.failure})`);
  }

  /** Runs the job on an idle thread, or on a new one. */
  async #dispatch(job: ArgonJob): Promise<ArgonResult> {
    if (this.#isStopped) throw drainingError();
    const thread =
      [...this.#threads].find((each) => each.running === undefined) ?? this.#startThread();
    clearTimeout(thread.idle);
    return new Promise((resolve, reject) => {
      thread.running = { resolve, reject };
      thread.worker.ref();
      thread.worker.postMessage(job);
    });
  }

  #startThread(): Thread {
    const options: ArgonThreadOptions = { memoryKib: this.#options.memoryKib ?? MEMORY_KIB };
    const worker = new Worker(resolveThreadFile('./argon-worker', import.meta.url), {
      workerData: options,
      resourceLimits: SMALL_HEAP,
    });
    const thread: Thread = { worker, running: undefined, idle: undefined };
    worker.unref();
    worker.on('message', (answer: ArgonResult) => this.#onResult(thread, answer));
    worker.on('error', (cause: Error) => this.#onThreadExit(thread, cause));
    worker.on('exit', () => this.#onThreadExit(thread, undefined));
    this.#threads.add(thread);
    return thread;
  }

  #onResult(thread: Thread, answer: ArgonResult): void {
    const { running } = thread;
    thread.running = undefined;
    thread.worker.unref();
    const idleMs = this.#options.idleMs ?? IDLE_MS;
    thread.idle = setTimeout(() => void this.#stopThread(thread), idleMs).unref();
    running?.resolve(answer);
  }

  /** If a thread exits unexpectedly, its current job fails. The remaining jobs are picked up by another thread. */
  #onThreadExit(thread: Thread, cause: Error | undefined): void {
    if (!this.#threads.delete(thread)) return;
    clearTimeout(thread.idle);
    thread.running?.reject(
      new ParleyError(
        'OVERLOADED',
        'the password hashing thread exited',
        {},
        { cause, retryAfterMs: 1_000 },
      ),
    );
  }

  async #stopThread(thread: Thread): Promise<void> {
    if (!this.#threads.delete(thread)) return;
    clearTimeout(thread.idle);
    thread.running?.reject(drainingError());
    await thread.worker.terminate();
  }

  #overloadedError(): ParleyError {
    const retryAfterMs = Math.ceil((this.#pool.waitingCount * JOB_MS) / this.#options.threads);
    return new ParleyError('OVERLOADED', 'too many concurrent sign-ins', {}, { retryAfterMs });
  }
}

function drainingError(): ParleyError {
  return new ParleyError('DRAINING', 'the server is stopping');
}
