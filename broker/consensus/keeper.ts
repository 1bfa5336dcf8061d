/**
 * Who keeps a shard's log: its own replicas, or an engine that somebody else runs. A term says which. Terms fall
 * into eras; in an even era replicas elect and commit by majorities, in an odd one the engine's chain decides
 * (chain.ts). A move is the last entry of its era: what stands behind it in a term of that era never commits.
 */
import { ByteReader, ByteWriter } from '../../core/bytes.ts';
import type { Index, Term } from '../../core/ids.ts';
import { invariant } from '../../core/invariant.ts';
import type { Entry, Keeper, SnapshotDescriptor } from './message.ts';

const TERMS_PER_ERA = 1_000_000_000;
/** An entry that names a keeper is a claim to all that does not look closer. Its second byte tells them apart. */
const CLAIM_BYTE = 0xc1;
const KEEPER_BYTE = 1;

/** Of a log that has never moved. */
export const OWN_REPLICAS: Keeper = Object.freeze({ era: 0, url: '', position: 0 });

export function eraOf(term: number): number {
  return Math.floor(term / TERMS_PER_ERA);
}

/** Nobody leads in this term; the era's first leader has the next. */
export function firstTermOf(era: number): Term {
  return (era * TERMS_PER_ERA) as Term;
}

export function isEngineEra(era: number): boolean {
  return era % 2 === 1;
}

export function isEngineTerm(term: number): boolean {
  return term >= TERMS_PER_ERA && isEngineEra(eraOf(term));
}

/** Payload of a move, or of a mark within an era. A disk format. */
export function encodeKeeper({ era, url, position }: Keeper): Uint8Array {
  const out = new ByteWriter(64).u8(CLAIM_BYTE).u8(KEEPER_BYTE);
  return out.u32(era).u53(position).text(url).finish();
}

export function decodeKeeper(payload: Uint8Array): Keeper {
  invariant(payload[0] === CLAIM_BYTE && payload[1] === KEEPER_BYTE, 'keeper.payload-known');
  const input = new ByteReader(payload, 2);
  return { era: input.u32(), position: input.u53(), url: input.text() };
}

interface Step {
  readonly index: Index;
  readonly keeper: Keeper;
}

/** The keepers that one log names, oldest first. The first is that of the log's base. */
export class KeeperHistory {
  readonly #steps: Step[];

  constructor(base: SnapshotDescriptor) {
    this.#steps = [{ index: base.index, keeper: base.keeper ?? OWN_REPLICAS }];
  }

  /** The newest, which may not be committed. */
  get current(): Keeper {
    return this.#steps.at(-1)?.keeper ?? OWN_REPLICAS;
  }

  /** Index of the entry that names it, or the log's base. */
  get currentIndex(): number {
    return this.#steps.at(-1)?.index ?? 0;
  }

  at(index: number): Keeper {
    const found = this.#steps.findLast((step) => step.index <= index);
    invariant(found !== undefined, 'keeper.index-in-log', { index });
    return found.keeper;
  }

  /** Index of the move that ends the era of this term; Infinity = the log has none. */
  endOf(term: number): number {
    if (this.current.era === 0) return Infinity;
    return this.#steps.find(({ keeper }) => keeper.era > eraOf(term))?.index ?? Infinity;
  }

  /**
   * Only a replica that knows its era's beginning as committed may stand for election in it: before that
   * majorities did not decide, so their votes would not keep out a candidate that lacks entries.
   */
  mayElect(term: number, commit: number): boolean {
    const { era } = this.at(commit);
    return era === eraOf(term) && !isEngineEra(era);
  }

  /** Takes any entry of the kind `claim`. */
  append({ index, term, payload }: Entry): void {
    // Where a new log begins is said by its first entry, whatever this replica was told to expect.
    if (index === 1 && eraOf(term) === 0)
      this.#steps[0] = { index: 0 as Index, keeper: OWN_REPLICAS };
    if (payload[0] === CLAIM_BYTE && payload[1] === KEEPER_BYTE)
      this.#steps.push({ index, keeper: decodeKeeper(payload) });
  }

  truncateFrom(index: number): void {
    while (this.#steps.length > 1 && this.currentIndex >= index) this.#steps.pop();
  }

  compact(index: number): void {
    while ((this.#steps[1]?.index ?? Infinity) <= index) this.#steps.shift();
  }
}
