/** Small values that stay on this device, in the user's own database. They outlast a session, and a sign-out erases them. */
import { useMemo } from 'react';
import type { Client } from '../../client-interface.ts';
import { getEngine } from '../../client.ts';
import { useClient, useStore } from '../../react.ts';
import { Cell } from '../../store.ts';
import { StoredMap } from '../../workspace/user-records.ts';

export interface Preferences {
  getItem(key: string): string | null;
  setItem(key: string, value: string): void;
  removeItem(key: string): void;
}

const stores = new WeakMap<Client, Cell<Preferences | undefined>>();

/** Returns undefined until the values are loaded, and a new object after each change. */
export function usePreferences(): Preferences | undefined {
  const client = useClient();
  return useStore(useMemo(() => stores.get(client) ?? createStore(client), [client]));
}

function createStore(client: Client): Cell<Preferences | undefined> {
  const store = new Cell<Preferences | undefined>(undefined);
  const map = new StoredMap<string>(getEngine(client), 'preferences');
  const write = (key: string, value?: string): void => {
    if (map.entries.get(key) === value) return;
    map.write([[key, value]]);
    publish();
  };
  const publish = (): void =>
    store.set({
      getItem: (key) => map.entries.get(key) ?? null,
      setItem: write,
      removeItem: write,
    });
  map.load().then(publish, publish);
  stores.set(client, store);
  return store;
}
