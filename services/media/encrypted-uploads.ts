/**
 * Encrypts an upload that only the server reads, such as an import's export, on its way into a bucket. Each part and each
 * piece becomes a part file (adapters/part-file.ts), so any range can be read. Sizes and ranges are those of the plaintext.
 * An upload's ID records whether it is encrypted, and all other uploads pass through unchanged.
 */
import { createHash, createHmac, hkdfSync } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { ignoreReason } from '../../core/errors.ts';
import {
  BLOCK_BYTES,
  decodePart,
  encodePart,
  getDecodedSize,
  getEncodedSize,
  readPart,
} from './adapters/part-file.ts';
import {
  countParts,
  getPartSize,
  PART_BYTES,
  type ByteRange,
  type FileRef,
  type FileStore,
  type Part,
  type PieceStore,
} from './ports.ts';

const ENCRYPTED = 'encrypted:';
const HEADER_BYTES = getEncodedSize(0);
const STORED_PART_BYTES = getEncodedSize(PART_BYTES);

export function isEncryptedUpload({ uploadId }: FileRef): boolean {
  return uploadId.startsWith(ENCRYPTED);
}

export function deriveUploadSecret(secret: Uint8Array): Uint8Array {
  return new Uint8Array(hkdfSync('sha256', secret, '', 'parley.media.uploads.v1', 32));
}

export class EncryptedUploads {
  readonly #files: FileStore;
  readonly #secret: Uint8Array;
  /** The part headers of the file that was read last. They save a request for each range. */
  #headers = { key: '', byNumber: new Map<number, Buffer>() };

  /** `secret` comes from `deriveUploadSecret`. */
  constructor(files: FileStore, secret: Uint8Array) {
    this.#files = files;
    this.#secret = secret;
  }

  /** Starts an encrypted upload and returns its `uploadId`. */
  async begin(key: string): Promise<string> {
    return ENCRYPTED + (await this.#files.begin(key));
  }

  getPieces(file: FileRef): Omit<PieceStore, 'removeOrphans'> {
    const { pieces } = this.#files;
    if (!isEncryptedUpload(file)) return pieces;
    const getSecret = (position: number): Uint8Array => this.#getSecret(file, `at ${position}`);
    const read: PieceStore['read'] = async (key, position) => {
      const stored = await pieces.read(key, position);
      return stored && Buffer.concat([...decodePart(getSecret(position), Buffer.from(stored))]);
    };
    return {
      list: async (key) => (await pieces.list(key))?.map(withPlaintextSize),
      put: (key, position, bytes) =>
        pieces.put(key, position, encodePart(getSecret(position), bytes)),
      read: (key, position) => read(key, position).catch(ignoreReason('CORRUPT_ENTRY')),
      remove: (key, position) => pieces.remove(key, position),
    };
  }

  /** The caller must verify the hash of an encrypted upload's part. */
  put(file: FileRef, part: Part, bytes: Uint8Array): Promise<void> {
    if (!isEncryptedUpload(file)) return this.#files.put(file, part, bytes);
    const { number } = part;
    const stored = encodePart(this.#getSecret(file, number), bytes);
    const sha256 = createHash('sha256').update(stored).digest();
    return this.#files.put(toStoredRef(file), { number, sizeBytes: stored.length, sha256 }, stored);
  }

  /** The hashes are those of the stored bytes. */
  async listParts(file: FileRef): Promise<readonly Part[]> {
    const parts = await this.#files.listParts(toStoredRef(file));
    return isEncryptedUpload(file) ? parts.map(withPlaintextSize) : parts;
  }

  finish(file: FileRef, parts: readonly Part[]): Promise<void> {
    return this.#files.finish(toStoredRef(file), parts);
  }

  has(file: FileRef): Promise<boolean> {
    return this.#files.has(toStoredRef(file));
  }

  remove(file: FileRef): Promise<void> {
    return this.#files.remove(toStoredRef(file));
  }

  /** Throws CORRUPT_ENTRY if an encrypted upload was modified. */
  read(file: FileRef, range?: ByteRange): AsyncIterable<Uint8Array> {
    return isEncryptedUpload(file)
      ? this.#readRange(file, range ?? { from: 0, until: file.sizeBytes })
      : this.#files.read(file, range);
  }

  async *#readRange(file: FileRef, { from, until }: ByteRange): AsyncGenerator<Uint8Array> {
    for (let at = from; at < until;) {
      const start = at - (at % PART_BYTES);
      const end = Math.min(until, start + PART_BYTES);
      yield* this.#readPart(file, start / PART_BYTES + 1, { from: at - start, until: end - start });
      at = end;
    }
  }

  /** Fetches all blocks of the range in one request. */
  async *#readPart(file: FileRef, number: number, range: ByteRange): AsyncGenerator<Uint8Array> {
    const offset = (number - 1) * STORED_PART_BYTES;
    const fetchStored = (from: number, until: number): Promise<Buffer> =>
      buffer(this.#files.read(toStoredRef(file), { from: offset + from, until: offset + until }));
    const from = getEncodedSize(range.from - (range.from % BLOCK_BYTES));
    const blocksEnd = Math.ceil(range.until / BLOCK_BYTES) * BLOCK_BYTES;
    const until = getEncodedSize(Math.min(blocksEnd, getPartSize(file.sizeBytes, number)));
    if (this.#headers.key !== file.key) this.#headers = { key: file.key, byNumber: new Map() };
    const { byNumber } = this.#headers;
    const [header, blocks] = await Promise.all([
      byNumber.get(number) ?? fetchStored(0, HEADER_BYTES),
      fetchStored(from, until),
    ]);
    byNumber.set(number, header);
    const read = async (into: Buffer, at: number, bytes: number, position: number) => {
      const source = position === 0 ? header : blocks.subarray(position - from);
      return { bytesRead: source.copy(into, at, 0, bytes) };
    };
    yield* readPart({ read }, this.#getSecret(file, number), range);
  }

  /** Each place has its own secret, so that parts and pieces cannot be swapped. */
  #getSecret({ key }: FileRef, place: number | string): Uint8Array {
    return createHmac('sha256', this.#secret).update(`${key} ${place}`).digest();
  }
}

function toStoredRef(file: FileRef): FileRef {
  if (!isEncryptedUpload(file)) return file;
  const last = countParts(file.sizeBytes);
  return {
    key: file.key,
    uploadId: file.uploadId.slice(ENCRYPTED.length),
    sizeBytes: (last - 1) * STORED_PART_BYTES + getEncodedSize(getPartSize(file.sizeBytes, last)),
  };
}

function withPlaintextSize<T extends { readonly sizeBytes: number }>(stored: T): T {
  return { ...stored, sizeBytes: getDecodedSize(stored.sizeBytes) };
}
