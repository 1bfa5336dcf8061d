/** Lets a screen or a notification that refers to a message end when that message is deleted or expires, even offline. */
import type { Client } from '../../client-interface.ts';
import type { ConversationId, Sequence } from '../../protocol/contract.ts';

export interface WatchedMessage {
  readonly conversationId: ConversationId;
  readonly sequence: Sequence;
}

/** Calls `onRemoved` once, at once if the message is already gone. Returns a function that stops watching. */
export function watchRemoval(
  client: Pick<Client, 'conversation'>,
  { conversationId, sequence }: WatchedMessage,
  onRemoved: () => void,
): () => void {
  const quote = client.conversation(conversationId).quote(sequence);
  let isWatching = true;
  const stop = (): void => {
    if (isWatching) unsubscribe();
    isWatching = false;
  };
  const check = (): void => {
    if (!isWatching || quote.get().deleted !== true) return;
    stop();
    onRemoved();
  };
  const unsubscribe = quote.subscribe(check);
  check();
  return stop;
}

export interface NotificationTray {
  list(): Promise<readonly WatchedMessage[]>;
  /** Must keep the notification of a newer message, which may have replaced the listed one. */
  withdraw(message: WatchedMessage): Promise<void>;
  /** Reports when the tray may have new notifications. Returns a function that stops reporting. */
  subscribe(fn: () => void): () => void;
}

/** Withdraws pushed notifications, because the server's retraction does not reach an offline device, or Safari. */
export function watchTray(
  client: Pick<Client, 'conversation'>,
  tray: NotificationTray,
): () => void {
  let stops: (() => void)[] = [];
  let isStopped = false;
  const watch = (messages: readonly WatchedMessage[]): void => {
    for (const stop of stops) stop();
    stops = (isStopped ? [] : messages).map((message) =>
      watchRemoval(client, message, () => void tray.withdraw(message).catch(() => undefined)),
    );
  };
  // Some platforms cannot list their notifications.
  const refresh = (): void =>
    void tray
      .list()
      .then(watch)
      .catch(() => undefined);
  const unsubscribe = tray.subscribe(refresh);
  refresh();
  return () => {
    isStopped = true;
    unsubscribe();
    watch([]);
  };
}
