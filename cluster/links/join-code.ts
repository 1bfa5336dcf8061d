/**
 * The join code that `parley node add` prints and `parley join` accepts. It contains the address to contact, the CA to
 * trust, and a single-use secret. The secret itself is never sent. The new machine proves that it has the secret and
 * uses it to decrypt the response.
 *
 *   0 version (1) · 1 secret (16) · 17 authority (16) · 33 host:port · crc32 of preceding bytes (4); in base64url
 */
import { hkdfSync } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { ParleyError } from '../../core/errors.ts';
import { normalizeTyped } from '../../core/portable/text/typed-input.ts';
import { createSecretWrap, type SecretWrap } from '../../platform/data-directory/key-wrap.ts';

export interface JoinCode {
  readonly secret: Uint8Array;
  /** The fingerprint of the CA that signs the cluster's node certificates. */
  readonly authority: Uint8Array;
  readonly address: string;
}

const VERSION = 1;
export const SECRET_BYTES = 16;
export const AUTHORITY_BYTES = 16;
const SUM_BYTES = 4;
const AUTHORITY_AT = 1 + SECRET_BYTES;
const ADDRESS_AT = AUTHORITY_AT + AUTHORITY_BYTES;

export function formatCode({ secret, authority, address }: JoinCode): string {
  const head = Buffer.concat([Buffer.of(VERSION), secret, authority, Buffer.from(address)]);
  return Buffer.concat([head, computeChecksum(head)]).toString('base64url');
}

/** Rejects a mistyped or truncated code before any node is contacted. */
export function parseCode(text: string): JoinCode {
  // A terminal or email client may have wrapped the line, or added invisible characters.
  const packed = normalizeTyped(text).replaceAll(/\s/g, '');
  const bytes = Buffer.from(packed, 'base64url');
  const head = bytes.subarray(0, -SUM_BYTES);
  const isWhole =
    bytes.toString('base64url') === packed &&
    head.length > ADDRESS_AT &&
    computeChecksum(head).equals(bytes.subarray(-SUM_BYTES));
  if (!isWhole)
    throw new ParleyError(
      'BAD_FIELD',
      'the code is mistyped or incomplete: copy the entire code that parley node add printed',
    );
  if (head[0] !== VERSION)
    throw new ParleyError(
      'PROTOCOL_UNSUPPORTED',
      'the code was created by a different version of Parley: install the same version here',
    );
  return {
    secret: head.subarray(1, AUTHORITY_AT),
    authority: head.subarray(AUTHORITY_AT, ADDRESS_AT),
    address: head.subarray(ADDRESS_AT).toString(),
  };
}

/** Derives the proof that the new machine sends instead of the secret. */
export function deriveProof(secret: Uint8Array): string {
  return deriveKey(secret, 'parley.join.proof.v1').toString('base64url');
}

/** Returns the cipher used to encrypt data that only the holder of the code should be able to read. */
export function deriveCipher(secret: Uint8Array): SecretWrap {
  return createSecretWrap(deriveKey(secret, 'parley.join.seal.v1'));
}

function deriveKey(secret: Uint8Array, purpose: string): Buffer {
  return Buffer.from(hkdfSync('sha256', secret, '', purpose, 32));
}

function computeChecksum(bytes: Uint8Array): Buffer {
  const sum = Buffer.alloc(SUM_BYTES);
  sum.writeUInt32BE(crc32(bytes));
  return sum;
}
