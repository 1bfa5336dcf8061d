/** Whether this device shows notifications. Permission is requested only after the user clicks to enable them. */
import { useSyncExternalStore } from 'react';
import { preferences } from '@parley/react/internal/ui/preferences.ts';

/**
 * `ask` means that permission has not been requested yet. `no` means that notifications are unsupported or have been
 * permanently denied.
 */
export type NotificationState = 'ask' | 'on' | 'off' | 'no';

const KEY = 'parley.notifications';
const listeners = new Set<() => void>();
/** Reading the permission blocks until the browser's main process responds, which is too slow for every render. */
let rendered: NotificationState | undefined;

export function getNotificationState(): NotificationState {
  const permission = 'Notification' in globalThis ? Notification.permission : 'denied';
  if (permission === 'denied') return 'no';
  if (preferences.get(KEY) === 'off') return 'off';
  return permission === 'granted' ? 'on' : 'ask';
}

export function useNotificationState(): NotificationState {
  return useSyncExternalStore(subscribe, () => (rendered ??= getNotificationState()));
}

/** The user can change the state in another tab or in the browser's settings. Not every browser reports the latter. */
function subscribe(fn: () => void): () => void {
  addEventListener('focus', refresh);
  document.addEventListener('visibilitychange', refresh);
  if (listeners.size === 0)
    void navigator.permissions?.query({ name: 'notifications' }).then(
      (status) => status.addEventListener('change', refresh),
      () => undefined,
    );
  listeners.add(fn);
  refresh();
  return () => listeners.delete(fn);
}

function refresh(): void {
  rendered = undefined;
  for (const listener of listeners) listener();
}

/** Must be called from a click handler, because browsers show the permission prompt only in response to a click. */
export async function setNotificationsEnabled(isOn: boolean): Promise<void> {
  preferences.set(KEY, isOn ? null : 'off');
  if (isOn && Notification.permission === 'default') await Notification.requestPermission();
  refresh();
}
