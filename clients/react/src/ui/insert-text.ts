/**
 * Replaces the field's text from `from` to the caret, and returns the full text. The field is updated synchronously, so
 * that the next keystroke lands after the inserted text.
 */
export function insertText(
  area: HTMLTextAreaElement,
  text: string,
  from: number = area.selectionStart,
): string {
  area.setRangeText(text, from, area.selectionEnd, 'end');
  // Let the suggestion popup close first.
  requestAnimationFrame(() => area.focus());
  return area.value;
}
