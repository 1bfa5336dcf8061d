// @requires linux
// @covers storage-engine/log-engines broker/runtime/log
/** Tests two real nodes that both store conversations, where one of them must not use the log engine. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { REAL_RANDOM } from '../../platform/system/real-time.ts';
import { openKeyFile } from '../../storage-engine/key-file.ts';
import { BackupRunner } from '../system/backup/backup-runner.ts';
import { assertStartFails } from '../system/process/lifecycle-checks.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { PostgresUnderTest, buildUrl } from './postgres-under-test.ts';
import { START_MS, WAIT_MS } from './snapshot-fixture.ts';

const OLD_DATA = "this node's data is from before the cluster was recovered";
const OPEN = 'connected to the log engine';

describe('a node that disagrees with its cluster about the log engine', () => {
  const root = mkdtempSync(join(tmpdir(), 'parley-disagreeing-'));
  let postgres: PostgresUnderTest;
  let first: ServerUnderTest;
  let second: ServerUnderTest;
  let onEngine: { readonly PARLEY_LOG_URL: string };

  before(async () => {
    postgres = await PostgresUnderTest.createPrimary();
    onEngine = { PARLEY_LOG_URL: buildUrl([postgres]) };
    const keyFile = join(root, 'key');
    openKeyFile(keyFile, { isDataDirectoryNew: true, random: REAL_RANDOM });
    const all = {
      PARLEY_KEY_FILE: keyFile,
      PARLEY_CLUSTER_NODES: `1=127.0.0.1:${await findFreePort()},2=127.0.0.1:${await findFreePort()}`,
      PARLEY_MEDIA_DIR: join(root, 'media'),
      PARLEY_ROLES: 'broker',
      PARLEY_SHARDS: '2',
    };
    first = new ServerUnderTest({ env: { ...all, PARLEY_NODE_ID: '1' } });
    second = new ServerUnderTest({ env: { ...all, PARLEY_NODE_ID: '2' } });
  });
  after(async () => {
    await Promise.all([first.remove(), second.remove(), postgres.remove()]);
    rmSync(root, { recursive: true, force: true });
  });

  it('is rejected without the founding node’s setting, and bootstraps the cluster with it', async () => {
    // Point the founding node at a nonexistent database so that it cannot finish creating the cluster on its own.
    // Otherwise the other node would simply join.
    first.spawn({ PARLEY_LOG_URL: onEngine.PARLEY_LOG_URL.replace('/postgres?', '/absent?') });
    await waitFor(() => first.log.includes('waiting for the others'), 'the founder', {
      timeoutMs: WAIT_MS,
    });
    await assertStartFails(second, [/created with PARLEY_LOG_URL, which is not set on this node/]);
    await first.kill();
    await Promise.all([first, second].map((node) => node.start(onEngine, START_MS)));
    const isFounded = ({ dataDir }: ServerUnderTest): boolean =>
      !existsSync(join(dataDir, 'founding'));
    await waitFor(() => [first, second].every(isFounded), 'leaders of all shards', {
      timeoutMs: WAIT_MS,
    });
  });

  it('exits if its data predates a recovery, both when the recovered node appears and on every later start', async () => {
    await first.stop();
    const recovered = await new BackupRunner(first).run(['recover', '--force']);
    assert.equal(recovered.code, 0, recovered.output);
    await first.start({}, START_MS);
    await waitFor(() => second.log.includes(OLD_DATA), 'the reason', { timeoutMs: WAIT_MS });
    await second.kill();
    assert.ok(second.log.includes(OPEN));

    await once(second.spawn(onEngine), 'close');
    assert.ok(second.log.includes(OLD_DATA) && !second.log.includes(OPEN), second.log);
  });
});
