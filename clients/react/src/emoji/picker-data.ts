/** Loads the standard emoji in the user's language, without those that this device cannot display. */
import { fetchStandardEmoji, type StandardEmoji } from '@parley/sdk/internal';
import { strings } from '../i18n/strings.ts';

/** Every supported system has the emoji up to this Unicode version. */
const BASELINE_VERSION = 12;
const PROBE_PX = 16;

let cached: readonly StandardEmoji[] | undefined;

export async function loadStandardEmoji(serverUrl = ''): Promise<readonly StandardEmoji[]> {
  if (cached !== undefined) return cached;
  const all = await fetchStandardEmoji(serverUrl, strings.emojiData);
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
