/** The group that a user is signing in for. Clients store it, because an approval can take days and the app can restart. */

export interface PendingJoin {
  readonly url: string;
  readonly code: string;
  /** Undefined for single sign-on, where the account is not known in advance. */
  readonly username?: string | undefined;
  readonly timeMs: number;
}

const PENDING_MS = 30 * 86_400_000;

/** Returns undefined if the stored record is missing, damaged, too old or for another server. */
export function parsePendingJoin(stored: string | null, url: string): PendingJoin | undefined {
  try {
    const pending = JSON.parse(stored ?? '') as PendingJoin;
    return pending.url === url && Date.now() - pending.timeMs < PENDING_MS ? pending : undefined;
  } catch {
    return undefined;
  }
}

/** Another user of the same device is asked before they join. */
export function hasAgreedToJoin(
  pending: PendingJoin | undefined,
  code: string,
  username: string | undefined,
): boolean {
  return pending?.code === code && (pending.username ?? username) === username;
}
