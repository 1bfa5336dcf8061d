/** Merges an export's reactions and pin with those of a stored message. A change that a person made in Parley wins. */
import { parseVote } from '../../../../core/portable/messages/poll-votes.ts';
import { REACTION_KINDS_MAX } from '../../../../broker/conversation/reactions.ts';
import { canonicalEmoji } from '../../../../core/portable/text/emoji-forms.ts';
import type { Reaction } from '../message-rows.ts';
import type { StoredChange, StoredMessage } from './stored-history.ts';

/** `removedHere` means that a person removed the item in Parley. */
export type Outcome = 'unchanged' | 'add' | 'remove' | 'removedHere' | 'overLimit' | 'erased';

interface MergedReaction extends Reaction {
  readonly outcome: Outcome;
}

interface State {
  readonly last: StoredChange;
  readonly isChangedHere: boolean;
}

/** The removals come first, because they can make room for the additions. */
export function mergeReactions(
  wanted: Iterable<Reaction>,
  { parts, hasPoll }: StoredMessage,
  erasedUserIds: ReadonlySet<string>,
): readonly MergedReaction[] {
  const states = new Map<string, State>();
  const voters = new Set<string>();
  const isVote = (emoji: string): boolean => hasPoll && parseVote(emoji) > 0;
  for (const last of parts[0].changes.filter(({ kind }) => kind === 'reaction')) {
    const isChangedHere = !last.isImported || states.get(toKey(last))?.isChangedHere === true;
    states.set(toKey(last), { last, isChangedHere });
    if (!last.isImported && isVote(last.emoji)) voters.add(last.userId);
  }
  const reactions = [...wanted];
  const wantedKeys = new Set(reactions.map(toKey));
  const merged: MergedReaction[] = [];
  const kinds = new Set<string>();
  for (const [key, { last, isChangedHere }] of states) {
    if (last.isRemoval) continue;
    const { emoji, userId } = last;
    const stays = wantedKeys.has(key) || isChangedHere || (isVote(emoji) && voters.has(userId));
    if (!stays) merged.push({ emoji, userId, outcome: 'remove' });
    else if (!isVote(emoji)) kinds.add(emoji);
  }
  const added = new Set<string>();
  const decide = (reaction: Reaction): Outcome => {
    const [key, emoji] = [toKey(reaction), canonicalEmoji(reaction.emoji)];
    const state = states.get(key);
    if (state?.last.isRemoval === false || added.has(key)) return 'unchanged';
    if (state?.isChangedHere || (isVote(emoji) && voters.has(reaction.userId)))
      return 'removedHere';
    if (erasedUserIds.has(reaction.userId)) return 'erased';
    if (!isVote(emoji) && !kinds.has(emoji) && kinds.size >= REACTION_KINDS_MAX) return 'overLimit';
    if (!isVote(emoji)) kinds.add(emoji);
    added.add(key);
    return 'add';
  };
  return merged.concat(reactions.map((reaction) => ({ ...reaction, outcome: decide(reaction) })));
}

/** Returns undefined if the export has no pin and none must be removed. */
export function mergePin(isWanted: boolean, { parts }: StoredMessage): Outcome | undefined {
  const changes = parts[0].changes.filter(({ kind }) => kind === 'pin');
  const isPinned = changes.at(-1)?.isRemoval === false;
  const isChangedHere = changes.some(({ isImported }) => !isImported);
  if (!isWanted) return isPinned && !isChangedHere ? 'remove' : undefined;
  if (isPinned) return 'unchanged';
  return isChangedHere ? 'removedHere' : 'add';
}

function toKey({ emoji, userId }: Reaction): string {
  return `${userId} ${canonicalEmoji(emoji)}`;
}
