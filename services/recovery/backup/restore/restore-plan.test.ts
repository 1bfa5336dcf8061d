import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { Backup } from '../contract.ts';
import { planAccounts, planRestore, type BackedUpStore } from './restore-plan.ts';

const STORES = [1, 4].map((node) => ({ node, shards: [node] }));
const BACKUPS = [
  { timeMs: 1, nodeId: 5, epoch: 0 },
  { timeMs: 2, nodeId: 1 },
  { timeMs: 3, nodeId: 2 },
  { timeMs: 4, nodeId: 1 },
  { timeMs: 6, nodeId: 1, stores: STORES },
  { timeMs: 7, nodeId: 3 },
].map(toBackup);

function toBackup(fields: object): Backup {
  return { epoch: 1, accounts: ['part'], ...fields } as unknown as Backup;
}

function format(stores: readonly BackedUpStore[]): string {
  return stores.map(({ node, backup }) => `${node}@${backup.timeMs}`).join(' ');
}

describe('a restore plan', () => {
  it("uses each node's newest backup of the same epoch, and the next logs", () => {
    const { stores, laterStores } = planRestore(BACKUPS, 5);
    assert.deepEqual([format(stores), format(laterStores)], ['1@4 2@3', '1@6 4@6']);
  });

  it('goes back no further than a backup of the whole cluster', () => {
    assert.equal(format(planRestore(BACKUPS, 6).stores), '1@6 4@6');
    assert.equal(format(planRestore(BACKUPS, undefined).stores), '3@7 1@6 4@6');
  });

  it('uses the backup of a node that missed a recovery only if it is named', () => {
    const backups = [...BACKUPS, toBackup({ timeMs: 8000, nodeId: 5, epoch: 0 })];
    assert.equal(planRestore(backups, undefined).base.timeMs, 7);
    assert.equal(planRestore(backups, 8000).base.timeMs, 8000);
  });

  it('takes the accounts from an earlier backup if the newest has none', () => {
    const newest = toBackup({ timeMs: 8, stores: STORES, accounts: [] });
    const plan = planRestore([...BACKUPS, newest], undefined);
    assert.deepEqual([plan.base.timeMs, planAccounts(plan).base.timeMs], [8, 6]);
  });

  it('does not continue a log in another epoch', () => {
    assert.throws(() => planRestore(BACKUPS, 1.5), /recovery started a new log/);
  });
});
