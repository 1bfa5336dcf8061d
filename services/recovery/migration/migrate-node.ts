/** `parley migrate`: copies and verifies the database and the files, and then switches the node to the copies. */
import { rmSync } from 'node:fs';
import { ParleyError } from '../../../core/errors.ts';
import type { Database } from '../../../platform/database/database.ts';
import { updateDatabaseOwner } from '../inventory/ownership.ts';
import { EXTERNAL_STORES } from '../inventory/files.ts';
import type { StartStage } from './contract.ts';
import { copyFiles, surveyFiles, type FileTotals } from './copy-files.ts';
import { copyTables, countRows, verifyTables } from './copy-tables.ts';
import {
  getNonDefaultSettings,
  toEnvName,
  type Config,
  type ConfigOrigins,
} from '../../../platform/config/config.ts';
import { getFileLocation } from '../../../platform/config/media-settings.ts';
import { getSettingsPath, prepareSettingsUpdate } from '../../../platform/config/settings-file.ts';
import { restartUploads } from '../../media/restart-uploads.ts';
import { hasUnfinishedJob } from '../../import-export/jobs/job-table.ts';
import { recordUsedStores } from '../ownership/used-stores.ts';
import { withDatabaseMove, type DatabaseMove } from './database-move.ts';
import { planFileMove, type FileMove } from './file-move.ts';
import { planSettings, type Destination } from './new-settings.ts';
import { assertOthersStopped, withStoppedNode, type StoppedNode } from './stopped-node.ts';

export interface MigrationOptions extends Destination {
  readonly dryRun?: boolean;
  readonly allowMissingFiles?: boolean;
  readonly startStage: StartStage;
}

export interface MigrationReport {
  readonly dryRun: boolean;
  /** Undefined if the database does not move. */
  readonly database:
    | { readonly tables: number; readonly rows: number; readonly users: number }
    | undefined;
  /** Undefined if the files do not move. */
  readonly files: (FileTotals & { readonly location: string }) | undefined;
  readonly settingsFile: string;
  /** The names of the saved settings. */
  readonly settings: readonly string[];
  readonly warnings: readonly string[];
}

/** After any failure or crash, a call with the same options continues the migration. */
export async function migrateNode(
  config: Config,
  origins: ConfigOrigins,
  options: MigrationOptions,
): Promise<MigrationReport> {
  const { next, saved, warnings } = planSettings(config, origins, options);
  return withStoppedNode(config, async (node) => {
    const saveSettings = prepareSettingsUpdate(config.dataDir, saved);
    await assertOthersStopped(config);
    return withDatabaseMove(node, next, async (database) => {
      const files = await planFileMove(node, next, database.from);
      let totals = files && (await surveyFiles(files));
      if (files?.mode !== 'finish') assertNoneMissing(totals, options);
      const counts = database.handover && (await countRows(database.from));
      const imports = await describeWaitingImport(database.from, files !== undefined);
      if (options.dryRun !== true) {
        totals = await copyStores(database, files, totals, options);
        await assertOthersStopped(config);
        await switchStores(node, next, database, files);
        saveSettings();
      }
      return {
        dryRun: options.dryRun === true,
        database: counts && {
          tables: counts.size,
          rows: [...counts.values()].reduce((sum, count) => sum + count, 0),
          users: counts.get('users') ?? 0,
        },
        files: totals && { location: getFileLocation(next), ...totals },
        settingsFile: getSettingsPath(config.dataDir),
        settings: Object.keys(saved).filter((name) => saved[name] !== ''),
        warnings: [
          ...warnings,
          ...imports,
          ...listUnmoved(config, counts !== undefined, totals !== undefined),
        ],
      };
    });
  });
}

async function copyStores(
  { from, to, handover }: DatabaseMove,
  files: FileMove | undefined,
  surveyed: FileTotals | undefined,
  options: MigrationOptions,
): Promise<FileTotals | undefined> {
  const { startStage } = options;
  let totals = surveyed;
  if (files?.mode === 'copy') await files.handover.begin();
  if (from !== to) {
    await handover?.begin();
    await copyTables(from, to, startStage);
  }
  if (files && totals && files.mode !== 'finish') {
    totals = await copyFiles(
      files,
      files.journalPath,
      startStage('files copied and verified', totals.files + totals.missing),
    );
    assertNoneMissing(totals, options);
    if (files.mode === 'copy') await files.copySnapshots();
  }
  // Verifying last also detects a write to the source while the files were being copied.
  if (from !== to) await verifyTables(from, to, startStage);
  return totals;
}

/** Both sources are retired before either copy becomes usable, so that no server can combine an old store with a new one. */
async function switchStores(
  { clusterId }: StoppedNode,
  next: Config,
  database: DatabaseMove,
  files: FileMove | undefined,
): Promise<void> {
  await database.handover?.commit();
  if (files) {
    // A merge has no switch. Its source may even be the destination under another name.
    if (files.mode !== 'merge') await files.handover.commit();
    if (!files.isActive) await restartUploads({ ...files, database: database.to });
    await files.handover.activate();
    await updateDatabaseOwner(database.to, (owner) => ({
      clusterId,
      ...owner,
      files: getFileLocation(next),
    }));
    recordUsedStores(next.dataDir, { files: getFileLocation(next) });
    rmSync(files.journalPath, { force: true });
  }
  await database.handover?.activate();
  if (database.handover) recordUsedStores(next.dataDir, { database: 'external' });
}

function assertNoneMissing(
  totals: FileTotals | undefined,
  { allowMissingFiles }: MigrationOptions,
): void {
  if (totals === undefined || totals.missing === 0 || allowMissingFiles === true) return;
  throw new ParleyError(
    'BAD_FIELD',
    `the source lacks an intact copy of ${totals.missing} of ${totals.files + totals.missing} recorded files, including ${totals.missingIds.join(', ')}: check that the old file store is mounted and that the settings still name it, or add --allow-missing-files to migrate without them`,
  );
}

async function describeWaitingImport(database: Database, movesFiles: boolean): Promise<string[]> {
  if (!(await hasUnfinishedJob(database))) return [];
  return [
    movesFiles
      ? 'An import is waiting, and its uploaded export does not move with the files. Finish the import before you migrate, or cancel it afterwards and upload the export again.'
      : 'An import is waiting. You can continue it after the server starts.',
  ];
}

function listUnmoved(config: Config, movesDatabase: boolean, movesFiles: boolean): string[] {
  const notes = [...getNonDefaultSettings(config).keys()].map(toEnvName).flatMap((name) => {
    const store = EXTERNAL_STORES[name];
    return store
      ? [`The ${store.contents} stays at ${name}, which every node must be able to reach.`]
      : [];
  });
  if (movesDatabase && config.projections === 'on')
    notes.push(
      'The server rebuilds the parley_tables schema in the new database. Recreate your grants and views there.',
    );
  if (movesFiles && config.mediaCdnUrl !== '')
    notes.push('Check that the CDN at PARLEY_MEDIA_CDN_URL serves the new file store.');
  if ((movesDatabase || movesFiles) && config.clusterNodes.length > 0)
    notes.push(
      'Give every other node the same database and file store settings before you start it.',
    );
  return notes;
}
