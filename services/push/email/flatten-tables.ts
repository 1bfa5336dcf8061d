/** Rewrites the tables that clients render (GitHub's syntax) for an excerpt on one line. */
interface Span {
  readonly type: string;
  readonly offset: number;
  readonly length: number;
}

const LITERAL_TYPES = new Set(['pre', 'code', 'link', 'mention']);

/** Returns the body with each table as `Name · State; api · up`. */
export function flattenTables(body: string, entities: readonly Span[] = []): string {
  const literals = new Uint8Array(body.length);
  for (const { type, offset, length } of entities)
    if (LITERAL_TYPES.has(type)) literals.fill(1, offset, offset + length);
  const lines = Array.from(body.matchAll(/(?<=^|\n)[^\n]*/g), ({ 0: text, index }) => ({
    text,
    cells: splitCells(text, (at) => literals[index + at] === 1),
  }));
  const result: string[] = [];
  for (let i = 0; i < lines.length; ) {
    const [header, rule] = [lines[i]?.cells, lines[i + 1]?.cells];
    if (header && header.length === rule?.length && rule.every((cell) => /^:?-+:?$/.test(cell))) {
      const rows = [header];
      for (i += 2; lines[i]?.cells !== undefined; i++) rows.push(lines[i]?.cells ?? []);
      result.push(rows.map((row) => row.map((cell) => cell || '–').join(' · ')).join('; '));
    } else result.push(lines[i++]?.text ?? '');
  }
  return result.join('\n');
}

/** Returns undefined if the line is not a row. */
function splitCells(line: string, isLiteral: (at: number) => boolean): string[] | undefined {
  const pipes = Array.from(line.matchAll(/(?<!\\)\|/g), ({ index }) => index).filter(
    (at) => !isLiteral(at),
  );
  const cells = [-1, ...pipes].map((at, i) =>
    line
      .slice(at + 1, pipes[i])
      .trim()
      .replaceAll('\\|', '|'),
  );
  if (cells[0] === '') cells.shift();
  if (cells.at(-1) === '') cells.pop();
  return pipes.length > 0 && cells.length > 0 ? cells : undefined;
}
