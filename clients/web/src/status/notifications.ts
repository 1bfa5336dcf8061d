/** Whether this device shows notifications. Permission is requested only after the user clicks to enable them. */
import { useSyncExternalStore } from 'react';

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
  return useSyncExternalStore(subscribe, getNotificationState);
}

/** The browser's settings can change the permission, so check it when the user returns or another screen shows it. */
function subscribe(fn: () => void): () => void {
  for (const listener of listeners) listener();
  listeners.add(fn);
  addEventListener('focus', fn);
  return () => {
    listeners.delete(fn);
    removeEventListener('focus', fn);
  };
}

/** Must be called from a click handler, because browsers show the permission prompt only in response to a click. */
export async function setNotificationsEnabled(isOn: boolean): Promise<void> {
  if (isOn) localStorage.removeItem(KEY);
  else localStorage.setItem(KEY, 'off');
  if (isOn && Notification.permission === 'default') await Notification.requestPermission();
  for (const listener of listeners) listener();
}
