// @covers services/recovery/backup/backup- services/recovery/backup/create/backup- services/recovery/backup/store/backup- services/recovery/backup/create/store-share platform/database/backup-signal services/team/scheduling
// @no-rerun
/** Tests what happens during a backup, and what causes one. */
import assert from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { loadConfig } from '../../../platform/config/config.ts';
import { createBackupNode } from '../../../server/workers/backup-node.ts';
import type { BackupNode } from '../../../services/recovery/backup/backup-node.ts';
import { createBackup } from '../../../services/recovery/backup/create/create-backup.ts';
import { openDestination } from '../../../services/recovery/backup/store/open-backups.ts';
import { withDatabase } from '../../../services/recovery/backup/create/stored-accounts.ts';
import { BackupRunner } from './backup-runner.ts';
import { ScheduleUser } from '../../harness/users/schedule-user.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

/** Scheduled work has a low priority. */
const PATIENTLY = { timeoutMs: 200_000 };

describe('the timing of backups', function () {
  this.timeout(2 * PATIENTLY.timeoutMs);
  const server = new ServerUnderTest({ env: { PARLEY_SHARDS: '2' } });
  const cli = new BackupRunner(server);

  async function run(...args: string[]): Promise<string> {
    const { code, out, output } = await cli.run(args);
    assert.equal(code, 0, output);
    return out + output;
  }

  before(() => server.start());
  after(() => server.remove());

  it('two simultaneous requests both succeed, each at its own location', async () => {
    const places = ['one', 'two'].map((name) => join(server.root, name));
    const outputs = await Promise.all(places.map((place) => run('backup', 'to', place)));
    for (const [i, place] of places.entries()) assert.ok(outputs[i]?.includes(place), outputs[i]);
  });

  it('a restore sends a scheduled message that fell due between pinning the logs and reading the database', async () => {
    const author = await new ScheduleUser(server).signIn('signUp');
    const group = await author.createGroup();
    const { config } = loadConfig({
      ...{ flags: [], env: server.settings, workingDir: server.root },
      readText: (path) => readFileSync(path, 'utf8'),
    });
    const real = createBackupNode(config);
    const send = (text: string): Promise<void> =>
      author.schedule(group, text, 1).then(() => author.waitUntilSent());
    const node: BackupNode = {
      ...real,
      openAccountsDatabase: async (options) => {
        if (options?.checksOwner === true) await send('after');
        return real.openAccountsDatabase(options);
      },
      withAdmin: (work) =>
        real.withAdmin((admin) =>
          work({
            ...admin,
            holdData: async (request) => {
              await send('before');
              return admin.holdData(request);
            },
          }),
        ),
    };
    await createBackup({ node, backups: await openDestination({ config, env: {} }, cli.place) });
    const kept = { name: '', text: 'select from scheduled_items where encrypted is not null' };
    await withDatabase(real, (database) =>
      waitFor(async () => (await database.query(kept, [])).length === 0, 'the texts to be cleared'),
    );
    await server.stop();
    rmSync(server.dataDir, { recursive: true });
    await run('restore', cli.place);
    await server.start();
    await author.waitUntilSent();
    assert.deepEqual(await author.readTexts(group), ['before', 'after']);
  });

  it('a split causes a backup', async () => {
    await server.stop();
    await server.start({ PARLEY_BACKUP_TO: cli.place });
    await run('backup', 'to');
    await run('backup', 'test');
    const countBackups = (): number => server.log.split('backup created').length;
    const earlier = countBackups();
    await run('shard', 'split', '--to', '4', '--yes');
    await waitFor(() => countBackups() > earlier, 'a backup', PATIENTLY);
  });
});
