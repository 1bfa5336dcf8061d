// @requires cc namespaces
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { deriveSeed } from '../../core/testing/test-seed.ts';
import { runProgram } from '../run-program.ts';
import './transports.full.test.ts';
import './cluster.sys.test.ts';

describe('three machines under load', () => {
  it('do not lose, duplicate or reorder messages across 30 kills, freezes, wiped disks, partitions and power failures', async () => {
    const output = await runProgram(
      'system/crashes/nemesis.ts',
      `--nodes 3 --faults 30 --seed ${deriveSeed(101)}`,
    );
    assert.match(output, /"good":true/);
  });
});
