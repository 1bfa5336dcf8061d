/** Writes CSV that spreadsheets can open directly (RFC 4180). User input is never interpreted as a formula. */

/** Without a byte order mark, Excel reads UTF-8 as the regional code page. */
export const CSV_START = '\ufeff';

/** Matches the prefixes that make a cell a formula. */
const FORMULA = /^[\s]*[=+\-@\t\r]/;

export function csvLine(cells: readonly string[]): string {
  return `${cells.map(cellOf).join(',')}\r\n`;
}

export function cellOf(text: string): string {
  const safe = FORMULA.test(text) ? `'${text}` : text;
  return `"${safe.replaceAll('"', '""')}"`;
}
