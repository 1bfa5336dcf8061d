/** Single-use recovery codes, which the user writes down in case they lose their second factor. */
import { randomInt } from 'node:crypto';
import { normalizeCode } from '../../../../core/portable/text/typed-input.ts';

const COUNT = 10;
/** Excludes look-alike characters. */
const LETTERS = 'abcdefghjkmnpqrstuvwxyz23456789';
const GROUP = 5;
const GROUPS = 2;

/** Each code has 50 random bits, for example `k7m2p-x9qrs`. */
export function generateRecoveryCodes(): readonly string[] {
  const letter = (): string => LETTERS.charAt(randomInt(LETTERS.length));
  const group = (): string => Array.from({ length: GROUP }, letter).join('');
  const code = (): string => Array.from({ length: GROUPS }, group).join('-');
  return Array.from({ length: COUNT }, code);
}

/** Normalizes a code typed by the user. Returns undefined if the text cannot be a recovery code. */
export function parseRecoveryCode(text: string): string | undefined {
  const letters = normalizeCode(text)
    .toLowerCase()
    .replaceAll(/[^a-z0-9]/g, '');
  if (letters.length !== GROUP * GROUPS) return undefined;
  return `${letters.slice(0, GROUP)}-${letters.slice(GROUP)}`;
}
