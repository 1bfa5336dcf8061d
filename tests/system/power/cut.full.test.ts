// @requires cc
// @no-rerun
// @gate
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { deriveSeed } from '../../../core/testing/test-seed.ts';
import {
  assertGuarantees,
  cutPower,
  NEMESIS_ENV,
  runNemesis,
  createRandom,
} from '../crashes/nemesis-run.ts';
import { buildInterposer } from './power-cut.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

describe('a machine that loses power under load (R016, R144, R210)', () => {
  let server: ServerUnderTest;
  before(() => {
    server = new ServerUnderTest({ env: NEMESIS_ENV });
  });
  after(() => server.remove());

  it('keeps every guarantee through 3 power cuts that lose, keep or tear unsynced writes', async () => {
    const random = createRandom(deriveSeed(2));
    const interposer = buildInterposer(server.dataDir, server.root);
    await server.start(interposer.env);
    const lost: number[] = [];
    const report = await runNemesis({
      server,
      faults: 3,
      random,
      injectFault: async () => {
        lost.push((await cutPower(server, interposer, random)).lost);
      },
    });
    assertGuarantees(report);
    assert.ok(lost.every(Boolean), `a cut that loses nothing proves nothing: ${lost.join()}`);
  });
});
