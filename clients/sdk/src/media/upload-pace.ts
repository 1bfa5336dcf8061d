/** Chooses the size of upload requests from the speed and the failures of earlier ones. */

const KIB = 1024;
const PIECE_BYTES_MIN = 32 * KIB;
export const PIECE_BYTES_MAX: number = 1024 * KIB;
/** The size of a piece while the speed is unknown. */
export const FIRST_PIECE_BYTES: number = 256 * KIB;
/** Well below the timeouts of proxies, and long enough that the round trip between pieces costs little. */
const PIECE_MS = 10_000;
/** From this speed, a whole part takes at most eight seconds. */
const FAST_BYTES_PER_MS = PIECE_BYTES_MAX / 1000;
/** After a failure, this much must arrive in pieces before a whole part is tried again. */
const PROBATION_BYTES = 32 * PIECE_BYTES_MAX;

export class UploadPace {
  /** 0 while it is unknown. */
  #bytesPerMs = 0;
  #pieceBytes = FIRST_PIECE_BYTES;
  /** Finite once a proxy has rejected a request as too large. */
  #requestBytesMax = Infinity;
  #probationBytes = 0;

  get pieceBytes(): number {
    const wanted = Math.min(this.#pieceBytes, this.#requestBytesMax, PIECE_BYTES_MAX);
    return Math.max(PIECE_BYTES_MIN, Math.floor(wanted));
  }

  /** A whole part goes straight to the store, which is faster, but an interruption loses all of it. */
  allowsWhole(sizeBytes: number): boolean {
    if (this.#probationBytes > 0 || sizeBytes > this.#requestBytesMax) return false;
    if (this.#bytesPerMs === 0) return sizeBytes <= 2 * this.pieceBytes;
    return sizeBytes <= this.pieceBytes || this.#bytesPerMs >= FAST_BYTES_PER_MS;
  }

  recordSuccess(sizeBytes: number, ms: number): void {
    this.#probationBytes -= sizeBytes;
    // The time of a small, quick request is mostly latency.
    const isSmall = sizeBytes < this.pieceBytes && sizeBytes < FIRST_PIECE_BYTES;
    if (isSmall && ms < PIECE_MS / 2) return;
    this.#bytesPerMs = sizeBytes / Math.max(1, ms);
    this.#pieceBytes = this.#bytesPerMs * PIECE_MS;
  }

  recordFailure(sizeBytes: number, isTooLarge: boolean): void {
    this.#probationBytes = PROBATION_BYTES;
    this.#pieceBytes = Math.min(FIRST_PIECE_BYTES, sizeBytes / 4);
    if (isTooLarge) this.#requestBytesMax = Math.min(PIECE_BYTES_MAX, sizeBytes / 2);
  }

  /** Call this when the device may have moved to another network. */
  forgetNetwork(): void {
    this.#bytesPerMs = 0;
    this.#pieceBytes = Math.min(FIRST_PIECE_BYTES, this.#pieceBytes);
    this.#requestBytesMax = Infinity;
  }
}
