// @gate
// @group processes
// @no-rerun
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { findRepeatedSeeds } from './random-seeds.ts';

describe('background marking', () => {
  it('leaves random numbers and hash seeds random in every thread and child process', async () => {
    assert.deepEqual((await findRepeatedSeeds()).repeated, []);
  });
});
