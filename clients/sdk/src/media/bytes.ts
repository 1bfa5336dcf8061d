/** The protocol's JSON encoding of bytes, and hashing. */
import { sha256 } from '@noble/hashes/sha2.js';
import { nativeCrypto } from './native-crypto.ts';

type Bytes = Uint8Array<ArrayBuffer>;

export function toBase64(bytes: Uint8Array): string {
  let text = '';
  for (const byte of bytes) text += String.fromCharCode(byte);
  return btoa(text);
}

export function fromBase64(text: string): Bytes {
  const open = atob(text);
  const bytes = new Uint8Array(open.length);
  for (let i = 0; i < open.length; i++) bytes[i] = open.charCodeAt(i);
  return bytes;
}

/** `crypto.subtle` is not available on pages served without TLS. */
export async function hashBytes(bytes: Bytes): Promise<Bytes> {
  const subtle = (crypto as Partial<Crypto>).subtle;
  if (subtle === undefined) return nativeCrypto.sha256?.(bytes) ?? Uint8Array.from(sha256(bytes));
  return new Uint8Array(await subtle.digest('SHA-256', bytes));
}

export function concatBytes(parts: readonly Uint8Array[]): Bytes {
  const whole = new Uint8Array(parts.reduce((size, part) => size + part.length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}
