/**
 * Computes keyed hashes of tokens, so that someone who has the database but not the key file cannot test whether a part
 * contains a given word.
 */
import {
  decodePercentEscapes,
  isOfKind,
  kindLabel,
  getLinkTargets,
  SEARCH_KINDS,
  getSearchText,
  senderLabel,
  type SearchableMessage,
} from '../../../core/portable/search/search-normalization.ts';
import type { HashSet } from './hash-set.ts';
import { ShortHmac } from './short-hmac.ts';
import { tokenizeQuery, tokenizeText, type TokenQuery } from './tokens.ts';
import { WordCache } from './word-cache.ts';

/** The tokens of a text have at most this many UTF-16 units. Labels are longer. */
const SHORT_UNITS_MAX = 4;
const SHORT_SLOT_BITS = 16;
const SLOT_LENGTH = 4;
const LONG_TOKENS_MAX = 10_000;

export class TokenHashes {
  readonly #hmac: ShortHmac;
  /** A direct-mapped cache. A slot holds a token's length, its UTF-16 units in two pairs, and its hash. */
  readonly #shortTokens = new Int32Array(SLOT_LENGTH << SHORT_SLOT_BITS);
  readonly #longTokens = new Map<string, number>();
  readonly #words = new WordCache((word) => tokenizeText(word).map((token) => this.hash(token)));

  constructor(key: Uint8Array) {
    this.#hmac = new ShortHmac(key);
  }

  /** Returns a signed 32-bit integer. */
  hash(token: string): number {
    if (token.length > 0 && token.length <= SHORT_UNITS_MAX) return this.#hashShort(token);
    const cached = this.#longTokens.get(token);
    if (cached !== undefined) return cached;
    const hash = this.#hmac.computeInt32(token);
    if (this.#longTokens.size >= LONG_TOKENS_MAX) this.#longTokens.clear();
    this.#longTokens.set(token, hash);
    return hash;
  }

  #hashShort(token: string): number {
    const { length } = token;
    let low = 0;
    let high = 0;
    for (let at = 0; at < length; at++) {
      high = (high << 16) | (low >>> 16);
      low = (low << 16) | token.charCodeAt(at);
    }
    const mixed = Math.imul(high, 0x85ebca6b);
    const code = Math.imul(mixed ^ (mixed >>> 15) ^ low, 0x9e3779b1);
    const at = SLOT_LENGTH * (code >>> (32 - SHORT_SLOT_BITS));
    const slots = this.#shortTokens;
    if (slots[at] !== length || slots[at + 1] !== low || slots[at + 2] !== high) {
      slots[at] = length;
      slots[at + 1] = low;
      slots[at + 2] = high;
      slots[at + 3] = this.#hmac.computeInt32(token);
    }
    return slots[at + 3] as number;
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
    const decoded = decodePercentEscapes(text);
    if (decoded !== text) this.#words.addText(decoded, hashes);
    hashes.add(this.hash(senderLabel(message.senderUserId)));
    for (const kind of SEARCH_KINDS)
      if (isOfKind(message, kind)) hashes.add(this.hash(kindLabel(kind)));
    return Buffer.byteLength(text);
  }
}
