/** The toolbar's edits of the text field. Each is one step in the field's undo history. */
import { LINE_MARKERS } from '@parley/sdk/markup';
import { replaceRange, toggleMarker } from './format-keys.ts';

type LineFormat = keyof typeof LINE_MARKERS;

const FENCE = '```';

/** A marker cannot span lines, so several lines get one pair each. */
export function toggleStyle(field: HTMLTextAreaElement, marker: string): void {
  const selected = getSelected(field);
  if (!selected.trim().includes('\n')) return toggleMarker(field, marker);
  const escaped = marker.replace(/./g, '[$&]');
  const marked = new RegExp(`^${escaped}.+${escaped}$`);
  // A line's indentation and prefix stay outside.
  const content = /^([ \t]*(?:(?:[-*+•>]|#{1,6}|\d+[.)]) +)?)(\S(?:.*\S)?)/gm;
  const isApplied = [...selected.matchAll(content)].every(([, , text = '']) => marked.test(text));
  const changed = selected.replace(content, (_, prefix: string, text: string) =>
    isApplied
      ? prefix + text.slice(marker.length, -marker.length)
      : prefix + marker + text + marker,
  );
  replaceRange(field, [field.selectionStart, field.selectionEnd], ['', changed, '']);
}

/** Several lines become a code block. */
export function toggleCode(field: HTMLTextAreaElement): void {
  const { value, selectionStart: start, selectionEnd: end } = field;
  const selected = getSelected(field);
  const [open, close] = [`${FENCE}\n`, `\n${FENCE}`];
  if (value.endsWith(open, start) && value.startsWith(close, end))
    replaceRange(field, [start - open.length, end + close.length], ['', selected, '']);
  else if (selected.trim().includes('\n'))
    replaceRange(field, [start, end], [open, selected, close]);
  else toggleMarker(field, '`');
}

/** Adds the prefix to each selected line, or removes it if they all have it. */
export function toggleLines(field: HTMLTextAreaElement, format: LineFormat): void {
  const { value, selectionStart, selectionEnd } = field;
  const start = value.slice(0, selectionStart).lastIndexOf('\n') + 1;
  // A selection that ends with a line break does not include the next line.
  const end = `${value}\n`.indexOf('\n', Math.max(selectionStart, selectionEnd - 1));
  const lines = value.slice(start, end).split('\n');
  const isApplied = lines.every((line) => LINE_MARKERS[format].test(line));
  const changed = lines
    .map((line, i) => {
      const old = Object.values(LINE_MARKERS).find((marker) => marker.test(line));
      const prefix = { quote: '> ', bullet: '- ', number: `${i + 1}. ` }[format];
      return (isApplied ? '' : prefix) + line.replace(old ?? '', '');
    })
    .join('\n');
  const caret = Math.max(0, changed.length - (end - selectionEnd));
  replaceRange(
    field,
    [start, end],
    selectionStart === selectionEnd
      ? [changed.slice(0, caret), '', changed.slice(caret)]
      : ['', changed, ''],
  );
}

/** Selects the part of the link that the user still has to type. */
export function insertLink(field: HTMLTextAreaElement, label: string): void {
  const selected = getSelected(field);
  const text = selected.trim();
  const start = field.selectionStart + selected.indexOf(text);
  replaceRange(
    field,
    [start, start + text.length],
    /^(?:https?:\/\/\S+)?$/.test(text)
      ? ['[', label, `](${text || 'https://'})`]
      : [`[${text}](`, 'https://', ')'],
  );
}

/** An `@` that follows a word would be part of an email address. */
export function startMention(field: HTMLTextAreaElement): void {
  const { value, selectionEnd: end } = field;
  replaceRange(field, [end, end], [/\S/.test(value.charAt(end - 1)) ? ' @' : '@', '', '']);
}

function getSelected({ value, selectionStart, selectionEnd }: HTMLTextAreaElement): string {
  return value.slice(selectionStart, selectionEnd);
}
