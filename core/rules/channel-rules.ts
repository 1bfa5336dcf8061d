/** The defaults of a new channel, and the rule that decides whether two channel names are the same. */
import { normalizeUnicode } from '../portable/text/normalize-unicode.ts';

/** These apply whether the channel is created or imported. */
export const CHANNEL_DEFAULTS = {
  membersCanAdd: true,
  membersCanPin: true,
  membersCanSetTopic: true,
} as const;

export const CHANNEL_MEMBERS_DEFAULT = 10_000;

/** The first group matches flags and joiners, whose invisible characters can be significant. */
const INVISIBLE =
  /(\u{1f3f4}[\u{e0020}-\u{e007f}]+|\u200c|\u200d)|[\u{16fe4}\u{1d159}\p{Default_Ignorable_Code_Point}\ufff9-\ufffb]/gu;
/** The first group matches a joiner that changes an emoji or the spelling of a word. */
const JOINER =
  /((?<=\p{M})(?:\u200c|\u200d)|(?<=[\p{Script=Arabic}\p{So}\p{Sk}])(?:\u200c|\u200d)(?=[\p{L}\p{So}]))|\u200c|\u200d/gu;

/**
 * Names with the same key are the same name. Unlike search, the key keeps accents and every letter, because they
 * distinguish words. Full case folding would merge `Maße` and `Masse`. The result depends on the Unicode version, so
 * `apply` must not use it.
 */
export function toChannelNameKey(name: string): string {
  const visible = name.replace(INVISIBLE, '$1').replaceAll('\u2800', ' ');
  const lower = normalizeUnicode(visible, 'NFKC').replace(JOINER, '$1').toLowerCase();
  return normalizeUnicode(lower.replaceAll('i\u0307', 'i'), 'NFC')
    .replaceAll('ς', 'σ')
    .replaceAll(/[\u2018\u2019\u02bc]/g, "'")
    .replaceAll(/\s+/g, ' ')
    .replace(/^[# ]+/, '')
    .trimEnd();
}

/** The feature level from which shards apply these rules. */
export const CHANNEL_RULES_LEVEL = 9;
