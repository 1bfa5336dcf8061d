/**
 * Data that is under a hold is never permanently erased. Users see it as deleted, but the store preserves it
 * (runtime/flush). A hold applies either to one conversation or to every conversation that a given user is or was a
 * member of.
 */
import type { HoldsCommand } from '../../core/commands/command.ts';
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

/** Returns the shard's holds after the command. */
export function applyHolds(current: Uint8Array, { held, merges }: HoldsCommand): Uint8Array {
  if (merges !== true) return held.slice();
  const merged = new Uint8Array(current.length + held.length);
  merged.set(held);
  let end = held.length;
  for (let from = 0; from < current.length; from += 16) {
    let at = 0;
    while (at < held.length && !isSameIdAt(held, at, current, from)) at += 16;
    if (at < held.length) continue;
    merged.set(current.subarray(from, from + 16), end);
    end += 16;
  }
  return merged.slice(0, end);
}
