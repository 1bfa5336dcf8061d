/**
 * Stores reactions in their canonical form. Replicas compare reactions byte by byte, so the gateway chooses the form
 * before it proposes the command, and replicas of any version agree.
 */
import { canonicalEmoji, chooseReactionForm } from '../../core/emoji-forms.ts';
import type { Caller } from './caller.ts';
import type { Content } from './contract.ts';
import { readMessageAt } from './read-message.ts';
import type { Routine } from './routine.ts';

/** Returns undefined unless the content is a reaction in a non-canonical form. */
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
  return matchExistingForm(send.content, message?.reactions ?? []);
}

export function matchExistingForm(
  content: Content | undefined,
  existing: Parameters<typeof chooseReactionForm>[1],
): Content | undefined {
  return withEmoji(content, chooseReactionForm(content?.reaction?.emoji ?? '', existing));
}

function withEmoji(content: Content | undefined, emoji: string): Content | undefined {
  return content?.reaction && { ...content, reaction: { ...content.reaction, emoji } };
}
