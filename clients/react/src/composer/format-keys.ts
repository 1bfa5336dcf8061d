/** Keyboard shortcuts that add or remove Markdown markers around the selection. */
import type { KeyboardEvent } from 'react';
import { getLatinKey } from '../keys/keys.ts';

const MARKERS: Readonly<Record<string, string>> = { b: '**', i: '_', 'shift+x': '~~' };

/** Returns whether the key was a formatting shortcut. */
export function applyFormatKey(e: KeyboardEvent<HTMLTextAreaElement>): boolean {
  const field = e.currentTarget;
  // On Apple devices, Ctrl+B moves the cursor.
  const hasModifier = navigator.userAgent.includes('Mac') ? e.metaKey : e.ctrlKey;
  if (!hasModifier || e.altKey || field.readOnly) return false;
  const marker = MARKERS[(e.shiftKey ? 'shift+' : '') + getLatinKey(e).toLowerCase()];
  if (marker !== undefined) toggleMarker(field, marker);
  return marker !== undefined;
}

export function toggleMarker(field: HTMLTextAreaElement, marker: string): void {
  const { value, selectionStart, selectionEnd } = field;
  const selected = value.slice(selectionStart, selectionEnd);
  // A marker must touch its text, so surrounding spaces stay outside.
  const text = selected.trim();
  const start = selectionStart + selected.indexOf(text);
  const end = start + text.length;
  // Other markers can be between this marker and the text, as in `**_text_**`.
  const depth = /^[*_~`]*/.exec(value.slice(end))?.[0].indexOf(marker) ?? -1;
  if (depth < 0 || !value.endsWith(marker, start - depth))
    return replaceRange(field, [start, end], [marker, text, marker]);
  const [from, to] = [start - depth, end + depth];
  replaceRange(
    field,
    [from - marker.length, to + marker.length],
    [value.slice(from, start), text, value.slice(end, to)],
  );
}

/** Replaces a range as typing would, so that the user can undo it, and then selects the middle part. */
export function replaceRange(
  field: HTMLTextAreaElement,
  [start, end]: readonly [number, number],
  [before, selected, after]: readonly [string, string, string],
): void {
  field.focus();
  field.setSelectionRange(start, end);
  // oxlint-disable-next-line typescript/no-deprecated -- no other API preserves the undo history
  document.execCommand('insertText', false, before + selected + after);
  field.setSelectionRange(start + before.length, start + before.length + selected.length);
}
