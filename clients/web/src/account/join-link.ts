/** The invitation in the page's URL, and the group that the user is signing in for. */
import { type InvitationParts, type PendingJoin, readInvitationUrl } from '@parley/sdk/internal';
import { preferences } from '@parley/react/internal/ui/preferences.ts';

export const PENDING_JOIN_KEY = 'parley.pending-join';

export function readPageInvitation(): InvitationParts | undefined {
  return readInvitationUrl(location.href);
}

/** Remembers the group, so that the user joins it after the sign-in without a second prompt. */
export function savePendingJoin(
  username: string | undefined,
  code = readPageInvitation()?.groupCode,
): void {
  if (code === undefined) return;
  const pending: PendingJoin = { url: location.origin, code, username, timeMs: Date.now() };
  preferences.set(PENDING_JOIN_KEY, JSON.stringify(pending));
}

/** Forgets the group's invitation, so that a reload does not prompt again. */
export function leaveJoinPage(): void {
  preferences.set(PENDING_JOIN_KEY, null);
  if (readPageInvitation()?.groupCode) history.replaceState(history.state, '', `/${location.hash}`);
}
