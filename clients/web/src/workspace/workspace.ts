/** The workspace's name and logo. They are cached on the device, so they appear immediately and while offline. */
import { useSyncExternalStore } from 'react';
import { preferences } from '@parley/react/internal/ui/preferences.ts';

export interface Workspace {
  readonly name?: string;
  readonly logoUrl?: string;
  readonly isTeam?: boolean;
  readonly termsUrl?: string;
  readonly privacyUrl?: string;
}

const KEY = 'parley.workspace';
/** The storage key for the ID of a new admin whose first chat has not been created yet. */
export const SETUP_KEY = 'parley.setup';

export function useWorkspace(): Workspace {
  useSyncExternalStore(subscribe, () => preferences.get(KEY));
  return readWorkspace();
}

export function readWorkspace(): Workspace {
  return JSON.parse(preferences.get(KEY) ?? '{}') as Workspace;
}

export async function refreshWorkspace(): Promise<void> {
  try {
    const response = await fetch('/v1/workspace');
    if (response.ok) preferences.set(KEY, JSON.stringify(await response.json()));
    dispatchEvent(new Event(KEY));
  } catch {
    // The cached values remain.
  }
}

function subscribe(fn: () => void): () => void {
  addEventListener(KEY, fn);
  return () => removeEventListener(KEY, fn);
}
