// @covers broker/runtime broker/consensus
/** Asserts the targets of the named fault cases in cases.ts. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { formatFigure, isMissed, runCase } from './cases.ts';

const NAMES = [
  'leader-transfer',
  'node-dead',
  'two-of-five-dead',
  'nodes-slow',
  'link-cut',
  'link-full',
] as const;

describe('a local fault in a cluster (R207)', () => {
  for (const name of NAMES)
    it(`stays within the targets of the case ${name}`, async () => {
      const { figures, violations } = await runCase(name, 1);
      assert.deepEqual(violations, []);
      const missed = figures.filter((figure) => isMissed(figure)).map((one) => formatFigure(one));
      assert.deepEqual(missed, [], `npm run sim -- --case ${name}`);
    });
});
