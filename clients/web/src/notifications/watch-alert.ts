/** Detects when a notification is out of date. */
import { isReadOnScreen, type MessageAlert, type Store } from '@parley/sdk';

export interface AlertSource {
  readonly info: Store<{ readonly readThrough: number; readonly first?: number }>;
  quote(sequence: number): Store<{ readonly deleted?: boolean }>;
  /** Reports the user's marker in the message's thread. Returns a function that stops reporting. */
  onThreadRead(fn: (readThrough: number) => void): () => void;
}

/** Calls `onOutdated` once the message is deleted or cleared, or read in the main timeline or its thread. Returns a function that stops watching. */
export function watchAlert(
  conversation: AlertSource,
  { sequence, threadRoot }: Pick<MessageAlert, 'sequence' | 'threadRoot'>,
  onOutdated: () => void,
): () => void {
  const quote = conversation.quote(sequence);
  const stops: (() => void)[] = [];
  const stop = (): void => stops.splice(0).forEach((unsubscribe) => unsubscribe());
  let threadMarker = 0;
  const check = (): void => {
    const { readThrough, first = 1 } = conversation.info.get();
    const isThreadOnly = Boolean(threadRoot && threadRoot >= first);
    const isRead = isReadOnScreen(sequence, isThreadOnly, {
      timeline: readThrough,
      thread: threadMarker,
    });
    if (!isRead && sequence >= first && quote.get().deleted !== true) return;
    stop();
    onOutdated();
  };
  stops.push(
    quote.subscribe(check),
    conversation.info.subscribe(check),
    conversation.onThreadRead((readThrough) => {
      threadMarker = readThrough;
      check();
    }),
  );
  return stop;
}
