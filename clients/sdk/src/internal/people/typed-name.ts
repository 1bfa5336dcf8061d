import { matchesName } from '../../../../../core/portable/search/name-search.ts';
import { foldMention } from '../../../../../core/portable/messages/mention-names.ts';

/** Whether to suggest a name for the text after `@` or `#`. Final punctuation may end the sentence, so it must match exactly. */
export function completesName(typed: string, ...names: readonly string[]): boolean {
  return /\p{P}$/u.test(typed)
    ? names.some((name) => foldMention(name).startsWith(foldMention(typed)))
    : matchesName(typed, ...names);
}
