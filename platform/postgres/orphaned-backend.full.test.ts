import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'mocha';
import { listChildProcesses } from '../../core/testing/child-processes.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { EmbeddedPostgres } from './embedded-postgres.ts';
import { isAlive } from './postmaster.ts';

it('PostgreSQL restarts only after a backend that outlived its postmaster is gone', async () => {
  // The path is too long for a socket address, and the killed postmaster leaves its socket behind.
  const root = mkdtempSync(join(tmpdir(), 'parley-orphan-'));
  const postgres = new EmbeddedPostgres({ dataDir: join(root, 'Größe '.repeat(15)) });
  const neighbor = new EmbeddedPostgres({ dataDir: join(root, 'neighbor') });
  let backend: number | undefined;
  try {
    await Promise.all([postgres.start(), neighbor.start()]);
    const [killed = assert.fail(), other] = [postgres.pid, neighbor.pid];
    const children = listChildProcesses(killed);
    backend = children.find(({ command }) => command.includes('checkpointer'))?.pid;
    assert.ok(backend !== undefined);
    // A suspended process cannot notice that the postmaster has died.
    process.kill(backend, 'SIGSTOP');
    process.kill(killed, 'SIGKILL');
    await waitFor(() => postgres.pid !== killed, 'PostgreSQL to restart');
    assert.ok(!isAlive(backend));
    assert.equal(neighbor.pid, other);
  } finally {
    if (backend !== undefined && isAlive(backend)) process.kill(backend, 'SIGKILL');
    await Promise.all([postgres.stop(), neighbor.stop()]);
    rmSync(root, { recursive: true, force: true });
  }
});
