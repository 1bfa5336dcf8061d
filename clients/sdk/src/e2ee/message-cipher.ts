/**
 * Encrypts and decrypts individual messages, independently and in any order (clients/sdk/src/e2ee/README.md, "Formats"):
 *
 *   `1` (1) · nonce (12) · AES-256-GCM of: signature (64) · JSON · 0x80 and zeros up to a multiple of 256 bytes
 */
import { sha256 } from '@noble/hashes/sha2.js';
import type { Signature } from 'ts-mls/crypto/signature.js';
import {
  type Envelope,
  formatAssociatedData,
  SIGNATURE_LABEL,
} from '../../../../core/portable/messages/encryption-labels.ts';
import { type Cipher, createCipher } from '../media/aes-gcm.ts';
import { concatBytes, toBase64 } from '../media/bytes.ts';
import type { Body } from '../protocol/contract.ts';
import { LruCache } from './lru-cache.ts';
import { type Bytes, toUnshared, randomBytes } from './suite.ts';
import { assertValid } from './tree-check.ts';

const VERSION = 1;
const NONCE_BYTES = 12;
const HEAD_BYTES: number = 1 + NONCE_BYTES;
const SIGNATURE_BYTES = 64;
const BLOCK_BYTES = 256;
const PAD = 0x80;
/** The maximum number of secrets to cache ciphers for. */
const CIPHERS_MAX = 500;

export class MessageCipher {
  readonly #signature: Signature;
  readonly #ciphers = new LruCache<Promise<Cipher>>(CIPHERS_MAX);

  constructor(signature: Signature) {
    this.#signature = signature;
  }

  async seal(
    content: Body,
    envelope: Envelope,
    keys: { readonly secret: Bytes; readonly privateKey: Bytes },
  ): Promise<Bytes> {
    const bound = buildAssociatedData(envelope);
    const text = new TextEncoder().encode(JSON.stringify(content));
    const size = SIGNATURE_BYTES + text.length + 1;
    const open = new Uint8Array(Math.ceil(size / BLOCK_BYTES) * BLOCK_BYTES);
    open.set(await this.#signature.sign(keys.privateKey, buildSignedData(bound, text)));
    open.set(text, SIGNATURE_BYTES);
    open[size - 1] = PAD;
    const nonce = randomBytes(NONCE_BYTES);
    const sealed = await (await this.#getCipher(keys.secret)).seal(open, nonce, bound);
    return concatBytes([Uint8Array.of(VERSION), nonce, sealed]);
  }

  /** `accountKey` is the sender's key. Rejects if the message was not encrypted for this envelope by this sender. */
  async open(
    sealed: Bytes,
    envelope: Envelope,
    keys: { readonly secret: Bytes; readonly accountKey: Bytes },
  ): Promise<Body> {
    assertValid(sealed[0] === VERSION, 'unknown message version');
    const bound = buildAssociatedData(envelope);
    const cipher = await this.#getCipher(keys.secret);
    const open = await cipher.open(
      sealed.subarray(HEAD_BYTES),
      sealed.subarray(1, HEAD_BYTES),
      bound,
    );
    const end = open.lastIndexOf(PAD);
    assertValid(end >= SIGNATURE_BYTES, 'truncated message');
    const text = open.subarray(SIGNATURE_BYTES, end);
    const signature = open.subarray(0, SIGNATURE_BYTES);
    const signed = buildSignedData(bound, text);
    const isSenders = await this.#signature.verify(keys.accountKey, signed, signature);
    assertValid(isSenders, 'invalid signature');
    const content: unknown = JSON.parse(new TextDecoder().decode(text));
    assertValid(typeof content === 'object' && content !== null, 'missing content');
    return content;
  }

  #getCipher(secret: Bytes): Promise<Cipher> {
    return this.#ciphers.of(toBase64(secret), () => createCipher(secret));
  }
}

function buildAssociatedData(envelope: Envelope): Bytes {
  return new TextEncoder().encode(formatAssociatedData(envelope));
}

function buildSignedData(bound: Bytes, text: Bytes): Bytes {
  return toUnshared(
    concatBytes([new TextEncoder().encode(SIGNATURE_LABEL), sha256(bound), sha256(text)]),
  );
}
