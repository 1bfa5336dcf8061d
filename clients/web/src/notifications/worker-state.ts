/** Stores what the service worker needs while the app is closed: the workspace's icon, and the counts that pushes omit. */
import { unreadConversations } from '@parley/sdk';
import { useClient } from '@parley/sdk/react';
import { useEffect } from 'react';
import { readWorkspace, useWorkspace, type Workspace } from '../account/workspace.ts';
import { useCachedLayout } from '../settings/layout-cache.ts';
import { selectHeldCounts } from '../unread/counts.ts';
import { STATE_CACHE } from '../unread/icon-badge.ts';
import { useNotifications } from './current.ts';

export function getNotificationIcon({ logoUrl }: Workspace = readWorkspace()): string {
  return logoUrl || '/icon-192.png';
}

export function useWorkerState(): void {
  const client = useClient();
  const notifications = useNotifications();
  const title = useCachedLayout() === 'workspace' ? 'addressedCount' : 'count';
  const icon = getNotificationIcon(useWorkspace());
  useEffect(() => void writeState('/icon', JSON.stringify(icon)), [icon]);
  useEffect(() => {
    if (notifications === undefined || !('serviceWorker' in navigator)) return undefined;
    let saved = '';
    const save = (): void => {
      // Pushes are newer than the counts of a disconnected page.
      if (client.connection.get().phase !== 'live') return;
      const held = selectHeldCounts(
        notifications.listLocalCounts(title),
        (id) => client.conversation(id).info.get().encrypted,
      );
      const counts = JSON.stringify(held);
      if (counts !== saved) void writeState('/counts', counts);
      saved = counts;
    };
    const overwrite = (): void => {
      saved = '';
      save();
    };
    const stores = [notifications[title], notifications.activity, unreadConversations(client)];
    const stops = [
      ...stores.map((store) => store.subscribe(save)),
      client.connection.subscribe(overwrite),
    ];
    navigator.serviceWorker.addEventListener('message', overwrite);
    save();
    return () => {
      for (const stop of stops) stop();
      navigator.serviceWorker.removeEventListener('message', overwrite);
    };
  }, [client, notifications, title]);
}

async function writeState(path: string, json: string): Promise<void> {
  try {
    await (await caches.open(STATE_CACHE)).put(path, new Response(json));
  } catch {
    // Without Cache Storage, pushes use the default icon and the server's count.
  }
}
