/** Loads the code for saved messages and folders after the first paint. */
import { useConnection } from '@parley/sdk/react';
import { type ReactNode, useEffect, useState } from 'react';
import { useHasFeature } from '@parley/sdk/internal';
import type { LoadedComponents, UserDataSync } from './user-data-sync.tsx';
import { ValueStore } from '@parley/react/internal/ui/value-store.ts';

const LOAD_AFTER_MS = 1_000;

export const userDataStore = new ValueStore<LoadedComponents | undefined>(undefined);

function publish(loaded: LoadedComponents | undefined): void {
  userDataStore.set(loaded);
}

export function UserDataLoader(): ReactNode {
  const [module, setModule] = useState<{ UserDataSync: typeof UserDataSync }>();
  const isLive = useConnection().phase === 'live';
  // A failed load is retried when the connection changes.
  useEffect(() => {
    const load = (): void => void import('./user-data-sync.tsx').then(setModule, () => undefined);
    const timer = setTimeout(load, document.querySelector('.folder-bar') ? 0 : LOAD_AFTER_MS);
    return () => clearTimeout(timer);
  }, [isLive]);
  return useHasFeature()('userData') && module && <module.UserDataSync publish={publish} />;
}
