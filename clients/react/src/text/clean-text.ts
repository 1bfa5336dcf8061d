/** Cleans typed or pasted text so that it can be sent. */
import { isBlank, normalizeLineEnds } from '@parley/sdk/portable/text/text-cleanup';

/** Invisible characters that the server rejects. They can come from terminal output or corrupted text that was pasted in. */
// oxlint-disable-next-line no-control-regex -- the pattern matches these characters on purpose
const NO_TEXT = /[\0-\u0008\u000e-\u001f]|\p{Surrogate}/gu;

/** Converts line endings from other systems and word processors to line feeds, and removes non-text characters. */
function cleanText(text: string): string {
  return normalizeLineEnds(text).replace(NO_TEXT, '');
}

/** Writes the cleaned text back to the field if it differs, preserving the caret position. */
export function cleanField(field: HTMLTextAreaElement | HTMLInputElement): string {
  const text = cleanText(field.value);
  if (text !== field.value) {
    const caret = cleanText(field.value.slice(0, field.selectionStart ?? 0)).length;
    field.value = text;
    field.setSelectionRange(caret, caret);
  }
  return text;
}

/** Whether the text has any visible content. */
export function hasVisibleText(text: string): boolean {
  return !isBlank(text);
}
