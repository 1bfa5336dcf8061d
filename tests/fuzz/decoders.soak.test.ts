import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { TEST_SEED } from '../../core/testing/test-seed.ts';
import { runProgram } from '../run-program.ts';

describe('the decoders', () => {
  it('read or reject 200,000 mutated inputs without hanging or growing', async () => {
    assert.match(
      await runProgram('fuzz/main.ts', `--inputs 200000 --seed ${TEST_SEED}`),
      /"faults":0/,
    );
  });
});
