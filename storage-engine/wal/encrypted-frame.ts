/**
 * The on-disk frame format: a 64-byte header followed by the frame body, encrypted with AES-256-GCM in one operation
 * for all records of all shards in it. All values are little-endian.
 *
 *   Offset  Type      Field
 *   0       4 bytes   'PWF1'
 *   4       u8        version
 *   5       u8        kind
 *   8       u32       body length
 *   12      u32       CRC-32 of the header (with this field set to zero) and the ciphertext
 *   16      u64       segment ID
 *   24      u64       frame number within the segment, starting at 0
 *   32      u64       last offset that is known to be synced
 *   40      u64       nonce counter
 *   48      16 bytes  authentication tag
 *   64      variable  ciphertext
 *
 * Bytes 0–11 and 16–47 are authenticated, so a frame moved to another position fails to decrypt. The nonce consists of
 * the data key's number and the counter, which only increases during the key's lifetime (one process).
 */
import { createCipheriv, createDecipheriv, createSecretKey, type KeyObject } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { readU53, toDataView, writeU53, allocateTransient } from '../../core/bytes.ts';
import { invariant } from '../../core/invariant.ts';
import type { DataKey } from '../key-ring.ts';
import { FRAME_BYTES_MAX } from './frame.ts';

export const ENCRYPTED_HEADER_BYTES = 64;
const SEALED_VERSION = 1;

/**
 * data: a commit frame. mark: an empty frame written when the log becomes idle, which proves that the previous frame
 * was synced. closed: a mark after which this process writes nothing more.
 */
export const FRAME_KIND = { data: 1, mark: 2, closed: 3 } as const;
export type FrameKind = (typeof FRAME_KIND)[keyof typeof FRAME_KIND];

interface FrameHeader {
  readonly kind: FrameKind;
  readonly segment: number;
  readonly number: number;
  /** Everything in the segment below this offset had been synced when the frame was written. */
  readonly syncedOffset: number;
}

export interface DecryptedFrame extends FrameHeader {
  /** The plaintext body, 8-byte aligned, in its own buffer. */
  readonly body: Uint8Array;
  readonly at: number;
  /** The offset just past the frame. */
  readonly end: number;
}

const MAGIC = 0x31465750;
const NONCE_BYTES = 12;
const CIPHER = 'aes-256-gcm';

/** Encrypts frames with this process's data key. It is the sole owner of that key's counter. */
export class FrameEncryptor {
  readonly #key: KeyObject;
  readonly #nonce = Buffer.alloc(NONCE_BYTES);
  #counter = 0;

  constructor(key: DataKey) {
    this.#key = createSecretKey(key.secret);
    this.#nonce.writeUInt32LE(key.number, 0);
  }

  /** Returns the header and ciphertext, to be written consecutively. */
  encrypt(header: FrameHeader, body: Uint8Array): readonly [Uint8Array, Uint8Array] {
    invariant(body.length % 8 === 0, 'sealed-frame.body-aligned', { bytes: body.length });
    invariant(body.length <= FRAME_BYTES_MAX, 'sealed-frame.bounded', { bytes: body.length });
    const counter = this.#counter++;
    const head = allocateTransient(ENCRYPTED_HEADER_BYTES);
    const view = toDataView(head);
    view.setUint32(0, MAGIC, true);
    head[4] = SEALED_VERSION;
    head[5] = header.kind;
    view.setUint32(8, body.length, true);
    writeU53(view, 16, header.segment);
    writeU53(view, 24, header.number);
    writeU53(view, 32, header.syncedOffset);
    writeU53(view, 40, counter);
    this.#nonce.set(head.subarray(40, 48), 4);
    const cipher = createCipheriv(CIPHER, this.#key, this.#nonce);
    cipher.setAAD(head.subarray(0, 48));
    const sealed = cipher.update(body);
    cipher.final();
    head.set(cipher.getAuthTag(), 48);
    view.setUint32(12, computeChecksum(head, sealed), true);
    return [head, sealed];
  }
}

/** True if a complete frame of this segment starts at `at`, with valid magic, bounds and checksum. */
export function isFrameAt(bytes: Uint8Array, at: number, segment: number): boolean {
  if (at + ENCRYPTED_HEADER_BYTES > bytes.length) return false;
  const view = new DataView(bytes.buffer, bytes.byteOffset + at, ENCRYPTED_HEADER_BYTES);
  if (view.getUint32(0, true) !== MAGIC || view.getUint8(4) !== SEALED_VERSION) return false;
  if (readU53(view, 16) !== segment) return false;
  const end = at + ENCRYPTED_HEADER_BYTES + view.getUint32(8, true);
  if (end > bytes.length) return false;
  const head = bytes.slice(at, at + ENCRYPTED_HEADER_BYTES);
  head.fill(0, 12, 16);
  return (
    computeChecksum(head, bytes.subarray(at + ENCRYPTED_HEADER_BYTES, end)) ===
    view.getUint32(12, true)
  );
}

/** Returns the size of the frame at `at` according to its header, or 0 if no frame starts there. */
export function readFrameSize(bytes: Uint8Array, at: number): number {
  if (at + ENCRYPTED_HEADER_BYTES > bytes.length) return 0;
  const view = new DataView(bytes.buffer, bytes.byteOffset + at, ENCRYPTED_HEADER_BYTES);
  const body = view.getUint32(8, true);
  if (view.getUint32(0, true) !== MAGIC || body > FRAME_BYTES_MAX) return 0;
  return ENCRYPTED_HEADER_BYTES + body;
}

/** Decrypts the frame at `at`. Returns undefined if it differs in any way from what was encrypted for this position in this segment. */
export function decryptFrame(
  bytes: Uint8Array,
  at: number,
  expected: {
    readonly segment: number;
    readonly number: number;
    readonly key: DataKey;
    /** The segment offset at which `bytes` starts. */
    readonly base?: number;
  },
): DecryptedFrame | undefined {
  if (!isFrameAt(bytes, at, expected.segment)) return undefined;
  const head = bytes.subarray(at, at + ENCRYPTED_HEADER_BYTES);
  const view = toDataView(head);
  const number = readU53(view, 24);
  const syncedOffset = readU53(view, 32);
  const kind = toFrameKind(head[5] ?? 0);
  const offset = (expected.base ?? 0) + at;
  if (kind === undefined || number !== expected.number || syncedOffset > offset) return undefined;
  const end = at + ENCRYPTED_HEADER_BYTES + view.getUint32(8, true);
  const body = decrypt(head, bytes.subarray(at + ENCRYPTED_HEADER_BYTES, end), expected.key);
  if (body === undefined) return undefined;
  return { kind, segment: expected.segment, number, syncedOffset, body, at, end };
}

/**
 * Returns the offset of a complete frame after `from`, or -1. Frames start at multiples of 8. A frame is written only
 * after the previous one has been synced, so a later frame proves that the earlier one was durable.
 */
export function findFrameAfter(bytes: Uint8Array, from: number, segment: number): number {
  const view = toDataView(bytes);
  for (let at = from + 8; at + ENCRYPTED_HEADER_BYTES <= bytes.length; at += 8) {
    if (view.getUint32(at, true) === MAGIC && isFrameAt(bytes, at, segment)) return at;
  }
  return -1;
}

/** Computes the checksum of the header, with its checksum field zeroed, and the ciphertext. */
function computeChecksum(head: Uint8Array, sealed: Uint8Array): number {
  // zlib treats an empty buffer as a reset, which would discard the header's checksum.
  return sealed.length === 0 ? crc32(head) : crc32(sealed, crc32(head));
}

function decrypt(head: Uint8Array, sealed: Uint8Array, key: DataKey): Uint8Array | undefined {
  const nonce = Buffer.alloc(NONCE_BYTES);
  nonce.writeUInt32LE(key.number, 0);
  nonce.set(head.subarray(40, 48), 4);
  const bound = head.slice(0, 48);
  bound.fill(0, 12, 16);
  const decipher = createDecipheriv(CIPHER, key.secret, nonce);
  decipher.setAAD(bound);
  decipher.setAuthTag(head.subarray(48, 64));
  const body = decipher.update(sealed);
  try {
    decipher.final();
  } catch {
    return undefined;
  }
  return body.byteOffset % 8 === 0 ? body : Uint8Array.from(body);
}

function toFrameKind(code: number): FrameKind | undefined {
  for (const kind of Object.values(FRAME_KIND)) if (kind === code) return kind;
  return undefined;
}
