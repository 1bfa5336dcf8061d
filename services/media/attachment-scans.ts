/**
 * Scans client-encrypted files with the key from a message (docs/decisions/0109-scan-before-the-send.md). Keys and the
 * queue exist only in memory. A caller that gets no verdict retries, so a restart loses nothing.
 */
import { hash } from 'node:crypto';
import type { Clock, Timers } from '../../core/clock.ts';
import { ParleyError, toErrorMessage, type Reason, retryError } from '../../core/errors.ts';
import { FairPool } from '../../core/fair-pool.ts';
import type { Logger } from '../../core/observe.ts';
import type { MediaRow, MediaTables } from './media-tables.ts';
import type { ProcessPort } from './processing.ts';
import { getPoolSizes } from '../../platform/system/pool-sizes.ts';

/** A file with the key that a message gives its readers. The key is empty if they use the stored bytes. */
export interface KeyedFile {
  readonly row: MediaRow;
  readonly key: Uint8Array;
}

interface AttachmentScansOptions {
  readonly tables: Pick<MediaTables, 'getScanVerdict' | 'setScanVerdict'>;
  readonly run: ProcessPort;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

type Purpose = 'send' | 'download';
type Rejection = keyof typeof REJECTIONS;

interface Scan {
  readonly id: string;
  readonly mediaId: string;
  readonly finished: Promise<unknown>;
  outcome: Rejection | 'clean' | 'pending';
  expiresMs: number;
}

/** Released clients show `text` to the sender of a refused message. */
const REJECTIONS = {
  file_infected: { text: 'The virus scanner blocked this file.', download: 'MEDIA_UNKNOWN' },
  file_unreadable: {
    text: 'This file is damaged or has the wrong key. Attach it again.',
    download: 'MEDIA_UNKNOWN',
  },
  scan_failed: {
    text: 'The virus scan failed. Try again later, or contact your admin.',
    download: 'BACKEND_UNAVAILABLE',
  },
} as const satisfies Record<string, { text: string; download: Reason }>;

/** Stored verdicts. CLEAN covers the stored bytes. If the hash of a key follows, it also covers the plaintext. */
const CLEAN = 'clean';
const INFECTED = 'infected';

const WAITING_MAX = 256;
const ATTEMPTS = 3;
/** The SDK abandons a call after 15 seconds. The sends to a conversation wait one after another. */
const WAIT_MS: Readonly<Record<Purpose, number>> = { send: 4_000, download: 10_000 };
/** A rejection that no caller waited for is kept this long for the retry. */
const UNREPORTED_MS = 60_000;

export class AttachmentScans {
  readonly #options: AttachmentScansOptions;
  readonly #scans = new Map<string, Scan>();
  readonly #pool = new FairPool({
    slots: getPoolSizes().scanProcesses,
    slotsPerOwner: 1,
    waitingMax: WAITING_MAX,
    createFullError: () => new Error('the scan queue is full'),
  });
  #isStopped = false;

  constructor(options: AttachmentScansOptions) {
    this.#options = options;
  }

  stop(): void {
    this.#isStopped = true;
  }

  async isInfected(mediaId: string): Promise<boolean> {
    return (await this.#options.tables.getScanVerdict(mediaId)) === INFECTED;
  }

  /**
   * Resolves only if the scanner has accepted every file. Rejects with MEDIA_NOT_READY while a scan is queued or
   * running. New scans use the share of `owner`.
   */
  async requireClean(owner: string, files: readonly KeyedFile[], purpose: Purpose): Promise<void> {
    const unscanned: KeyedFile[] = [];
    for (const file of files) {
      const outcome = await this.#findOutcome(file);
      if (outcome === 'pending') unscanned.push(file);
      else if (outcome !== 'clean') throw rejectionError(outcome, file.row.mediaId, purpose);
    }
    if (unscanned.length === 0) return;
    const nowMs = this.#options.clock.monotonicMs();
    for (const { id, expiresMs } of this.#scans.values())
      if (expiresMs <= nowMs) this.#scans.delete(id);
    const isRetry = unscanned.every((file) => this.#scans.has(toScanId(file)));
    const scans = unscanned.map(
      (file) => this.#scans.get(toScanId(file)) ?? this.#startScan(owner, file),
    );
    if (!isRetry || purpose === 'download') await this.#waitFor(scans, WAIT_MS[purpose]);
    for (const { mediaId, outcome } of scans) {
      if (outcome === 'clean' || outcome === 'pending') continue;
      // The next attempt scans again, because the scanner may have recovered.
      for (const scan of scans) if (scan.outcome !== 'pending') this.#scans.delete(scan.id);
      throw rejectionError(outcome, mediaId, purpose);
    }
    if (scans.some(({ outcome }) => outcome === 'pending'))
      throw retryError(
        'MEDIA_NOT_READY',
        'a file is waiting for its virus scan: retry in a second',
      );
  }

  async #findOutcome({ row, key }: KeyedFile): Promise<Scan['outcome']> {
    const verdict = await this.#options.tables.getScanVerdict(row.mediaId);
    if (verdict === INFECTED) return 'file_infected';
    // The bytes of a file that is declared unencrypted were scanned on upload.
    if (key.length === 0) return verdict === '' && row.encrypted ? 'pending' : 'clean';
    if (verdict === '' || verdict === CLEAN) return 'pending';
    // AES-GCM ciphertext can be crafted to decrypt under two keys, so a verdict covers only its own key.
    return verdict === toCleanVerdict(key) ? 'clean' : 'file_unreadable';
  }

  #startScan(owner: string, file: KeyedFile): Scan {
    const { clock, log } = this.#options;
    const { mediaId } = file.row;
    const id = toScanId(file);
    const finished = this.#pool
      .run(owner, () => this.#runScan(file))
      .catch((thrown: unknown) => {
        log.debug('a virus scan is delayed', { mediaId, cause: toErrorMessage(thrown) });
        return 'pending' as const;
      })
      .then((outcome) => {
        scan.outcome = outcome;
        scan.expiresMs = clock.monotonicMs() + UNREPORTED_MS;
        if (outcome === 'clean' || outcome === 'pending') this.#scans.delete(id);
      });
    const scan: Scan = { id, mediaId, finished, outcome: 'pending', expiresMs: Infinity };
    this.#scans.set(id, scan);
    return scan;
  }

  async #runScan({ row, key }: KeyedFile): Promise<Scan['outcome']> {
    const { tables, run, log } = this.#options;
    const { mediaId } = row;
    for (let attempt = 0; attempt < ATTEMPTS && !this.#isStopped; attempt++) {
      const { outcome, cause } = await run(row, 'scan', key);
      if (outcome === 'unreadable') return 'file_unreadable';
      if (outcome === 'done') {
        await tables.setScanVerdict(mediaId, toCleanVerdict(key), CLEAN);
        // A concurrent scan with another key may have stored its verdict first.
        return this.#findOutcome({ row, key });
      }
      if (outcome === 'rejected') {
        log.warn('a file was rejected', { mediaId, cause });
        await tables.setScanVerdict(mediaId, INFECTED);
        return 'file_infected';
      }
      log.warn('a file could not be scanned', { mediaId, cause });
    }
    return this.#isStopped ? 'pending' : 'scan_failed';
  }

  #waitFor(scans: readonly Scan[], ms: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#options.timers.after(ms, resolve);
      void Promise.all(scans.map(({ finished }) => finished)).then(() => {
        timer.cancel();
        resolve();
      });
    });
  }
}

function toCleanVerdict(key: Uint8Array): string {
  return key.length === 0 ? CLEAN : `${CLEAN} ${hash('sha256', key, 'base64')}`;
}

function toScanId({ row, key }: KeyedFile): string {
  return `${row.mediaId} ${toCleanVerdict(key)}`;
}

function rejectionError(cause: Rejection, mediaId: string, purpose: Purpose): ParleyError {
  const { text, download } = REJECTIONS[cause];
  const reason = purpose === 'send' ? 'MESSAGE_REFUSED' : download;
  return new ParleyError(reason, text, { cause, mediaId, text });
}
