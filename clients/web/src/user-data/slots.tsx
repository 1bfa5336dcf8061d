/** Mount points for saved messages and folders, whose code loads after the first paint. */
import type { UserData } from '@parley/sdk';
import { useConnection } from '@parley/sdk/react';
import { type ReactNode, useEffect, useState, useSyncExternalStore } from 'react';
import { useHasFeature } from '../chat/use-feature.ts';
import { loadRareStrings } from '../i18n/strings.ts';
import type { UserDataSync, UserDataComponents } from './user-data-sync.tsx';

type Loaded = (UserDataComponents & { readonly data: UserData }) | undefined;

const LOAD_AFTER_MS = 1_000;

let loaded: Loaded;
const listeners = new Set<() => void>();

function subscribe(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

function publish(next: Loaded): void {
  loaded = next;
  for (const listener of listeners) listener();
}

/** Returns undefined until the code and the device's copy of the data have loaded. */
export function useUserData(): Loaded {
  return useSyncExternalStore(subscribe, () => loaded);
}

export function UserDataLoader(): ReactNode {
  const [module, setModule] = useState<{ UserDataSync: typeof UserDataSync }>();
  const isLive = useConnection().phase === 'live';
  // A failed load is retried when the connection changes.
  useEffect(() => {
    const load = (): void =>
      void Promise.all([import('./user-data-sync.tsx'), loadRareStrings()]).then(
        ([result]) => setModule(result),
        () => undefined,
      );
    const timer = setTimeout(load, document.querySelector('.folder-bar') ? 0 : LOAD_AFTER_MS);
    return () => clearTimeout(timer);
  }, [isLive]);
  return useHasFeature()('userData') && module && <module.UserDataSync publish={publish} />;
}

export function MessageSlot(props: {
  readonly name: 'SavedMark' | 'SaveItem' | 'SaveButton';
  readonly conversationId: string;
  readonly sequence: number | undefined;
  readonly close?: () => void;
  readonly tabIndex?: number;
}): ReactNode {
  const userData = useUserData();
  if (userData === undefined || props.sequence === undefined) return null;
  const Component = userData[props.name];
  return <Component {...props} sequence={props.sequence} saved={userData.data.saved} />;
}

export function FolderMenuSlot(props: { conversationId: string; close: () => void }): ReactNode {
  const userData = useUserData();
  return userData && <userData.MoveItem {...props} />;
}
