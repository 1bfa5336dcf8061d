/** Emoji that differ only by the variation selector U+FE0F count as one reaction. Skin tones stay distinct. */

const EMOJI =
  /^(?:[\p{Extended_Pictographic}\p{Emoji_Modifier}\p{RI}\u{e0020}-\u{e007f}]|\u200d|\ufe0f|[\d#*]\ufe0f?\u20e3){1,16}$/u;
/** Characters that are displayed as text unless U+FE0F or a skin tone follows. */
const TEXT_BY_DEFAULT = /(?!\p{Emoji_Presentation})\p{Emoji}(?!\p{Emoji_Modifier})/gu;

/** Returns the fully-qualified form defined in Unicode Technical Standard #51. Other text is returned unchanged. */
export function canonicalEmoji(emoji: string): string {
  if (!EMOJI.test(emoji)) return emoji;
  return emoji.replaceAll('\ufe0f', '').replace(TEXT_BY_DEFAULT, '$&\ufe0f') || emoji;
}

/**
 * Returns the form of the emoji to use when adding or removing a reaction. Earlier versions stored reactions without
 * normalizing them, so a form that is already on the message takes precedence over the canonical form. The user's own
 * reaction is checked first.
 */
export function chooseReactionForm(
  emoji: string,
  existing: readonly { readonly emoji: string; readonly me?: boolean }[],
): string {
  const canonical = canonicalEmoji(emoji);
  const forms = existing.filter((each) => canonicalEmoji(each.emoji) === canonical);
  const own = forms.filter(({ me }) => me === true);
  const candidates = (own.length > 0 ? own : forms).map((each) => each.emoji);
  return candidates.includes(emoji) ? emoji : (candidates[0] ?? canonical);
}
