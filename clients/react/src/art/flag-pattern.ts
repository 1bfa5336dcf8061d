/**
 * Derives a signal flag from an ID. The last two bytes select the pattern (mod 12) and the hue (mod 8), so that the two
 * vary independently.
 */
import { ID_ALPHABET } from '@parley/sdk/portable/id-format';

export const PATTERNS = [
  'border',
  'halves-vertical',
  'halves-horizontal',
  'quarters',
  'diagonal',
  'cross',
  'saltire',
  'stripes-vertical',
  'stripes-horizontal',
  'disc',
  'lozenge',
  'chevron',
] as const;

export type Pattern = (typeof PATTERNS)[number];
export const HUES = 8;

interface Flag {
  readonly pattern: Pattern;
  /** The index of the hue token, from 0 to 7. */
  readonly hue: number;
}

export function deriveFlag(id: string): Flag {
  const { second, last } = getLastBytes(id);
  return { pattern: PATTERNS[second % PATTERNS.length] ?? 'border', hue: last % HUES };
}

/** Returns the last 16 bits of a 128-bit ID. They come from the last four base32 characters, which encode 20 bits. */
function getLastBytes(id: string): { second: number; last: number } {
  let bits = 0;
  for (const char of id.slice(-4)) bits = (bits << 5) | Math.max(0, ID_ALPHABET.indexOf(char));
  return { second: (bits >>> 8) & 255, last: bits & 255 };
}
