/**
 * Rejects passwords that attackers try first (NIST SP 800-63B §5.1.1.2): leaked passwords, repeated or sequential
 * characters, and context-specific words. The list comes from zxcvbn-ts, which ranks the most common passwords in
 * public leaks. The rules apply only when a password is set, never at sign-in.
 */
import { readFileSync } from 'node:fs';
import { ParleyError } from '../../../../core/errors.ts';
import { PASSWORD_MIN } from '../../../../core/rules/field-limits.ts';
import { countCodePoints } from '../../../../core/portable/text/text-cleanup.ts';

interface PasswordContext {
  /** The request field to report in the error. */
  readonly field?: string;
  readonly username?: string;
}

const LIST_FILE = '@zxcvbn-ts/language-common/src/passwords.json';
const PRODUCT_NAME = 'parley';
/** Adding this many characters, such as `2026!`, does not make a guessable word safe. */
const DECORATION_MAX = 5;
const KEYBOARD_ROWS = '1234567890 qwertyuiop asdfghjkl zxcvbnm qwertzuiop yxcvbnm azertyuiop';

/** Loaded on first use. A single newline-separated string takes 400 kB, far less than a Set would. */
let list: string | undefined;

/** Throws WEAK_PASSWORD with `rule: common`. The comparison ignores case. */
export function rejectCommonPassword(
  password: string,
  { field = 'password', username = PRODUCT_NAME }: PasswordContext,
): void {
  const text = password.toLowerCase();
  const rest = text.replaceAll(username, '').replaceAll(PRODUCT_NAME, '');
  const isContextWord = countCodePoints(rest) <= DECORATION_MAX || isGuessable(rest);
  if (!isGuessable(text) && !isContextWord) return;
  throw new ParleyError(
    'WEAK_PASSWORD',
    'this password is easy to guess, because it is common, a simple pattern or based on the username: choose another, such as several unrelated words',
    { field, rule: 'common' },
  );
}

function isGuessable(text: string): boolean {
  const unit = /^(.+?)\1+$/su.exec(text)?.[1];
  if (unit !== undefined) return countCodePoints(unit) < PASSWORD_MIN || isGuessable(unit);
  return isListed(text) || countRuns(text) <= 2;
}

/** Also matches a listed password that is followed by a few digits or symbols. */
function isListed(text: string): boolean {
  list ??= loadList();
  if (text.includes('\n')) return false;
  const suffix = /\P{L}*$/u.exec(text)?.[0] ?? '';
  for (let cut = 0; cut <= Math.min(suffix.length, DECORATION_MAX); cut++)
    if (list.includes(`\n${text.slice(0, text.length - cut)}\n`)) return true;
  return false;
}

/**
 * A run is a series of characters in which each character either repeats the previous one or is next to it in the
 * alphabet or on a keyboard.
 */
function countRuns(text: string): number {
  const characters = Array.from(text);
  return characters.filter((each, i) => !areNeighbors(characters[i - 1], each)).length;
}

function areNeighbors(previous: string | undefined, next: string): boolean {
  if (previous === undefined) return false;
  if (Math.abs((previous.codePointAt(0) ?? 0) - (next.codePointAt(0) ?? 0)) <= 1) return true;
  const pairs = [previous + next, next + previous];
  return KEYBOARD_ROWS.split(' ').some((row) => pairs.some((pair) => row.includes(pair)));
}

function loadList(): string {
  const text = readFileSync(new URL(import.meta.resolve(LIST_FILE)), 'utf8');
  return `\n${(JSON.parse(text) as readonly string[]).join('\n')}\n`;
}
