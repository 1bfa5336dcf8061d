/** Shares the signed-in user's notification state between components that load separately. */
import type { Notifications } from '@parley/sdk';
import { useSyncExternalStore } from 'react';

let current: Notifications | undefined;
const listeners = new Set<() => void>();

export function setCurrentNotifications(next: Notifications | undefined): void {
  current = next;
  for (const listener of listeners) listener();
}

export function useNotifications(): Notifications | undefined {
  return useSyncExternalStore(subscribe, () => current);
}

function subscribe(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}
