/** Uploads the parts of a file: whole on a fast connection, and otherwise in pieces that survive an interruption. */
import { computeBackoffMs } from '../../../../core/portable/backoff.ts';
import { ClientError, getReason } from '../protocol/errors.ts';
import { hashBytes, toBase64 } from './bytes.ts';
import type { MediaServer } from './media-interface.ts';
import type { PartLink, PutPart } from './put-part.ts';
import { FIRST_PIECE_BYTES, PIECE_BYTES_MAX, UploadPace } from './upload-pace.ts';

type Bytes = Uint8Array<ArrayBuffer>;

export interface PieceLink extends PartLink {
  /** How many bytes of the part the server has. */
  readonly offset?: number;
}

export interface OutgoingPart {
  readonly sizeBytes: number;
  /** Never holds more than a piece in memory, unless the server accepts only whole parts. */
  readonly savesMemory?: boolean;
  readonly signal: AbortSignal;
  read(from: number, until: number): Promise<Bytes>;
  /** Requests a link for the whole part. Returns undefined if the server already has the part. */
  openWhole(sha256: Bytes): Promise<PartLink | undefined>;
  /** Requests a link for the part's pieces. Returns undefined if the server accepts only whole parts. */
  openPieces(): Promise<PieceLink | 'stored' | undefined>;
  progress(sentBytes: number): void;
  onRetry?(): void;
}

interface UploadServer {
  /** The base of relative links. */
  readonly url: string;
  readonly host: Pick<MediaServer['host'], 'after' | 'nowMs'>;
}

/** The state of one part's retries. */
interface Attempts {
  /** The most that the server has confirmed. The counts below restart when it grows. */
  receivedBytes: number;
  failures: number;
  rejectedPieces: number;
}

const STALL_MS = 30_000;
/** For a part that cannot be split. `fetch` reports no progress, and a server without pieces waits five minutes. */
const UNSPLIT_STALL_MS = 330_000;
const FAILURES_MAX = 5;
/** Lasts about five minutes, so that a restart of the server or the store fails no upload. */
const UNAVAILABLE_MAX = 10;
/** Each try has a new link. If a proxy rejects them all, the whole part can still go straight to a bucket. */
const REJECTED_PIECES_MAX = 3;
const WAIT_MS = 2_000;
export const WAIT_MS_MAX = 60_000;
/** Status 412 means that a piece did not start at the server's offset. */
const REJECTED = /^(4(?!08|12|29)..|501)$/;

export class PartUploader {
  readonly #server: UploadServer;
  readonly #putPart: PutPart;
  readonly #pace = new UploadPace();
  readonly #sleepers = new Set<() => void>();
  #connections = 0;

  constructor(server: UploadServer, put: PutPart) {
    this.#server = server;
    this.#putPart = put;
  }

  /**
   * Retries a failed transfer, and rejects with one of the `upload_` causes if it keeps failing. An error from the part's
   * own methods is passed on at once, so a device that is offline never reaches that limit.
   */
  async upload(part: OutgoingPart): Promise<void> {
    const attempts: Attempts = { receivedBytes: 0, failures: 0, rejectedPieces: 0 };
    for (;;) {
      const connections = this.#connections;
      try {
        return await this.#attempt(part, attempts);
      } catch (error) {
        if (!isTransferError(error)) throw error;
        const { cause, status } = error.metadata;
        const limit = cause === 'upload_unavailable' ? UNAVAILABLE_MAX : FAILURES_MAX;
        if (++attempts.failures >= limit) throw error;
        part.onRetry?.();
        if (cause !== 'upload_too_large') await this.sleep(getBackoffMs(attempts.failures - 1));
        // The chat connection was lost too, so the network is at fault.
        if (status === undefined && connections !== this.#connections) attempts.failures = 0;
      }
    }
  }

  /** Call this for each new connection to the server. */
  connected(): void {
    this.#connections++;
    this.#pace.forgetNetwork();
    for (const goOn of [...this.#sleepers]) goOn();
  }

  /** Waits for the given time or until a new connection is established. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const goOn = (): void => {
        cancel();
        this.#sleepers.delete(goOn);
        resolve();
      };
      const cancel = this.#server.host.after(ms, goOn);
      this.#sleepers.add(goOn);
    });
  }

  async #attempt(part: OutgoingPart, attempts: Attempts): Promise<void> {
    throwIfCanceled(part.signal);
    if (this.#prefersWhole(part, attempts.receivedBytes)) return this.#putWhole(part, STALL_MS);
    for (attempts.rejectedPieces = 0; attempts.rejectedPieces < REJECTED_PIECES_MAX;) {
      const link = await part.openPieces();
      if (link === 'stored') return;
      if (link === undefined) break;
      try {
        return await this.#putPieces(part, link, attempts);
      } catch (error) {
        if (!isTransferError(error) || error.metadata['cause'] !== 'upload_rejected') throw error;
        attempts.rejectedPieces++;
      }
    }
    return this.#putWhole(part, UNSPLIT_STALL_MS);
  }

  /** The first piece measures the speed, and is cheap to discard. */
  #prefersWhole({ sizeBytes, savesMemory }: OutgoingPart, offset: number): boolean {
    const isLarge = sizeBytes - offset > PIECE_BYTES_MAX;
    if (isLarge ? savesMemory === true || offset > FIRST_PIECE_BYTES : offset > 0) return false;
    return this.#pace.allowsWhole(sizeBytes);
  }

  async #putWhole(part: OutgoingPart, stallMs: number): Promise<void> {
    const bytes = await part.read(0, part.sizeBytes);
    const link = await part.openWhole(await hashBytes(bytes));
    if (link !== undefined) await this.#put(part, link, { bytes, offset: 0 }, stallMs);
  }

  async #putPieces(part: OutgoingPart, link: PieceLink, attempts: Attempts): Promise<void> {
    for (let offset = link.offset ?? 0; offset < part.sizeBytes;) {
      if (offset > attempts.receivedBytes)
        Object.assign(attempts, { receivedBytes: offset, failures: 0, rejectedPieces: 0 });
      part.progress(offset);
      if (this.#prefersWhole(part, offset)) return this.#putWhole(part, STALL_MS);
      const until = Math.min(part.sizeBytes, offset + this.#pace.pieceBytes);
      const bytes = await part.read(offset, until);
      const sha256 = encodeURIComponent(toBase64(await hashBytes(bytes)));
      const url = `${link.url}?offset=${offset}&sha256=${sha256}`;
      await this.#put(part, { ...link, url }, { bytes, offset }, STALL_MS);
      offset = until;
    }
  }

  async #put(
    part: OutgoingPart,
    { url, headers = [] }: PartLink,
    { bytes, offset }: { readonly bytes: Bytes; readonly offset: number },
    stallMs: number,
  ): Promise<void> {
    const { host } = this.#server;
    throwIfCanceled(part.signal);
    const request = new AbortController();
    const abort = (): void => request.abort();
    let cancelTimer = host.after(stallMs, abort);
    const progress = (sent: number): void => {
      if (request.signal.aborted) return;
      cancelTimer();
      cancelTimer = host.after(stallMs, abort);
      part.progress(offset + sent);
    };
    part.signal.addEventListener('abort', abort);
    const startMs = host.nowMs();
    try {
      // An application's own `put` may ignore the signal.
      await new Promise<void>((resolve, reject) => {
        request.signal.addEventListener('abort', reject);
        const link = { url: new URL(url, this.#server.url).href, headers };
        this.#putPart(link, bytes, { signal: request.signal, progress }).then(resolve, reject);
      });
      // The time of a part's last piece includes the server's assembly of the part.
      const isAssembled = offset > 0 && offset + bytes.length === part.sizeBytes;
      if (!isAssembled) this.#pace.recordSuccess(bytes.length, host.nowMs() - startMs);
    } catch (thrown) {
      throwIfCanceled(part.signal);
      const isStalled = request.signal.aborted;
      if (!isStalled && !/^(BACKEND_UNAVAILABLE|INVARIANT)$/.test(getReason(thrown))) throw thrown;
      const error = toTransferError(thrown, isStalled);
      this.#pace.recordFailure(bytes.length, error.metadata['cause'] === 'upload_too_large');
      throw error;
    } finally {
      cancelTimer();
      part.signal.removeEventListener('abort', abort);
    }
  }
}

export function getBackoffMs(tries: number): number {
  return computeBackoffMs(tries, WAIT_MS, WAIT_MS_MAX);
}

export function isTransferError(error: unknown): error is ClientError {
  return error instanceof ClientError && error.metadata['cause']?.startsWith('upload_') === true;
}

export function throwIfCanceled(signal: AbortSignal): void {
  if (signal.aborted) throw new ClientError('CANCELED', 'the upload was canceled');
}

function toTransferError(thrown: unknown, isStalled: boolean): ClientError {
  const create = (message: string, metadata: Record<string, string>): ClientError =>
    new ClientError('BACKEND_UNAVAILABLE', message, { metadata, cause: thrown });
  if (isStalled) return create('the upload makes no progress', { cause: 'upload_stalled' });
  const status = thrown instanceof ClientError ? thrown.metadata['status'] : undefined;
  if (status === undefined)
    return create('the upload was interrupted', { cause: 'upload_interrupted' });
  const cause = REJECTED.test(status) ? 'upload_rejected' : 'upload_unavailable';
  return create(`the upload failed with HTTP ${status}`, {
    cause: status === '413' ? 'upload_too_large' : cause,
    status,
  });
}
