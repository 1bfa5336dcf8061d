/**
 * Converts reactions to their canonical form for storage. Replicas compare reactions byte by byte, so the gateway picks
 * the form before proposing the command. That way, all replicas agree regardless of which version they run.
 */
import { canonicalEmoji, chooseReactionForm } from '../../core/portable/text/emoji-forms.ts';
import type { Caller } from '../methods/caller.ts';
import type { Content } from '../methods/contract.ts';
import { readMessageAt } from '../routines/read-message.ts';
import type { Routine } from '../routines/routine.ts';

/** Returns the canonicalized content, or undefined if the content is not a reaction or is already canonical. */
export function canonicalizeReaction(content: Content | undefined): Content | undefined {
  const emoji = content?.reaction?.emoji;
  if (emoji === undefined || canonicalEmoji(emoji) === emoji) return undefined;
  return withEmoji(content, canonicalEmoji(emoji));
}

/**
 * An earlier version may have stored the reaction without canonicalizing it. Returns the content in the form that the
 * target message uses, so that users can still add or remove that reaction.
 */
export function* findStoredReaction(
  send: { readonly conversation: Uint8Array; readonly content: Content | undefined },
  caller: Caller,
): Routine<Content | undefined> {
  const target = send.content?.reaction?.target;
  if (target === undefined || target.sequence === 0) return undefined;
  const message = yield* readMessageAt(send.conversation, target.sequence, caller);
  const emoji = send.content?.reaction?.emoji ?? '';
  return withEmoji(send.content, chooseReactionForm(emoji, message?.reactions ?? []));
}

function withEmoji(content: Content | undefined, emoji: string): Content | undefined {
  return content?.reaction && { ...content, reaction: { ...content.reaction, emoji } };
}
