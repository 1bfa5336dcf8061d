import { useMemo } from 'react';
import type { Presence } from '../../local/presence.ts';
import { useClient, useStore } from '../../react.ts';

/** Member presence is only tracked in groups up to this size. */
export const PRESENCE_MEMBERS_MAX = 50;

/** Returns undefined if no user is given, if the user is the current user, or if the presence is hidden or unknown. */
export function useUserPresence(userId: string | undefined): Presence | undefined {
  const client = useClient();
  const isOther = userId !== undefined && userId !== client.me.get().userId;
  const store = useMemo(
    () => (isOther ? client.presence([userId]) : undefined),
    [client, isOther, userId],
  );
  return useStore(store)?.get(userId ?? '');
}

/** Returns undefined if the user is offline. */
export function getAvailability(
  presence: Presence | undefined,
): 'online' | 'away' | 'busy' | undefined {
  return presence?.status === 'offline' ? undefined : presence?.status;
}
