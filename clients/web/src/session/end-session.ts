/** Removes a session's data from this browser when the user signs out or the server ends the session. */
import type { Client } from '@parley/sdk';
import type { Auth } from '@parley/sdk/auth';
import { SHARE_CACHE } from '@parley/react/internal/media/cache-names.ts';
import { closeNotifications } from '../status/shown-notifications.ts';
import { setIconBadge, STATE_CACHE } from '../unread/icon-badge.ts';

/**
 * Removes all local data and the tokens. Returns `WIPE_FAILED` if some data may have been left behind. The tokens are
 * removed in either case.
 */
export async function signOutAndWipe(
  client: Pick<Client, 'signOut'>,
  auth: Pick<Auth, 'signOut'>,
): Promise<'WIPE_FAILED' | undefined> {
  const problem = await client.signOut(true).then(
    () => undefined,
    () => 'WIPE_FAILED' as const,
  );
  await deleteCache(SHARE_CACHE);
  await auth.signOut();
  await closeNotifications();
  setIconBadge(0);
  await deleteCache(STATE_CACHE);
  return problem;
}

/** Waits for the SDK to remove a revoked or erased user's data, and removes the web client's own copies. */
export async function cleanUpEndedSession(
  client: Pick<Client, 'on' | 'stop'>,
  onErased: () => void,
): Promise<'WIPE_FAILED' | undefined> {
  const wipes: { readonly scope: string; readonly isComplete: boolean }[] = [];
  client.on('wiped', (wipe) => wipes.push(wipe));
  await Promise.allSettled([closeNotifications(), client.stop()]);
  setIconBadge(0);
  await deleteCache(STATE_CACHE);
  if (wipes.length > 0) await deleteCache(SHARE_CACHE);
  if (wipes.some(({ scope }) => scope === 'all')) onErased();
  return wipes.at(-1)?.isComplete === false ? 'WIPE_FAILED' : undefined;
}

async function deleteCache(name: string): Promise<void> {
  try {
    await caches.delete(name);
  } catch {
    // Cache Storage is missing on insecure origins and rejects every call if the browser blocks storage.
  }
}
