// @no-rerun
// @covers services/backend/events services/backend/webhooks
/** Tests topics on a server that is killed repeatedly. The Kafka tests do the same with Kafka attached. */
import { after, before, describe, it } from 'mocha';
import { KILL_TEST_SETTINGS, KILLS, KILLS_MS_MAX, KillsUnderLoad } from './events-kills.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

describe('topics of a server that is killed under load', () => {
  const server = new ServerUnderTest({ env: KILL_TEST_SETTINGS });

  before(() => server.start());
  after(() => server.remove());

  it('R177 deliver every acknowledged message to all consumers identically, in order and with one id', async function () {
    this.timeout(KILLS_MS_MAX);
    const messages = await new KillsUnderLoad(server).run();
    process.stdout.write(`      ${KILLS} kills, ${messages} messages\n`);
  });
});
