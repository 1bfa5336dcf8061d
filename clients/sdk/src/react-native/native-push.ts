/** Push notifications with the device's own APNs or FCM token. Expo's push service is not involved. */
import type { Push, PushTarget } from '../client-interface.ts';
import { type MessageTarget, parseTarget } from './message-target.ts';
import {
  assertModule,
  type NotificationRequest,
  type NotificationResponse,
  type NotificationsModule,
  type TaskManagerModule,
} from './native-modules.ts';
import type { CreatePush, PushPort, PushStatus } from './push-port.ts';

export interface ExpoPushOptions {
  /** The level of detail in a notification: `full` (the default), `sender` or `none`. */
  readonly preview?: PushTarget['preview'];
  /** The `expo-task-manager` module, which lets a closed app remove the notification of a read or deleted message. */
  readonly TaskManager?: TaskManagerModule;
}

interface NativePushDependencies extends Pick<ExpoPushOptions, 'preview'> {
  readonly expo: NotificationsModule;
  readonly provider: 'apns' | 'fcm';
  readonly server: Pick<Push, 'registerDevice'>;
  /** The registration of the background task. */
  readonly registering?: Promise<unknown> | undefined;
}

const RETRACTION_TASK = 'parley-retractions';
/** `BackgroundNotificationTaskResult.NewData`. iOS wakes an app less often if it reports nothing. */
const NEW_DATA = 0;
const UNSENT = 'unsent';

/** The device has one token, so the next user's registration waits for its deletion. */
const deletions = new WeakMap<NotificationsModule, Promise<unknown>>();

/**
 * Takes the `expo-notifications` module, and returns the value for an account's `push` option. Call it outside your
 * components, because the system runs no component when it wakes the app for a task.
 */
export function expoPush(expo: NotificationsModule, options: ExpoPushOptions = {}): CreatePush {
  assertModule('Notifications', expo);
  const { preview, TaskManager } = options;
  let registering: Promise<unknown> | undefined;
  if ('TaskManager' in options) {
    assertModule('TaskManager', TaskManager);
    TaskManager?.defineTask(RETRACTION_TASK, ({ data }) =>
      retract(expo, data).then(() => NEW_DATA),
    );
    registering = expo.registerTaskAsync?.(RETRACTION_TASK);
    // `register` reports the failure.
    registering?.catch(() => undefined);
  }
  return ({ push: server }, os) =>
    new NativePush({ expo, server, provider: os === 'ios' ? 'apns' : 'fcm', preview, registering });
}

/** Handles a `read` push. The task also runs for every other notification, and on Android for taps. */
async function retract(expo: NotificationsModule, payload: unknown): Promise<void> {
  const { data, sentTime } = (payload ?? {}) as { data?: { kind?: unknown }; sentTime?: number };
  const target = data?.kind === 'read' ? parseTarget(data) : undefined;
  // Firebase reports 0 if it has no time.
  if (target !== undefined) await dismiss(expo, target, sentTime || Infinity);
}

/**
 * Keeps a notification that is newer than `sequence`, because the system can delay a retraction. A notification that
 * Firebase displayed has no sequence, so it counts as newer if it appeared after `sentMs`.
 */
async function dismiss(
  expo: NotificationsModule,
  target: MessageTarget,
  sentMs: number,
): Promise<void> {
  const { conversationId, sequence } = target;
  const isNewer = (request: NotificationRequest, dateMs = 0): boolean => {
    if (sequence === undefined) return false;
    const shown = findTarget(request)?.sequence;
    return shown === undefined ? dateMs > sentMs : shown > sequence;
  };
  // The server uses the conversation ID as APNs collapse ID and as FCM tag, and both end up in the identifier.
  for (const { request, date } of await expo.getPresentedNotificationsAsync())
    if (request.identifier.includes(conversationId) && !isNewer(request, date))
      await expo.dismissNotificationAsync(request.identifier);
}

export class NativePush implements PushPort {
  readonly #deps: NativePushDependencies;
  /** The token that the server has confirmed since the app started. */
  #token: string | undefined;
  /** Android's prompt sends the app to the background, so a denial is followed by a reconnect and another `register`. */
  #hasAsked = false;

  constructor(deps: NativePushDependencies) {
    this.#deps = deps;
  }

  async register(): Promise<PushStatus> {
    const { expo, provider } = this.#deps;
    if (provider === 'fcm') await this.#createChannels();
    let permission = await expo.getPermissionsAsync();
    if (!permission.granted && permission.canAskAgain && !this.#hasAsked) {
      this.#hasAsked = true;
      permission = await expo.requestPermissionsAsync();
    }
    if (!permission.granted) return 'denied';
    await deletions.get(expo);
    await this.#sendToken(await expo.getDevicePushTokenAsync());
    // The server's request to open the app is obsolete now.
    this.dismiss('session_expired').catch(() => undefined);
    await this.#deps.registering;
    return 'on';
  }

  listen(open: (target: MessageTarget) => void): () => void {
    const { expo } = this.#deps;
    const onResponse = (response: NotificationResponse | null): void => {
      const target = response && findTarget(response.notification.request);
      // The app handles its other notifications itself.
      if (!target) return;
      expo.clearLastNotificationResponse();
      open(target);
    };
    const taps = expo.addNotificationResponseReceivedListener(onResponse);
    const tokens = this.#watchToken();
    // In a cold start, the tap happened before JavaScript ran.
    onResponse(expo.getLastNotificationResponse());
    return () => {
      taps.remove();
      tokens?.remove();
    };
  }

  dismiss(conversationId: string, sequence?: number): Promise<void> {
    return dismiss(this.#deps.expo, { conversationId, ...(sequence && { sequence }) }, -Infinity);
  }

  /** Omits the notifications that Firebase displayed, which do not name their message. */
  async listShown(): Promise<readonly Required<MessageTarget>[]> {
    return (await this.#deps.expo.getPresentedNotificationsAsync()).flatMap(({ request }) => {
      const { conversationId, sequence } = findTarget(request) ?? {};
      return conversationId && sequence ? { conversationId, sequence } : [];
    });
  }

  async setBadge(count: number): Promise<void> {
    // Android derives the badge from the notifications.
    if (this.#deps.provider === 'apns') await this.#deps.expo.setBadgeCountAsync(count);
  }

  async setUnsentReminder(isShown: boolean): Promise<void> {
    const { expo, provider } = this.#deps;
    if (isShown) return this.#remind(provider === 'fcm' ? { channelId: 'parley_messages' } : null);
    await expo.cancelScheduledNotificationAsync?.(UNSENT);
    await expo.dismissNotificationAsync(UNSENT);
  }

  scheduleUnsentReminder(delayMs: number): Promise<void> {
    // iOS ignores the channel.
    const trigger = { type: 'timeInterval', seconds: delayMs / 1000, channelId: 'parley_messages' };
    return this.#remind(trigger);
  }

  async unregister(): Promise<void> {
    const { expo } = this.#deps;
    this.#token = undefined;
    const deletion = Promise.allSettled([
      expo.unregisterForNotificationsAsync(),
      expo.cancelScheduledNotificationAsync?.(UNSENT),
      expo.dismissAllNotificationsAsync(),
      this.setBadge(0),
    ]);
    deletions.set(expo, deletion);
    await deletion;
  }

  async #remind(trigger: { channelId: string } | null): Promise<void> {
    await this.#deps.expo.scheduleNotificationAsync({
      identifier: UNSENT,
      content: { title: 'Unsent messages', body: 'Open the app to finish sending.' },
      trigger,
    });
  }

  #watchToken(): { remove(): void } | undefined {
    try {
      // Requesting the token fires this listener, so it must not call `register`. A failure is retried after a reconnect.
      return this.#deps.expo.addPushTokenListener((token) => {
        if (this.#token !== undefined) this.#sendToken(token).catch(() => undefined);
      });
    } catch {
      // Expo Go has no push on Android. `register` reports the same error.
      return undefined;
    }
  }

  async #sendToken({ data }: { data: unknown }): Promise<void> {
    const { server, provider, preview } = this.#deps;
    const token = String(data);
    if (token === this.#token) return;
    await server.registerDevice({ provider, token, ...(preview && { preview }) });
    this.#token = token;
  }

  /** The server names these channels. Android 13 shows the permission prompt only after a channel exists. */
  async #createChannels(): Promise<void> {
    const { expo } = this.#deps;
    const { HIGH, LOW } = expo.AndroidImportance;
    await expo.setNotificationChannelAsync('parley_messages', {
      name: 'Messages',
      importance: HIGH,
    });
    await expo.setNotificationChannelAsync('parley_quiet', {
      name: 'Silent messages',
      importance: LOW,
    });
  }
}

/** On iOS, Expo fills `content.data` only from a `body` field, and the complete payload is in the trigger. */
function findTarget({ trigger, content }: NotificationRequest): MessageTarget | undefined {
  return (
    parseTarget((trigger as { payload?: unknown } | null)?.payload) ?? parseTarget(content.data)
  );
}
