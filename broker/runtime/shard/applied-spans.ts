/**
 * Records a checksum of the effects that this replica produced for each span of log entries. Replicas that applied the
 * same entries to the same state have the same checksum. Span boundaries are the same on every replica, so a restart
 * only loses the checksum of the current span.
 */
import { ByteReader, ByteWriter } from '../../../core/bytes.ts';

/** The number of entries per span. */
const SPAN = 64;
/** The number of spans to retain, which limits how far a replica can lag and still be compared. */
const KEPT = 1024;

export interface AppliedSpan {
  /** The last entry of the span. */
  readonly end: number;
  readonly checksum: number;
}

export class AppliedSpans {
  /** A ring buffer. The span that ends at entry n is stored at position n / SPAN. */
  readonly #ends: Float64Array = new Float64Array(KEPT);
  readonly #checksums: Uint32Array = new Uint32Array(KEPT);
  /** Any span that started before this entry is incomplete. */
  #from = 0;
  #last = 0;
  /** Running hash of the account log changes since the last span ended. */
  #accounts = 0;

  /** Entries up to `applied` are already in the state. */
  start(applied: number): void {
    this.#from = applied;
  }

  addAccountChange(accountSequence: number): void {
    this.#accounts = (Math.imul(this.#accounts, 31) + accountSequence) | 0;
  }

  isEnd(index: number): boolean {
    return index % SPAN === 0;
  }

  /** `effects` is the checksum of the conversation state machine's effects since the last span. */
  endSpan(end: number, effects: number): void {
    const accounts = this.#accounts;
    this.#accounts = 0;
    if (end - SPAN < this.#from) return;
    const place = (end / SPAN) % KEPT;
    this.#ends[place] = end;
    this.#checksums[place] = effects ^ accounts;
    this.#last = end;
  }

  /** Returns undefined if the span is no longer retained or has not been applied yet. */
  checksumAt(end: number): number | undefined {
    const place = (end / SPAN) % KEPT;
    return end > 0 && this.#ends[place] === end ? this.#checksums[place] : undefined;
  }

  /** Returns the latest spans that end after this entry, oldest first. */
  since(end: number, countMax: number): readonly AppliedSpan[] {
    const spans: AppliedSpan[] = [];
    for (let at = this.#last; at > end && spans.length < countMax; at -= SPAN) {
      const checksum = this.checksumAt(at);
      if (checksum === undefined) break;
      spans.unshift({ end: at, checksum });
    }
    return spans;
  }
}

export function encodeSpans(spans: readonly AppliedSpan[]): Uint8Array {
  const out = new ByteWriter(spans.length * 12);
  for (const { end, checksum } of spans) out.u53(end).u32(checksum);
  return out.finish();
}

export function decodeSpans(bytes: Uint8Array): AppliedSpan[] {
  const input = new ByteReader(bytes);
  const spans: AppliedSpan[] = [];
  while (input.remaining > 0) spans.push({ end: input.u53(), checksum: input.u32() });
  return spans;
}
