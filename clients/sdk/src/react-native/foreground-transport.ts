/**
 * Keeps a transport disconnected while the app is in the background, unless it is still sending. Android leaves the
 * socket open, and the server sends no push notification to a connected device unless it reports the background.
 */
import type { Transport } from '../connection/transport.ts';
import type { ClientFrame } from '../protocol/contract.ts';
import type { Store } from '../store.ts';
import type { BackgroundSending } from './background-sending.ts';

export type Foreground = Store<boolean>;

const REASON = 'the app is in the background';

export function limitToForeground(
  transport: Transport,
  foreground: Foreground,
  sending: Pick<BackgroundSending, 'mayConnect' | 'update'>,
): Transport {
  const { mayConnect } = sending;
  return {
    ...transport,
    open(url, events) {
      let isClosed = false;
      /** Sent if the user returns. Otherwise, the next connection repeats the receipts and the focus. */
      const withheld: ClientFrame[] = [];
      let focus: NonNullable<ClientFrame['focus']> = { conversations: [], users: [] };
      let isReady = false;
      let reportedBackground = false;
      const reportBackground = (): void => {
        const background = !foreground.get();
        if (isClosed || !isReady || background === reportedBackground) return;
        reportedBackground = background;
        connection?.send([{ focus: { ...focus, background } }]);
      };
      const finish = (): void => {
        isClosed = true;
        for (const unsubscribe of subscriptions) unsubscribe();
      };
      const closed = (code: number, reason: string): void => {
        if (isClosed) return;
        finish();
        events.closed(code, reason);
      };
      const subscriptions = [
        mayConnect.subscribe(() => {
          if (mayConnect.get()) return;
          connection?.close(1000, REASON);
          closed(1006, REASON);
        }),
        foreground.subscribe(() => {
          reportBackground();
          if (foreground.get() && withheld.length > 0) connection?.send(withheld.splice(0));
        }),
      ];
      const connection = mayConnect.get()
        ? transport.open(url, {
            opened: () => events.opened(),
            frames(frames) {
              isReady ||= frames.some(({ ready }) => ready !== undefined);
              reportBackground();
              events.frames(frames);
              queueMicrotask(() => sending.update());
            },
            closed,
          })
        : undefined;
      if (connection === undefined) queueMicrotask(() => closed(1006, REASON));
      return {
        send(frames) {
          for (const frame of frames) {
            focus = frame.focus ?? focus;
            if (frame.hello !== undefined) reportedBackground = !foreground.get();
          }
          const allowed = foreground.get() ? frames : withhold(frames, withheld);
          if (allowed.length > 0) connection?.send(allowed);
        },
        close(code, reason) {
          finish();
          connection?.close(code, reason);
        },
      };
    },
  };
}

/** Returns the frames that do not claim that the user is at the device. Read receipts are from before the user left. */
function withhold(frames: readonly ClientFrame[], withheld: ClientFrame[]): ClientFrame[] {
  return frames.flatMap((frame): ClientFrame[] => {
    const { hello } = frame;
    if (hello !== undefined)
      return [
        { ...frame, hello: { ...hello, features: [...(hello.features ?? []), 'background'] } },
      ];
    if (frame.typing !== undefined) return [];
    if (frame.focus !== undefined) {
      withheld.push(frame);
      return [];
    }
    const { delivered, read } = frame.receipt ?? {};
    if (delivered === undefined) return [frame];
    withheld.push({ receipt: { delivered } });
    return read === undefined ? [] : [{ receipt: { read } }];
  });
}
