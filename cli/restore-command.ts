/** `parley restore`. */
import { Command, InvalidArgumentError, Option } from 'commander';
import { NODE_ID_MAX } from '../core/wire/node-ids.ts';
import { ParleyError } from '../core/errors.ts';
import { parseNodeAddresses, type Config } from '../platform/config/config.ts';
import { formatNodeList } from '../platform/config/node-lists.ts';
import { getSettingsPath } from '../platform/config/settings-file.ts';
import { createLogger } from '../server/monitoring/log.ts';
import type { RestoreResult } from '../services/recovery/backup/restore/restore.ts';
import type { RekeyResult } from '../services/recovery/rekey/rekey.ts';
import { formatTimestamp, openBackupStore, PLACE, ProgressBar } from './backup-support.ts';
import { printResult, withJson, type JsonOption } from './command-support.ts';
import { confirm } from './confirm.ts';
import { pluralize, printMessage } from './output.ts';
import { formatRekeyReport } from './rekey-report.ts';
import { describeSessions, EXIT_PARTIAL, formatRestoreReport } from './restore-report.ts';
import {
  assertNotEntryId,
  type RevocationOptions,
  withRevocationOptions,
} from './revocation-options.ts';
import { formatRevocationReport } from './revocation-report.ts';
import { parseRestoreTime } from './time-options.ts';

interface RestoreOptions extends JsonOption, RevocationOptions {
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly historyOnly?: boolean;
  readonly keepSessions?: boolean;
  readonly at?: number;
  readonly newKey?: string;
  readonly nodes?: readonly string[];
  readonly ignoreLater?: boolean;
}

function declareOptions(): Command {
  const command = new Command('restore')
    .description('restore the latest backup, or a point in time, into an empty data directory')
    .argument('[location]', PLACE, '')
    .option(
      '--at <time>',
      'point in time, such as 2026-12-23T14:05, 14:05 for today, or a date for the end of that day; append Z to a time for UTC',
      parseRestoreTime,
    )
    .option(
      '--nodes <list>',
      'members of the restored cluster, such as 1=10.0.0.1:8082,2=10.0.0.2:8082 (default: the members in the backup)',
      parseNodes,
    );
  return withRevocationOptions(command)
    .addOption(
      new Option(
        '--ignore-later',
        'discard every change after the restored time, including revocations and erasures, for example after a break-in',
      ).conflicts(['undo', 'undoAfter']),
    )
    .option('--erase-again', 'keep later erasures in effect, which is the default')
    .addOption(
      new Option(
        '--keep-sessions',
        'keep devices signed in even without a complete revocation log; sessions that were revoked after the backup then work until you revoke them again',
      ).conflicts(['historyOnly', 'newKey']),
    )
    .addOption(
      new Option(
        '--dry-run',
        'restore into a temporary folder and report the result; servers can keep running',
      ).conflicts('historyOnly'),
    )
    .addOption(
      new Option(
        '--new-key <file>',
        'encrypt everything with this key file, which is created if necessary; needs new, empty external stores, and signs everyone out',
      ).conflicts(['dryRun', 'historyOnly']),
    )
    .option('--yes', 'do not ask before changing the members or replacing an external store')
    .addOption(
      new Option(
        '--history-only',
        'only restore the history that is missing from Cassandra; servers can keep running',
      ).conflicts(['undo', 'undoAfter']),
    );
}

export function restoreCommand(): Command {
  const command = declareOptions();
  return withJson(command).action(async (place: string, options: RestoreOptions) => {
    if (options.historyOnly === true) return restoreHistory(command, place, options);
    assertNotEntryId(place, options);
    const { dryRun = false } = options;
    const { config, restored } = await runRestore(command, place, options);
    if (!restored.isWhole) process.exitCode = EXIT_PARTIAL;
    const { backup, untilMs, ...details } = restored;
    const { describeMissingSegments } = await import(
      '../services/recovery/backup/create/archived-history.ts'
    );
    printResult(options, { backupId: backup.id, untilTimeMs: untilMs, dryRun, ...details }, () => {
      printMessage(
        `${dryRun ? 'Would restore' : 'Restored'} ${config.dataDir} to its state at ${formatTimestamp(untilMs)}.`,
      );
      if (untilMs < backup.timeMs)
        printMessage(
          `Some shards come from newer backups, up to ${formatTimestamp(backup.timeMs)}.`,
        );
      else if (untilMs < (options.at ?? 0) && !restored.notices.damagedBackups)
        printMessage(
          'This is earlier than you requested, because the next backup comes from a node that had stopped. For later messages, back up the other nodes and repeat the restore.',
        );
      const hasLocalFiles = config.mediaDir === '' && config.mediaS3Url.isEmpty();
      const hasNewKey = 'rekey' in restored;
      for (const line of formatRestoreReport(restored, { hasLocalFiles, hasNewKey }))
        printMessage(line);
      for (const line of formatRevocationReport(
        restored.revocations,
        dryRun ? 'dryRun' : 'restore',
        options.undoAfter,
      ))
        printMessage(line);
      for (const line of describeSessions(restored.sessions)) printMessage(line);
      if (restored.isWithoutAccounts)
        printMessage(
          'Accounts and files were not restored. If they were lost too, repeat the command with PARLEY_POSTGRES_URL and a backup that contains them (parley backup list).',
        );
      else if (
        options.at === undefined &&
        !restored.hadAccounts &&
        !restored.notices.damagedBackups &&
        restored.accountsTimeMs < untilMs
      )
        printMessage(
          `The newest backup has no accounts or files, so they come from ${formatTimestamp(restored.accountsTimeMs)}.`,
        );
      if (restored.missingSegments > 0)
        printMessage(describeMissingSegments(restored.missingSegments));
      if (!dryRun || restored.isPart)
        for (const line of describeNextSteps(restored, config)) printMessage(line);
      if (dryRun)
        printMessage(
          'Nothing was changed: this report describes a temporary copy. To restore, stop every node, move the data directories aside, and repeat the command without --dry-run.',
        );
    });
  });
}

async function runRestore(
  command: Command,
  place: string,
  options: RestoreOptions,
): Promise<{ readonly config: Config; readonly restored: RestoreResult | RekeyResult }> {
  const { config, node, backups } = await openBackupStore(command, place);
  const restore =
    options.dryRun === true
      ? (await import('../services/recovery/backup/restore/dry-run.ts')).dryRunRestore
      : options.newKey === undefined
        ? (await import('../services/recovery/backup/restore/restore.ts')).restoreBackup
        : (await import('../services/recovery/rekey/rekey.ts')).restoreUnderNewKey;
  let bar: ProgressBar | undefined;
  const restored = await restore({
    ...{ ...options, node, log: createLogger(config.logLevel, 'restore') },
    backups: backups.withoutEpochs(options.ignoreEpoch ?? []),
    atMs: options.at,
    undoAfterMs: options.undoAfter,
    ...{ newKeyFile: options.newKey ?? '', env: process.env },
    confirmShape: (changes) => confirmShape(changes, config, options),
    startStage: (name) => {
      bar?.end();
      bar = new ProgressBar();
      printMessage(`${name} ...`);
    },
    onProgress: (doneBytes, allBytes) => bar?.update(doneBytes, allBytes),
    onDiskLow: ({ message, reason }) => {
      bar?.end(false);
      printMessage(`parley: ${message} (${reason})`);
      process.exit(1);
    },
  }).catch((error: unknown) => {
    bar?.end(false);
    throw error;
  });
  bar?.end();
  if (restored.backup.timeMs > Date.now())
    printMessage(
      'Warning: the backup is dated in the future. Either its clock was ahead, so that it is older than reported, or this clock is behind.',
    );
  return { config, restored };
}

async function confirmShape(
  changes: readonly string[],
  { dataDir }: Config,
  { yes, dryRun, json }: RestoreOptions,
): Promise<void> {
  printMessage('Warning: this restore changes the shape of the installation.');
  for (const change of changes) printMessage(`  ${change}`);
  printMessage(
    `If this is unintended, put your copy of data.env at ${getSettingsPath(dataDir)}. "parley migrate" and "parley join" save their settings there, and backups do not contain that file.`,
  );
  const isInteractive = process.stdin.isTTY && process.stdout.isTTY && process.stderr.isTTY;
  if (!isInteractive || yes || dryRun || json || (await confirm('Restore anyway?'))) return;
  throw new ParleyError(
    'BAD_FIELD',
    'nothing was restored: supply the settings and repeat the command, or add --yes',
  );
}

const CHECKLIST = 'Follow "After a restore" in docs/operate/recover-from-a-failure.md.';

function describeNextSteps(restored: RestoreResult | RekeyResult, config: Config): string[] {
  // The checklist does not apply to a new key, because it copies files from the old data directory.
  if ('rekey' in restored)
    return [
      ...formatRekeyReport(restored.rekey, config),
      ...describeClusterStart(restored, config),
    ];
  if (restored.isPart)
    return [
      'This node stores only some of the conversations. Restore the other nodes too, then run "parley recover --force --survivors <node IDs>" on one node, and repeat it on every node with the --epoch that it proposes. That command applies the later removals and deletions in conversations.',
      'Alternatively, put the node-<number> folders of all nodes in one directory, and restore only this node from there.',
      CHECKLIST,
    ];
  if (restored.members.length <= 1)
    return [
      CHECKLIST,
      'Start the server. Signed-in devices will resync and offer to resend lost messages.',
    ];
  return [CHECKLIST, ...describeClusterStart(restored, config)];
}

function describeClusterStart({ members }: RestoreResult, { nodeId }: Config): string[] {
  if (members.length <= 1) return [];
  return [
    `The members are ${members.map(({ id, address }) => `${id}=${address}`).join()}.`,
    'Start this node, then the others with their settings, the key file and empty data directories.',
    `If a node's list does not name node ${nodeId}, first give it PARLEY_CLUSTER_NODES=${formatNodeList(members, 'broker').join()}`,
    'This node has the only copy of the data until "parley doctor" passes. If a member will not return, run "parley node remove".',
  ];
}

function parseNodes(text: string): readonly string[] {
  const entries = text
    .replaceAll(/\s*=\s*/g, '=')
    .split(/[\s,]+/)
    .filter(Boolean);
  const nodes = parseNodeAddresses(entries);
  if (nodes.size === 0 || [...nodes.keys()].some((id) => id < 1 || id > NODE_ID_MAX))
    throw new InvalidArgumentError(
      `Expected node IDs from 1 to ${NODE_ID_MAX} with their addresses, such as 1=10.0.0.1:8082,2=10.0.0.2:8082.`,
    );
  if (new Set(nodes.values()).size < entries.length)
    throw new InvalidArgumentError('Each node ID and each address may appear only once.');
  return entries;
}

async function restoreHistory(
  command: Command,
  place: string,
  options: RestoreOptions,
): Promise<void> {
  const { node, backups: all } = await openBackupStore(command, place);
  const { PartRepair } = await import('../services/recovery/backup/store/parity.ts');
  const { backups } = new PartRepair(all.withoutEpochs(options.ignoreEpoch ?? []));
  const { assertNoFork } = await import('../services/recovery/backup/store/forks.ts');
  assertNoFork((await backups.list()).backups, options.at);
  const { prepareRestore } = await import('../services/recovery/backup/restore/restore.ts');
  const { listAllFiles } = await import('../services/recovery/backup/restore/restored-data.ts');
  const { describeMissingSegments, restoreArchive } = await import(
    '../services/recovery/backup/create/archived-history.ts'
  );
  const { base, stores } = await prepareRestore({ node, backups, atMs: options.at });
  const files = listAllFiles(
    backups,
    stores.map(({ backup }) => backup),
  );
  const { written, missing } = await restoreArchive({ node, backups }, files, {
    keepsRedirects: true,
  });
  if (missing > 0) process.exitCode = EXIT_PARTIAL;
  printResult(options, { backupId: base.id, segments: written, missingSegments: missing }, () => {
    printMessage(
      `Restored ${pluralize(written, 'history segment')} to Cassandra. Segments archived or rewritten since this backup need a full restore. To count them, create a backup and run parley backup test.`,
    );
    if (missing > 0) printMessage(describeMissingSegments(missing));
  });
}
