// @no-rerun
// @covers services/recovery/backup cli/backup server/workers/backup
/** Creates backups while users send messages and processes are killed. The checker validates the backups' contents. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, renameSync } from 'node:fs';
import { after, describe, it } from 'mocha';
import { getProcessTree } from '../../harness/machine.ts';
import { deliberatePause } from '../../../core/testing/deliberate-pause.ts';
import { IS_SOAK } from '../../../core/testing/soak.ts';
import { deriveSeed } from '../../../core/testing/test-seed.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { checkHistory } from '../../checker/chat-checker.ts';
import type { HistoryEvent } from '../../checker/history.ts';
import { waitForExit } from '../../harness/cli.ts';
import { BackupRunner } from './backup-runner.ts';
import {
  COMMITS_MIN,
  waitForCommits,
  waitForResponse,
  startLoad,
  NEMESIS_ENV,
  createRandom,
  type Load,
} from '../crashes/nemesis-run.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

describe('backups taken while users write and processes are killed', function () {
  this.timeout(500_000);
  const server = new ServerUnderTest({ env: NEMESIS_ENV });
  const kit = new BackupRunner(server);
  const random = createRandom(deriveSeed(7));
  after(() => server.remove());

  it('contain every message acknowledged before their timestamp', async () => {
    await server.start();
    const load = await startLoad({ server, random });
    await waitForCommits(load.events, COMMITS_MIN);
    for (let kill = 0; kill < (IS_SOAK ? 3 : 1); kill++) {
      const killed = waitForExit(kit.start(['backup', 'to', kit.place]));
      await waitFor(() => findBackupPid(server.pid) !== undefined, 'its process', {
        timeoutMs: 60_000,
      });
      await deliberatePause(random() * 1500, 'the moment of the kill');
      const pid = findBackupPid(server.pid);
      if (pid !== undefined) process.kill(pid, 'SIGKILL');
      const { code, output } = await killed;
      assert.ok(code === 0 || /the backup process was killed/.test(output), output);
    }
    const whole = await kit.run(['backup', 'list', kit.place, '--json']);
    assert.equal(whole.code, 0, whole.output);
    await kit.create();
    // The server dies during a backup, which also terminates the backup.
    const orphan = waitForExit(kit.start(['backup', 'to', kit.place]));
    await waitFor(() => findBackupPid(server.pid) !== undefined, 'its process', {
      timeoutMs: 60_000,
    });
    await deliberatePause(random() * 1000, 'the moment of the kill');
    await server.killAll();
    await server.start();
    const { code, output: stderr } = await orphan;
    assert.ok(code === 0 || /^parley: .* \(BACKEND_UNAVAILABLE\)$/m.test(stderr), stderr);
    await waitForResponse(load.events);
    const { timeMs } = await kit.create();
    await waitForResponse(load.events);
    assert.equal(await load.stop(), 0);
    await server.killAll();
    renameSync(server.dataDir, `${server.dataDir}-lost`);
    const restored = await kit.run(['restore', kit.place]);
    assert.equal(restored.code, 0, restored.output);
    await server.start();
    await assertValidHistory(load, timeMs);
    assert.deepEqual(readdirSync(`${server.dataDir}-lost/backup`), ['lock'], 'nothing is held');
  });
});

/**
 * Checks the history, ignoring anything that was seen or acknowledged after `timeMs`. Sends that were in flight at that
 * time may be present.
 */
async function assertValidHistory(load: Load, timeMs: number): Promise<void> {
  const clockMs = Date.now() - performance.now();
  const isBefore = (event: HistoryEvent): boolean =>
    event.is === 'invoked' || event.at + clockMs < timeMs;
  const events = load.events.filter(isBefore);
  const { violations, counts } = checkHistory({ events, finals: await load.readAll() });
  assert.deepEqual(violations, []);
  assert.ok(counts.committed > COMMITS_MIN, JSON.stringify(counts));
  assert.ok(counts.rows < load.events.length, JSON.stringify(counts));
}

/** Returns the pid of the backup that this server is running. */
function findBackupPid(server: number): number | undefined {
  return getProcessTree(server).find((pid) => {
    try {
      return readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('backup-process');
    } catch {
      return false;
    }
  });
}
