/** Validation rules for names, passwords and other text. Errors name the field but do not include its value. */
import { ParleyError, fieldError } from '../../../core/errors.ts';
import {
  USERNAME_PATTERN,
  PROFILE_TEXT_MAX,
  REPORT_TEXT_MAX,
  PICTURE_URL_MAX,
  PASSWORD_MIN,
  PASSWORD_MAX,
  PICTURE_URL_PATTERN,
} from '../../../core/rules/field-limits.ts';
import { foldText } from '../../../core/portable/search/name-search.ts';
import {
  isBlank,
  toSingleLine,
  normalizeLineEnds,
  countCodePoints,
} from '../../../core/portable/text/text-cleanup.ts';
import { normalizeUnicode } from '../../../core/portable/text/normalize-unicode.ts';

const LONE_SURROGATE = /\p{Surrogate}/u;
/** U+0000 and the other C0 controls except tab and newline. DEL and C1 are treated as ordinary text. */
// oxlint-disable-next-line no-control-regex -- the pattern matches these characters on purpose
const CONTROL = /[\u0000-\u0008\u000b-\u001f]/;

export function checkUsername(username: unknown): string {
  if (typeof username !== 'string' || !USERNAME_PATTERN.test(username))
    throw badTextError('username', 'a username must have 3 to 50 characters from a-z 0-9 . _ -');
  return username;
}

/**
 * Returns the password in the form that is hashed. It must have 8 to 128 code points, and any character is allowed
 * because it is never displayed. It is normalized to NFC because keyboards encode letters differently: one produces `ü`
 * as a single code point, another as `u` plus a combining diaeresis.
 */
export function checkPassword(password: unknown, field = 'password'): string {
  if (typeof password !== 'string' || LONE_SURROGATE.test(password)) throw weakPasswordError(field);
  const composed = normalizeUnicode(password, 'NFC');
  const count = countCodePoints(composed);
  if (count < PASSWORD_MIN || count > PASSWORD_MAX) throw weakPasswordError(field);
  return composed;
}

/**
 * Returns the forms of an entered password to try, in order: NFC, which is used for new hashes, followed by the
 * password as typed and NFD, either of which older hashes may have used. Most passwords have only one form.
 */
export function getPasswordForms(password: string): readonly string[] {
  return [
    ...new Set([normalizeUnicode(password, 'NFC'), password, normalizeUnicode(password, 'NFD')]),
  ];
}

/**
 * Returns the name as it will be stored: as typed but collapsed to a single line, or '' if it does not contain any
 * visible characters.
 */
export function checkName(text: unknown, field: string): string {
  return checkText(text, field, toSingleLine);
}

/** Returns the status text as it will be stored. It may span multiple lines. */
export function checkStatusText(text: unknown, field: string): string {
  return checkText(text, field, normalizeLineEnds);
}

/**
 * Validates a user's message to the server's operators. It may span multiple lines and must contain at least one
 * visible character.
 */
export function checkFreeText(text: unknown, field: string): string {
  const words = checkText(text, field, normalizeLineEnds, REPORT_TEXT_MAX);
  if (words === '') throw badTextError(field, `${field} is empty`);
  return words;
}

function checkText(
  text: unknown,
  field: string,
  kept: (text: string) => string,
  codePointsMax: number = PROFILE_TEXT_MAX,
): string {
  if (typeof text !== 'string') throw badTextError(field, `${field} must be text`);
  const written = kept(text);
  if (LONE_SURROGATE.test(written) || CONTROL.test(written))
    throw badTextError(field, `${field} has a lone surrogate or a control character`);
  if (countCodePoints(written) > codePointsMax)
    throw badTextError(field, `${field} has more than ${codePointsMax} characters`);
  return isBlank(written) ? '' : written;
}

/** Accepts an http(s) URL, a path on this server, or '' for none. */
export function checkUrl(text: unknown, field: string): string {
  const isUrl =
    typeof text === 'string' &&
    text.length <= PICTURE_URL_MAX &&
    PICTURE_URL_PATTERN.test(text) &&
    !CONTROL.test(text);
  if (!isUrl) throw fieldError(field, `${field} is not an http or https URL`);
  return text;
}

/** Folds search text the same way that names are folded for operator searches. */
export function foldName(text: string): string {
  return foldText(text).trim();
}

function badTextError(field: string, message: string): ParleyError {
  return new ParleyError('BAD_TEXT', message, { field });
}

function weakPasswordError(field: string): ParleyError {
  return new ParleyError(
    'WEAK_PASSWORD',
    `a password must have ${PASSWORD_MIN} to ${PASSWORD_MAX} characters`,
    { field, rule: 'length' },
  );
}
