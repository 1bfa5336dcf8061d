// @requires linux
// @no-rerun
// @covers storage-engine/log-engines broker/runtime/log
/** Tests `parley log move` between the nodes' own logs and a real PostgreSQL while users send messages. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { call, createUsers, type Account, type ApiResponse } from '../harness/users/accounts.ts';
import { IS_SOAK } from '../../core/testing/soak.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { BackupRunner } from '../system/backup/backup-runner.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { EngineCluster } from './engine-cluster.ts';
import { PASSWORD, PostgresUnderTest, buildUrl } from './postgres-under-test.ts';

const WAIT_MS_MAX = 120_000;

async function countRecords(postgres: PostgresUnderTest): Promise<number> {
  const rows = await postgres.query('select sum(last)::int as records from parley_log.heads');
  return Number(rows[0]?.['records']);
}

if (IS_SOAK)
  describe('migrating the logs of three nodes', () => {
    const nodes = new EngineCluster();
    let postgres: PostgresUnderTest;
    before(async () => {
      postgres = await PostgresUnderTest.createPrimary();
      await nodes.start('');
    });
    after(async () => {
      await nodes.remove();
      await postgres.remove();
    });

    const move = (to: string): Promise<string> => {
      const [first] = nodes.cluster.nodes;
      assert.ok(first);
      return nodes.cluster.runCommand(first, ['log', 'move', '--to', to]);
    };

    it('to PostgreSQL and back keeps devices and tokens working and delivers each message once (R016)', async () => {
      await nodes.assertSurvives([
        async (goesOn) => {
          await move(buildUrl([postgres]));
          const before = await countRecords(postgres);
          await goesOn();
          assert.ok((await countRecords(postgres)) > before);
        },
        async (goesOn) => {
          await move('own');
          const before = await countRecords(postgres);
          await goesOn();
          assert.equal(await countRecords(postgres), before);
        },
      ]);
    });

    it('loses nothing if a node is killed as the first shards arrive, or is offline during the migration back', async () => {
      const { cluster } = nodes;
      const [, second, third] = cluster.nodes;
      assert.ok(second && third);
      await nodes.assertSurvives([
        async () => {
          const before = await countRecords(postgres);
          const killing = waitFor(
            async () => (await countRecords(postgres)) > before,
            'the first claim',
            { timeoutMs: WAIT_MS_MAX },
          ).then(() => cluster.kill(second));
          await Promise.all([move(buildUrl([postgres])), killing]);
          await cluster.waitForRestart(second);
        },
        async () => {
          await cluster.kill(third);
          await move('own');
          await cluster.waitForRestart(third);
        },
      ]);
    });
  });

describe('the migrated logs of a single server', () => {
  const server = new ServerUnderTest();
  const parley = new BackupRunner(server);
  let postgres: PostgresUnderTest;
  let users: Account[] = [];
  let sentCount = 0;
  before(async () => {
    postgres = await PostgresUnderTest.createPrimary();
    await server.start({}, WAIT_MS_MAX);
    users = await createUsers(server.url, 'mover', 2);
  });
  after(async () => {
    await server.remove();
    await postgres.remove();
  });

  function send(): Promise<ApiResponse> {
    const [ana, bo] = users;
    assert.ok(ana && bo);
    return call(server.url, 'POST', `/v1/conversations/direct:${bo.userId}/messages`, {
      token: ana.accessToken,
      body: { body: { message: { text: { body: 'hello' } } } },
    });
  }

  async function goesOn(): Promise<void> {
    const { status, body } = await send();
    assert.equal(status, 201, JSON.stringify(body));
    assert.match(JSON.stringify(body), new RegExp(`"sequence":"?${++sentCount}\\b`));
  }

  const ready = async (): Promise<string> => (await fetch(`${server.url}/readyz`)).text();

  it('stay in place if the address is unusable, and the cause is reported', async () => {
    await goesOn();
    const wrong = buildUrl([postgres]).replace(encodeURIComponent(PASSWORD), 'not-this-one');
    for (const [to, cause] of [
      ['db.example/chat', /must be own, postgres:/],
      [' ', /--to is empty/],
      [wrong, /node 1 cannot take part in this move: .*password/],
    ] as const) {
      const { code, output: stderr } = await parley.run(['log', 'move', '--to', to]);
      assert.notEqual(code, 0);
      assert.match(stderr, cause);
      assert.doesNotMatch(stderr + server.log, /not-this-one/);
    }
    assert.match((await parley.run(['log', 'status'])).out, /^1 +16 +0 +none$/m);
  });

  it('are found again after SIGKILL without any setting, and durability risks are reported', async () => {
    const { code, output: stderr } = await parley.run(['log', 'move', '--to', 'setting'], {
      PARLEY_LOG_URL: buildUrl([postgres]),
    });
    assert.equal(code, 0, stderr);
    assert.match(
      stderr,
      /all 16 shards are on postgres:\/\/127.*\nDurability: .* synced.*\nWarning: /,
    );
    await goesOn();
    await server.kill();
    await server.start({}, WAIT_MS_MAX);
    await goesOn();
    assert.match(server.log, /the log engine can lose acknowledged writes/);
    const { out } = await parley.run(['log', 'status']);
    assert.match(out, /^1 +0 +16 +postgres:/m);
    assert.doesNotMatch(stderr + out + server.log, /word-of-the-log/);
  });

  it('prevent a shard split, and the error names the way out', async () => {
    const { code, output } = await parley.run(['shard', 'split', '--to', '32', '--yes']);
    assert.notEqual(code, 0);
    assert.match(output, /parley log move --to own/);
  });

  it('are backed up, and the backup test does not touch the engine', async () => {
    await parley.create();
    const { code, output: stderr } = await parley.run(['backup', 'test', parley.place]);
    assert.equal(code, 0, stderr);
    assert.doesNotMatch(server.log, /becomes follower/);
    await goesOn();
  });

  it('reject sends with the reason while the engine is unavailable, and resume automatically', async () => {
    await postgres.kill();
    await waitFor(async () => /log engine is unavailable/.test(await ready()), 'readyz', {
      timeoutMs: WAIT_MS_MAX,
    });
    assert.match((await parley.run(['doctor'])).out, /cannot use the log engine/);
    const { status, body } = await send();
    assert.deepEqual([status, body['reason']], [503, 'SHARD_UNAVAILABLE']);
    assert.match(JSON.stringify(body), /the log engine is unavailable/);
    await postgres.start();
    await waitFor(async () => !/log engine/.test(await ready()), 'readyz', {
      timeoutMs: WAIT_MS_MAX,
    });
    await goesOn();
  });

  it('can be migrated back, after which the engine is no longer needed', async () => {
    assert.equal((await parley.run(['log', 'move', '--to', 'own'])).code, 0);
    await postgres.kill();
    await goesOn();
    await server.kill();
    await server.start({}, WAIT_MS_MAX);
    await goesOn();
  });

  it('can return to the same engine after a shard split', async () => {
    await postgres.start();
    assert.match(
      (await parley.run(['shard', 'split', '--to', '32', '--yes'])).output,
      /now 32 shards/,
    );
    const { output } = await parley.run(['log', 'move', '--to', buildUrl([postgres])]);
    assert.match(output, /all 32 shards are on postgres/);
    await goesOn();
    await server.kill();
    await server.start({}, WAIT_MS_MAX);
    await goesOn();
  });
});
