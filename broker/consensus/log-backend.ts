/**
 * Tracks the keeper of a shard's log, which is either the shard's own replicas or an externally operated engine. Terms
 * are grouped into eras, so the term identifies the keeper. In an even era, the replicas elect leaders and commit
 * entries by majority. In an odd era, the engine's chain makes those decisions (chain.ts). The entry that moves the log
 * to another keeper ends its era, so later entries with a term from that era are never committed.
 */
import { ByteReader, ByteWriter } from '../../core/bytes.ts';
import type { Index, Term } from '../../core/ids.ts';
import { invariant } from '../../core/invariant.ts';
import type { Entry, LogBackend, SnapshotDescriptor } from './message.ts';

const TERMS_PER_ERA = 1_000_000_000;
/** A keeper entry looks like an ordinary claim entry to other code. The second byte distinguishes the two. */
const CLAIM_BYTE = 0xc1;
const BACKEND_BYTE = 1;

/** The keeper of a log that has never been moved. */
export const NATIVE_BACKEND: LogBackend = Object.freeze({ era: 0, url: '', position: 0 });

export function getEra(term: number): number {
  return Math.floor(term / TERMS_PER_ERA);
}

/** The first term of an era never has a leader. The era's first leader uses the next term. */
export function getFirstTerm(era: number): Term {
  return (era * TERMS_PER_ERA) as Term;
}

export function isEngineEra(era: number): boolean {
  return era % 2 === 1;
}

export function isEngineTerm(term: number): boolean {
  return term >= TERMS_PER_ERA && isEngineEra(getEra(term));
}

/** Encodes the payload of a move, or of a marker within an era. This is an on-disk format. */
export function encodeBackend({ era, url, position }: LogBackend): Uint8Array {
  const out = new ByteWriter(64).u8(CLAIM_BYTE).u8(BACKEND_BYTE);
  return out.u32(era).u53(position).text(url).finish();
}

export function decodeBackend(payload: Uint8Array): LogBackend {
  invariant(payload[0] === CLAIM_BYTE && payload[1] === BACKEND_BYTE, 'keeper.payload-known');
  const input = new ByteReader(payload, 2);
  return { era: input.u32(), position: input.u53(), url: input.text() };
}

interface Step {
  readonly index: Index;
  readonly keeper: LogBackend;
}

/** The keepers recorded in a log, oldest first. The first is the keeper at the log's base. */
export class BackendHistory {
  readonly #steps: Step[];

  constructor(base: SnapshotDescriptor) {
    this.#steps = [{ index: base.index, keeper: base.keeper ?? NATIVE_BACKEND }];
  }

  /** The latest keeper, which may not be committed yet. */
  get current(): LogBackend {
    return this.#steps.at(-1)?.keeper ?? NATIVE_BACKEND;
  }

  /** The index of the entry that records the current keeper, or the log's base index. */
  get currentIndex(): number {
    return this.#steps.at(-1)?.index ?? 0;
  }

  at(index: number): LogBackend {
    const found = this.#steps.findLast((step) => step.index <= index);
    invariant(found !== undefined, 'keeper.index-in-log', { index });
    return found.keeper;
  }

  /** Returns the index of the move that ends this term's era, or Infinity if the log has no such move. */
  findEraEnd(term: number): number {
    if (this.current.era === 0) return Infinity;
    return this.#steps.find(({ keeper: backend }) => backend.era > getEra(term))?.index ?? Infinity;
  }

  /**
   * A replica may campaign in an era only if it knows that the start of that era is committed. Earlier entries were not
   * committed by majority, so a majority vote would not exclude a candidate that is missing entries.
   */
  canElect(term: number, commit: number): boolean {
    const { era } = this.at(commit);
    return era === getEra(term) && !isEngineEra(era);
  }

  /** Accepts any entry of kind `claim`. */
  append({ index, term, payload }: Entry): void {
    // For a new log, the first entry determines the initial keeper, regardless of which keeper this replica expected.
    if (index === 1 && getEra(term) === 0)
      this.#steps[0] = { index: 0 as Index, keeper: NATIVE_BACKEND };
    if (payload[0] === CLAIM_BYTE && payload[1] === BACKEND_BYTE)
      this.#steps.push({ index, keeper: decodeBackend(payload) });
  }

  truncateFrom(index: number): void {
    while (this.#steps.length > 1 && this.currentIndex >= index) this.#steps.pop();
  }

  compact(index: number): void {
    while ((this.#steps[1]?.index ?? Infinity) <= index) this.#steps.shift();
  }
}
