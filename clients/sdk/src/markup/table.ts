/** Recognizes GitHub's table syntax in a message's body. Clients that do not render tables show the same lines as text. */
import type { EntityIndex, Span } from './entity-index.ts';

export type Alignment = 'start' | 'center' | 'end';

export interface Table {
  /** The cells, starting with the header row. */
  readonly rows: readonly (readonly Span[])[];
  readonly align: readonly Alignment[];
}

/** A wider table stays text, and so do the rows past the limit. */
const COLUMNS_MAX = 20;
const ROWS_MAX = 200;

/** Returns the table whose header is line `at`. */
export function findTable(
  text: EntityIndex,
  lines: readonly Span[],
  at: number,
): Table | undefined {
  const read = ({ from, to }: Span): string => text.body.slice(from, to);
  const [header, rule] = [lines[at], lines[at + 1]];
  if (!header || !rule || !/^[-:| \t]+$/.test(read(rule)) || !read(rule).includes('|'))
    return undefined;
  const rules = splitCells(text, rule, COLUMNS_MAX).map(read);
  const head = splitCells(text, header, COLUMNS_MAX + 1);
  if (head.length !== rules.length || !rules.every((each) => /^:?-+:?$/.test(each)))
    return undefined;
  const rows = [head];
  for (const line of lines.slice(at + 2, at + 2 + ROWS_MAX)) {
    if (!read(line).includes('|')) break;
    rows.push(splitCells(text, line, head.length));
  }
  const align = rules.map((each) =>
    each.endsWith(':') ? (each.startsWith(':') ? 'center' : 'end') : 'start',
  );
  return { rows, align };
}

/** Any cells past `max` stay in the last cell, so that no text is lost. */
function splitCells(text: EntityIndex, line: Span, max: number): Span[] {
  const { body } = text;
  const trim = (from: number, to: number): Span => {
    const cell = body.slice(from, to).trimStart();
    return { from: to - cell.length, to: to - cell.length + cell.trimEnd().length };
  };
  const isSeparator = (at: number): boolean =>
    body[at] === '|' &&
    body[at - 1] !== '\\' &&
    !(text.find('code', at) ?? text.find('link', at) ?? text.find('mention', at));
  let { from, to } = trim(line.from, line.to);
  if (from < to && isSeparator(from)) from++;
  if (from < to && isSeparator(to - 1)) to--;
  const cells: Span[] = [];
  for (let at = from; at < to && cells.length < max - 1; at++) {
    if (!isSeparator(at)) continue;
    cells.push(trim(from, at));
    from = at + 1;
  }
  return [...cells, trim(from, to)];
}
