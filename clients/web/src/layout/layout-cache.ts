/** This browser's copy of the user's layout, which the first paint uses. */
import { useSyncExternalStore } from 'react';
import { readSession } from '../account/session-store.ts';
import type { Layout } from '@parley/react/internal/ui/layout.ts';
import { preferences } from '@parley/react/internal/ui/preferences.ts';

const KEY = 'parley.layout';
/** The splash screen stays until then. A new device has nothing else to show before the server responds. */
const DEADLINE_MS = 30_000;

export function readLayout(): Layout {
  return preferences.get(KEY) === 'workspace' ? 'workspace' : 'messenger';
}

/** Also follows changes in other tabs. */
export function useCachedLayout(): Layout {
  return useSyncExternalStore(subscribe, readLayout);
}

export function cacheLayout(layout: Layout): void {
  preferences.set(KEY, layout);
  dispatchEvent(new Event(KEY));
}

export function clearLayout(): void {
  preferences.set(KEY, null);
}

/** Fills an empty cache, as after a sign-in. If that fails or is slow, the layout changes when the settings arrive. */
export async function loadLayout(): Promise<void> {
  if (preferences.get(KEY) !== null) return;
  const layout = await fetchLayout().catch(() => undefined);
  cacheLayout(layout ?? 'messenger');
}

async function fetchLayout(): Promise<Layout | undefined> {
  const response = await fetch('/v1/notification-settings', {
    headers: { authorization: `Bearer ${readSession()?.accessToken}` },
    signal: AbortSignal.timeout(DEADLINE_MS),
  });
  return ((await response.json()) as { layout?: Layout }).layout;
}

function subscribe(fn: () => void): () => void {
  for (const name of [KEY, 'storage']) addEventListener(name, fn);
  return () => {
    for (const name of [KEY, 'storage']) removeEventListener(name, fn);
  };
}
