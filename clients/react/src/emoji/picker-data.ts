/** Loads the standard emoji in the user's language, without those that this device cannot display. */
import { foldForSearch } from '@parley/sdk';
import { strings } from '../i18n/strings.ts';

export interface StandardEmoji {
  readonly emoji: string;
  readonly label: string;
  /** The category's number in Emojibase. */
  readonly group: number;
  readonly version: number;
  readonly tags?: readonly string[];
}

/** Every supported system has the emoji up to this Unicode version. */
const BASELINE_VERSION = 12;
const PROBE_PX = 16;

let cached: readonly StandardEmoji[] | undefined;

export async function loadStandardEmoji(serverUrl = ''): Promise<readonly StandardEmoji[]> {
  if (cached !== undefined) return cached;
  const response = await fetch(
    `${serverUrl.replace(/\/$/, '')}/emoji/${strings.emojiData}/data.json`,
  );
  const all = (await response.json()) as StandardEmoji[];
  const context = document.createElement('canvas').getContext('2d');
  if (context === null) return all;
  context.font = `${PROBE_PX}px sans-serif`;
  // A missing glyph is narrower than an emoji, and an unsupported sequence is wider.
  const { width } = context.measureText('🍔');
  cached = all.filter(
    ({ emoji, version }) =>
      version <= BASELINE_VERSION || Math.abs(context.measureText(emoji).width - width) < width / 5,
  );
  return cached;
}

/** Returns the matches, starting with the shortest names that contain the query, so that Enter picks the closest emoji. */
export function searchEmoji(all: readonly StandardEmoji[], query: string): StandardEmoji[] {
  const folded = foldForSearch(query);
  const rank = ({ label }: StandardEmoji): number =>
    foldForSearch(label).includes(folded) ? label.length : Number.MAX_SAFE_INTEGER;
  return all.filter(matchEmoji(query)).sort((a, b) => rank(a) - rank(b));
}

/** Also matches inside a word, because compounds and the Arabic article attach to it. */
export function matchEmoji(query: string): (emoji: StandardEmoji) => boolean {
  const folded = foldForSearch(query);
  return ({ label, tags = [] }) => foldForSearch([label, ...tags].join('\n')).includes(folded);
}
