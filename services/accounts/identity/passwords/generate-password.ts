/** Generates passwords for an operator to hand out. */
import { randomInt } from 'node:crypto';

/** Excludes letters and digits that are easily confused when read aloud. */
const LETTERS = 'abcdefghjkmnpqrstuvwxyz23456789';
const GROUPS = 4;
const GROUP_LETTERS = 4;

/** Returns a password that has 79 bits of entropy and is easy to read out over the phone. */
export function generatePassword(): string {
  const letter = (): string => LETTERS.charAt(randomInt(LETTERS.length));
  const group = (): string => Array.from({ length: GROUP_LETTERS }, letter).join('');
  return Array.from({ length: GROUPS }, group).join('-');
}
