/**
 * Guests join a single group through a link, without an account. Other users cannot add them to another conversation,
 * because a guest looks like an unknown user to them. This module prevents guests from accessing other conversations on
 * their own.
 */
import { ParleyError } from '../../core/errors.ts';
import type { Caller } from '../methods/caller.ts';
import type { RequestOf } from '../methods/method-names.ts';
import { callIdentity, type Routine } from '../routines/routine.ts';
import { toReply, type Reply } from '../routines/handler.ts';

/** The scope of a guest's tokens. */
const GUEST = 'guest';

export function isGuest({ scopes }: Pick<Caller, 'scopes'>): boolean {
  return scopes.includes(GUEST);
}

/** Guests can look up members' names by ID but cannot search for other users. */
export function searchUsers(
  request: RequestOf<'Users.Search'>,
  caller: Caller,
): Routine<Reply<'Users.Search'>> {
  if (isGuest(caller) && request.ids.length === 0) throw guestDeniedError('Users.Search');
  return toReply(callIdentity('Users.Search', request, caller));
}

/** Rejects direct messages from a guest. */
export function authorizeGuestSend(caller: Caller, peer: Uint8Array | undefined): void {
  if (peer !== undefined && isGuest(caller)) throw guestDeniedError('Messages.Send');
}

/**
 * A failure here is harmless, because guests can't do anything once they have left their group, and their sessions
 * eventually expire.
 */
export function* revokeGuests(users: readonly Uint8Array[]): Routine<void> {
  if (users.length === 0) return;
  try {
    yield [{ ask: 'end-guests', users }];
  } catch {
    // Ignore the error. The group change still applies.
  }
}

export function guestDeniedError(method: string): ParleyError {
  return new ParleyError('SCOPE_REQUIRED', 'guests cannot do this: an account is required', {
    method,
  });
}
