/** Waits for an event, unless the client stops first. */
import { ClientError } from '../protocol/errors.ts';

/** Rejects with CANCELED if the signal aborts before `begin` calls `resolve`. */
export function waitOrAbort(
  signal: AbortSignal,
  begin: (resolve: () => void) => void,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const stop = (): void =>
      reject(new ClientError('CANCELED', 'the client was stopped before this device had keys'));
    if (signal.aborted) stop();
    signal.addEventListener('abort', stop, { once: true });
    begin(() => {
      signal.removeEventListener('abort', stop);
      resolve();
    });
  });
}
