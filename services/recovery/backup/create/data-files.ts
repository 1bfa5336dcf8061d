/** The files included in a backup of a data directory, wherever they are currently stored. */
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { getErrorCode } from '../../../../core/errors.ts';
import { NodeDisk } from '../../../../storage-engine/node-disk.ts';
import { findSegmentEnd } from '../../../../storage-engine/wal/segment-end.ts';
import { parseSegmentIds, segmentPath } from '../../../../storage-engine/wal/segment.ts';
import { isBackedUp } from '../../inventory/files.ts';
import { pinFiles } from './pin-files.ts';
import type { BackupSettings } from '../backup-node.ts';

export interface DataFile {
  /** The path relative to the data directory, with `/` as the separator. */
  readonly path: string;
  /** The path to read the file from. */
  readonly from: string;
  readonly bytes: number;
  readonly changed: string;
}

export const STORE = 'store-0';

export async function listConversationFiles(
  directory: string,
  { dataDir }: BackupSettings,
): Promise<{
  readonly files: readonly DataFile[];
  readonly logEnd: { readonly segment: number; readonly offset: number };
}> {
  const disk = new NodeDisk(join(directory, STORE));
  const ends = new Map<string, number>();
  let logEnd = { segment: 0, offset: 0 };
  for (const segment of parseSegmentIds(disk.list('wal'))) {
    const offset = await findSegmentEnd(disk, segment);
    ends.set(`${STORE}/${segmentPath(segment)}`, offset);
    logEnd = { segment, offset };
  }
  const files: DataFile[] = [];
  for (const folder of ['keys', 'wal', 'state'])
    for await (const file of walkFiles(directory, `${STORE}/${folder}`))
      files.push({ ...file, bytes: ends.get(file.path) ?? file.bytes });
  // These files are replaced, never modified in place.
  const entries = await readdir(dataDir, { withFileTypes: true });
  const kept = entries.filter((entry) => entry.isFile() && isBackedUp(entry.name));
  const names = new Set(kept.map(({ name }) => name));
  await pinFiles(dataDir, directory, (name) => names.has(name));
  for (const name of names) {
    const file = await statFile(directory, name);
    if (file !== undefined) files.push(file);
  }
  return { files, logEnd };
}

async function* walkFiles(root: string, folder: string): AsyncGenerator<DataFile> {
  const entries = await readdir(join(root, folder), { withFileTypes: true }).catch(ignoreMissing);
  for (const entry of entries) {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) yield* walkFiles(root, path);
    const file = entry.isFile() ? await statFile(root, path) : undefined;
    if (file !== undefined) yield file;
  }
}

/** Returns undefined if the file has just been deleted. */
async function statFile(root: string, path: string): Promise<DataFile | undefined> {
  const from = join(root, path);
  try {
    const { size, mtimeNs } = await stat(from, { bigint: true });
    return { path, from, bytes: Number(size), changed: String(mtimeNs) };
  } catch (error) {
    ignoreMissing(error);
    return undefined;
  }
}

function ignoreMissing(error: unknown): readonly [] {
  if (getErrorCode(error) === 'ENOENT') return [];
  throw error;
}
