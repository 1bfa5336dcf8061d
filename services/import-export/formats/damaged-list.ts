/**
 * Salvages a JSON array that was truncated or edited by hand. Each entry that starts on its own line, at the same
 * indentation as the first, is parsed separately, so that one damaged entry does not cause the other messages to be
 * lost.
 */
import { tryParseJson } from '../../../core/bytes.ts';
export interface ListEntry {
  /** 1-based. */
  readonly line: number;
  /** Undefined if this entry is damaged. */
  readonly value: unknown;
}

const FIRST = /^\s*\[\s*\n([ \t]*)\{/;

/** Returns an empty list if the array is on a single line. */
export function salvageEntries(text: string): readonly ListEntry[] {
  const found = FIRST.exec(text);
  if (found === null) return [];
  const start = `\n${found[1]}{`;
  const parts: ListEntry[] = [];
  let line = 1 + countNewlines(text.slice(0, found[0].length));
  for (let at = found[0].length - 1; at < text.length;) {
    const next = text.indexOf(start, at);
    const end = next < 0 ? text.length : next;
    const entry = text.slice(at, end);
    parts.push({ line, value: parseEntry(entry) });
    line += countNewlines(entry) + 1;
    at = next < 0 ? end : next + start.length - 1;
  }
  return parts;
}

function parseEntry(entry: string): unknown {
  return tryParseJson(entry.slice(0, entry.lastIndexOf('}') + 1));
}

function countNewlines(text: string): number {
  return text.split('\n').length - 1;
}
