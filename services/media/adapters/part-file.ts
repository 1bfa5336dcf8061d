/**
 * The on-disk format of one file part, encrypted with its own key:
 *
 * - header (64 bytes): `PMED`, version 1, 3 zeros, salt (16), size (8, big endian), SHA-256 of the content (32)
 * - blocks of 64 KiB, each encrypted with AES-256-GCM, which adds 16 bytes
 *
 * The key is derived from the salt and the key file's secret, the nonce is the block number, and each block is bound to
 * the header. Any range can therefore be read without the preceding data, and blocks cannot be swapped.
 */
import {
  type CipherGCM,
  createCipheriv,
  createDecipheriv,
  createHash,
  createHmac,
  hkdfSync,
  randomBytes,
} from 'node:crypto';
import { ParleyError, fieldError } from '../../../core/errors.ts';
import { freeBytes, sameBytes } from '../../../core/bytes.ts';
import type { DriveFile } from '../../../platform/system/drives.ts';

const MAGIC = Buffer.from('PMED\u0001\0\0\0', 'latin1');
const HEAD_BYTES = 64;
const SALT_AT = 8;
const SIZE_AT = 24;
const HASH_AT = 32;
export const BLOCK_BYTES: number = 64 * 1024;
const TAG_BYTES = 16;
const SEALED_BYTES = BLOCK_BYTES + TAG_BYTES;
/** The number of blocks per read. Serving a slow client keeps twice this many in memory. */
export const READ_BLOCKS = 4;
export const WRITTEN_BYTES: number = 8 * SEALED_BYTES;

export interface PartTarget {
  writev(buffers: readonly Buffer[]): Promise<{ readonly bytesWritten: number }>;
  datasync(): Promise<void>;
}

interface PartInfo {
  readonly sizeBytes: number;
  readonly sha256: Uint8Array;
}

/** Writes `body` to the file. Rejects with BAD_FIELD or CHECKSUM_MISMATCH if it does not match `content`. */
export async function writePart(
  file: PartTarget,
  secret: Uint8Array,
  content: PartInfo,
  body: AsyncIterable<Uint8Array>,
): Promise<void> {
  const head = encodeHeader(content);
  await file.writev([head]);
  const sealer = new BlockEncryptor(deriveKey(secret, head), head);
  const hash = createHash('sha256');
  let size = 0;
  let writing = Promise.resolve();
  // Keep receiving the body while the write is in flight.
  const flush = async (): Promise<void> => {
    await writing;
    writing = writeAll(file, sealer.takeOutput());
    // Any error is reported the next time this promise is awaited.
    writing.catch(() => undefined);
  };
  for await (const chunk of body) {
    size += chunk.length;
    if (size > content.sizeBytes) break;
    hash.update(chunk);
    for (let at = 0; at < chunk.length; at += WRITTEN_BYTES) {
      sealer.write(chunk.subarray(at, at + WRITTEN_BYTES));
      if (sealer.sealedBytes >= WRITTEN_BYTES) await flush();
    }
  }
  if (size !== content.sizeBytes)
    throw fieldError('sizeBytes', 'the part does not match its declared size');
  if (!sameBytes(hash.digest(), content.sha256))
    throw new ParleyError(
      'CHECKSUM_MISMATCH',
      'the part was corrupted in transit: upload it again',
    );
  sealer.end();
  await flush();
  await writing;
  await file.datasync();
}

/** Returns the file for a part that is in memory. Equal content gives an equal file, so that a backup stores it once. */
export function encodePart(secret: Uint8Array, content: Uint8Array): Buffer {
  const sha256 = createHash('sha256').update(content).digest();
  const head = encodeHeader({ sizeBytes: content.length, sha256 });
  const salt = createHmac('sha256', secret).update(sha256).digest();
  salt.copy(head, SALT_AT, 0, SIZE_AT - SALT_AT);
  const encryptor = new BlockEncryptor(deriveKey(secret, head), head);
  encryptor.write(content);
  encryptor.end();
  return Buffer.concat([head, ...encryptor.takeOutput()]);
}

/** Returns the size of the file for a part of this size. */
export function getEncodedSize(sizeBytes: number): number {
  return HEAD_BYTES + sizeBytes + Math.ceil(sizeBytes / BLOCK_BYTES) * TAG_BYTES;
}

/** The inverse of `getEncodedSize`. */
export function getDecodedSize(fileBytes: number): number {
  const blocksBytes = fileBytes - HEAD_BYTES;
  return blocksBytes - Math.ceil(blocksBytes / SEALED_BYTES) * TAG_BYTES;
}

/** Yields the content of a part file that is in memory. Throws CORRUPT_ENTRY if the data was modified. */
export function* decodePart(secret: Uint8Array, file: Buffer): Generator<Uint8Array> {
  const head = file.subarray(0, HEAD_BYTES);
  const size = head.length === HEAD_BYTES ? Number(head.readBigUInt64BE(SIZE_AT)) : 0;
  if (file.length !== getEncodedSize(size)) throw corruptFileError();
  const key = deriveKey(secret, head);
  for (let block = 0, at = HEAD_BYTES; at < file.length; block++, at += SEALED_BYTES)
    yield decryptBlock(file.subarray(at, at + SEALED_BYTES), { key, head, block });
}

/** When the disk fills up, the write is only partially completed, and the error is not reported until the next write. */
async function writeAll(file: PartTarget, buffers: readonly Buffer[]): Promise<void> {
  if (buffers.length === 0) return;
  const { bytesWritten } = await file.writev(buffers);
  const wanted = buffers.reduce((sum, { length }) => sum + length, 0);
  for (const buffer of buffers) freeBytes(buffer);
  if (bytesWritten !== wanted)
    throw Object.assign(new Error('incomplete write to disk'), { code: 'ENOSPC' });
}

/** Reads a stored part's content metadata from its header. Returns undefined if the file is not a part file. */
export async function readPartInfo(file: Pick<DriveFile, 'read'>): Promise<PartInfo | undefined> {
  const head = await readHeader(file);
  return head === undefined
    ? undefined
    : {
        sizeBytes: Number(head.readBigUInt64BE(SIZE_AT)),
        sha256: Uint8Array.from(head.subarray(HASH_AT)),
      };
}

/** Yields the content from byte `from` (inclusive) to `until` (exclusive). Throws CORRUPT_ENTRY if the data was modified. */
export async function* readPart(
  file: Pick<DriveFile, 'read'>,
  secret: Uint8Array,
  { from, until }: { readonly from: number; readonly until: number },
): AsyncGenerator<Uint8Array> {
  const head = await readHeader(file);
  if (head === undefined) throw corruptFileError();
  const key = deriveKey(secret, head);
  const size = Number(head.readBigUInt64BE(SIZE_AT));
  const end = Math.min(until, size);
  const blocks = Math.ceil(end / BLOCK_BYTES);
  const read = (block: number, into: Buffer): ReturnType<typeof file.read> => {
    const bytes = Math.min(READ_BLOCKS, blocks - block) * SEALED_BYTES;
    const reading = file.read(into, 0, bytes, HEAD_BYTES + block * SEALED_BYTES);
    // This promise is never awaited if the client disconnects.
    reading.catch(() => undefined);
    return reading;
  };
  // Reads alternate between two reusable buffers, to avoid GC pressure on large files.
  let [sealed, next] = [0, 0].map(() => Buffer.allocUnsafe(READ_BLOCKS * SEALED_BYTES)) as [
    Buffer,
    Buffer,
  ];
  let block = Math.floor(from / BLOCK_BYTES);
  let reading = block < blocks ? read(block, next) : undefined;
  while (reading !== undefined) {
    const { bytesRead } = await reading;
    [sealed, next] = [next, sealed];
    const count = Math.min(READ_BLOCKS, blocks - block);
    // Read ahead while these blocks are decrypted and sent.
    reading = block + count < blocks ? read(block + count, next) : undefined;
    for (let i = 0; i < count; i++, block++) {
      const length = Math.min(BLOCK_BYTES, size - block * BLOCK_BYTES) + TAG_BYTES;
      const start = i * SEALED_BYTES;
      if (start + length > bytesRead) throw corruptFileError();
      const open = decryptBlock(sealed.subarray(start, start + length), { key, head, block });
      const first = block * BLOCK_BYTES;
      yield open.subarray(Math.max(0, from - first), Math.min(open.length, end - first));
    }
  }
  freeBytes(sealed);
  freeBytes(next);
}

/** Splits a stream into blocks and encrypts it incrementally. */
class BlockEncryptor {
  readonly #key: Uint8Array;
  readonly #header: Uint8Array;
  #block = 0;
  #filled = 0;
  #cipher: CipherGCM | undefined;
  #output: Buffer[] = [];
  sealedBytes = 0;

  constructor(key: Uint8Array, head: Uint8Array) {
    this.#key = key;
    this.#header = head;
  }

  write(chunk: Uint8Array): void {
    for (let at = 0; at < chunk.length;) {
      const piece = chunk.subarray(at, at + BLOCK_BYTES - this.#filled);
      this.#cipher ??= this.#createCipher();
      this.#appendOutput(this.#cipher.update(piece));
      at += piece.length;
      this.#filled += piece.length;
      if (this.#filled === BLOCK_BYTES) this.end();
    }
  }

  /** Finishes the last block, which may be shorter. */
  end(): void {
    if (this.#cipher === undefined) return;
    this.#cipher.final();
    this.#appendOutput(this.#cipher.getAuthTag());
    this.#cipher = undefined;
    this.#filled = 0;
  }

  /** Returns the data encrypted since the last call. */
  takeOutput(): readonly Buffer[] {
    const sealed = this.#output;
    this.#output = [];
    this.sealedBytes = 0;
    return sealed;
  }

  #createCipher(): CipherGCM {
    const cipher = createCipheriv('aes-256-gcm', this.#key, createNonce(this.#block++));
    return cipher.setAAD(this.#header);
  }

  #appendOutput(bytes: Buffer): void {
    this.#output.push(bytes);
    this.sealedBytes += bytes.length;
  }
}

function decryptBlock(
  sealed: Buffer,
  { key, head, block }: { key: Uint8Array; head: Uint8Array; block: number },
): Buffer {
  const end = sealed.length - TAG_BYTES;
  const decipher = createDecipheriv('aes-256-gcm', key, createNonce(block));
  decipher.setAAD(head);
  decipher.setAuthTag(sealed.subarray(end));
  const open = decipher.update(sealed.subarray(0, end));
  try {
    decipher.final();
  } catch (cause) {
    throw corruptFileError(cause);
  }
  return open;
}

function encodeHeader({ sizeBytes, sha256 }: PartInfo): Buffer {
  const head = Buffer.alloc(HEAD_BYTES);
  MAGIC.copy(head);
  randomBytes(SIZE_AT - SALT_AT).copy(head, SALT_AT);
  head.writeBigUInt64BE(BigInt(sizeBytes), SIZE_AT);
  head.set(sha256, HASH_AT);
  return head;
}

async function readHeader(file: Pick<DriveFile, 'read'>): Promise<Buffer | undefined> {
  const head = Buffer.alloc(HEAD_BYTES);
  const { bytesRead } = await file.read(head, 0, HEAD_BYTES, 0);
  const isOurs = bytesRead === HEAD_BYTES && head.subarray(0, MAGIC.length).equals(MAGIC);
  return isOurs ? head : undefined;
}

function deriveKey(secret: Uint8Array, head: Buffer): Uint8Array {
  const salt = head.subarray(SALT_AT, SIZE_AT);
  return new Uint8Array(hkdfSync('sha256', secret, salt, 'parley.media.part.v1', 32));
}

function createNonce(block: number): Buffer {
  const nonce = Buffer.alloc(12);
  nonce.writeUInt32BE(block, 8);
  return nonce;
}

function corruptFileError(cause?: unknown): ParleyError {
  return new ParleyError('CORRUPT_ENTRY', 'a stored file is corrupt', {}, { cause });
}
