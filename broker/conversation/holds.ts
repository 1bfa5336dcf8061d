/**
 * Data that is under a hold is never permanently erased. Users see it as deleted, but the store preserves it
 * (runtime/flush). A hold applies either to one conversation or to every conversation that a given user is or was a
 * member of.
 */
import type { LiveConversation } from './live-conversation.ts';
import { isSameIdAt } from './packed.ts';

/** `held` contains concatenated raw IDs. */
export function isHeld(
  live: LiveConversation,
  conversation: Uint8Array,
  held: Uint8Array,
): boolean {
  for (let at = 0; at < held.length; at += 16)
    if (isSameIdAt(held, at, conversation, 0) || live.findSlot(held, at) >= 0) return true;
  return false;
}
