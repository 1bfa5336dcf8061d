/** Reads which entries of each shard a pinned log holds, so that manifests show whether one backup continues another. */
import { join } from 'node:path';
import { openKeyFile } from '../../../../storage-engine/key-file.ts';
import { KeyRing } from '../../../../storage-engine/key-ring.ts';
import { NodeDisk } from '../../../../storage-engine/node-disk.ts';
import { FRAME_KIND } from '../../../../storage-engine/wal/encrypted-frame.ts';
import { readRecords } from '../../../../storage-engine/wal/frame.ts';
import { ShardTracker } from '../../../../storage-engine/wal/shard-tracker.ts';
import { WalReader } from '../../../../storage-engine/wal/wal-reader.ts';
import { REAL_RANDOM } from '../../../../platform/system/real-time.ts';
import type { LogSpan } from '../contract.ts';
import { STORE } from './data-files.ts';
import type { PinnedStore } from './pinned-data.ts';

/** Reads only the first frame and the last segment. If `shards` is undefined, returns all shards. */
export function readLogSpans(
  { directory, logEnd }: PinnedStore,
  keyFile: string,
  shards: readonly number[] | undefined,
): readonly LogSpan[] {
  const disk = new NodeDisk(join(directory, STORE));
  const key = openKeyFile(keyFile, { isDataDirectoryNew: false, random: REAL_RANDOM });
  const keys = new KeyRing(disk, key, REAL_RANDOM);
  keys.open();
  const reader = new WalReader(disk, keys);
  const segments = reader.open();
  const [first, last] = [segments[0], segments.at(-1)];
  if (first === undefined || last === undefined) return [];
  const [start, end] = [new ShardTracker(), new ShardTracker()];
  for (const record of reader.readCarryOver(first)) start.applyRecord(record);
  // The server is still appending to this file.
  reader.readSegment({ ...last, bytes: logEnd.offset }, ({ kind, body }) => {
    if (kind === FRAME_KIND.data) for (const record of readRecords(body)) end.applyRecord(record);
  });
  return end
    .getLastIndexes()
    .filter(([shard]) => shards?.includes(shard) ?? true)
    .map(([shard, index]) => [
      shard,
      start.getLastIndex(shard),
      end.getSnapshotIndex(shard),
      index,
    ]);
}
