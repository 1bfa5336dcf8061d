/** Detects spare CPU time, so that the runner can start another job while the running jobs wait for timers. */
import { cpus } from 'node:os';

const SAMPLE_MS = 3000;
const IDLE_CORES_MIN = 0.5;
/** Enough for a job that starts a cluster and a browser. */
const FREE_BYTES_MIN = 3 * 2 ** 30;

/** Resolves once a sample shows that half a core is idle and memory is available, or when the signal is aborted. */
export function untilCpuIdle(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    let before = readIdleMs();
    const finish = (): void => {
      clearInterval(timer);
      resolve();
    };
    const timer = setInterval(() => {
      const now = readIdleMs();
      const isIdle = now - before >= IDLE_CORES_MIN * SAMPLE_MS;
      if (isIdle && process.availableMemory() >= FREE_BYTES_MIN) finish();
      before = now;
    }, SAMPLE_MS);
    signal.addEventListener('abort', finish, { once: true });
  });
}

function readIdleMs(): number {
  return cpus().reduce((sum, { times }) => sum + times.idle, 0);
}
