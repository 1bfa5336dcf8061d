/** Stores what the service worker needs while the app is closed: the workspace's icon, the counts that pushes omit, and the account that decrypts them. */
import {
  useEncryption,
  useHasEncryptedChats,
} from '@parley/react/internal/encryption/use-encryption.ts';
import { preferences } from '@parley/react/internal/ui/preferences.ts';
import { unreadConversations } from '@parley/sdk';
import { useClient, useMe } from '@parley/sdk/react';
import { useEffect } from 'react';
import { readWorkspace, useWorkspace, type Workspace } from '../workspace/workspace.ts';
import { strings } from '../i18n/strings.ts';
import { useCachedLayout } from '../layout/layout-cache.ts';
import { useNotificationState } from '../status/notifications.ts';
import { selectHeldCounts } from '../unread/counts.ts';
import { STATE_CACHE } from '../unread/icon-badge.ts';
import type { DecryptionState } from '../worker/decryption-state.ts';
import { DECRYPT_KEY, startServiceWorker } from '../worker/register.ts';
import { useNotifications } from '../unread/current-notifications.ts';

const ATTACHMENTS_MAX = 10;

export function getNotificationIcon({ logoUrl }: Workspace = readWorkspace()): string {
  return logoUrl || '/icon-192.png';
}

export function useWorkerState(): void {
  const client = useClient();
  const notifications = useNotifications();
  const title = useCachedLayout() === 'workspace' ? 'addressedCount' : 'count';
  const icon = getNotificationIcon(useWorkspace());
  useDecryptionState();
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

function useDecryptionState(): void {
  const { userId } = useMe();
  const isLocked = useEncryption().phase === 'locked';
  const isOn = useNotificationState() === 'on';
  const isWanted = useHasEncryptedChats() && isOn && !isLocked;
  useEffect(() => {
    void writeState('/decryption', JSON.stringify(isWanted ? buildDecryptionState(userId) : null));
    if (!isWanted || preferences.get(DECRYPT_KEY)) return;
    preferences.set(DECRYPT_KEY, 'on');
    // The new worker takes over when the last page closes.
    startServiceWorker();
  }, [userId, isWanted]);
}

function buildDecryptionState(userId: string): DecryptionState {
  const { photo, video, sound, file, voiceMessage, someone, group } = strings;
  const { started, missed, ended, declined, failed } = strings.call;
  const counts = Array.from({ length: ATTACHMENTS_MAX + 1 }, (_, count) => count);
  const labels = {
    ...{ photo, video, sound, file, voiceMessage, someone, group },
    photoCounts: counts.map((count) => strings.photoCount(count)),
    fileCounts: counts.map((count) => strings.fileCount(count)),
    call: {
      ...{ ended, declined, failed },
      started: [started(false), started(true)] as const,
      missed: [missed(false), missed(true)] as const,
    },
  };
  return { userId, labels };
}

async function writeState(path: string, json: string): Promise<void> {
  try {
    await (await caches.open(STATE_CACHE)).put(path, new Response(json));
  } catch {
    // Without Cache Storage, pushes use the default icon and the server's count.
  }
}
