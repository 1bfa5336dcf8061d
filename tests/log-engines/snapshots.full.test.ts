// @requires linux
// @no-rerun
// @covers storage-engine/log-engines broker/runtime/log
/**
 * Tests recovery after real nodes lose everything except the log engine, media storage, the accounts database and the
 * key file.
 */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { IS_SOAK } from '../../core/testing/soak.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { BackupRunner } from '../system/backup/backup-runner.ts';
import { assertStartFails } from '../system/process/lifecycle-checks.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { EngineCluster } from './engine-cluster.ts';
import { PostgresUnderTest, buildUrl } from './postgres-under-test.ts';
import {
  FREQUENT_SNAPSHOTS,
  ChatPair,
  START_MS,
  WAIT_MS,
  isTrimmed,
  loseDisk,
} from './snapshot-fixture.ts';

describe('snapshots of logs in PostgreSQL', () => {
  let postgres: PostgresUnderTest;
  before(async () => {
    postgres = await PostgresUnderTest.createPrimary();
  });
  after(() => postgres.remove());

  if (IS_SOAK)
    it('deliver each message once and in order when three nodes lose their disks at once while users write', async () => {
      const nodes = new EngineCluster();
      try {
        await nodes.start(buildUrl([postgres], 'three'), FREQUENT_SNAPSHOTS);
        const { cluster } = nodes;
        await nodes.assertSurvives([
          async () => {
            await waitFor(() => isTrimmed(postgres, 'three'), 'a trimmed engine', {
              timeoutMs: WAIT_MS,
            });
            const killed = cluster.nodes;
            const lose = async (node: (typeof killed)[number]): Promise<void> => {
              await cluster.kill(node);
              cluster.wipeDisk(node);
            };
            await Promise.all(killed.map(lose));
            await Promise.all(killed.map((node) => cluster.waitForRestart(node)));
          },
        ]);
      } finally {
        await nodes.remove();
      }
    });

  describe('on a single node', () => {
    let server: ServerUnderTest;
    let chat: ChatPair;
    let folder: string;
    let withMedia: Readonly<Record<string, string>>;
    const files = (): string[] =>
      readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) => /\./.test(name));

    before(async () => {
      const accounts = buildUrl([postgres]).replace(/&schema=.*/, '');
      const env = {
        ...FREQUENT_SNAPSHOTS,
        PARLEY_LOG_URL: buildUrl([postgres], 'one'),
        PARLEY_POSTGRES_URL: accounts,
      };
      server = new ServerUnderTest({ env });
      withMedia = { PARLEY_MEDIA_DIR: join(server.root, 'media') };
      folder = join(server.root, 'media', 'snapshots');
      await server.start(withMedia, START_MS);
      chat = await ChatPair.create(server);
      await chat.sendUntil(() => isTrimmed(postgres, 'one'));
    });
    after(() => server.remove());

    it('are encrypted and restore the node with the same token and history', async () => {
      await loseDisk(server);
      assert.ok(files().length >= 4);
      for (const name of files()) assert.ok(!readFileSync(join(folder, name)).includes('message '));
      await server.start(withMedia, START_MS);
      await chat.assertContinues();
      assert.match(server.log, /restored a shard from its snapshot/);
    });

    it('reject a node with another key file, which does not bootstrap a second cluster', async () => {
      await loseDisk(server);
      const words = [/snapshots\/cluster was encrypted with a different key file/];
      await assertStartFails(server, words, {
        ...withMedia,
        PARLEY_KEY_FILE: join(server.root, 'other.key'),
      });
      assert.ok(!existsSync(join(server.dataDir, 'cluster.json')));
    });

    it('report a corrupt file, and the node serves again once the file is restored', async () => {
      const parts = files()
        .filter((name) => /^0\/.*\.1$/.test(name))
        .map((name) => join(folder, name));
      for (const part of parts) {
        writeFileSync(`${part}.new`, readFileSync(part).subarray(1));
        renameSync(part, `${part}.sound`);
        renameSync(`${part}.new`, part);
      }
      server.spawn(withMedia);
      await waitFor(
        () => server.log.includes('cannot restore a shard from its snapshot'),
        'the error',
        {
          timeoutMs: WAIT_MS,
        },
      );
      assert.match(server.log, /snapshots\/0\/\S+ is damaged/);
      for (const part of parts) renameSync(`${part}.sound`, part);
      await chat.assertContinues();
    });

    it('restore split shards and the initial count that older positions refer to', async () => {
      const kit = new BackupRunner(server);
      for (const command of [
        'log move --to own',
        'shard split --to 4 --yes',
        'log move --to setting',
      ]) {
        const { code, output } = await kit.run(command.split(' '), withMedia);
        assert.equal(code, 0, output);
      }
      await chat.assertContinues();
      await loseDisk(server);
      await server.start(withMedia, START_MS);
      await chat.assertContinues();
      const file = readFileSync(join(server.dataDir, 'cluster.json'), 'utf8');
      assert.match(file, /"shards":4,.*"initialShards":2/);
    });

    it('are excluded from a backup, which is restored to local logs', async () => {
      const kit = new BackupRunner(server);
      const made = await kit.run(['backup', 'to', kit.place], withMedia);
      assert.equal(made.code, 0, made.output);
      await server.stop();
      const own = { ...withMedia, PARLEY_LOG_URL: '' };
      assert.match(
        (await kit.run(['recover'], own)).output,
        /log engine may hold messages.*--force/,
      );
      await loseDisk(server);
      assert.match(
        (await kit.run(['restore', kit.place], withMedia)).output,
        /remove PARLEY_LOG_URL/,
      );
      rmSync(folder, { recursive: true });
      const restored = await kit.run(['restore', kit.place], own);
      assert.equal(restored.code, 0, restored.output);
      const heads = (): Promise<unknown> =>
        postgres.query('select * from one.heads order by shard');
      const left = await heads();
      await server.start(own, START_MS);
      await chat.assertContinues();
      assert.deepEqual(await heads(), left);
      assert.ok(!existsSync(folder));
    });
  });
});
