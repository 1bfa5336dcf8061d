/** Resolves the emoji names of Slack, Mattermost and GitHub, with skin tones. */
import { nameToEmoji } from 'gemoji';
import { canonicalEmoji } from '../portable/text/emoji-forms.ts';
import { SLACK_NAMES } from './emoji-table.ts';

const TONES = ['🏻', '🏼', '🏽', '🏾', '🏿'];
const TONE_NAMES = ['light', 'medium_light', 'medium', 'medium_dark', 'dark'];
/** Matches names like `wave::skin-tone-3`, or `handshake::skin-tone-2-5` for two people. */
const SLACK_TONES = /^(.+)::skin-tone-([2-6])(?:-([2-6]))?$/;
/** Matches names like `wave_medium_light_skin_tone`, or `handshake_light_skin_tone_dark_skin_tone` for two people. */
const MATTERMOST_TONES = new RegExp(
  `^(.+?)_(${TONE_NAMES.join('|')})_skin_tone(?:_(${TONE_NAMES.join('|')})_skin_tone)?$`,
);
/** The Unicode sequences used for these emoji when the two people have different skin tones. */
const PAIRS: Readonly<Record<string, string>> = {
  '🤝': '🫱\u200d🫲',
  '👫': '👩\u200d🤝\u200d👨',
  '👬': '👨\u200d🤝\u200d👨',
  '👭': '👩\u200d🤝\u200d👩',
  '💏': '🧑\u200d❤\u200d💋\u200d🧑',
  '💑': '🧑\u200d❤\u200d🧑',
};
const TAKES_TONE = /^\p{Emoji_Modifier_Base}/u;

export class EmojiNames {
  readonly #byName = loadEmojiNames();

  /** Returns the emoji in its canonical form, or undefined for a custom or unknown name. */
  resolve(name: string): string | undefined {
    const lower = name.toLowerCase();
    const emoji = this.#byName.get(lower) ?? this.#resolveWithTones(lower);
    return emoji === undefined ? undefined : canonicalEmoji(emoji);
  }

  #resolveWithTones(name: string): string | undefined {
    const [, base = '', first = '', second = first] =
      SLACK_TONES.exec(name) ?? MATTERMOST_TONES.exec(name) ?? [];
    const emoji = this.#byName.get(base);
    return emoji === undefined
      ? undefined
      : applyTones(emoji, [parseTone(first), parseTone(second)]);
  }
}

/** If the products map a name to different emoji, Slack's mapping takes precedence. */
export function loadEmojiNames(): ReadonlyMap<string, string> {
  const names = new Map([...Object.entries(nameToEmoji), ['simple_smile', '🙂']]);
  const words = SLACK_NAMES.join(' ').split(' ');
  for (let i = 0; i < words.length; i += 2) names.set(words[i] ?? '', words[i + 1] ?? '');
  return names;
}

function parseTone(name: string): string {
  return TONES[TONE_NAMES.indexOf(name)] ?? TONES[Number(name) - 2] ?? '';
}

function applyTones(emoji: string, [first, second]: readonly [string, string]): string {
  const bare = emoji.replaceAll('\ufe0f', '');
  if (!TAKES_TONE.test(bare)) return emoji;
  const parts = (first === second ? bare : (PAIRS[bare] ?? bare)).split('\u200d');
  const toned = parts.map((part, i) => {
    if (i === 0) return part + first;
    return i === parts.length - 1 && TAKES_TONE.test(part) ? part + second : part;
  });
  return toned.join('\u200d');
}
