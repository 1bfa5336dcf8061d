/** The code in an imported user's invitation names its account, so that it is never mistaken for a sign-up code. */
import { randomBytes } from 'node:crypto';
import type { UserId } from '../../../../core/ids.ts';
import { parseUserId } from '../new-ids.ts';

export function generateClaimCode(userId: UserId): string {
  return `${userId}-${randomBytes(12).toString('base64url')}`;
}

/** Does not verify the code. Returns undefined for a sign-up code, and for the codes of 0.4.0 and earlier. */
export function readClaimedUser(code = ''): UserId | undefined {
  const userId = /^usr_\w{26}(?=-)/.exec(code.trim())?.[0];
  return userId === undefined ? undefined : parseUserId(userId, 'inviteCode');
}
