/** Decides who can create a DM. Only a command that names the peer can create one, so using the DM's ID is always safe. */
import { BUILT_IN } from '../../core/rules/application.ts';
import { ParleyError } from '../../core/errors.ts';
import type { Address } from '../methods/address.ts';
import type { Caller } from '../methods/caller.ts';
import type { GatewayContext } from '../methods/contract.ts';
import { perform, type Routine } from '../routines/routine.ts';
import { findUnreachableUser, isOutsideBoundary } from './built-in-boundary.ts';
import { getCallerApplication, isForeign, type PolicyContext } from '../roles/confinement.ts';
import { readConversation } from '../routines/read-conversation.ts';

/** A backend can delete a DM, and a user with `start_dms` can then create it again after this time. */
const FRESH_MS = 60_000;

export function isRestrictedPeer(
  peer: Uint8Array | undefined,
  caller: Caller,
  context: PolicyContext,
): peer is Uint8Array {
  if (peer === undefined) return false;
  return (
    isForeign(peer, caller) ||
    getCallerApplication(caller) !== undefined ||
    isOutsideBoundary(caller, context)
  );
}

/** Whether the boundary allows a new DM with a restricted peer. The caller may also need a grant. */
export function* canReachPeer(
  peer: Uint8Array,
  caller: Caller,
  context: PolicyContext,
): Routine<boolean> {
  if (isForeign(peer, caller)) return false;
  if (getCallerApplication(caller) !== undefined)
    return (yield* findUnreachableUser([peer], caller, context)) === undefined;
  if (context.getPolicy(BUILT_IN)?.staff.includes(caller.userId) === true) return true;
  return (yield* perform({ ask: 'app-users', users: [peer] })).length === 0;
}

/** Omits a restricted peer if the DM is known to exist, so that the send needs no check. */
export function toSendAddress(address: Address, caller: Caller, context: GatewayContext): Address {
  const { conversation, conversationId, peer } = address;
  if (!isRestrictedPeer(peer, caller, context)) return address;
  const seenMs = context.policyCache.directs.get(conversationId) ?? -Infinity;
  return Math.abs(context.wallMs() - seenMs) < FRESH_MS
    ? { conversation, conversationId }
    : address;
}

export function* isExistingDirect(
  { conversation, conversationId }: Omit<Address, 'peer'>,
  caller: Caller,
  context: Pick<GatewayContext, 'policyCache' | 'wallMs'>,
): Routine<boolean> {
  if (!(yield* hasDirect(conversation, caller))) return false;
  context.policyCache.directs.set(conversationId, context.wallMs());
  return true;
}

function* hasDirect(conversation: Uint8Array, caller: Caller): Routine<boolean> {
  try {
    yield* readConversation(conversation, caller);
    return true;
  } catch (error) {
    if (error instanceof ParleyError && error.reason === 'CONVERSATION_UNKNOWN') return false;
    throw error;
  }
}
