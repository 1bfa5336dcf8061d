/** Unicode normalization for untrusted text. */

/** Every valid password, name and address is shorter than this, and is normalized exactly. */
const EXACT_UNITS_MAX = 512;
const MARK_RUN = /([\p{M}ﾞﾟ]{32})/u;

/**
 * Like `String.normalize`, in linear time. Normalization sorts adjacent combining marks in quadratic time, so a long
 * text is split at runs of marks that no language uses.
 */
export function normalizeUnicode(text: string, form: 'NFC' | 'NFD' | 'NFKC' | 'NFKD'): string {
  if (text.length <= EXACT_UNITS_MAX) return text.normalize(form);
  return text
    .split(MARK_RUN)
    .map((part) => part.normalize(form))
    .join('');
}
