/** Human-readable codes: link codes for linking a device, and safety numbers for verifying who owns the keys in use. */
import { sha256, sha512 } from '@noble/hashes/sha2.js';
import { normalizeCode } from '../../../../core/portable/text/typed-input.ts';
import { concatBytes } from '../media/bytes.ts';
import type { UserId } from '../protocol/contract.ts';
import { ClientError } from '../protocol/errors.ts';
import { type Bytes, toUnshared, randomBytes } from './suite.ts';

/** Excludes I, L, O and U, which are easily misread. */
const LETTERS = '0123456789ABCDEFGHJKMNPQRSTVWXYZ';
const LETTER_BITS = 5;
const GROUP = 4;
const LINK_BYTES = 10;
const RECOVERY_BYTES = 15;
const SAFETY_ROUNDS = 5_200;
const SAFETY_CHUNKS = 6;
const SAFETY_CHUNK_BYTES = 5;
const SAFETY_MODULUS = 100_000;

/** Returns a 16-character alphanumeric code that is shared only between two of an account's devices. */
export function createLinkCode(): string {
  return encodeCode(randomBytes(LINK_BYTES));
}

export function createRecoveryCode(): string {
  return encodeCode(randomBytes(RECOVERY_BYTES));
}

/** The code has 120 bits of entropy, so it does not need a slow hash. */
export function deriveRecoveryKey(code: string, userId: UserId): Bytes {
  const text = `parley recovery 1|${userId}|${parseCode(code)}`;
  return toUnshared(sha256(new TextEncoder().encode(text)));
}

/** Normalizes a code that the user entered. Throws BAD_FIELD if the code is not valid. */
export function parseCode(typed: string): string {
  // Plain JavaScript callers may pass undefined.
  if (typeof typed !== 'string' || typed.trim() === '') throw badCodeError('is missing');
  const code = normalizeCode(typed).toUpperCase().replaceAll('O', '0').replaceAll(/[IL]/g, '1');
  if (!/^[0-9A-HJKMNP-TV-Z]+$/.test(code))
    throw badCodeError('must contain only Latin letters and digits');
  return formatCode(code);
}

/** Like `parseCode`, but also rejects a code that is the wrong length for a link code, because the server could guess a short code. */
export function parseLinkCode(typed: string): string {
  const code = parseCode(typed);
  if (code.replaceAll('-', '').length !== (LINK_BYTES * 8) / LETTER_BITS)
    throw badCodeError('must have 16 letters and digits');
  return code;
}

export function badCodeError(what: string): ClientError {
  return new ClientError('BAD_FIELD', `the code ${what}`, { metadata: { field: 'code' } });
}

export interface UserKey {
  readonly userId: UserId;
  readonly accountKey: Bytes;
}

/** Returns the 60-digit safety number, which is the same for both users. */
export function computeSafetyDigits(a: UserKey, b: UserKey): string {
  return (a.userId <= b.userId ? [a, b] : [b, a]).map(computeFingerprint).join('');
}

function computeFingerprint({ userId, accountKey }: UserKey): string {
  let hash = concatBytes([new TextEncoder().encode(`parley safety 1|${userId}`), accountKey]);
  for (let round = 0; round < SAFETY_ROUNDS; round++) hash = toUnshared(sha512(hash));
  let digits = '';
  for (let chunk = 0; chunk < SAFETY_CHUNKS; chunk++) {
    let value = 0;
    for (let i = 0; i < SAFETY_CHUNK_BYTES; i++)
      value = value * 256 + (hash[chunk * SAFETY_CHUNK_BYTES + i] ?? 0);
    digits += String(value % SAFETY_MODULUS).padStart(5, '0');
  }
  return digits;
}

function encodeCode(bytes: Uint8Array): string {
  let code = '';
  let buffer = 0;
  let bits = 0;
  for (const byte of bytes) {
    buffer = ((buffer << 8) | byte) & 0xffff;
    bits += 8;
    while (bits >= LETTER_BITS) {
      bits -= LETTER_BITS;
      code += LETTERS[(buffer >>> bits) & 31] ?? '';
    }
  }
  return formatCode(code);
}

function formatCode(code: string): string {
  const groups: string[] = [];
  for (let at = 0; at < code.length; at += GROUP) groups.push(code.slice(at, at + GROUP));
  return groups.join('-');
}
