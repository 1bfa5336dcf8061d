/** The interface to a notification library. */
import type { Client } from '../client-interface.ts';
import type { MessageTarget } from './message-target.ts';

export type PushStatus = 'on' | 'denied' | 'unsupported' | 'failed';

/** `os` is `Platform.OS`. */
export type CreatePush = (client: Client, os: string) => PushPort;

export interface PushPort {
  /** Requests permission if the user has not decided yet, and sends the device's token to the server. */
  register(): Promise<PushStatus>;
  /** Reports tapped notifications, including the one that launched the app. Returns an unsubscribe function. */
  listen(open: (target: MessageTarget) => void): () => void;
  /** With `sequence`, keeps the notification of a newer message. */
  dismiss(conversationId: string, sequence?: number): Promise<void>;
  /** Lists the messages that have a notification, so that the SDK can dismiss it when its message is deleted or expires. */
  listShown?(): Promise<readonly Required<MessageTarget>[]>;
  setBadge(count: number): Promise<void>;
  /** Shows or removes the notification about unsent messages. */
  setUnsentReminder(isShown: boolean): Promise<void>;
  /** Makes the system show that notification later, unless `setUnsentReminder(false)` is called first. */
  scheduleUnsentReminder?(delayMs: number): Promise<void>;
  /** Invalidates the device's token, and removes its notifications. */
  unregister(): Promise<void>;
}
