// @covers cli/ admin
/** Checks what the log and the CLI report about wrong service URLs and wrong split commands. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { findFreePort } from '../../../core/testing/free-port.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { BackupRunner } from '../backup/backup-runner.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

const WAIT_MS = 60_000;

describe('operator mistakes', function () {
  this.timeout(2 * WAIT_MS);
  const server = new ServerUnderTest({ env: { PARLEY_SHARDS: '2' } });
  const parley = new BackupRunner(server);
  const split = async (...flags: string[]): Promise<string> =>
    (await parley.run(['shard', 'split', '--to', ...flags])).output;

  async function waitForLog(text: string): Promise<void> {
    await waitFor(
      () => server.log.includes(text),
      () => server.log,
      { timeoutMs: WAIT_MS },
    );
  }

  before(async () => {
    const closed = `127.0.0.1:${await findFreePort()}`;
    await server.start(
      {
        PARLEY_HISTORY_URL: `cassandra://${closed}/parley`,
        PARLEY_SEARCH_URL: `http://${closed}/parley`,
      },
      WAIT_MS,
    );
    await waitForLog('search index maintenance is delayed');
  });
  after(() => server.remove());

  it('an unreachable Cassandra is logged at startup', () => waitForLog('cannot use Cassandra'));

  it('search status reports an unreachable engine', async () => {
    assert.match((await parley.run(['search', 'status'])).out, /is failing: .*refused/);
  });

  it('doctor lists the services that it checked, and reports the search engine once', async () => {
    const { out, output } = await parley.run(['doctor']);
    assert.deepEqual(output.match(/(?<=^Checked ).*(?= \()/gm), ['Cassandra', 'the search engine']);
    assert.deepEqual(out.match(/search (engine|index)/g), ['search engine']);
  });

  it('a split needs a valid count and --yes, and reports when nothing changed', async () => {
    assert.match(await split('6r'), /Expected a power of two/);
    assert.match(await split('4'), /add --yes to confirm/);
    assert.match(await split('2', '--yes'), /already 2 shards. Nothing changed/);
  });

  it('a split on a stopped server says to start it', async () => {
    assert.equal(await server.stop(), 0, server.log);
    assert.match(await split('4', '--yes'), /start the server/);
  });
});
