/** Writes CSV that spreadsheets can open directly (RFC 4180). User input is never interpreted as a formula. */

/** Without a byte order mark, Excel reads UTF-8 as the regional code page. */
export const CSV_BOM = '\ufeff';

/** Matches the prefixes that make a spreadsheet treat a cell as a formula. */
const FORMULA = /^[\s]*[=+\-@\t\r]/;

export function formatCsvLine(cells: readonly string[]): string {
  return `${cells.map(escapeCell).join(',')}\r\n`;
}

export function escapeCell(text: string): string {
  const safe = FORMULA.test(text) ? `'${text}` : text;
  return `"${safe.replaceAll('"', '""')}"`;
}
