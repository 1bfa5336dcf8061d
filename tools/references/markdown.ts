/** Markdown helpers for the generated reference pages. */

/** Joins the non-empty blocks into a page, with a comment at the top that says where it was generated from. */
export function renderPage(source: string, blocks: readonly string[]): string {
  const header = `<!-- Generated from ${source} by \`npm run generate\`; do not edit. -->`;
  return `${header}\n${blocks.filter((block) => block !== '').join('\n\n')}\n`;
}

/** Omits empty columns. Returns an empty string if there are no rows. */
export function renderTable(
  heads: readonly string[],
  rows: readonly (readonly string[])[],
): string {
  if (rows.length === 0) return '';
  return [heads, heads.map(() => '---'), ...rows]
    .map((cells) => cells.filter((_, column) => rows.some((row) => row[column] !== '')))
    .map((cells) => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`)
    .join('\n');
}

export function code(text: string): string {
  return `\`${text}\``;
}

/** Returns a link to the heading `title` on the same page. */
export function linkToHeading(title: string, label: string = title): string {
  return `[${label}](#${title.toLowerCase().replaceAll('.', '').replaceAll(' ', '-')})`;
}

/** Turns help text into a sentence. Escapes `<name>` and `*` outside code, which Markdown would treat as markup. */
export function toSentence(help: string): string {
  const text = help
    .replaceAll(/\s+/g, ' ')
    .trim()
    .replaceAll(/`[^`]*`|[<*]/g, (match) => (match.length === 1 ? `\\${match}` : match));
  // Do not capitalize the first word if it is followed by a colon, because it is a literal value, as in "chat: all
  // permissions".
  const capitalized = text.replace(/^[a-z](?=[a-z-]*([ ,]|$))/, (letter) => letter.toUpperCase());
  return /(^|[.…])$/.test(capitalized) ? capitalized : `${capitalized}.`;
}
