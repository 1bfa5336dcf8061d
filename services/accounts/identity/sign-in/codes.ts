/** Six-digit verification codes that the user receives in one place and enters in another. */
import { randomInt, timingSafeEqual } from 'node:crypto';
import { ParleyError } from '../../../../core/errors.ts';
import { normalizeCode } from '../../../../core/portable/text/typed-input.ts';

const DIGITS = 6;

export function generateCode(): string {
  return String(randomInt(10 ** DIGITS)).padStart(DIGITS, '0');
}

/**
 * Accepts a typed or pasted code, even if it contains spaces or is split into two halves. Throws CODE_WRONG if the code
 * does not match.
 */
export function verifyCode(given: string, code: string): void {
  const typed = Buffer.from(normalizeCode(given));
  const wanted = Buffer.from(code);
  if (typed.length !== wanted.length || !timingSafeEqual(typed, wanted)) throw wrongCodeError();
}

export function wrongCodeError(): ParleyError {
  return new ParleyError('CODE_WRONG', 'this code is incorrect or has already been used', {
    field: 'code',
  });
}
