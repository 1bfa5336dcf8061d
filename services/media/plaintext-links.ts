/**
 * Links that decrypt a client-encrypted file as a backend downloads it, so that no plaintext copy is stored. A link's
 * token holds the file's key, encrypted with the key file's secret.
 */
import { hkdfSync } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { TAG_BYTES, ENCRYPTED_CHUNK_BYTES } from '../../core/portable/media/encrypted-file.ts';
import type { PlaintextChunk } from '../../api/routines/ports.ts';
import type { Clock } from '../../core/clock.ts';
import { ParleyError, retryError } from '../../core/errors.ts';
import { FairPool } from '../../core/concurrency/fair-pool.ts';
import { FieldCipher } from '../../platform/database/field-cipher.ts';
import { decryptChunk } from './decrypt-file.ts';
import { toServedRef } from './file-names.ts';
import type { MediaRow } from './media-tables.ts';
import type { FileRef, FileStore } from './ports.ts';

interface PlaintextLinksOptions {
  readonly files: Pick<FileStore, 'read'>;
  readonly secret: Uint8Array;
  readonly clock: Clock;
}

/** Allows `owner` to read a file until `expiresMs`. The key is in Base64. */
interface Grant {
  readonly owner: string;
  readonly key: string;
  readonly expiresMs: number;
}

/** Each key costs the decryption of one chunk. One message has at most 11 keys. */
const KEYS_TRIED_MAX = 16;

export class PlaintextLinks {
  readonly #options: PlaintextLinksOptions;
  readonly #cipher = new FieldCipher();
  readonly #pool = new FairPool({
    slots: 8,
    slotsPerOwner: 2,
    waitingMax: 256,
    createFullError: () =>
      retryError('OVERLOADED', 'too many files are being decrypted: download fewer files at once'),
  });

  constructor(options: PlaintextLinksOptions) {
    this.#options = options;
    this.#cipher.setSecret(
      new Uint8Array(hkdfSync('sha256', options.secret, '', 'parley.media.plaintext.v1', 32)),
    );
  }

  /** Returns the first key that decrypts the start of the file. */
  async findKey(
    owner: string,
    row: MediaRow,
    keys: readonly Uint8Array[],
  ): Promise<Uint8Array | undefined> {
    const candidates = keys.filter(({ length }) => length > 0).slice(0, KEYS_TRIED_MAX);
    if (candidates.length === 0) return undefined;
    const decrypt = await this.#loadChunk(owner, toServedRef(row), 0);
    return candidates.find((key) => {
      try {
        decrypt(key);
        return true;
      } catch {
        return false;
      }
    });
  }

  createUrl(owner: string, { mediaId }: MediaRow, key: Uint8Array, expiresMs: number): string {
    const grant: Grant = { owner, key: Buffer.from(key).toString('base64'), expiresMs };
    const token = this.#cipher.seal(mediaId, grant).toString('base64url');
    return `/v1/files/${mediaId}/plaintext?token=${token}`;
  }

  /** Only the first chunk checks the expiry, so a download that has started can finish. */
  verify(mediaId: string, token: string, number: number): Grant {
    let grant: Grant;
    try {
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- only `createUrl` has the secret
      grant = this.#cipher.open(mediaId, Buffer.from(token, 'base64url')) as Grant;
    } catch {
      throw new ParleyError('TOKEN_INVALID', 'this link was not signed by this server');
    }
    if (number === 0 && grant.expiresMs <= this.#options.clock.nowMs())
      throw new ParleyError('TOKEN_EXPIRED', 'this link has expired: request a new one');
    return grant;
  }

  async read(row: MediaRow, { owner, key }: Grant, number: number): Promise<PlaintextChunk> {
    const file = toServedRef(row);
    const decrypt = await this.#loadChunk(owner, file, number);
    const chunkCount = Math.ceil(file.sizeBytes / ENCRYPTED_CHUNK_BYTES);
    // A small Buffer is a view of a shared pool, all of which would be copied to the calling thread.
    const bytes = new Uint8Array(decrypt(Buffer.from(key, 'base64')));
    return { bytes, chunkCount, fileBytes: file.sizeBytes - chunkCount * TAG_BYTES };
  }

  async #loadChunk(
    owner: string,
    file: FileRef,
    number: number,
  ): Promise<(key: Uint8Array) => Uint8Array> {
    const from = number * ENCRYPTED_CHUNK_BYTES;
    const until = Math.min(file.sizeBytes, from + ENCRYPTED_CHUNK_BYTES);
    const { files } = this.#options;
    const chunk = await this.#pool.run(owner, () => buffer(files.read(file, { from, until })));
    return (key) => decryptChunk(chunk, key, { number, isLast: until === file.sizeBytes });
  }
}
