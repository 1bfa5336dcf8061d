/** Shows notifications and plays sounds while Parley is open, and keeps the push subscription current. */
import {
  type Client,
  electTab,
  type MessageAlert,
  openNotifications,
  saveNotificationLanguage,
} from '@parley/sdk';
import { watchTray } from '@parley/sdk/internal';
import { useClient, useStore } from '@parley/sdk/react';
import { useEffect } from 'react';
import { isPageAttended, onPageAttended } from '@parley/react/internal/ui/attention.ts';
import { formatConversationLink } from '@parley/sdk/portable/messages/conversation-link';
import { openConversation, useRoute } from '../navigation/route.ts';
import { getTitle } from '@parley/react/internal/names/use-title.ts';
import { readWorkspace } from '../workspace/workspace.ts';
import { strings } from '../i18n/strings.ts';
import { getNotificationState, useNotificationState } from '../status/notifications.ts';
import { closeNotifications, trackNotification } from '../status/shown-notifications.ts';
import { getDisplayName } from '@parley/react/internal/text/names.ts';
import { getRowSummary } from '@parley/react/internal/timeline/row-text.ts';
import { markDirection, prefixSender } from '@parley/sdk/portable/text/text-direction';
import { waitForWorker } from '../worker/activation.ts';
import { setCurrentNotifications, useNotifications } from '../unread/current-notifications.ts';
import { loadReminderText } from './reminder-text.ts';
import { canPlayAudio, playAlertSound } from './sounds.ts';
import { type AlertSource, watchAlert } from './watch-alert.ts';
import { getNotificationIcon, useWorkerState } from './worker-state.ts';
import { workerTray } from './worker-tray.ts';

export function Notifier(): null {
  const client = useClient();
  usePush(client);
  useWorkerState();
  useCloseOnOpen();
  useEffect(() => watchTray(client, workerTray), [client]);
  useEffect(() => {
    const watchers = new Map<string, () => void>();
    const notifications = openNotifications(client, {
      onAlert: (alert) => void handleAlert(client, alert, watchers),
    });
    setCurrentNotifications(notifications);
    const cancel = saveNotificationLanguage(
      client,
      document.documentElement.lang,
      notifications.settings,
    );
    return () => {
      cancel();
      notifications.close();
      for (const stop of watchers.values()) stop();
      setCurrentNotifications(undefined);
    };
  }, [client]);
  useEffect(() => {
    // The service worker reports which notification was clicked.
    const worker = 'serviceWorker' in navigator ? navigator.serviceWorker : undefined;
    const report = (state: 'listening' | 'opened'): void =>
      void worker?.ready.then(({ active }) => active?.postMessage(state));
    const open = ({ data }: MessageEvent): void => {
      if (typeof data !== 'string') return;
      openTarget(data);
      report('opened');
    };
    worker?.addEventListener('message', open);
    report('listening');
    return () => worker?.removeEventListener('message', open);
  }, []);
  return null;
}

/** The server never dismisses a browser's last notification, so the open conversation closes it, unless it is for an unread reply. */
function useCloseOnOpen(): void {
  const selected = useRoute();
  const items = useStore(useNotifications()?.activity)?.items ?? [];
  const replies = items
    .filter((one) => one.conversationId === selected && one.isUnread && one.threadRoot)
    .map(({ conversationId, sequence }) => `${conversationId}/${sequence}`)
    .join();
  useEffect(() => {
    if (selected === undefined) return undefined;
    const close = (): void => {
      if (isPageAttended()) void closeNotifications(selected, replies.split(','));
    };
    close();
    return onPageAttended(close);
  }, [selected, replies]);
}

/**
 * When no page is open, the browser's push service wakes the service worker. The subscription may expire, so it is sent
 * to the server on every startup.
 */
function usePush(client: Client): void {
  const state = useNotificationState();
  const features = useStore(client.features);
  useEffect(() => {
    if (features?.has('push') !== true || state === 'ask' || state === 'no') return undefined;
    const { push } = client;
    let isCurrent = true;
    const enable = (): Promise<void> =>
      waitForWorker().then(() => (isCurrent ? push.enable() : undefined));
    // Ignore errors. Even without push, notifications work while a page is open, which is all that some browsers
    // support.
    (state === 'on' ? enable() : push.disable()).catch(() => undefined);
    return () => {
      isCurrent = false;
    };
  }, [client, features, state]);
}

async function handleAlert(
  client: Client,
  alert: MessageAlert,
  watchers: Map<string, () => void>,
): Promise<void> {
  const isSeen = isOnScreen(alert);
  // One tab handles each message. A tab that shows the message wins and stays silent.
  const priority = isSeen ? 2 : Number(canPlayAudio());
  const isElected = await electTab(client, `${alert.conversationId}/${alert.sequence}`, priority);
  if (isSeen || !isElected) return;
  // Reading the permission blocks the page until the browser responds.
  const state = getNotificationState();
  if (state === 'off') return;
  // The system's own sound plays only if the page cannot play the chosen one.
  const isSilent = alert.isQuiet || playAlertSound();
  if (state !== 'on') return;
  const shown = showNotification(client, alert, isSilent);
  const id = alert.conversationId;
  watchers.get(id)?.();
  watchers.set(
    id,
    watchAlert(
      toAlertSource(client, alert),
      alert,
      () => void shown.then(() => closeNotifications(id)),
    ),
  );
}

function toAlertSource(client: Client, alert: MessageAlert): AlertSource {
  const conversation = client.conversation(alert.conversationId);
  const threadRoot = alert.threadRoot ?? alert.row?.threadRoot;
  return {
    info: conversation.info,
    quote: (sequence) => conversation.quote(sequence),
    onThreadRead: (fn) =>
      client.on('thread', ({ conversationId, root, readThrough = 0 }) => {
        if (conversationId === alert.conversationId && root === threadRoot) fn(readThrough);
      }),
  };
}

function isOnScreen({ conversationId, threadRoot }: MessageAlert): boolean {
  const route = `${formatConversationLink(conversationId, threadRoot)}/`;
  if (!`${location.hash}/`.startsWith(route) || !isPageAttended()) return false;
  // In a narrow window, an open thread hides the conversation.
  const region = document.querySelector(threadRoot ? '.region-thread' : '.region-main');
  return region !== null && getComputedStyle(region).visibility === 'visible';
}

async function showNotification(
  client: Client,
  alert: MessageAlert,
  silent: boolean,
): Promise<void> {
  const { conversationId: id, row, threadRoot, sequence } = alert;
  const info = client.conversation(id).info.get();
  const sender = getDisplayName(client.people.get(alert.userId).get()) || strings.someone;
  const reminder = await loadReminderText(client, alert);
  const name =
    info.kind === 'group' ? getTitle(info, client.me.get().userId, readWorkspace().name) : sender;
  const title = reminder ? strings.dueReminders.title : name;
  // The page can close before a disappearing message expires, which would leave its text on screen.
  const disappears = info.messageTimerMs > 0 || (row?.content?.expireAfterMs ?? 0) > 0;
  const text =
    row === undefined || disappears
      ? strings.alertWithoutText
      : markDirection(getRowSummary(row, client));
  const body = reminder ?? (info.kind === 'group' ? prefixSender(sender, text) : text);
  const icon = getNotificationIcon();
  const data = threadRoot ? `${id}/${sequence}` : id;
  // Use one notification per conversation. Each new message replaces it, and `renotify` is needed for the replacement
  // to alert the user again.
  const options = { body, tag: id, renotify: !alert.isQuiet, silent, icon, data };
  const worker = 'serviceWorker' in navigator ? navigator.serviceWorker : undefined;
  const registration = await worker?.getRegistration();
  // Mobile browsers only allow notifications from service workers, which are unavailable without TLS.
  if (registration?.active) return registration.showNotification(title, options);
  const notification = new Notification(title, options);
  trackNotification(notification);
  notification.onclick = () => {
    window.focus();
    openTarget(data);
    notification.close();
  };
}

/** The target is a conversation ID, followed by `/SEQUENCE` for a thread reply. */
function openTarget(target: string): void {
  const [id = '', sequence] = target.split('/');
  openConversation(id, Number(sequence) || undefined);
}
