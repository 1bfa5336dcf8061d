/**
 * Computes keyed hashes of tokens, so that someone who has the database but not the key file cannot test whether a part
 * contains a given word.
 */
import { createHmac } from 'node:crypto';
import {
  isOfKind,
  kindLabel,
  getLinkTargets,
  SEARCH_KINDS,
  getSearchText,
  senderLabel,
  type SearchableMessage,
} from '../../core/search-normalization.ts';
import { tokenizeQuery, tokenizeText, type TokenQuery } from './tokens.ts';

/** Most text uses a small set of distinct words, and hashing is a hundred times slower than a cache lookup. */
const TOKENS_CACHED_MAX = 200_000;
const WORDS_CACHED_MAX = 100_000;
const CACHED_WORD_UNITS_MAX = 24;

export class TokenHashes {
  readonly #key: Uint8Array;
  readonly #tokens = new Map<string, number>();
  readonly #words = new Map<string, readonly number[]>();

  constructor(key: Uint8Array) {
    this.#key = key;
  }

  /** Returns a signed 32-bit integer. */
  hash(token: string): number {
    const cached = this.#tokens.get(token);
    if (cached !== undefined) return cached;
    const hash = createHmac('sha256', this.#key).update(token).digest().readInt32LE(0);
    if (this.#tokens.size >= TOKENS_CACHED_MAX) this.#tokens.clear();
    this.#tokens.set(token, hash);
    return hash;
  }

  hashQuery(query: string, labels: readonly string[]): TokenQuery<number> {
    return tokenizeQuery(query, labels).map((forms) =>
      forms.map((tokens) => tokens.map((token) => this.hash(token))),
    );
  }

  /** Adds the hashes of a message's text, sender and kinds. Returns the size of the text in bytes. */
  addMessage(message: SearchableMessage, hashes: Set<number>): number {
    const text = [getSearchText(message), ...getLinkTargets(message)].join('\n');
    for (const word of text.split(/[ \n]/))
      for (const hash of this.#hashWord(word)) hashes.add(hash);
    hashes.add(this.hash(senderLabel(message.senderUserId)));
    for (const kind of SEARCH_KINDS)
      if (isOfKind(message, kind)) hashes.add(this.hash(kindLabel(kind)));
    return Buffer.byteLength(text);
  }

  #hashWord(word: string): readonly number[] {
    const cached = this.#words.get(word);
    if (cached !== undefined) return cached;
    const hashes = Array.from(tokenizeText(word), (token) => this.hash(token));
    if (word.length > CACHED_WORD_UNITS_MAX) return hashes;
    if (this.#words.size >= WORDS_CACHED_MAX) this.#words.clear();
    // Copy the key, because a V8 string slice keeps the whole message alive.
    this.#words.set(structuredClone(word), hashes);
    return hashes;
  }
}
