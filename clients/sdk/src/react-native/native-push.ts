/** Push notifications with the device's own APNs or FCM token. Expo's push service is not involved. */
import type { Push } from '../client-interface.ts';
import { type MessageTarget, parseTarget } from './message-target.ts';
import {
  assertModule,
  type NotificationRequest,
  type NotificationResponse,
  type NotificationsModule,
} from './native-modules.ts';
import type { CreatePush, PushPort, PushStatus } from './push-port.ts';

interface NativePushDependencies {
  readonly expo: NotificationsModule;
  readonly provider: 'apns' | 'fcm';
  readonly server: Pick<Push, 'registerDevice'>;
}

/** The device has one token, so the next user's registration waits for its deletion. */
const deletions = new WeakMap<NotificationsModule, Promise<unknown>>();

/** Takes the `expo-notifications` module, and returns the value for an account's `push` option. */
export function expoPush(expo: NotificationsModule): CreatePush {
  assertModule('Notifications', expo);
  return ({ push: server }, os) =>
    new NativePush({ expo, server, provider: os === 'ios' ? 'apns' : 'fcm' });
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

  async dismiss(conversationId: string): Promise<void> {
    const { expo } = this.#deps;
    // The server uses the conversation ID as APNs collapse ID and as FCM tag, and both end up in the identifier.
    for (const { request } of await expo.getPresentedNotificationsAsync())
      if (request.identifier.includes(conversationId))
        await expo.dismissNotificationAsync(request.identifier);
  }

  async setBadge(count: number): Promise<void> {
    // Android derives the badge from the notifications.
    if (this.#deps.provider === 'apns') await this.#deps.expo.setBadgeCountAsync(count);
  }

  async setUnsentReminder(isShown: boolean): Promise<void> {
    const { expo, provider } = this.#deps;
    const identifier = 'unsent';
    if (isShown)
      await expo.scheduleNotificationAsync({
        identifier,
        content: { title: 'Unsent messages', body: 'Open the app to finish sending.' },
        trigger: provider === 'fcm' ? { channelId: 'parley_messages' } : null,
      });
    else await expo.dismissNotificationAsync(identifier);
  }

  async unregister(): Promise<void> {
    const { expo } = this.#deps;
    this.#token = undefined;
    const deletion = Promise.allSettled([
      expo.unregisterForNotificationsAsync(),
      expo.dismissAllNotificationsAsync(),
      this.setBadge(0),
    ]);
    deletions.set(expo, deletion);
    await deletion;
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
    const { server, provider } = this.#deps;
    const token = String(data);
    if (token === this.#token) return;
    await server.registerDevice({ provider, token });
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
