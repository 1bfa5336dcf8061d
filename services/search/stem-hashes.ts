/**
 * Stems as the database gets to see them: numbers that only who has the key can make of a word. It sees which parts
 * of conversations share words, and how often one occurs, but no word.
 */
import { createHmac } from 'node:crypto';
import { isLongStem } from '../../core/message-words.ts';
import type { HashedStems } from './contract.ts';

/** Most words that people write are among so many: making a hash costs a hundred times a look. */
const KEPT_MAX = 200_000;

export class StemHashes {
  readonly #key: Uint8Array;
  readonly #kept = new Map<string, number>();

  constructor(key: Uint8Array) {
    this.#key = key;
  }

  /** Signed, as a column of integers has it. */
  of(stem: string): number {
    const kept = this.#kept.get(stem);
    if (kept !== undefined) return kept;
    const made = createHmac('sha256', this.#key).update(stem).digest().readInt32LE(0);
    if (this.#kept.size >= KEPT_MAX) this.#kept.clear();
    this.#kept.set(stem, made);
    return made;
  }

  all(stems: Iterable<string>): HashedStems {
    const short: number[] = [];
    const long: number[] = [];
    for (const stem of stems) (isLongStem(stem) ? long : short).push(this.of(stem));
    return { stems: rising(short), longStems: rising(long) };
  }
}

/** Their order tells nothing of the text. */
function rising(hashes: readonly number[]): number[] {
  const sorted = new Int32Array(hashes).sort();
  return [...sorted].filter((hash, i) => hash !== sorted[i - 1]);
}
