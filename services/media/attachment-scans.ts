/**
 * Scans client-encrypted files with the key from a message (docs/decisions/0109-scan-before-the-send.md). Keys and the
 * queue exist only in memory. A caller that gets no verdict retries, so a restart loses nothing.
 */
import { hash } from 'node:crypto';
import type { Clock, Timers } from '../../core/clock.ts';
import { ParleyError, toErrorMessage, type Reason, retryError } from '../../core/errors.ts';
import { FairPool } from '../../core/concurrency/fair-pool.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import type { MediaRow, MediaTables } from './media-tables.ts';
import type { ProcessPort, ProcessStep } from './processing.ts';
import { getPoolSizes } from '../../platform/system/pool-sizes.ts';
import { BoundedMap } from '../../core/collections/bounded-map.ts';
import { RESCAN_MS } from './contract.ts';

/** A file with the key that a message gives its readers. The key is empty if they use the stored bytes. */
export interface KeyedFile {
  readonly row: MediaRow;
  readonly key: Uint8Array;
}

interface AttachmentScansOptions {
  readonly tables: Pick<MediaTables, 'getScanVerdict' | 'setScanVerdict'>;
  readonly run: ProcessPort;
  readonly isPaused: (step: ProcessStep) => boolean;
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
  outcome: Rejection | 'clean' | 'pending' | 'unconfirmed';
  expiresMs: number;
}

/** Clients can show `text` to the sender of a refused message. */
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
const REJECTED_MAX = 10_000;
const ATTEMPTS = 3;
/** The SDK abandons a call after 15 seconds. The sends to a conversation wait one after another. */
const WAIT_MS: Readonly<Record<Purpose, number>> = { send: 4_000, download: 10_000 };
/** A rejection that no caller waited for is kept this long for the retry. */
const UNREPORTED_MS = 60_000;

export class AttachmentScans {
  readonly #options: AttachmentScansOptions;
  readonly #scans = new Map<string, Scan>();
  /** The time until which each stored rejection applies without a new scan. */
  readonly #rejectedUntilMs = new BoundedMap<string, number>(REJECTED_MAX);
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

  /**
   * Resolves only if the scanner has accepted every file. Rejects with MEDIA_NOT_READY while a scan is queued or
   * running. New scans use the share of `owner`.
   */
  async requireClean(
    owner: string,
    files: readonly KeyedFile[],
    purpose: Purpose,
    waitMs: number = WAIT_MS[purpose],
  ): Promise<void> {
    const unscanned: KeyedFile[] = [];
    for (const file of files) {
      const outcome = await this.#findOutcome(file);
      if (outcome === 'pending') unscanned.push(file);
      else if (outcome !== 'clean') throw rejectionError(outcome, file.row.mediaId, purpose);
    }
    const [first] = unscanned;
    if (first === undefined) return;
    this.#throwIfPaused(first.row.mediaId, purpose);
    const nowMs = this.#options.clock.monotonicMs();
    for (const { id, expiresMs } of this.#scans.values())
      if (expiresMs <= nowMs) this.#scans.delete(id);
    const isRetry = unscanned.every((file) => this.#scans.has(toScanId(file)));
    const scans = unscanned.map(
      (file) => this.#scans.get(toScanId(file)) ?? this.#startScan(owner, file),
    );
    if (!isRetry || purpose === 'download') await this.#waitFor(scans, waitMs);
    for (const { mediaId, outcome } of scans) {
      if (outcome === 'clean' || outcome === 'pending') continue;
      if (outcome === 'unconfirmed' && purpose === 'send') continue;
      // The next attempt scans again, because the scanner may have recovered.
      for (const scan of scans) if (scan.outcome !== 'pending') this.#scans.delete(scan.id);
      throw rejectionError(outcome === 'unconfirmed' ? 'scan_failed' : outcome, mediaId, purpose);
    }
    const pending = scans.find(({ outcome }) => outcome !== 'clean');
    if (pending === undefined) return;
    this.#throwIfPaused(pending.mediaId, purpose);
    throw retryError('MEDIA_NOT_READY', 'a file is waiting for its virus scan: retry in a second');
  }

  /** A message stays in its sender's outbox during an outage, but a reader must not be kept waiting. */
  #throwIfPaused(mediaId: string, purpose: Purpose): void {
    if (!this.#options.isPaused('scan')) return;
    if (purpose === 'download') throw rejectionError('scan_failed', mediaId, purpose);
    throw retryError('MEDIA_NOT_READY', 'files cannot be scanned at the moment: retry later');
  }

  async #findOutcome({ row, key }: KeyedFile): Promise<Rejection | 'clean' | 'pending'> {
    const verdict = await this.#options.tables.getScanVerdict(row.mediaId);
    if (verdict === INFECTED) {
      const untilMs = this.#rejectedUntilMs.get(row.mediaId) ?? -Infinity;
      return this.#options.clock.monotonicMs() < untilMs ? 'file_infected' : 'pending';
    }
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
        if (!(outcome in REJECTIONS)) this.#scans.delete(id);
      });
    const scan: Scan = { id, mediaId, finished, outcome: 'pending', expiresMs: Infinity };
    this.#scans.set(id, scan);
    return scan;
  }

  async #runScan({ row, key }: KeyedFile): Promise<Scan['outcome']> {
    const { tables, run, clock, log } = this.#options;
    const { mediaId } = row;
    const wasRejected = (await tables.getScanVerdict(mediaId)) === INFECTED;
    for (let attempt = 0; attempt < ATTEMPTS && !this.#isStopped; attempt++) {
      const { outcome, cause } = await run(row, 'scan', key);
      if (outcome === 'outage') return 'pending';
      if (outcome === 'unconfirmed') return outcome;
      if (outcome === 'unreadable') return 'file_unreadable';
      if (outcome === 'done') {
        await tables.setScanVerdict(mediaId, toCleanVerdict(key), wasRejected ? INFECTED : CLEAN);
        if (wasRejected) log.info('a rejected file passed a new scan', { mediaId });
        // A concurrent scan with another key may have stored its verdict first.
        return this.#findOutcome({ row, key });
      }
      if (outcome === 'rejected') {
        log.warn('a file was rejected', { mediaId, cause });
        this.#rejectedUntilMs.set(mediaId, clock.monotonicMs() + RESCAN_MS);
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
