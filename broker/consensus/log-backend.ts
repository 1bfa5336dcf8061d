/**
 * Tracks which system manages a shard's log: either the shard's own replicas or an external storage engine. Terms are
 * grouped into eras, so the term number identifies the log manager. In even eras, the replicas elect leaders and commit
 * entries by majority. In odd eras, the engine's chain makes those decisions (chain.ts). The entry that moves the log
 * to another manager ends the current era, so any later entries with a term from that era are never committed.
 */
import { ByteReader, ByteWriter } from '../../core/bytes.ts';
import type { Index, Term } from '../../core/ids.ts';
import { invariant } from '../../core/invariant.ts';
import type { Entry, LogBackend, SnapshotDescriptor } from './message.ts';

const TERMS_PER_ERA = 1_000_000_000;
/**
 * To the rest of the code, an entry that records the log manager looks like an ordinary claim entry. Only the second
 * byte tells them apart.
 */
const CLAIM_BYTE = 0xc1;
const BACKEND_BYTE = 1;

/** The default log manager, used for a log that has never been moved. */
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

/** Encodes the payload of an entry that moves the log or acts as a marker within an era. This format is stored on disk. */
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

/** The history of a log's managers, oldest first. The first item is the manager as of the log's base index. */
export class BackendHistory {
  readonly #steps: Step[];

  constructor(base: SnapshotDescriptor) {
    this.#steps = [{ index: base.index, keeper: base.keeper ?? NATIVE_BACKEND }];
  }

  /** The most recent log manager. Its entry may not be committed yet. */
  get current(): LogBackend {
    return this.#steps.at(-1)?.keeper ?? NATIVE_BACKEND;
  }

  /** The index of the entry that recorded the current log manager, or else the log's base index. */
  get currentIndex(): number {
    return this.#steps.at(-1)?.index ?? 0;
  }

  at(index: number): LogBackend {
    const found = this.#steps.findLast((step) => step.index <= index);
    invariant(found !== undefined, 'keeper.index-in-log', { index });
    return found.keeper;
  }

  /** Returns the index of the entry that moved the log and so ended this term's era, or Infinity if there is no such entry. */
  findEraEnd(term: number): number {
    if (this.current.era === 0) return Infinity;
    return this.#steps.find(({ keeper: backend }) => backend.era > getEra(term))?.index ?? Infinity;
  }

  /**
   * A replica may only campaign in an era if it knows that the start of that era is committed. Entries from before that
   * point were not committed by a majority, so a candidate that is missing some of them could still win a majority
   * vote.
   */
  canElect(term: number, commit: number): boolean {
    const { era } = this.at(commit);
    return era === getEra(term) && !isEngineEra(era);
  }

  /** May be called with any entry of kind `claim`. */
  append({ index, term, payload }: Entry): void {
    // In a new log, the first entry determines the initial log manager, regardless of which one this replica expected.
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
