import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { Backup, BackupFile } from './contract.ts';
import { STORE } from './data-files.ts';
import { mergeFiles, planRestore } from './restore-plan.ts';

const BACKUPS = [1000, 9000].map(
  (timeMs) => ({ timeMs, epoch: 1, logEnd: { segment: 1 } }) as Backup,
);

function listFiles(mapHash: string, logHash: string): BackupFile[] {
  return [
    { path: 'cluster-map.json', bytes: 1, changed: '', parts: [mapHash] },
    { path: `${STORE}/wal/1.wal`, bytes: 1, changed: '', parts: [logHash] },
  ];
}

describe('a restore to a time between two backups', () => {
  it('uses the later log, unless shards may have moved in between', () => {
    const merge = (mapHash: string): readonly BackupFile[] =>
      mergeFiles(planRestore(BACKUPS, 5000), listFiles('a', 'early'), listFiles(mapHash, 'late'));
    assert.deepEqual(merge('a'), listFiles('a', 'late'));
    assert.throws(() => merge('b'), /cluster map changed/);
  });
});
