/**
 * Keeps a transport disconnected while the app is in the background. Android leaves the socket open, and the server
 * sends no push notifications to a connected device.
 */
import type { Transport } from '../connection/transport.ts';
import type { Store } from '../store.ts';

export type Foreground = Store<boolean>;

const REASON = 'the app is in the background';

export function limitToForeground(transport: Transport, foreground: Foreground): Transport {
  return {
    ...transport,
    open(url, events) {
      let isClosed = false;
      const finish = (): void => {
        isClosed = true;
        unsubscribe();
      };
      const closed = (code: number, reason: string): void => {
        if (isClosed) return;
        finish();
        events.closed(code, reason);
      };
      const unsubscribe = foreground.subscribe(() => {
        if (foreground.get()) return;
        connection?.close(1000, REASON);
        closed(1006, REASON);
      });
      const connection = foreground.get()
        ? transport.open(url, {
            opened: () => events.opened(),
            frames: (frames) => events.frames(frames),
            closed,
          })
        : undefined;
      if (connection === undefined) queueMicrotask(() => closed(1006, REASON));
      return {
        send: (frames) => connection?.send(frames),
        close(code, reason) {
          finish();
          connection?.close(code, reason);
        },
      };
    },
  };
}
