/** Stores the group that the user is signing in for, so that they join it even after an approval or a restart. */
import { parsePendingJoin, type PendingJoin } from '@parley/sdk/internal';
import { SecureStore } from './account.ts';

const KEY = 'parley.pending-join';
const OPTIONS = { keychainAccessible: SecureStore.AFTER_FIRST_UNLOCK_THIS_DEVICE_ONLY };

/** If the storage fails, this copy lasts until the app closes. */
let latest: string | undefined;

export async function savePendingJoin(join: Omit<PendingJoin, 'timeMs'>): Promise<void> {
  latest = JSON.stringify({ ...join, timeMs: Date.now() });
  await SecureStore.setItemAsync(KEY, latest, OPTIONS).catch(() => undefined);
}

export async function loadPendingJoin(url: string): Promise<PendingJoin | undefined> {
  const stored = latest ?? (await SecureStore.getItemAsync(KEY, OPTIONS).catch(() => null));
  return parsePendingJoin(stored, url);
}

export function clearPendingJoin(): void {
  latest = '';
  SecureStore.deleteItemAsync(KEY, OPTIONS).catch(() => undefined);
}
