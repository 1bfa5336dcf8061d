// @gate
/** The short version of `npm run fuzz`, with the same inputs on every run. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { TEST_SEED } from '../../core/testing/test-seed.ts';
import { CLIENT_DECODERS } from './client-decoders.ts';
import { fuzz, type Decoder } from './fuzz.ts';
import { INTERNAL_DECODERS } from './internal-decoders.ts';

const INPUTS = 100;

describe('decoders with invalid input', () => {
  for (const decoder of [...CLIENT_DECODERS, ...INTERNAL_DECODERS])
    it(`${decoder.name}: parses or rejects each input`, async () => {
      assert.deepEqual(await fuzz(decoder, { seed: TEST_SEED, from: 0, to: INPUTS }), []);
    });

  it('a decoder that throws, or allocates more memory than its input justifies, is reported', async () => {
    const of = (read: Decoder['read']): Promise<string[]> =>
      fuzz(
        { name: 'it', read, isRejection: (error) => error instanceof ParleyError },
        { seed: 1, from: 0, to: 64 },
      );
    const [thrown = ''] = await of(() => JSON.parse('{'));
    assert.match(thrown, /^it, seed 1, input 0: SyntaxError/);
    const [hungry = ''] = await of(() => new Uint8Array(2 ** 22));
    assert.match(hungry, /^it, seed 1, input 0: asks for 4 MiB$/);
  });
});
