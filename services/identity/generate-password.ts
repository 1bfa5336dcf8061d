/** Generates passwords for an operator to hand out. */
import { randomInt } from 'node:crypto';

/** Excludes letters and digits that are easily confused when read out. */
const LETTERS = 'abcdefghjkmnpqrstuvwxyz23456789';
const GROUPS = 4;
const GROUP_LETTERS = 4;

/** Returns a password with 79 random bits that can be read out over the phone. */
export function generatePassword(): string {
  const letter = (): string => LETTERS.charAt(randomInt(LETTERS.length));
  const group = (): string => Array.from({ length: GROUP_LETTERS }, letter).join('');
  return Array.from({ length: GROUPS }, group).join('-');
}
