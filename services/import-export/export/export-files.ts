/** Opens the attachments of one export, and records why any are omitted. */
import { ignoreReason, toParleyError } from '../../../core/errors.ts';
import { REAL_CLOCK } from '../../../platform/system/real-time.ts';
import { decryptFile } from '../../media/decrypt-file.ts';
import type { MediaReader } from '../../media/media.ts';
import type { ExportedFile } from './conversation-lines.ts';

const DELETED = 'deleted or expired';
const UNSCANNED = 'not scanned for viruses yet; export again later';
const DAMAGED = 'damaged, or sent with the wrong key';
/** Keyed by an error's cause or reason. Any other error, such as an outage of the store, aborts the export. */
const REASONS: Readonly<Record<string, string>> = {
  file_infected: 'blocked by the virus scanner',
  file_unreadable: DAMAGED,
  scan_failed: UNSCANNED,
  MEDIA_NOT_READY: UNSCANNED,
  MEDIA_UNKNOWN: DELETED,
};
/** An omitted file produces no output, and the export's reader waits at most a minute for the next chunk. */
const SCAN_WAIT_MS = 30_000;

export class ExportFiles {
  /** The reason for each omitted path. */
  readonly omitted: Map<string, string> = new Map();
  readonly #files: MediaReader;
  #waitMs = SCAN_WAIT_MS;

  constructor(files: MediaReader) {
    this.#files = files;
  }

  /** Returns undefined if the file is omitted. */
  async open(file: ExportedFile): Promise<AsyncIterable<Uint8Array> | undefined> {
    const { path, mediaId, key, isHeld = false } = file;
    const startMs = REAL_CLOCK.monotonicMs();
    try {
      const bytes = await (isHeld
        ? this.#files.readHeldMedia(mediaId)
        : this.#files.readMedia(mediaId, key, this.#waitMs));
      this.#waitMs = SCAN_WAIT_MS;
      this.omitted.delete(path);
      return key.length === 0 ? bytes : this.#readUntilCorrupt(path, decryptFile(bytes, key));
    } catch (thrown) {
      const { reason, details } = toParleyError(thrown);
      const text = REASONS[details['cause'] ?? reason];
      if (text === undefined) throw thrown;
      this.#waitMs = Math.max(0, this.#waitMs - (REAL_CLOCK.monotonicMs() - startMs));
      this.omitted.set(path, text);
      return undefined;
    }
  }

  /**
   * Returns true if a held export can include this omitted file after all, and withdraws the omission. Only a hold
   * overrides the virus scanner.
   */
  async recover({ path, mediaId, isHeld }: ExportedFile, isOnHold: boolean): Promise<boolean> {
    if (isHeld === true || !(isOnHold || this.omitted.get(path) === DELETED)) return false;
    const bytes = await this.#files.readHeldMedia(mediaId).catch(ignoreReason('MEDIA_UNKNOWN'));
    return bytes !== undefined && this.omitted.delete(path);
  }

  formatOmitted(): string {
    return [...this.omitted].map(([path, reason]) => `${path}: ${reason}\n`).join('');
  }

  /** Senders encrypt their own files and may do so incorrectly. A decryption failure must not abort the export. */
  async *#readUntilCorrupt(
    path: string,
    bytes: AsyncIterable<Uint8Array>,
  ): AsyncGenerator<Uint8Array> {
    try {
      yield* bytes;
    } catch (thrown) {
      const { reason } = toParleyError(thrown);
      if (reason !== 'MEDIA_TYPE' && reason !== 'CORRUPT_ENTRY') throw thrown;
      this.omitted.set(path, DAMAGED);
    }
  }
}
