// @requires namespaces
// @covers platform/system services/import-export/jobs server/workers/import-jobs.ts
/** Runs a server whose cgroup files this test writes. The kernel enforces no limit. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { listChildProcesses } from '../../../core/testing/child-processes.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { MIB } from '../../../core/units.ts';
import { BackupRunner } from '../backup/backup-runner.ts';
import {
  createZip,
  ImportJobClient,
  makeAdmin,
  type JobJson,
} from '../../harness/users/import-job-client.ts';
import { RestUser } from '../../harness/users/rest-user.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

describe('a server with a memory limit', function () {
  this.timeout(600_000);
  const cgroup = mkdtempSync(join(tmpdir(), 'parley-cgroup-'));
  const mount = 'mount --bind "$0" /sys/fs/cgroup && exec "$@"';
  const server = new ServerUnderTest({
    env: { PARLEY_RATE_LIMITS: 'off' },
    within: ['unshare', '--mount', '--propagation', 'private', 'sh', '-c', mount, cgroup],
  });
  const setUsedMb = (mb: number): void =>
    writeFileSync(join(cgroup, 'memory.stat'), `anon ${mb * MIB}\n`);
  let jobs: ImportJobClient;

  before(async () => {
    writeFileSync(join(cgroup, 'memory.max'), `${800 * MIB}\n`);
    await server.start();
    const ana = await new RestUser(server.url, 'ana').signUp();
    await makeAdmin(server.dataDir, 'ana');
    jobs = new ImportJobClient(ana, server.url);
  });
  after(async () => {
    await server.remove();
    rmSync(cgroup, { recursive: true });
  });

  async function startDryRun(): Promise<JobJson> {
    const zip = await createZip({
      'users.json': [{ id: 'U1', name: 'ben' }],
      'channels.json': [{ id: 'C1', name: 'general', members: ['U1'] }],
    });
    const { jobId } = await jobs.upload(zip);
    return jobs.call('CheckImportJob', { jobId });
  }

  it('stops a backup and an import near the limit, and names the limit', async () => {
    setUsedMb(780);
    const { output } = await new BackupRunner(server).run([
      'backup',
      'to',
      join(server.root, 'to'),
    ]);
    assert.match(output, /backup process was stopped .* limit of 800 MiB: raise/);
    await startDryRun();
    assert.match((await jobs.waitUntilIdle()).error ?? '', /3 times.* limit of 800 MiB: raise/);
  });

  it('fails a dry run if the import would not fit', async () => {
    setUsedMb(710);
    await startDryRun();
    assert.match((await jobs.waitUntilIdle()).error ?? '', /needs about 832 MiB .* has 800 MiB/);
  });

  it('counts the attempts of an import across a crash, but not across a clean restart', async () => {
    setUsedMb(0);
    await startDryRun();
    const isImporting = (): boolean =>
      listChildProcesses(server.pid).some(({ command }) =>
        /size=400 .*import-process/.test(command),
      );
    await waitFor(isImporting, 'the first attempt');
    await server.kill();
    const started = server.start();
    const frozen = await waitFor(
      () =>
        listChildProcesses(server.pid).find(({ command }) => command.includes('import-process')),
      'the second attempt',
      { timeoutMs: 120_000 },
    );
    process.kill(frozen.pid, 'SIGSTOP');
    await started;
    await server.stop();
    setUsedMb(780);
    await server.start();
    assert.equal((await jobs.waitUntilIdle()).state, 'failed');
    assert.deepEqual(server.log.match(/(?<="attempt":)\d(?=.*import process ended)/g), ['2', '3']);
  });
});
