/** Compares what a real server has stored with the inventory. */
import { existsSync, readdirSync } from 'node:fs';
import { join, relative } from 'node:path';
import type { Database } from '../../../../platform/database/database.ts';
import { classifyDataEntry, FILE_AREAS } from '../files.ts';
import { listExistingTables, LOG_TABLES } from '../tables.ts';

interface StoredState {
  /** Must not contain other programs' tables. */
  readonly database: Database;
  readonly dataDirs: readonly string[];
  readonly mediaDir?: string | undefined;
  readonly bucketKeys?: readonly string[] | undefined;
}

/** Returns one line for each table, data directory entry and stored object that the inventory does not declare. */
export async function findUndeclaredState({
  database,
  dataDirs,
  mediaDir,
  bucketKeys = [],
}: StoredState): Promise<string[]> {
  const tables = (await database.session(listExistingTables)).filter(
    ({ schema, table, kind }) => (schema === 'parley_log' ? LOG_TABLES[table] : kind) === undefined,
  );
  const entries = dataDirs
    .flatMap((dataDir) => readdirSync(dataDir))
    .filter((name) => classifyDataEntry(name) === undefined);
  const directories = [mediaDir ?? '', ...dataDirs.map((dataDir) => join(dataDir, 'media'))];
  const objects = [...bucketKeys, ...directories.flatMap(listFiles)].filter(
    (name) => !Object.values(FILE_AREAS).some(({ path }) => path.test(name)),
  );
  return [
    ...tables.map(({ name }) => `table ${name}`),
    ...entries.map((name) => `data directory entry ${name}`),
    ...objects.map((name) => `file store object ${name}`),
  ];
}

function listFiles(directory: string): string[] {
  if (!existsSync(directory)) return [];
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => relative(directory, join(parentPath, name)));
}
