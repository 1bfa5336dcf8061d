/** Downloads and searches the standard emoji, which the server lists in each language. */
import { foldForSearch } from '../../../../../core/portable/search/name-search.ts';
import { requestJson } from '../../protocol/rest-request.ts';

export interface StandardEmoji {
  readonly emoji: string;
  readonly label: string;
  /** The category's number in Emojibase. */
  readonly group: number;
  readonly version: number;
  readonly tags?: readonly string[];
  readonly skins?: readonly { readonly emoji: string }[];
}

/** Each category's name, symbol and `group`. */
export const EMOJI_CATEGORIES = [
  ['smileys', '😀', 0],
  ['people', '👋', 1],
  ['nature', '🌿', 3],
  ['food', '🍔', 4],
  ['travel', '🚗', 5],
  ['activities', '⚽', 6],
  ['objects', '💡', 7],
  ['symbols', '🔣', 8],
  ['flags', '🚩', 9],
] as const;

/** A list has up to 460 kB. */
const DOWNLOAD_MS = 60_000;

export async function fetchStandardEmoji(
  url: string,
  language: string,
): Promise<readonly StandardEmoji[]> {
  const options = { url, timeoutMs: DOWNLOAD_MS };
  const all = await requestJson('GET', `/emoji/${language}/data.json`, options);
  if (!Array.isArray(all)) throw new TypeError('the response is not a list of emoji');
  return all as StandardEmoji[];
}

/**
 * Returns the matches, starting with the shortest names that contain the query, so that Enter picks the closest emoji.
 * A query that is itself an emoji returns that emoji, with its skin tone.
 */
export function searchEmoji(all: readonly StandardEmoji[], query: string): StandardEmoji[] {
  const typed = findTypedEmoji(all, query);
  if (typed !== undefined) return [typed];
  const folded = foldForSearch(query);
  const rank = ({ label }: StandardEmoji): number =>
    foldForSearch(label).includes(folded) ? label.length : Number.MAX_SAFE_INTEGER;
  return all
    .filter(matchEmoji(query))
    .map((emoji) => [emoji, rank(emoji)] as const)
    .sort((a, b) => a[1] - b[1])
    .map(([emoji]) => emoji);
}

/** Also matches inside a word, because compounds and the Arabic article attach to it. */
export function matchEmoji(query: string): (emoji: StandardEmoji) => boolean {
  const folded = foldForSearch(query);
  return ({ label, tags = [] }) => foldForSearch([label, ...tags].join('\n')).includes(folded);
}

function findTypedEmoji(all: readonly StandardEmoji[], query: string): StandardEmoji | undefined {
  const bare = query.replaceAll('\ufe0f', '');
  for (const each of all)
    for (const { emoji } of [each, ...(each.skins ?? [])])
      if (emoji.replaceAll('\ufe0f', '') === bare) return { ...each, emoji };
  return undefined;
}
