/** `parley backup …`. */
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Command } from 'commander';
import { formatSize } from './amounts.ts';
import { ParleyError } from '../core/errors.ts';
import { getCodec, type Plain } from '../proto/codec.ts';
import type * as pb from '../proto/gen/parley/admin/v1/backup_pb.ts';
import { BackupSchema, ListBackupsResponseSchema } from '../proto/gen/parley/admin/v1/backup_pb.ts';
import type { Backup, BackupTest } from '../services/recovery/backup/contract.ts';
import { embedCredentials } from '../services/recovery/backup/store/backup-location.ts';
import { createLogger } from '../server/monitoring/log.ts';
import { describeCondition, formatCoverage, formatTestReport } from './backup-report.ts';
import { formatTimestamp, openBackupStore, PLACE, ProgressBar } from './backup-support.ts';
import {
  callServer,
  loadSettings,
  printResult,
  withJson,
  type JsonOption,
} from './command-support.ts';
import { pluralize, formatUtcTime, printMessage, printTable } from './output.ts';
import { formatRestoreRanges } from './restore-ranges.ts';

const EXIT_FAILED = 1;
const POLL_MS = 300;

export function backupCommand(): Command {
  const backup = new Command('backup').description(
    'back up a server or a whole cluster, and list or test backups',
  );
  backup.addCommand(backupToCommand());
  backup.addCommand(listCommand());
  backup.addCommand(testCommand());
  return backup;
}

function backupToCommand(): Command {
  const command = new Command('to')
    .description('create an incremental backup')
    .argument('[location]', PLACE, '');
  return withJson(command).action(async (given: string, options: JsonOption) => {
    const { backup, place } = await runOperation(command, given, 'make');
    printResult(options, backup, () => {
      const { files, bytes, newBytes, users, timeMs } = backup;
      const people = users < 0 ? 'without accounts' : pluralize(users, 'account');
      printMessage(
        `Backup from ${formatUtcTime(timeMs)} in ${place}: ${pluralize(files, 'file')}, ${formatSize(bytes)} (${formatSize(newBytes)} new), ${people}. Keep a copy of the key file elsewhere: without it the backup cannot be read.`,
      );
      for (const gap of backup.gaps) printMessage(`The backup is incomplete: ${gap}.`);
    });
    for (const warning of backup.warnings) printMessage(`The backup succeeded, but ${warning}.`);
  });
}

function testCommand(): Command {
  const command = new Command('test')
    .description(
      'restore the latest backup temporarily, compare it with the running server, and check all backups for damage',
    )
    .option('--read-all', 'read all stored data instead of the next share in the rotation')
    .argument('[location]', PLACE, '');
  return withJson(command).action(async (given: string, options: JsonOption) => {
    const { backup } = await runOperation(command, given, 'test');
    if (backup.test?.fault !== '') process.exitCode = EXIT_FAILED;
    printResult(options, backup, () => printMessage(formatTestReport(backup).join('\n')));
  });
}

interface BackupResult {
  readonly backup: Plain<pb.Backup>;
  /** The backup location, without credentials. */
  readonly place: string;
}

/**
 * Runs the operation on the server, which has the right settings and keeps going even if this command exits. If the
 * server is not running, runs the operation in this process.
 */
function runOperation(
  command: Command,
  given: string,
  act: 'make' | 'test',
): Promise<BackupResult> {
  return callServer(command, async (admin) => {
    const { running } = await admin.getStatus({});
    const request = { test: act === 'test', readAll: command.getOptionValue('readAll') === true };
    if (!running) return runLocally(command, given, act);
    const { workId } = await (given === ''
      ? admin.startBackup(request)
      : admin.startBackupAt({ place: resolveLocation(given), ...request }));
    const bar = new ProgressBar();
    for (let hasWaited = false; ;) {
      const work = await admin.getBackupWork({ workId });
      if (work.waiting && !hasWaited)
        printMessage('Waiting for another backup or backup test to finish.');
      hasWaited ||= work.waiting;
      if (work.running) {
        bar.update(work.doneBytes, work.allBytes);
        await sleep(POLL_MS);
        continue;
      }
      bar.end(work.backup !== undefined);
      if (work.backup !== undefined) return { backup: work.backup, place: work.place };
      throw new ParleyError(
        'BACKEND_UNAVAILABLE',
        work.fault || 'the server restarted during the operation: check "parley backup list"',
      );
    }
  });
}

async function runLocally(
  command: Command,
  given: string,
  act: 'make' | 'test',
): Promise<BackupResult> {
  const { config, node, backups } = await openBackupStore(command, given, act === 'make');
  const { toBackupInfo } = await import('../services/recovery/backup/backup-runner.ts');
  const bar = new ProgressBar();
  const onProgress = bar.update;
  const shaped = (backup: Backup, tested?: BackupTest): BackupResult => {
    bar.end();
    const codec = getCodec(BackupSchema);
    return {
      backup: codec.decode(codec.encode(toBackupInfo(backup, tested))),
      place: backups.label,
    };
  };
  if (act === 'make') {
    const { createBackup } = await import('../services/recovery/backup/create/create-backup.ts');
    if (config.clusterNodes.length > 0)
      printMessage(
        'This node is stopped, so the backup contains only its own shards, as they were when it stopped. To back up the cluster, use a running node.',
      );
    return shaped(await createBackup({ node, backups, onProgress }));
  }
  const { testBackup } = await import('../services/recovery/backup/create/test-backup.ts');
  const log = createLogger(config.logLevel, 'backup');
  const readAll = command.getOptionValue('readAll') === true;
  const { backup, test: tested } = await testBackup({ node, backups, log, readAll, onProgress });
  return shaped(backup, tested);
}

/** Fully resolves the location before passing it to the server, which has a different working directory and environment. */
function resolveLocation(given: string): string {
  return /^[a-z][a-z0-9+.-]*:\/\//i.test(given)
    ? embedCredentials(given, process.env)
    : resolve(given);
}

function listCommand(): Command {
  const command = new Command('list')
    .description('list backups, their test results and the times that restore --at can reach')
    .argument('[location]', PLACE, '');
  return withJson(command).action(async (given: string, options: JsonOption) => {
    const { place, backups, damagedManifests, making } = await fetchBackups(command, given);
    for (const name of damagedManifests)
      printMessage(`${place}/${name} is damaged or has been modified.`);
    printResult(options, backups, () => {
      if (making) printMessage('A backup is in progress.');
      if (backups.length === 0) return printMessage(`No backups found in ${place}.`);
      const titles = ['TIME', 'SIZE', 'NEW', 'ACCOUNTS', 'TEST'];
      const rows = backups.map((backup) => [
        formatTimestamp(backup.timeMs),
        formatSize(backup.bytes),
        formatSize(backup.newBytes),
        backup.users < 0 ? 'none' : String(backup.users),
        describeCondition(backup),
      ]);
      printTable(titles, rows);
      for (const line of formatCoverage(backups.find(({ test }) => test?.coverage)?.test))
        printMessage(line);
      for (const line of formatRestoreRanges(backups)) printMessage(line);
    });
  });
}

async function fetchBackups(
  command: Command,
  given: string,
): Promise<Plain<pb.ListBackupsResponse>> {
  if (given === '') {
    const fromServer = await callServer(command, async (admin) => {
      const { running } = await admin.getStatus({});
      return running ? admin.listBackups({}) : undefined;
    });
    if (fromServer !== undefined && fromServer.place !== '') return fromServer;
  }
  const { openBackups } = await import('../services/recovery/backup/store/open-backups.ts');
  const { describeBackups } = await import('../services/recovery/backup/store/list-backups.ts');
  const backups = await openBackups(
    { config: loadSettings(command), env: process.env },
    given,
    false,
  );
  const codec = getCodec(ListBackupsResponseSchema);
  return codec.decode(codec.encode({ place: backups.label, ...(await describeBackups(backups)) }));
}
