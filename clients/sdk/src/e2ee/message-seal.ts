/**
 * Encrypts and decrypts individual messages, independently and in any order (clients/sdk/src/e2ee/README.md, "Formats"):
 *
 *   `1` (1) · nonce (12) · AES-256-GCM of: signature (64) · JSON · 0x80 and zeros up to a multiple of 256 bytes
 */
import { sha256 } from '@noble/hashes/sha2.js';
import type { Signature } from 'ts-mls/crypto/signature.js';
import { type Cipher, cipherOf } from '../media/aes-gcm.ts';
import { joined, toBase64 } from '../media/bytes.ts';
import type { Body, ConversationId, Sequence, UserId } from '../protocol/contract.ts';
import { Recent } from './recent.ts';
import { type Bytes, ownBytes, randomBytes } from './suite.ts';
import { demand } from './tree-check.ts';

/** The context that a message is bound to. Decryption fails if the message is moved or attributed to a different sender. */
export interface Envelope {
  readonly conversationId: ConversationId;
  /** The commit whose secret encrypts the message. */
  readonly commit: Sequence;
  readonly senderUserId: UserId;
  readonly clientMessageId: string;
}

const VERSION = 1;
const NONCE_BYTES = 12;
const HEAD_BYTES: number = 1 + NONCE_BYTES;
const SIGNATURE_BYTES = 64;
const BLOCK_BYTES = 256;
const PAD = 0x80;
const SIGNED = 'parley message 1|';
/** The maximum number of secrets whose platform keys are cached. */
const CIPHERS_MAX = 500;

export class MessageSeal {
  readonly #signature: Signature;
  readonly #ciphers = new Recent<Promise<Cipher>>(CIPHERS_MAX);

  constructor(signature: Signature) {
    this.#signature = signature;
  }

  async seal(
    content: Body,
    envelope: Envelope,
    keys: { readonly secret: Bytes; readonly privateKey: Bytes },
  ): Promise<Bytes> {
    const bound = boundTo(envelope);
    const text = new TextEncoder().encode(JSON.stringify(content));
    const size = SIGNATURE_BYTES + text.length + 1;
    const open = new Uint8Array(Math.ceil(size / BLOCK_BYTES) * BLOCK_BYTES);
    open.set(await this.#signature.sign(keys.privateKey, signedOf(bound, text)));
    open.set(text, SIGNATURE_BYTES);
    open[size - 1] = PAD;
    const nonce = randomBytes(NONCE_BYTES);
    const sealed = await (await this.#cipher(keys.secret)).seal(open, nonce, bound);
    return joined([Uint8Array.of(VERSION), nonce, sealed]);
  }

  /** `accountKey` is the sender's key. Rejects if the message was not encrypted for this envelope by this sender. */
  async open(
    sealed: Bytes,
    envelope: Envelope,
    keys: { readonly secret: Bytes; readonly accountKey: Bytes },
  ): Promise<Body> {
    demand(sealed[0] === VERSION, 'unknown message version');
    const bound = boundTo(envelope);
    const cipher = await this.#cipher(keys.secret);
    const open = await cipher.open(
      sealed.subarray(HEAD_BYTES),
      sealed.subarray(1, HEAD_BYTES),
      bound,
    );
    const end = open.lastIndexOf(PAD);
    demand(end >= SIGNATURE_BYTES, 'truncated message');
    const text = open.subarray(SIGNATURE_BYTES, end);
    const signature = open.subarray(0, SIGNATURE_BYTES);
    const signed = signedOf(bound, text);
    const isSenders = await this.#signature.verify(keys.accountKey, signed, signature);
    demand(isSenders, 'invalid signature');
    const content: unknown = JSON.parse(new TextDecoder().decode(text));
    demand(typeof content === 'object' && content !== null, 'missing content');
    return content;
  }

  #cipher(secret: Bytes): Promise<Cipher> {
    return this.#ciphers.of(toBase64(secret), () => cipherOf(secret));
  }
}

function boundTo(envelope: Envelope): Bytes {
  const { conversationId, commit, senderUserId, clientMessageId } = envelope;
  const text = `parley 1|${conversationId}|${commit}|${senderUserId}|${clientMessageId}`;
  return new TextEncoder().encode(text);
}

function signedOf(bound: Bytes, text: Bytes): Bytes {
  return ownBytes(joined([new TextEncoder().encode(SIGNED), sha256(bound), sha256(text)]));
}
