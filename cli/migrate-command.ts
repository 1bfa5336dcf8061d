/** Implements `parley migrate` and `parley adopt`. */
import { Argument, Command, Option } from 'commander';
import { formatSize } from './amounts.ts';
import { ParleyError } from '../core/errors.ts';
import type {
  MigrationOptions,
  MigrationReport,
} from '../services/recovery/migration/migrate-node.ts';
import type { StoreName } from '../services/recovery/ownership/wrong-store.ts';
import {
  assertSettingsFileIsRead,
  getGlobalFlags,
  loadSettings,
  loadSettingOrigins,
  printResult,
  withJson,
  type JsonOption,
} from './command-support.ts';
import { pluralize, printMessage } from './output.ts';
import { Progress } from './progress.ts';

const CONSEQUENCES = {
  database:
    'users whose accounts are not in the configured database lose access to their conversations',
  files: 'files that are not in the configured file store cannot be downloaded',
} as const;

export function migrateCommand(): Command {
  const command = new Command('migrate')
    .description(
      'move the database and files of a stopped server, and optionally prepare it as the first node of a cluster',
    )
    .addOption(
      new Option(
        '--to-postgres <url>',
        'empty database to move to; defaults to PARLEY_POSTGRES_URL',
      ).env('PARLEY_MIGRATE_TO_POSTGRES'),
    )
    .option('--to-media-dir <path>', 'directory to move the files to; defaults to PARLEY_MEDIA_DIR')
    .addOption(
      new Option(
        '--to-media-s3 <url>',
        'bucket to move the files to; defaults to PARLEY_MEDIA_S3_URL',
      ).env('PARLEY_MIGRATE_TO_MEDIA_S3'),
    )
    .option(
      '--address <host:port>',
      'make this server a cluster node that others reach at this address',
    )
    .option('--allow-missing-files', 'continue if recorded files are missing or damaged')
    .option('--dry-run', 'check the source and the destination, and report what would be copied');
  return withJson(command).action(
    async (options: Omit<MigrationOptions, 'startStage'> & JsonOption) => {
      assertSettingsFileIsRead(getGlobalFlags(command));
      const { migrateNode } = await import('../services/recovery/migration/migrate-node.ts');
      let progress: Progress | undefined;
      const report = await migrateNode(loadSettings(command), loadSettingOrigins(command), {
        ...options,
        startStage: (label, total) => {
          progress?.end();
          progress = new Progress(label, total);
          return (count) => {
            if (count > 0) progress?.add(count);
          };
        },
      }).finally(() => progress?.end());
      printResult(options, report, () => printReport(report, options.address !== undefined));
      for (const warning of report.warnings) printMessage(`Warning: ${warning}`);
    },
  );
}

function printReport(
  { dryRun, database, files, settings, settingsFile }: MigrationReport,
  isNewCluster: boolean,
): void {
  const verb = dryRun ? 'would copy' : 'copied and verified';
  printMessage(
    database
      ? `Database: ${verb} ${pluralize(database.rows, 'row')} in ${pluralize(database.tables, 'table')}, including ${pluralize(database.users, 'account')}.`
      : 'Database: not moved. The server keeps using the configured database.',
  );
  printMessage(
    files
      ? `Files: ${verb} ${pluralize(files.files, 'file')} (${formatSize(files.bytes)}), destination ${files.location}.`
      : 'Files: not moved.',
  );
  if (files && files.missing > 0)
    printMessage(
      `Missing or damaged: ${pluralize(files.missing, 'file')}, including ${files.missingIds.join(', ')}.`,
    );
  if (settings.length > 0)
    printMessage(
      `Settings: ${dryRun ? 'would save' : 'saved'} ${settings.join(', ')} in ${settingsFile}.`,
    );
  if (dryRun)
    return printMessage('Nothing was changed. To migrate, repeat the command without --dry-run.');
  if (settings.length > 0)
    printMessage(
      `Keep a copy of ${settingsFile} with your key file: a restore needs both, and backups contain neither.`,
    );
  printMessage(
    `Start the server${isNewCluster ? ', then add nodes with "parley node add <host:port>"' : ''}.`,
  );
  if (database || files)
    printMessage(
      'The old copy was kept, by default in the "postgres" and "media" folders of the data directory. Delete what you moved after "parley doctor" passes and you have a new backup.',
    );
}

export function adoptCommand(): Command {
  const command = new Command('adopt')
    .description(
      'make a stopped server accept its configured database or file store, even if that store is empty, outdated or from another installation',
    )
    .addArgument(new Argument('<store>', 'database or files').choices(['database', 'files']))
    .option('--yes', 'confirm that you accept the loss of data that the store lacks');
  return command.action(async (store: StoreName, { yes }: { readonly yes?: boolean }) => {
    if (yes !== true)
      throw new ParleyError(
        'BAD_FIELD',
        `this command copies nothing: ${CONSEQUENCES[store]}, and any other installation loses the store. To keep your data, use "parley migrate" or "parley restore". To continue, add --yes`,
      );
    const { adoptStore } = await import('../services/recovery/migration/adopt-store.ts');
    await adoptStore(loadSettings(command), store);
    printMessage(
      `The configured ${store === 'files' ? 'file store' : store} now belongs to this installation. Start the server, and run "parley doctor".`,
    );
  });
}
