/**
 * The password hashing thread. It uses argon2id, by default with 19 MiB and 2 passes (OWASP's top recommendation). It
 * hashes one password at a time, synchronously, so that the libuv thread pool stays free for the state store.
 */
import { parentPort, workerData } from 'node:worker_threads';
import { hashSync, verifySync } from '@node-rs/argon2';
import { invariant } from '../../../../core/invariant.ts';

/** A job for the thread. An empty `passwordHash` requests a new hash. */
export interface ArgonJob {
  readonly id: number;
  readonly password: string;
  readonly passwordHash: string;
}

/** `failure` describes the error, but never includes the input that caused it. */
export interface ArgonResult {
  readonly id: number;
  readonly passwordHash: string;
  readonly isRight: boolean;
  readonly failure: string;
}

/** The thread's startup options. */
export interface ArgonThreadOptions {
  readonly memoryKib: number;
}

// The cast is safe because only ArgonPasswords starts this thread.
// oxlint-disable-next-line typescript/no-unsafe-type-assertion
const { memoryKib } = workerData as ArgonThreadOptions;
const COST = { memoryCost: memoryKib, timeCost: 2, parallelism: 1 };

invariant(parentPort !== null, 'argon-worker.is-a-thread');
const port = parentPort;
port.on('message', (job: ArgonJob) => port.postMessage(runJob(job)));

function runJob({ id, password, passwordHash }: ArgonJob): ArgonResult {
  try {
    if (passwordHash === '')
      return { id, passwordHash: hashSync(password, COST), isRight: false, failure: '' };
    const isRight = verifySync(passwordHash, password);
    return { id, passwordHash: '', isRight, failure: '' };
  } catch (thrown) {
    const failure = thrown instanceof Error ? thrown.name : 'error';
    return { id, passwordHash: '', isRight: false, failure };
  }
}
