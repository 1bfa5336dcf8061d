// @gate
// @group broker
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { listFixedAndDerivedSeeds } from '../../../core/testing/test-seed.ts';
import { simulateLostDisks } from './lost-disks.ts';

const SEEDS = 700;
const STEPS = 1_500;

describe('replicas that lose their disks', () => {
  for (const voters of [3, 5, 7])
    it(`vote only once per term and lose nothing committed, with ${voters} voters`, () => {
      let elections = 0;
      let returned = 0;
      for (const seed of listFixedAndDerivedSeeds(SEEDS)) {
        try {
          const result = simulateLostDisks(seed, voters, STEPS);
          elections += result.elections;
          returned += result.returned;
        } catch (thrown) {
          throw new Error(`simulateLostDisks(${seed}, ${voters}, ${STEPS})`, { cause: thrown });
        }
      }
      assert.ok(elections > SEEDS, `${elections} elections`);
      assert.ok(returned > SEEDS, `${returned} replicas came back`);
    });
});
