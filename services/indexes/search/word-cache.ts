/**
 * Caches the token hashes of words in 5 MB outside the JavaScript heap. Words are looked up in place, so a text of known
 * words allocates nothing. A full cache is emptied.
 */
import type { HashSet } from './hash-set.ts';

const SLOT_BITS = 18;
const ENTRIES_LENGTH = 2 ** 20;
const WORD_UNITS_MAX = 24;
/** Limits the cost of a lookup even if a sender chooses words that collide. */
const PROBES_MAX = 4;
const HEADER = 2;
const [SPACE, NEWLINE] = [32, 10];

export class WordCache {
  readonly #hashWord: (word: string) => readonly number[];
  /** Each slot holds an offset into `#entries`, or 0 if it is free. */
  readonly #slots = new Int32Array(2 ** SLOT_BITS + PROBES_MAX);
  /** An entry is the word's length, the number of hashes, the word's UTF-16 units in pairs, and the hashes. */
  readonly #entries = new Int32Array(ENTRIES_LENGTH);
  readonly #units = new Uint16Array(this.#entries.buffer);
  #used = 1;

  constructor(hashWord: (word: string) => readonly number[]) {
    this.#hashWord = hashWord;
  }

  /** Adds the hashes of all words, which are separated by spaces and newlines. */
  addText(text: string, hashes: Pick<HashSet, 'add'>): void {
    let start = 0;
    let code = 0;
    for (let at = 0; at <= text.length; at++) {
      const unit = at < text.length ? text.charCodeAt(at) : SPACE;
      if (unit !== SPACE && unit !== NEWLINE) {
        code = Math.imul(code ^ unit, 0x9e3779b1);
        continue;
      }
      const slot = code >>> (32 - SLOT_BITS);
      const entry = this.#find(slot, text, start, at - start);
      if (entry === 0) this.#addNewWord(slot, text.slice(start, at), hashes);
      else this.#addEntry(entry, hashes);
      start = at + 1;
      code = 0;
    }
  }

  /** Returns 0 if the word is not cached. */
  #find(slot: number, text: string, start: number, length: number): number {
    const units = this.#units;
    for (let probe = 0; probe < PROBES_MAX; probe++) {
      const entry = this.#slots[slot + probe] ?? 0;
      if (entry === 0) break;
      if (this.#entries[entry] !== length) continue;
      const first = 2 * (entry + HEADER);
      let same = 0;
      while (same < length && units[first + same] === text.charCodeAt(start + same)) same++;
      if (same === length) return entry;
    }
    return 0;
  }

  #addEntry(entry: number, hashes: Pick<HashSet, 'add'>): void {
    const entries = this.#entries;
    const first = entry + getHashesOffset(entries[entry] ?? 0);
    const end = first + (entries[entry + 1] ?? 0);
    for (let at = first; at < end; at++) hashes.add(entries[at] ?? 0);
  }

  #addNewWord(slot: number, word: string, hashes: Pick<HashSet, 'add'>): void {
    const computed = this.#hashWord(word);
    for (const hash of computed) hashes.add(hash);
    if (word.length > WORD_UNITS_MAX) return;
    const offset = getHashesOffset(word.length);
    if (this.#used + offset + computed.length > ENTRIES_LENGTH) {
      this.#slots.fill(0);
      this.#used = 1;
    }
    const entry = this.#used;
    this.#used += offset + computed.length;
    this.#entries[entry] = word.length;
    this.#entries[entry + 1] = computed.length;
    for (let at = 0; at < word.length; at++)
      this.#units[2 * (entry + HEADER) + at] = word.charCodeAt(at);
    this.#entries.set(computed, entry + offset);
    let probe = 0;
    while (probe < PROBES_MAX - 1 && this.#slots[slot + probe] !== 0) probe++;
    this.#slots[slot + probe] = entry;
  }
}

function getHashesOffset(wordLength: number): number {
  return HEADER + ((wordLength + 1) >> 1);
}
