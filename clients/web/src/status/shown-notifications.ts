/** Closes the notifications that are on screen, because they contain message text. */

/** Notifications created directly by the page because there is no service worker. */
const pageNotifications = new Map<string, Notification>();

/** A notification replaces the previous one with the same tag, so only the newest is kept. */
export function trackNotification(notification: Notification): void {
  pageNotifications.set(notification.tag, notification);
}

/** Closes the notification with the given tag, or all notifications if the tag is omitted. `kept` lists the `data` of exceptions. */
export async function closeNotifications(tag = '', kept: readonly unknown[] = []): Promise<void> {
  for (const notification of pageNotifications.values())
    if ((tag === '' || notification.tag === tag) && !kept.includes(notification.data)) {
      notification.close();
      pageNotifications.delete(notification.tag);
    }
  for (const notification of await listWorkerNotifications(tag))
    if (!kept.includes(notification.data)) notification.close();
}

export async function listWorkerNotifications(tag: string): Promise<readonly Notification[]> {
  try {
    const registration = await navigator.serviceWorker.getRegistration();
    return (await registration?.getNotifications({ tag })) ?? [];
  } catch {
    // Service workers need TLS, and some browsers support them but not notifications.
    return [];
  }
}
