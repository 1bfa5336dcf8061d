import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { planBackup, type Candidate } from './backup-plan.ts';

function createBroker(node: number, ...storedShards: number[]): Candidate {
  return { node, storedShards, hasAccounts: false, hasFiles: false };
}

describe('the plan of a cluster backup', () => {
  it('takes each shard once, from few nodes, and the accounts from a gateway', () => {
    const gateway = { ...createBroker(4), hasAccounts: true, hasFiles: true };
    const brokers = [createBroker(1, 0, 1), createBroker(2, 0, 1, 2), createBroker(3, 0, 3)];
    assert.deepEqual(planBackup(3, 4, [...brokers, gateway]).shares, [
      { node: 3, shards: [0, 3], hasAccounts: false },
      { node: 2, shards: [1, 2], hasAccounts: false },
      { node: 4, shards: [], hasAccounts: true },
    ]);
  });

  it('lists the shards that no candidate stores', () => {
    assert.deepEqual(planBackup(1, 4, [createBroker(2, 0, 2)]).missing, [1, 3]);
  });
});
