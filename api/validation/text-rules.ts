/**
 * Validation rules for text: it must be well-formed UTF-16 with no control characters except newline and tab, and
 * lengths are measured in code points. Line endings have already been normalized (core/portable/text/text-cleanup.ts).
 */
import { ParleyError } from '../../core/errors.ts';
import { isBlank, normalizeLineEnds, toSingleLine } from '../../core/portable/text/text-cleanup.ts';
import { BODY_CODE_POINTS_MAX, NAME_CODE_POINTS_MAX } from './limits.ts';

// Matches all surrogates and all control characters except tab and newline. If the text does not match, the remaining
// checks can be skipped.
// oxlint-disable-next-line no-control-regex
const SUSPECT = /[\u0000-\u0008\u000b-\u001f\ud800-\udfff]/;

interface TextRule {
  readonly field: string;
  readonly max: number;
  readonly mayBeEmpty?: boolean;
}

/** Throws BAD_TEXT with the field name if the text is invalid. Text with only invisible characters counts as empty. */
export function checkText(text: string, rule: TextRule): void {
  if (rule.mayBeEmpty !== true && isBlank(text)) throw badText(rule.field, 'must not be empty');
  const points = SUSPECT.test(text) ? countCodePoints(text, rule.field) : text.length;
  if (points > rule.max) throw badText(rule.field, `is longer than ${rule.max} code points`);
}

/** Normalizes a name for storage. The result is a single line with at least one visible character. */
export function normalizeName(text: string, field: string): string {
  const name = toSingleLine(text);
  checkText(name, { field, max: NAME_CODE_POINTS_MAX });
  return name;
}

/** Returns a `markdown` field with normalized line endings. */
export function checkMarkdown(markdown: string): string {
  // A code point or a line ending takes at most two code units.
  if (markdown.length > 2 * BODY_CODE_POINTS_MAX)
    throw badText('markdown', `is longer than ${BODY_CODE_POINTS_MAX} code points`);
  const text = normalizeLineEnds(markdown);
  checkText(text, { field: 'markdown', max: BODY_CODE_POINTS_MAX, mayBeEmpty: true });
  return text;
}

/** Returns true if cutting the text at `offset` (in UTF-16 code units) would split a surrogate pair. */
export function splitsSurrogatePair(text: string, offset: number): boolean {
  if (offset <= 0 || offset >= text.length) return false;
  return isHighSurrogate(text.charCodeAt(offset - 1)) && isLowSurrogate(text.charCodeAt(offset));
}

function countCodePoints(text: string, field: string): number {
  let count = 0;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit < 32 && unit !== 10 && unit !== 9)
      throw badCharacter(field, unit, 'a control character other than newline and tab');
    if (isLowSurrogate(unit)) throw badCharacter(field, unit, 'a lone surrogate');
    if (isHighSurrogate(unit)) {
      if (!isLowSurrogate(text.charCodeAt(i + 1)))
        throw badCharacter(field, unit, 'a lone surrogate');
      i++;
    }
    count++;
  }
  return count;
}

const isHighSurrogate = (unit: number): boolean => unit >= 0xd800 && unit <= 0xdbff;
const isLowSurrogate = (unit: number): boolean => unit >= 0xdc00 && unit <= 0xdfff;

function badText(field: string, what: string): ParleyError {
  return new ParleyError('BAD_TEXT', `${field} ${what}`, { field });
}

/** Include the code point in the error, because the character itself is invisible. */
function badCharacter(field: string, unit: number, what: string): ParleyError {
  const character = `U+${unit.toString(16).toUpperCase().padStart(4, '0')}`;
  return new ParleyError('BAD_TEXT', `${field} contains ${what}: ${character}`, {
    field,
    character,
  });
}
