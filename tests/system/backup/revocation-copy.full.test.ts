// @gate
/** Tests how a server's revocations reach its backups, also while the destination is unavailable. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { withSilentListener } from '../../../core/testing/silent-listener.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { fetchMetric } from '../../harness/metrics-page.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';
import { RestUser } from '../../harness/users/rest-user.ts';
import { BackupRunner } from './backup-runner.ts';
import { readStoredLog } from './stored-log.ts';

describe('copying revocations', () => {
  const server = new ServerUnderTest();
  const cli = new BackupRunner(server);
  const destination = join(server.root, 'destination');
  const removed: string[] = [];
  before(() => server.start());
  after(() => server.remove());

  const fetchBacklog = (): Promise<number> => fetchMetric(server.url, 'parley_revocations_backlog');

  /** Returns the time before the removal. */
  async function removeMember(name: string): Promise<number> {
    const owner = await new RestUser(server.url, `${name}-owner`).signUp();
    const { userId } = await new RestUser(server.url, name).signUp();
    const { conversationId } = await owner.request('POST', '/v1/conversations', {
      requestId: randomUUID(),
      name,
      members: [userId],
    });
    const beforeMs = Date.now();
    const path = `/v1/conversations/${String(conversationId)}/members/${userId}`;
    assert.equal((await owner.request('DELETE', path))['status'], 200);
    removed.push(userId);
    return beforeMs;
  }

  async function listRemoved(place: string): Promise<unknown[]> {
    const { entries } = await readStoredLog(place, `${server.dataDir}.key`);
    return entries.flatMap(({ kind, subject }) =>
      kind === 'member.removed' ? subject['userId'] : [],
    );
  }

  it('puts everything before a backup into that backup, without a destination', async () => {
    await removeMember('cyd');
    const { timeMs } = await cli.create();
    assert.deepEqual(await listRemoved(cli.place), removed);
    const { completeUntilMs } = await readStoredLog(cli.place, `${server.dataDir}.key`);
    assert.ok(completeUntilMs >= timeMs);
  });

  it('delays neither a revocation nor a shutdown while the bucket hangs', () =>
    withSilentListener(async ({ address, openConnections }) => {
      await server.stop();
      await server.start({ PARLEY_BACKUP_TO: `http://key:secret@${address}/bucket` });
      await waitFor(() => openConnections() > 0, 'a request to the bucket');
      const earlier = await fetchBacklog();
      await removeMember('ana');
      await waitFor(async () => (await fetchBacklog()) > earlier, 'a backlog');
      assert.equal(await server.stop(), 0);
    }));

  it('reports the backlog in `doctor`, and drains it once the destination works', async () => {
    writeFileSync(destination, 'not a directory');
    await server.start({ PARLEY_BACKUP_TO: destination });
    const beforeMs = await removeMember('bob');
    const { code, out } = await cli.run(['doctor']);
    assert.equal(code, 1);
    assert.match(out, /has not copied the revocation log .*\(backlog: [1-9]\d*\): .*ENOTDIR/s);
    rmSync(destination);
    const gauge = 'parley_revocations_complete_timestamp_seconds';
    await waitFor(async () => 1000 * (await fetchMetric(server.url, gauge)) > beforeMs, 'the copy');
    assert.equal(await fetchBacklog(), 0);
    assert.deepEqual(await listRemoved(destination), removed);
  });

  it('reports a destination that is missing after a restore, instead of creating it again', async () => {
    await server.stop();
    rmSync(server.dataDir, { recursive: true });
    const { code, output } = await cli.run(['restore', cli.place]);
    assert.equal(code, 0, output);
    rmSync(cli.place, { recursive: true });
    await server.start({ PARLEY_BACKUP_TO: cli.place });
    const isReported = (): boolean => server.log.includes('check that the right disk is mounted');
    await waitFor(() => isReported() || existsSync(cli.place), 'the first copy');
    assert.equal(existsSync(cli.place), false);
  });
});
