/**
 * Tracks the hashes of an upload's parts. Most stores verify and list them. For stores that do not, the hashes that the
 * uploader declared are recorded in PostgreSQL, and the finished file is read back and compared with them.
 */
import { createHash } from 'node:crypto';
import { sameBytes } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { toFileRef } from './file-names.ts';
import type { MediaRow, MediaTables } from './media-tables.ts';
import { PART_BYTES, type FileStore, type Part } from './ports.ts';

/** Limitation: larger files are not read back, because the uploader's call would time out. Only their size is verified. */
const VERIFIED_PARTS_MAX = 8;

interface PartHashesOptions {
  readonly tables: MediaTables;
  readonly files: FileStore;
}

export class PartHashes {
  readonly #tables: MediaTables;
  readonly #files: FileStore;

  constructor({ tables, files }: PartHashesOptions) {
    this.#tables = tables;
    this.#files = files;
  }

  /** Returns the stored parts in order, each with its hash. */
  async listParts(row: MediaRow): Promise<readonly Part[]> {
    const file = toFileRef(row);
    const parts = (await this.#files.listParts(file)).toSorted((a, b) => a.number - b.number);
    if (this.#files.verifiesHashes(file)) return parts;
    const announced = await this.#tables.getPartHashes(row.mediaId);
    return parts.map((part) => ({ ...part, sha256: announced.get(part.number) ?? part.sha256 }));
  }

  /** Call this before the parts are stored. Rejects with CHECKSUM_MISMATCH if a part is already stored with a different hash. */
  async record(row: MediaRow, parts: readonly Part[]): Promise<void> {
    if (parts.length === 0 || this.#files.verifiesHashes(toFileRef(row))) return;
    const announced = await this.#tables.getPartHashes(row.mediaId);
    const changed = parts.filter(
      ({ number, sha256 }) => !sameBytes(announced.get(number) ?? sha256, sha256),
    );
    // If the hash of a stored part could be changed, the old bytes would be mistaken for the new ones.
    const stored = changed.length === 0 ? [] : await this.#files.listParts(toFileRef(row));
    if (stored.some(({ number }) => changed.some((part) => part.number === number)))
      throw new ParleyError(
        'CHECKSUM_MISMATCH',
        'a part was already uploaded with another hash: create a new upload',
      );
    await this.#tables.addPartHashes(row.mediaId, parts);
  }

  /**
   * Call this after the upload has finished. If the contents do not match the hashes, restarts the upload and rejects
   * with CHECKSUM_MISMATCH.
   */
  async verify(row: MediaRow, parts: readonly Part[]): Promise<void> {
    const file = toFileRef(row);
    if (this.#files.verifiesHashes(file) || parts.length > VERIFIED_PARTS_MAX) return;
    for (const { number, sizeBytes, sha256 } of parts) {
      const from = (number - 1) * PART_BYTES;
      const hash = createHash('sha256');
      for await (const chunk of this.#files.read(file, { from, until: from + sizeBytes }))
        hash.update(chunk);
      if (sameBytes(hash.digest(), sha256)) continue;
      await this.#files.remove(file);
      await this.#tables.restartUpload(row.mediaId, await this.#files.begin(file.key));
      throw new ParleyError(
        'CHECKSUM_MISMATCH',
        `part ${number} does not match its hash: upload all parts again`,
      );
    }
  }
}
