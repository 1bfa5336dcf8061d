/** Reads the group that the user signed in for. The sign-in page only writes it. */
import { parsePendingJoin, type PendingJoin } from '@parley/sdk/internal';
import { preferences } from '@parley/react/internal/ui/preferences.ts';
import { PENDING_JOIN_KEY } from './join-link.ts';

export function readPendingJoin(): PendingJoin | undefined {
  return parsePendingJoin(preferences.get(PENDING_JOIN_KEY), location.origin);
}
