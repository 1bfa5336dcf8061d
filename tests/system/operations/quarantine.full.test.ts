// @no-rerun
// @covers broker/runtime/quarantine broker/service/quarantine gateways/rest/plain/plain-messages server/workers/backups
/** Checks that work which spans conversations continues during a quarantine. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { COMMAND_KIND } from '../../../core/commands/command.ts';
import { getSlot, parseId } from '../../../core/ids.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { BackupRunner } from '../backup/backup-runner.ts';
import { RestUser } from '../../harness/users/rest-user.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

const WAIT = { timeoutMs: 60_000, intervalMs: 100 };

describe('an exception in apply on a single node', () => {
  const server = new ServerUnderTest({ env: { PARLEY_SHARDS: '2', PARLEY_RATE_LIMITS: 'off' } });
  const faultFile = join(server.root, 'fault');
  const runner = new BackupRunner(server);
  let ann: RestUser;
  let bob: RestUser;

  /** Returns a group in shard 0 with one message for Bob. */
  async function createGroup(text: string): Promise<string> {
    const body = { requestId: randomUUID(), name: 'group', members: [bob.userId] };
    const id = String((await ann.request('POST', '/v1/conversations', body))['conversationId']);
    if (getSlot(parseId('cnv', id, 'id')) % 2 !== 0) return createGroup(text);
    await ann.sendText(id, text);
    return id;
  }

  async function parley(...args: string[]): Promise<void> {
    const { code, output } = await runner.run(args);
    assert.equal(code, 0, output);
  }

  const read = async (path: string): Promise<string> =>
    JSON.stringify(await bob.request('GET', path));
  const waitForQuarantine = (path: string) =>
    waitFor(async () => /is quarantined/.test(await read(path)), 'the quarantine', WAIT);

  before(async () => {
    await server.start({
      APPLY_FAULT_FILE: faultFile,
      NODE_OPTIONS: `--import=${new URL('../../harness/preload/apply-fault.ts', import.meta.url).href}`,
    });
    ann = await new RestUser(server.url, 'ann').signUp();
    bob = await new RestUser(server.url, 'bob').signUp();
  });
  after(() => server.remove());

  it('leaves the plain API delivering the other conversations', async () => {
    await createGroup('visible');
    const broken = await createGroup('withheld');
    writeFileSync(faultFile, '');
    await ann.sendText(broken, 'poison');
    await waitForQuarantine(`/v1/conversations/${broken}`);
    for (const path of ['/get-messages', '/messages?filter=unread']) {
      const response = await read(path);
      assert.ok(response.includes('visible') && !response.includes('withheld'), response);
    }
  });

  it('holds and exports a quarantined account, including the conversations of its kept commands', async () => {
    writeFileSync(faultFile, bob.userId);
    const joined = await createGroup('evidence');
    await waitForQuarantine('/v1/conversations');
    const zip = join(server.root, 'bob.zip');
    await parley('hold', 'add', 'bob');
    await parley('export', '--user', 'bob', '--held', '--output', zip);
    assert.ok(readFileSync(zip).includes(`conversations/${joined}`));
  });

  it('backs up a stopped shard', async () => {
    writeFileSync(faultFile, String(COMMAND_KIND.holds));
    await runner.run(['hold', 'add', 'ann']);
    await waitFor(
      () => server.log.includes('the entry applies to the whole shard'),
      'the shard to stop',
      WAIT,
    );
    await runner.create();
  });
});
