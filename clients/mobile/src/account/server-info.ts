/** The server's public information, which is remembered so that an offline start shows the same features. */
import { useConnection } from '@parley/sdk/react';
import { useEffect, useSyncExternalStore } from 'react';
import { SecureStore } from './account.ts';
import { fetchServer, type ServerInfo } from './find-server.ts';
import { useSession } from './session-context.ts';

const KEY = 'parley.server-info';
const OPTIONS = { keychainAccessible: SecureStore.AFTER_FIRST_UNLOCK_THIS_DEVICE_ONLY };
const listeners = new Set<() => void>();
let known: ServerInfo | undefined;

export function useServerInfo(): ServerInfo | undefined {
  const { url } = useSession();
  return useSyncExternalStore(subscribe, () => (known?.url === url ? known : undefined));
}

/** Loads the stored copy, and refreshes it after each connection. Render it once. */
export function ServerInfoLoader(): null {
  const { url } = useSession();
  const isLive = useConnection().phase === 'live';
  useEffect(() => {
    let isWanted = true;
    const load = async (): Promise<void> => {
      if (known?.url !== url) {
        const stored = await SecureStore.getItemAsync(KEY, OPTIONS).catch(() => null);
        if (isWanted && stored !== null) publish(JSON.parse(stored) as ServerInfo);
      }
      const info = await fetchServer(url);
      if (!isWanted || JSON.stringify(info) === JSON.stringify(known)) return;
      publish(info);
      await SecureStore.setItemAsync(KEY, JSON.stringify(info), OPTIONS);
    };
    // The stored copy stays in use until the next connection.
    load().catch(() => undefined);
    return () => void (isWanted = false);
  }, [url, isLive]);
  return null;
}

function publish(info: ServerInfo): void {
  known = info;
  for (const listener of listeners) listener();
}

function subscribe(listener: () => void): () => void {
  listeners.add(listener);
  return () => void listeners.delete(listener);
}
