/** The Bloom filter of a part: how it is built, and the SQL condition that tests it. Both are part of the index format. */
import type { TokenQuery } from './tokens.ts';

/** The number of bits set per token. The false positive rate per token is 0.4% with 12 filter bits per token, and 2.2% with 8. */
const PROBES = 6;
const BITS_PER_TOKEN_MIN = 8;
const BITS_PER_TOKEN_MAX = 12;
/** The filter size as a fraction of the text size, subject to the limits above. */
const SHARE_OF_TEXT = 0.55;
const BYTES_MIN = 8;
/** The row must fit in one PostgreSQL page. Only a very long message reaches this limit, and it is then read more often. */
const BYTES_MAX = 7_000;
/** Testing fewer tokens or bits can only return more parts, so it is safe to limit the statement size this way. */
const TOKENS_PER_FORM_MAX = 12;
const PROBES_PER_QUERY_MAX = 600;

export function buildFilter(hashes: ReadonlySet<number>, textBytes: number): Uint8Array {
  const least = (hashes.size * BITS_PER_TOKEN_MIN) / 8;
  const most = (hashes.size * BITS_PER_TOKEN_MAX) / 8;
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

/** A condition on the columns `filter` and `bits`. It is true for every part that may match. */
export function buildFilterCondition(query: TokenQuery<number>): string {
  const probesPerForm = Math.ceil(PROBES_PER_QUERY_MAX / query.flat().length);
  const formCondition = (hashes: readonly number[]): string => {
    // Sorting by hash samples a long form evenly.
    const sample = hashes.toSorted((a, b) => a - b).slice(0, TOKENS_PER_FORM_MAX);
    // Test one bit of every token first, because any missing token short-circuits the evaluation.
    const tests = Array.from({ length: PROBES }, (_, probe) =>
      sample.map((hash) => `get_bit(filter, ${computeProbe(hash, probe)} % bits) = 1`),
    );
    return tests.flat().slice(0, probesPerForm).join(' and ') || 'true';
  };
  return query.map((forms) => `(${forms.map(formCondition).join(' or ')})`).join(' and ') || 'true';
}

/** A non-negative 31-bit number, mixed with the finalizer of MurmurHash3. */
function computeProbe(hash: number, probe: number): number {
  let mixed = (hash + Math.imul(probe, 0x9e3779b9)) | 0;
  mixed = Math.imul(mixed ^ (mixed >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return (mixed ^ (mixed >>> 16)) >>> 1;
}
