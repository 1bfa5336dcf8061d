/**
 * Shows notifications for new messages while Parley is open in the background, unless the conversation is muted or
 * currently visible. Permission is only requested after the user clicks to enable notifications.
 */
import { type Client, type MessageRow, notifyLevel } from '@parley/sdk';
import { useEffect, useSyncExternalStore } from 'react';
import { openConversation } from '../chat/route.ts';
import { useStore } from '@parley/sdk/react';
import { getTitle } from '../chat/use-title.ts';
import { getDisplayName } from '../text/names.ts';
import { getSpokenText } from '../timeline/row-text.ts';
import { strings } from '../i18n/strings.ts';
import { closeNotifications, trackNotification } from './shown-notifications.ts';

/**
 * `ask` means that permission has not been requested yet. `no` means that notifications are unsupported or have been
 * permanently denied.
 */
export type NotificationState = 'ask' | 'on' | 'off' | 'no';

const KEY = 'parley.notifications';
const listeners = new Set<() => void>();

export function getNotificationState(): NotificationState {
  const permission = 'Notification' in globalThis ? Notification.permission : 'denied';
  if (permission === 'denied') return 'no';
  if (localStorage.getItem(KEY) === 'off') return 'off';
  return permission === 'granted' ? 'on' : 'ask';
}

export function useNotificationState(): NotificationState {
  return useSyncExternalStore((fn) => {
    listeners.add(fn);
    return () => listeners.delete(fn);
  }, getNotificationState);
}

/** Must be called from a click handler, because browsers show the permission prompt only in response to a click. */
export async function setNotificationsEnabled(isOn: boolean): Promise<void> {
  if (isOn) localStorage.removeItem(KEY);
  else localStorage.setItem(KEY, 'off');
  if (isOn && Notification.permission === 'default') await Notification.requestPermission();
  for (const listener of listeners) listener();
}

export function useNotifications(client: Client, selected: string | undefined): void {
  usePush(client);
  useEffect(() => {
    // The server never dismisses a browser's last notification, so close it here.
    if (selected !== undefined) void closeNotifications(selected);
  }, [selected]);
  useEffect(
    () =>
      client.on('message', ({ conversationId, row }) => {
        const isInView = selected === conversationId && document.hasFocus();
        if (
          getNotificationState() === 'on' &&
          !isInView &&
          shouldNotify(client, conversationId, row)
        )
          void showNotification(client, conversationId, row);
      }),
    [client, selected],
  );
  useEffect(() => {
    // The service worker reports which notification was clicked.
    const worker = 'serviceWorker' in navigator ? navigator.serviceWorker : undefined;
    const open = ({ data }: MessageEvent): void => {
      if (typeof data === 'string') openConversation(data);
    };
    worker?.addEventListener('message', open);
    return () => worker?.removeEventListener('message', open);
  }, []);
}

/**
 * When no page is open, the browser's push service wakes the service worker. The subscription may expire, so it is sent
 * to the server on every startup.
 */
function usePush(client: Client): void {
  const state = useNotificationState();
  const features = useStore(client.features);
  useEffect(() => {
    if (features?.has('push') !== true || state === 'ask' || state === 'no') return;
    const { push } = client;
    // Ignore errors. Even without push, notifications work while a page is open, which is all that some browsers
    // support.
    (state === 'on' ? push.enable() : push.disable()).catch(() => undefined);
  }, [client, features, state]);
}

function shouldNotify(client: Client, id: string, row: MessageRow): boolean {
  const info = client.conversation(id).info.get();
  const level = notifyLevel(info, Date.now());
  if (level !== 'mentions') return level === 'all';
  const me = client.me.get().userId;
  return (row.content?.text?.entities ?? []).some(
    ({ type, userId }) => type === 'mention_all' || (type === 'mention' && userId === me),
  );
}

async function showNotification(client: Client, id: string, row: MessageRow): Promise<void> {
  const info = client.conversation(id).info.get();
  const sender = getDisplayName(client.people.get(row.sender).get()) || strings.someone;
  const title = info.kind === 'group' ? getTitle(info, client.me.get().userId) : sender;
  const text = getSpokenText(row, client);
  const body = info.kind === 'group' ? `${sender}: ${text}` : text;
  // Use one notification per conversation. Each new message replaces it, and `renotify` is needed for the replacement
  // to alert the user again.
  const options = { body, tag: id, renotify: true, icon: '/icon-192.png', data: id };
  const worker = 'serviceWorker' in navigator ? navigator.serviceWorker : undefined;
  const registration = await worker?.getRegistration();
  // Mobile browsers only allow notifications from service workers, which are unavailable without TLS.
  if (registration?.active) return registration.showNotification(title, options);
  const notification = new Notification(title, options);
  trackNotification(notification);
  notification.onclick = () => {
    window.focus();
    openConversation(id);
    notification.close();
  };
}
