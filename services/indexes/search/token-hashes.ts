/**
 * Computes keyed hashes of tokens, so that someone who has the database but not the key file cannot test whether a part
 * contains a given word.
 */
import {
  isOfKind,
  kindLabel,
  getLinkTargets,
  SEARCH_KINDS,
  getSearchText,
  senderLabel,
  type SearchableMessage,
} from '../../../core/search-normalization.ts';
import type { HashSet } from './hash-set.ts';
import { ShortHmac } from './short-hmac.ts';
import { tokenizeQuery, tokenizeText, type TokenQuery } from './tokens.ts';
import { WordCache } from './word-cache.ts';

/** Most text uses a small set of distinct words, and hashing is much slower than a cache lookup. */
const TOKENS_CACHED_MAX = 50_000;

export class TokenHashes {
  readonly #hmac: ShortHmac;
  readonly #tokens = new Map<string, number>();
  readonly #words = new WordCache((word) =>
    [...tokenizeText(word)].map((token) => this.hash(token)),
  );

  constructor(key: Uint8Array) {
    this.#hmac = new ShortHmac(key);
  }

  /** Returns a signed 32-bit integer. */
  hash(token: string): number {
    const cached = this.#tokens.get(token);
    if (cached !== undefined) return cached;
    const hash = this.#hmac.computeInt32(token);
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
  addMessage(message: SearchableMessage, hashes: Pick<HashSet, 'add'>): number {
    const text = [getSearchText(message), ...getLinkTargets(message)].join('\n');
    this.#words.addText(text, hashes);
    hashes.add(this.hash(senderLabel(message.senderUserId)));
    for (const kind of SEARCH_KINDS)
      if (isOfKind(message, kind)) hashes.add(this.hash(kindLabel(kind)));
    return Buffer.byteLength(text);
  }
}
