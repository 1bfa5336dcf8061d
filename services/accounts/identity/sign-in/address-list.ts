/** Parses address lists as people paste them from a mail program, a spreadsheet or a document. */
import { fieldError } from '../../../../core/errors.ts';
import { normalizeTyped } from '../../../../core/portable/text/typed-input.ts';
import { truncateLine } from '../../../../core/truncate-line.ts';
import { isEmail, normalizeEmail } from './email.ts';

const TEXT_MAX = 20_000;
/** A quoted display name can contain separators, and even another address. */
const QUOTED_NAME = /"(?:[^"\\\n]|\\.){0,200}"( *<)?/g;
const BRACKETED_ADDRESS = /[([【] *([^\s()[\]【】<>@]{1,71}@[^\s()[\]【】<>]{1,254}) *[)\]】]/g;
const COMMENT = /\([^()@\n]*\)/g;
/** A bullet, a number, or a label such as `Cc:` or `Кому:`. */
const LIST_MARKER = /^ *(?:[-*•–] |[•・]|\p{Nd}+[.)] |(?!mailto:)[\p{L}\p{M} \u00a0]{1,30}:)/gimu;
/** The quotes around an address, and the period that ends a sentence. */
const SURROUNDINGS = /^["'“”„‘’«»「『](.*)["'“”‘’«»」』][.。।]?$|^(.*)[.。।]$/;
const ADDRESS_HEADER = /^(?:e-?)?mail(?:[ _-]?ad{1,2}resse?)?s?:?(?: ?[[(][\w ]*[\])])?$/i;
/** The same heading in the other supported languages. It matters only if several columns have addresses. */
const TRANSLATED_HEADER =
  /^(?:correo(?: electr[oó]nico)?|courriel|adresse de messagerie|(?:adresse|endere[cç]o de) e-?mail|(?:электронная |эл\. ?)?почта|ई-?मेल(?: पता)?|电子邮件|(?:电子)?邮箱|(?:e|電子)?メール ?(?:アドレス)?|البريد(?: ال[اإ]لكتروني)?)$/i;
/** A longer heading, such as `Work email`. A dot suggests a mistyped address, and a separator suggests a whole row. */
const MAIL_HEADER = /^(?=[^.\t;,|]{0,60}$).*(?:e-?|\b|_)mail/i;
/** A word that ends like a domain, as in `bob.example.org`. */
const MISTYPED_ADDRESS = /[a-z\d]\.[a-z]{2,}$/i;
/** Signs of an address that is mistyped or missing, as in `bob(at)example`, `n/a` or `-`. A heading has none of them. */
const BAD_ADDRESS = /[a-z\d]\.[a-z]{2}|\bat\b|^n\/a$|^\P{L}*$/iu;
/** A name in a chat or a social network, such as `@ana`. */
const HANDLE = /(?<![^\s,;|("/])@[\w.@-]*/g;
/** Google Contacts joins the addresses of one contact. */
const MORE_ADDRESSES = / ::: .*/;
const VCARD = /^BEGIN:VCARD$(?:(?!^BEGIN:VCARD)[^])*?^END:VCARD/gim;

type Row = readonly string[];

interface Table {
  /** The rows before the first address: titles, and then the heading. */
  readonly head: readonly Row[];
  readonly body: readonly Row[];
  /** The columns that have an address. */
  readonly columns: readonly number[];
}

type HeadingRule = (heading: string, hasAddresses: boolean) => boolean;
/** An exact heading wins even without addresses, so that a typo does not invite the `Manager email` column instead. */
const HEADING_RULES: readonly HeadingRule[] = [
  (heading, hasAddresses) => hasAddresses && isAddressHeading(heading),
  isAddressHeading,
  (heading, hasAddresses) => hasAddresses && MAIL_HEADER.test(heading),
];

/** Returns each address once. Throws an error that names the first entry that is neither an address nor its name. */
export function parseAddressList(pasted: string): readonly string[] {
  if (pasted.length > TEXT_MAX)
    throw fieldError('emails', `the list has more than ${TEXT_MAX} characters: split it`);
  const text = normalizeTyped(pasted)
    .replace(/[،、]/g, ',')
    .replaceAll('؛', ';')
    .replaceAll(VCARD, readCard);
  const isPlainList = (): boolean => listEntries(text).every(isAddress);
  const column = readNamedColumn(text) ?? (isPlainList() ? undefined : readOnlyColumn(text));
  const addresses = new Map<string, string>();
  for (const entry of listEntries(column ?? text)) {
    if (!isAddress(entry))
      throw fieldError(
        'email',
        `invalid email address "${truncateLine(entry, 80)}": correct or remove it`,
      );
    const address = unwrapAddress(entry);
    if (!addresses.has(normalizeEmail(address))) addresses.set(normalizeEmail(address), address);
  }
  return [...addresses.values()];
}

/** Returns a vCard's preferred address, or its first. */
function readCard(folded: string): string {
  const card = folded.replace(/\r?\n[ \t]/g, '');
  const emails = [...card.matchAll(/^(?:[\w-]+\.)?EMAIL(;[^:\n]*)?:(.+)/gim)];
  const address = (emails.find(([, types = '']) => /pref/i.test(types)) ?? emails[0])?.[2];
  if (address !== undefined) return address;
  const name = truncateLine(/^FN\b[^:\n]*:(.*)/im.exec(card)?.[1] ?? '', 80);
  throw fieldError('emails', `the vCard "${name}" has no address: add one, or remove the vCard`);
}

function isAddress(entry: string): boolean {
  return isEmail(unwrapAddress(entry));
}

function unwrapAddress(entry: string): string {
  return entry.replace(SURROUNDINGS, '$1$2').replace(/^mailto:/i, '');
}

function isAddressHeading(heading: string): boolean {
  return ADDRESS_HEADER.test(heading) || TRANSLATED_HEADER.test(heading);
}

/** Returns the cells below a heading such as `Email`, if such a heading precedes the first address. */
function readNamedColumn(text: string): string | undefined {
  const tables = parseTables(text);
  for (const matches of HEADING_RULES)
    for (const { head, body, columns } of tables)
      for (const [i, cells] of head.entries()) {
        const column = cells.findIndex((cell, at) => matches(cell, columns.includes(at)));
        if (column < 0) continue;
        const rows = [...head.slice(i + 1), ...body];
        // An empty `Work email` must not be replaced by a `Manager email` after it.
        if (!isAddressHeading(cells[column] ?? ''))
          checkColumns(cells.slice(0, column), rows, (name) => /mail$/i.test(name));
        return readColumn(rows, column);
      }
  return undefined;
}

/** Returns the cells of the only column that has addresses, whatever its heading is, or undefined if the text is no such table. */
function readOnlyColumn(text: string): string | undefined {
  // The right separator leaves the least other text in the cells with addresses.
  const measure = ({ body }: Table): number => body.flat().filter(hasAddress).join('').length;
  const tables = parseTables(removeQuotedNames(text));
  const [table] = tables.toSorted((a, b) => measure(a) - measure(b));
  const [column, ...others] = table?.columns ?? [];
  if (table === undefined || column === undefined) return undefined;
  const { head, body, columns } = table;
  // A title fills one cell, and a heading fills several unless the table has only one column.
  const cellsMin = Math.min(2, body[0]?.filter(Boolean).length ?? 0);
  const first = head.findIndex((row) => row[column] && row.filter(Boolean).length >= cellsMin);
  const headingAt = isHeading(head[first] ?? [], column, body) ? first : -1;
  const heading = head[headingAt];
  if (others.length > 0) {
    if (columns.some((at) => !heading?.[at])) return undefined;
    const names = truncateLine(columns.map((at) => `"${heading?.[at]}"`).join(', '), 120);
    throw fieldError(
      'emails',
      `several columns have addresses (${names}): paste only one of them, or rename its heading to "Email"`,
    );
  }
  const rows = [...head.slice(headingAt + 1), ...body];
  checkColumns(heading ?? [], rows, Boolean);
  // In a list that is no regular table, another cell can be a mistyped address.
  const widths = new Set([heading ?? rows[1] ?? [], ...rows].map((row) => row.length));
  const isMistyped = (cell: string): boolean => !hasAddress(cell) && MISTYPED_ADDRESS.test(cell);
  return widths.size > 1 && rows.flat().some(isMistyped) ? undefined : readColumn(rows, column);
}

/** Distinguishes an unknown heading from a first row whose address is mistyped or missing. */
function isHeading(row: Row, column: number, body: readonly Row[]): boolean {
  // Above `Ana <ana@example.org>`, a line of words is probably a name.
  if (row.length === 1 && body.some(([cell]) => cell?.includes('<'))) return false;
  return !BAD_ADDRESS.test(row[column] ?? '') && !row.some((cell) => /@|^\p{Nd}+$/u.test(cell));
}

/** If the column that was meant is empty or mistyped, the addresses in another column are probably other people's. */
function checkColumns(
  heading: Row,
  rows: readonly Row[],
  isCandidate: (name: string) => boolean,
): void {
  const isMissing = (name: string, cell = ''): boolean =>
    cell === '' || (MAIL_HEADER.test(name) && !hasAddress(cell) && MISTYPED_ADDRESS.test(cell));
  const missing = heading.find(
    (name, at) => isCandidate(name) && rows.every((row) => isMissing(name, row[at])),
  );
  if (missing !== undefined)
    throw fieldError(
      'emails',
      `the column "${truncateLine(missing, 80)}" has no valid address: correct it, or give the column to invite the heading "Email"`,
    );
}

/** A line that lacks the table's columns stays whole, so that it is either read or named as malformed. */
function readColumn(rows: readonly Row[], column: number): string {
  const missing = rows.filter((row) => row.length > (column || 1) && !hasAddress(row[column]));
  if (missing[0] !== undefined) {
    const name = truncateLine(missing[0].filter(Boolean).join(' '), 80);
    const count = missing.length > 1 ? ` (${missing.length} rows have none)` : '';
    throw fieldError(
      'emails',
      `the row "${name}" has no address in the address column${count}: add one, or remove the row`,
    );
  }
  return rows.map((row) => row[column]?.replace(MORE_ADDRESSES, '') ?? row.join(' ')).join('\n');
}

function hasAddress(cell = ''): boolean {
  return hasAtSign(cell.replace(HANDLE, ''));
}

/** Outside a table, `@ana` may be the rest of a mistyped address. */
function hasAtSign(text: string): boolean {
  return text.includes('@');
}

/** Reads the text once with each separator. Omits empty rows, and rules such as `|---|---|`. */
function parseTables(text: string): readonly Table[] {
  return ['\t', ';', ',', '|'].map((separator) => {
    const rows = splitRows(text, separator).filter((row) => /[^\s|:+=,;-]/.test(row.join('')));
    const first = rows.findIndex((row) => row.some(hasAddress));
    const start = first < 0 ? rows.length : first;
    const columns = rows.flatMap((row) => row.flatMap((cell, i) => (hasAddress(cell) ? [i] : [])));
    return { head: rows.slice(0, start), body: rows.slice(start), columns: [...new Set(columns)] };
  });
}

function splitRows(text: string, separator: string): readonly Row[] {
  const pattern = new RegExp(
    `(?: *"((?:[^"]|""){0,500})" *|([^${separator}\\r\\n]*))([${separator}\\r\\n]|$)`,
    'g',
  );
  const rows: string[][] = [[]];
  for (const [, quoted, plain = '', end] of text.matchAll(pattern)) {
    rows.at(-1)?.push((quoted ?? plain).trim());
    if (end !== separator) rows.push([]);
  }
  return rows;
}

function removeQuotedNames(text: string): string {
  return text.replaceAll(QUOTED_NAME, (quoted, bracket?: string) => bracket ?? quoted);
}

/** Returns the words that must be addresses. */
function listEntries(text: string): readonly string[] {
  return removeQuotedNames(text.replaceAll(LIST_MARKER, ''))
    .replaceAll(BRACKETED_ADDRESS, '<$1>')
    .replaceAll(COMMENT, ' ')
    .split(/[\r\n;]/)
    .flatMap(splitCells)
    .flatMap(listCellEntries);
}

/** Ignores the other columns of a spreadsheet row that has an address, and the name in `Ana – ana@example.org`. */
function splitCells(line: string): readonly string[] {
  return hasAtSign(line) ? line.split(/\t| [-–—] /).filter(hasAtSign) : [line];
}

function listCellEntries(cell: string): readonly string[] {
  // The parts alternate between plain text and the content of angle brackets.
  return cell.split(/<([^<>]*)>/).flatMap((part, i, parts) => {
    if (i % 2 === 1) return [part.trim()];
    const words = part.split(/[\s,]+/).filter((word) => !/^[.。।]?$/.test(word));
    if (i === parts.length - 1) return words;
    // The words directly before a bracket are a name, as in `Lind, Bob <bob@example.org>`.
    return words.slice(0, words.findLastIndex(hasAtSign) + 1);
  });
}
