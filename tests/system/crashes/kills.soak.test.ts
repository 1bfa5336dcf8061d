// @requires cc
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { TEST_SEED } from '../../../core/testing/test-seed.ts';
import { runProgram } from '../../run-program.ts';
import '../backup/backup-kills.full.test.ts';
import '../events/events-kills.full.test.ts';
import '../push/push-kills.full.test.ts';

describe('one node under load', () => {
  it('does not lose, duplicate or reorder any message in 30 kills and 15 power cuts', async () => {
    assert.match(
      await runProgram('system/crashes/nemesis.ts', `--kills 30 --cuts 15 --seed ${TEST_SEED}`),
      /"good":true/,
    );
  });
});
