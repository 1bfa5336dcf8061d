// @requires git-history
// @covers services/recovery/backup platform/database/migrations tools/releases
// @no-rerun
/** The current version restores the backups that released versions made. Version 0.1.0 has no backup command. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, it } from 'mocha';
import { RELEASES } from '../../tools/releases.ts';
import { BackupRunner } from '../system/backup/backup-runner.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { buildSettings, runDataset, startVersion } from './upgrade-steps.ts';
import { CURRENT_VERSION, extractRelease } from './versions.ts';

const FEATURES = join(import.meta.dirname, '../compat/features.mjs');

describe('a backup of one node', () => {
  for (const { name, commit } of RELEASES.slice(1))
    it(`from ${name} is restored whole`, async () => {
      const server = new ServerUnderTest({ env: buildSettings() });
      const backups = new BackupRunner(server);
      const runNode = (...args: string[]): Promise<unknown> =>
        promisify(execFile)(process.execPath, args, {
          env: { ...process.env, ...server.settings },
        });
      const runDatasets = async (action: 'fill' | 'check'): Promise<void> => {
        await runDataset(action, server.url, server.root);
        await runNode(FEATURES, action, server.url, join(server.root, 'features.json'));
      };
      try {
        const released = await extractRelease(commit);
        await startVersion(server, released);
        await runDatasets('fill');
        const cli = join(released.at(-1) ?? '', '../../tools/parley.ts');
        await runNode(cli, 'backup', 'to', backups.place);
        assert.equal(await server.stop(), 0);

        rmSync(server.dataDir, { recursive: true });
        const restored = await backups.run(['restore', backups.place]);
        assert.equal(restored.code, 0, restored.output);
        await startVersion(server, CURRENT_VERSION);
        await runDatasets('check');
      } finally {
        await server.remove();
      }
    });
});
