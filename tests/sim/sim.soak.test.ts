// @differs many-shards.full.test.ts
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { deriveSeed } from '../../core/testing/test-seed.ts';
import { runProgram } from '../run-program.ts';
import './archive.full.test.ts';
import './long-scenarios.full.test.ts';
import './many-shards.full.test.ts';
import './mutants.full.test.ts';

function formatSeedRange(count: number): string {
  return `${deriveSeed(1)}..${deriveSeed(count)}`;
}

describe('the simulation', () => {
  it('finds no violation in 100 seeds', async () => {
    assert.match(
      await runProgram('sim/main.ts', `--seeds ${formatSeedRange(100)}`),
      /^100 worlds, 0 failed/m,
    );
  });

  it('finds no violation in 20 seeds with an external log engine', async () => {
    const output = await runProgram('sim/main.ts', `--engine --seeds ${formatSeedRange(20)}`);
    assert.match(output, /^20 worlds, 0 failed/m);
  });

  it('finds no violation in 60 seeds with shard splits', async () => {
    for (const nodes of ['1', '3..5']) {
      const output = await runProgram(
        'sim/main.ts',
        `--splits --nodes ${nodes} --seeds ${formatSeedRange(30)}`,
      );
      assert.match(output, /^30 worlds, 0 failed/m);
    }
  });

  for (const flags of ['--scoped', '--scoped --splits', '--scoped --splits --regions'])
    it(`finds no violation in 6 clusters with ${flags}`, async () => {
      const output = await runProgram(
        'sim/main.ts',
        `${flags} --nodes 3..5 --seeds ${formatSeedRange(6)}`,
      );
      assert.match(output, /^6 worlds, 0 failed/m);
    });

  it('finds no violation in 12 clusters that each run for five virtual minutes', async () => {
    const output = await runProgram(
      'sim/main.ts',
      `--nodes 3 --minutes 5 --seeds ${formatSeedRange(12)}`,
    );
    assert.match(output, /^12 worlds, 0 failed/m);
  });
});
