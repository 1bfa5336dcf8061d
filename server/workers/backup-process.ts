/** Creates or tests a backup for the server in a separate process (services/backup/backups.ts), and prints the outcome as one line. */
import { readFileSync } from 'node:fs';
import { toParleyError } from '../../core/errors.ts';
import { loadConfig } from '../config/config.ts';
import { createLogger } from '../monitoring/log.ts';
import type { BackupJob, BackupOutcome } from '../../services/backup/backup-job.ts';
import { createBackup } from '../../services/backup/create-backup.ts';
import { openBackups } from '../../services/backup/open-backups.ts';
import { createProgressWriter } from '../../services/backup/backup-progress.ts';
import { testBackup } from '../../services/backup/test-backup.ts';
import { createBackupNode } from './backup-node.ts';

async function runJob({ act, place, lastPlace, settings }: BackupJob): Promise<BackupOutcome> {
  const { config } = loadConfig({
    flags: [],
    env: settings,
    workingDir: process.cwd(),
    readText: (path) => readFileSync(path, 'utf8'),
  });
  const node = createBackupNode(config);
  const backups = await openBackups({ config, env: process.env }, place);
  const { label } = backups;
  const onProgress = createProgressWriter(config.dataDir);
  if (act === 'make') {
    const backup = withoutLists(
      await createBackup({ node, backups, isKnown: lastPlace === label, onProgress }),
    );
    return { is: 'made', backup, label };
  }
  const log = createLogger('error', 'backup');
  const { backup, test } = await testBackup({ node, backups, log, onProgress });
  return { is: 'tested', backup: withoutLists(backup), test, label };
}

/** Omits the backup's lists, which can be long. */
function withoutLists<T extends object>(backup: T): T {
  return { ...backup, list: [], accounts: [] };
}

const job = JSON.parse(readFileSync(0, 'utf8')) as BackupJob;
Object.assign(process.env, job.environment);
const outcome = await runJob(job).catch(
  (error: unknown): BackupOutcome => ({ is: 'failed', why: toParleyError(error).message }),
);
process.stdout.write(`${JSON.stringify(outcome)}\n`, () => process.exit());
