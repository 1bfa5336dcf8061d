/** Writes a table in GitHub's syntax, so that clients parse every cell back into its row and column. */
import type { FormattedText, TextWriter } from '../portable/markup/text-writer.ts';

const EMPTY: FormattedText = { body: '', entities: [] };
const LINE_TYPES = /^(?:quote|bullet|number)$/;

/** The first row is the header. `align` has `center` or `right` for the columns that are not left-aligned. */
export function writeTable(
  out: TextWriter,
  rows: readonly (readonly FormattedText[])[],
  align: readonly string[],
): void {
  const length = rows.reduce((widest, row) => Math.max(widest, row.length), 0);
  if (length === 0) return;
  const header = Array.from({ length }, (_, i) => rows[0]?.[i] ?? EMPTY);
  const rule = header.map((_, i) => ({
    ...EMPTY,
    body: align[i] === 'center' ? ':---:' : align[i] === 'right' ? '---:' : '---',
  }));
  for (const row of [header, rule, ...rows.slice(1)]) {
    out.separate();
    // The outer pipes keep an empty first or last cell.
    for (const cell of row) {
      out.write('| ');
      out.append(escapeCell(cell));
      out.write(' ');
    }
    out.write('|');
  }
  // Without a blank line, a following line that has a pipe would become a row.
  out.separate('\n\n');
}

/** A cell is one line, so it can have only inline formats. */
function escapeCell({ body, entities }: FormattedText): FormattedText {
  let pipes = 0;
  const moved = Array.from({ length: body.length + 1 }, (_, at) => {
    if (body[at - 1] === '|') pipes++;
    return at + pipes;
  });
  return {
    body: body.replaceAll('\n', ' ').replaceAll('|', '\\|'),
    entities: entities
      .filter(({ type }) => !LINE_TYPES.test(type))
      .map((entity) => {
        const offset = moved[entity.offset] ?? 0;
        const length = (moved[entity.offset + entity.length] ?? 0) - offset;
        return { ...(entity.type === 'pre' ? { type: 'code' } : entity), offset, length };
      }),
  };
}
