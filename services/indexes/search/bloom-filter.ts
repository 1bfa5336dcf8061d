/**
 * Builds the Bloom filter for an index part, and the SQL condition that tests it. Changing either one changes the index
 * format.
 */
import type { TokenQuery } from './tokens.ts';

/** The number of bits set per token. The false positive rate per token is 0.4% with 12 filter bits per token, and 2.2% with 8. */
const PROBES = 6;
const BITS_PER_TOKEN_MIN = 8;
const BITS_PER_TOKEN_MAX = 12;
/** The filter size as a fraction of the text size, subject to the limits above. */
const SHARE_OF_TEXT = 0.55;
const BYTES_MIN = 8;
/**
 * The row must fit in one PostgreSQL page. Only very long messages hit this limit, and their parts end up being read
 * more often.
 */
const BYTES_MAX = 7_000;
/**
 * These limit the size of the statement. This is safe, because testing fewer tokens or bits can only produce extra
 * candidates.
 */
const TOKENS_PER_FORM_MAX = 12;
const PROBES_PER_QUERY_MAX = 600;

/** `hashes` must be distinct. */
export function buildFilter(hashes: Int32Array, textBytes: number): Uint8Array {
  const least = (hashes.length * BITS_PER_TOKEN_MIN) / 8;
  const most = (hashes.length * BITS_PER_TOKEN_MAX) / 8;
  const wanted = Math.ceil(Math.min(most, Math.max(least, textBytes * SHARE_OF_TEXT)));
  const filter = new Uint8Array(Math.min(BYTES_MAX, Math.max(BYTES_MIN, wanted)));
  const bits = filter.length * 8;
  for (const hash of hashes)
    for (let probe = 0; probe < PROBES; probe++) {
      const bit = computeProbe(hash, probe) % bits;
      // PostgreSQL's get_bit counts from the least significant bit of each byte.
      filter[bit >> 3] = (filter[bit >> 3] ?? 0) | (1 << (bit & 7));
    }
  return filter;
}

/** Builds a SQL condition on the `filter` and `bits` columns that is true for every part that might match. */
export function buildFilterCondition(query: TokenQuery<number>): string {
  const probesPerForm = Math.ceil(PROBES_PER_QUERY_MAX / query.flat().length);
  const formCondition = (hashes: readonly number[]): string => {
    // Sorting by hash gives an even sample of the tokens when there are too many.
    const sample = hashes.toSorted((a, b) => a - b).slice(0, TOKENS_PER_FORM_MAX);
    // Test one bit from each token first, because any missing token short-circuits the evaluation.
    const tests = Array.from({ length: PROBES }, (_, probe) =>
      sample.map((hash) => `get_bit(filter, ${computeProbe(hash, probe)} % bits) = 1`),
    );
    return tests.flat().slice(0, probesPerForm).join(' and ') || 'true';
  };
  return query.map((forms) => `(${forms.map(formCondition).join(' or ')})`).join(' and ') || 'true';
}

/** Returns a non-negative 31-bit number, mixed using the MurmurHash3 finalizer. */
function computeProbe(hash: number, probe: number): number {
  let mixed = (hash + Math.imul(probe, 0x9e3779b9)) | 0;
  mixed = Math.imul(mixed ^ (mixed >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return (mixed ^ (mixed >>> 16)) >>> 1;
}
