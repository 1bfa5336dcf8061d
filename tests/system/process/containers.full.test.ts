// @requires namespaces
// @no-rerun
// @covers platform/data-directory platform/postgres platform/config
/**
 * Tests two containers that share a data directory, where the second cannot see the first one's processes. Acknowledged
 * data must survive any sequence of stops, kills and starts.
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, afterEach, describe, it } from 'mocha';
import { call } from '../../harness/users/accounts.ts';
import { getProcessTree } from '../../harness/machine.ts';
import { deliberatePause } from '../../../core/testing/deliberate-pause.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { readPostmaster } from '../../../platform/postgres/postmaster.ts';
import { createUser, type Account } from '../conformance/accounts.ts';
import { runUntilExit } from './lifecycle-checks.ts';
import { isAlive, ServerUnderTest } from '../../harness/server-under-test.ts';

/** Runs a command as if in another container, where it cannot see this container's processes. */
const ELSEWHERE = ['unshare', '--pid', '--ipc', '--fork', '--kill-child', '--mount-proc'];

describe("starting a second container on a server's data", () => {
  const server = new ServerUnderTest({ env: { PARLEY_DRAIN_DEADLINE_MS: '60000' } });
  after(() => server.remove());
  afterEach(() => server.killAll());

  it("finds the store locked until the first server's PostgreSQL has exited", async () => {
    await server.start();
    const ana = await createUser(server.url, 'ana');
    const checkpointer = findCheckpointer(server.readPostmasterPid() ?? assert.fail());
    process.kill(checkpointer, 'SIGSTOP');
    const ended = server.stop();
    try {
      const isStopping = (): boolean =>
        readPostmaster(join(server.dataDir, 'postgres'))?.isReady === false;
      await waitFor(isStopping, 'PostgreSQL to be told to stop');
      // As seen from the other container, the owner's pid does not match any process.
      writeFileSync(
        join(server.dataDir, 'lock'),
        '{"pid":1,"startedAt":"1","pidNamespace":"pid:[1]"}',
      );
      const second = await runUntilExit({ ...server.settings, PARLEY_HTTP_PORT: '0' });
      assert.equal(second.code, 1);
      assert.match(second.stderr, /state is in use by another process; stop that server/);
    } finally {
      process.kill(checkpointer, 'SIGCONT');
    }
    assert.equal(await ended, 0, server.log);
    await server.start();
    await isKnown(ana);
  });

  it('loses nothing if PostgreSQL does not exit, because the store still closes cleanly', async () => {
    await server.start({ PARLEY_DRAIN_DEADLINE_MS: '12000' });
    const ana = await createUser(server.url, 'ana');
    const postmaster = server.readPostmasterPid() ?? assert.fail();
    // Stop the postmaster first, so that no child starts or exits after the children are listed.
    process.kill(postmaster, 'SIGSTOP');
    const postgres = getProcessTree(postmaster);
    for (const pid of postgres) process.kill(pid, 'SIGSTOP');
    await deliberatePause(1500, 'PostgreSQL is frozen for long enough that worker queries hang');
    const code = await server.stop();
    for (const pid of postgres) if (isAlive(pid)) process.kill(pid, 'SIGCONT');
    assert.equal(code, 70, server.log);
    assert.match(server.log, /the accounts service did not stop in 4000 ms/);
    await server.start();
    assert.match(server.log, /"verdict":"clean"/);
    await isKnown(ana);
  });

  it('is rejected without data loss if the first server got SIGKILL and its PostgreSQL is still running', async () => {
    await server.start();
    const ana = await createUser(server.url, 'ana');
    const postmaster = server.readPostmasterPid() ?? assert.fail();
    await server.kill();
    const second = await runUntilExit(server.settings, [], ELSEWHERE);
    assert.equal(second.code, 1, second.stderr);
    assert.match(second.stderr, /another container is running PostgreSQL on .*start again/);
    assert.ok(isAlive(postmaster));
    await server.start();
    assert.ok(!isAlive(postmaster), 'ended where it can be seen');
    const bob = await createUser(server.url, 'bob');
    await server.killAll();
    await server.start();
    await isKnown(ana);
    await isKnown(bob);
  });

  async function isKnown(account: Account): Promise<void> {
    const body = { username: account.username, password: 'correct horse battery' };
    const { status } = await call(server.url, 'POST', '/v1/auth/login', { body });
    assert.equal(status, 200, account.username);
  }
});

/**
 * Returns the checkpointer's pid. The checkpointer writes the final checkpoint on shutdown, so PostgreSQL cannot exit
 * while the checkpointer is stopped.
 */
function findCheckpointer(postmaster: number): number {
  const isIt = (pid: number): boolean =>
    readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('checkpointer');
  return getProcessTree(postmaster).find(isIt) ?? assert.fail('no checkpointer');
}
