/**
 * Divides an answer that is too long for one message. The Python library has a port of this file, and both run against
 * `tests/agents/split-markdown.cases.json`.
 */

/** The server counts code points, so this many UTF-16 units always fit. */
export const MARKDOWN_MAX = 8_000;
/** Leaves room to close a code block. */
const HEAD_MAX = MARKDOWN_MAX - 100;
/** A longer table header is not repeated, so that each message makes progress. */
const HEADER_MAX = 2_000;
/** The indentation and the markers of the quotes and list items that contain a line. */
const PREFIX = /^(?:[ \t>]|[-*+] |[0-9]{1,9}[.)] ){0,24}/;
const FENCE = /^(?:`{3,20}(?=[^`]*$)|~{3,20})/;
const FENCE_LINE_MAX = 100;
const DELIMITER_ROW = /^(?=.*\|)(?=.*-)[-:| \t]+$/;

interface Line {
  readonly from: number;
  /** The prefix with spaces instead of list markers, as it appears on the following lines. */
  readonly indent: string;
  readonly isItem: boolean;
  readonly content: string;
}

/**
 * Splits after a paragraph, line, word or sentence if possible. The second part reopens a code block, or repeats a table's header.
 */
export function splitMarkdown(text: string): readonly [head: string, rest: string] {
  const fitting = text.slice(0, HEAD_MAX).replace(/[\uD800-\uDBFF]$/, '');
  const end =
    ['\n\n', '\n', ' ', '。']
      .map((separator) => fitting.lastIndexOf(separator) + separator.length)
      .find((index) => index > HEAD_MAX / 2) ?? fitting.length;
  const [head, rest] = [text.slice(0, end), text.slice(end)];
  const [next = ''] = rest.split('\n', 1);
  const lines = readLines(head + next);
  const { code, table } = findOpenBlock(lines);
  if (code !== undefined) {
    const { indent, content } = code;
    const opening = `${indent}${content.slice(0, FENCE_LINE_MAX)}\n`;
    return [
      `${head.trimEnd()}\n${indent}${FENCE.exec(content)?.[0]}`,
      opening + (head.endsWith('\n') ? '' : indent) + rest,
    ];
  }
  const header = table
    .map(({ indent, content }) => `${indent}${removePadding(content)}\n`)
    .join('');
  const [first] = table;
  if (first === undefined || header.length > HEADER_MAX) return [head, rest];
  // A header stays with its first row.
  const hasRow = lines.indexOf(first) < lines.length - 3 || !head.endsWith('\n');
  return hasRow ? [head, header + rest] : [text.slice(0, first.from), text.slice(first.from)];
}

function removePadding(row: string): string {
  return row.replace(/ {2,}/g, ' ').replace(/-{4,}/g, '---');
}

function readLines(text: string): Line[] {
  let from = 0;
  return text.split('\n').map((source) => {
    const [prefix = ''] = PREFIX.exec(source) ?? [];
    const indent = prefix.replace(/[^\t>]/g, ' ').slice(0, 40);
    const line = {
      from,
      indent,
      isItem: /[^ \t>]/.test(prefix),
      content: source.slice(prefix.length),
    };
    from += source.length + 1;
    return line;
  });
}

/** Returns the opening fence of the code block, or the first two lines of the table, that continues on the last line. */
function findOpenBlock(lines: readonly Line[]): { code: Line | undefined; table: Line[] } {
  let code: Line | undefined;
  let table: Line[] = [];
  let previous: Line | undefined;
  for (const line of lines) {
    if (code !== undefined && leavesContainer(line, code)) code = undefined;
    const isFence = line !== lines.at(-1) && FENCE.test(line.content);
    if (code !== undefined) {
      if (isFence && closesFence(line, code)) code = undefined;
    } else if (isFence) [code, table] = [line, []];
    else if (!line.content.includes('|')) table = [];
    else if (table.length === 0 && previous?.content.includes('|'))
      table = DELIMITER_ROW.test(line.content) ? [previous, line] : [];
    previous = line;
  }
  return { code, table };
}

/** A code block ends with its quote, or with the list item that it starts. */
function leavesContainer(line: Line, opening: Line): boolean {
  const isOutdented = line.content !== '' && line.indent === '';
  return countQuotes(line) < countQuotes(opening) || (opening.isItem && isOutdented);
}

function closesFence(line: Line, opening: Line): boolean {
  const fence = FENCE.exec(line.content)?.[0] ?? '';
  return (
    !line.isItem &&
    fence === line.content.trimEnd() &&
    fence.startsWith(FENCE.exec(opening.content)?.[0] ?? '') &&
    countQuotes(line) === countQuotes(opening) &&
    line.indent.length < opening.indent.length + 4
  );
}

function countQuotes({ indent }: Line): number {
  return indent.split('>').length - 1;
}
