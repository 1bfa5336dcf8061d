/** Waits for work to finish, with a timeout in case a disk hangs. */
import type { Timer, Timers } from '../../core/clock.ts';
import type { Logger } from '../../core/monitoring/observe.ts';

export async function waitWithTimeout(
  { timers, log }: { readonly timers: Timers; readonly log: Logger },
  ms: number,
  { what, work }: { readonly what: string; readonly work: Promise<void> | undefined },
): Promise<void> {
  let timer: Timer | undefined;
  const late = new Promise<void>((done) => {
    timer = timers.after(ms, () => {
      log.warn('shutdown continued without waiting for this step to finish', { what });
      done();
    });
  });
  await Promise.race([work, late]);
  timer?.cancel();
}
