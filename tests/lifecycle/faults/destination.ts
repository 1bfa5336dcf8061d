/** Reads a backup directory without the product's code, to choose what to damage. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';

export interface Manifest {
  readonly id: string;
  readonly timeMs: number;
  readonly list: readonly string[];
  readonly accounts: readonly string[];
}

export interface Part {
  readonly path: string;
  /** The file that the part belongs to. */
  readonly of: string;
}

export function getManifestPath(directory: string, id: string): string {
  return join(directory, 'backups', `${id}.json`);
}

export function listBackupIds(directory: string): string[] {
  const folder = join(directory, 'backups');
  const names = existsSync(folder) ? readdirSync(folder) : [];
  return names.flatMap((name) => /^(.*Z)\.json$/.exec(name)?.[1] ?? []).toSorted();
}

export function readManifest(directory: string, id: string): Manifest {
  const text = readFileSync(getManifestPath(directory, id), 'utf8');
  return (JSON.parse(text) as { backup: Manifest }).backup;
}

/** Groups a backup's parts by kind, so that rare kinds are drawn as often as common ones. */
export function groupParts(directory: string, { list, accounts }: Manifest): Part[][] {
  const locate = (of: string, hashes: readonly string[]): Part[] =>
    hashes.map((hash) => ({ of, path: join(directory, 'parts', hash.slice(0, 1), hash) }));
  const lists = locate('list', list);
  const files = lists
    .flatMap(({ path }) => gunzipSync(readFileSync(path)).toString().split('\n').filter(Boolean))
    .map((line) => JSON.parse(line) as { path: string; parts: string[] })
    .flatMap(({ path, parts }) => locate(path, parts));
  const kinds = new Map<string, Part[]>();
  for (const part of files) {
    const folder = /^(?:nodes\/\d+\/)?([^/]+\/)?/.exec(part.of)?.[1] ?? '';
    kinds.set(folder, [...(kinds.get(folder) ?? []), part]);
  }
  // Uploads count three times, because only their loss makes a restore partial.
  const uploads = kinds.get('media/') ?? assert.fail('the backup has no uploads');
  return [lists, locate('accounts', accounts), ...kinds.values(), uploads, uploads];
}
