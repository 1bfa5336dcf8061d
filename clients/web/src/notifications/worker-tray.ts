/** The service worker's notifications, which can appear while the page is closed or frozen. */
import { onPageAttended } from '@parley/react/internal/ui/attention.ts';
import type { NotificationTray, WatchedMessage } from '@parley/sdk/internal';
import { listWorkerNotifications } from '../status/shown-notifications.ts';

export const workerTray: NotificationTray = {
  list: async () => (await listWorkerNotifications('')).flatMap((one) => parseMessage(one) ?? []),
  async withdraw({ conversationId, sequence }) {
    for (const notification of await listWorkerNotifications(conversationId))
      if (parseMessage(notification)?.sequence === sequence) notification.close();
  },
  subscribe: onPageAttended,
};

function parseMessage({ data }: Notification): WatchedMessage | undefined {
  const [conversationId = '', sequence] = String(data).split(/[/#]/);
  return Number(sequence) > 0 ? { conversationId, sequence: Number(sequence) } : undefined;
}
