// @gate
// @no-rerun
import { after, before, describe, it } from 'mocha';
import { deriveSeed } from '../../../core/testing/test-seed.ts';
import { assertGuarantees, NEMESIS_ENV, runNemesis, createRandom } from './nemesis-run.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

describe('a server that dies under load (R016, R034, R138, R144, R210, R224; cases 5, 6, 12, 25)', () => {
  let server: ServerUnderTest;
  before(() => {
    server = new ServerUnderTest({ env: NEMESIS_ENV });
  });
  after(() => server.remove());

  it('keeps every guarantee through 3 kills at random moments', async () => {
    const random = createRandom(deriveSeed(1));
    await server.start();
    const report = await runNemesis({
      server,
      faults: 3,
      random,
      injectFault: async () => {
        if (random() < 0.5) await server.kill();
        else await server.killAll();
        await server.start();
      },
    });
    assertGuarantees(report);
  });
});
