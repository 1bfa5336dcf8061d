/** Keeps the server within a container's limits: pools come from one table, and child processes are guarded. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, it } from 'mocha';

const ROOT = fileURLToPath(new URL('..', import.meta.url));
const SERVER =
  '{admin,api,broker,cli,cluster,core,gateways,platform,server,services,storage-engine}/**/*.ts';

function findFiles(glob: string, pattern: RegExp): string[] {
  return globSync(glob, { cwd: ROOT })
    .filter((path) => !/\.test\.ts$|\/testing\/|fast-port-contract\.ts$/.test(path))
    .filter((path) =>
      pattern.test(readFileSync(join(ROOT, path), 'utf8').replace(/^\s*(\/?\*|\/\/).*/gm, '')),
    )
    .toSorted();
}

describe('the resources of the host', () => {
  it('are read in one file: use getPoolSizes instead', () => {
    const readers =
      /\b(availableParallelism|hardwareConcurrency|totalmem|freemem|constrainedMemory|availableMemory)\b|\bcpus\(\)(?!\[0\])|proc\/(meminfo|cpuinfo)|fs\/cgroup/;
    assert.deepEqual(findFiles(SERVER, readers), ['platform/system/machine-resources.ts']);
  });

  it('are shared with child processes only through runProgram or a MemoryGuard', () => {
    const guarded = findFiles(SERVER, /guard\.watch\(/);
    assert.deepEqual(
      findFiles(SERVER, /node:child_process/).filter((path) => !guarded.includes(path)),
      [
        // These start nodes, PostgreSQL and `ps`.
        'cluster/local/node-process.ts',
        'platform/postgres/embedded-postgres.ts',
        'platform/postgres/postgres-cluster.ts',
        'platform/postgres/postmaster.ts',
        'platform/data-directory/process-state.ts',
        // This starts a shell that removes a folder.
        'services/recovery/backup/restore/dry-run-folder.ts',
        // These run in a guarded process.
        'services/media/ffmpeg.ts',
        'services/media/scan-command.ts',
        // The launcher is the guard of its children.
        'platform/system/launcher-client.ts',
      ].toSorted(),
    );
  });

  it('can run out for a child without systemd stopping the service', () => {
    const units = findFiles('deploy/**/*.service', /^ExecStart=/m);
    assert.notDeepEqual(units, []);
    assert.deepEqual(findFiles('deploy/**/*.service', /^OOMPolicy=continue$/m), units);
  });
});
