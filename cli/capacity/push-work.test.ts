import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { readBundledCosts } from './costs.ts';
import { DEFAULT_CLUSTER, planCapacity, type Plan } from './plan.ts';
import { DEFAULT_USAGE } from './usage-profile.ts';

function planUsage(nodes: number, users: number, workerUs: number): Plan['used'] {
  const bundled = readBundledCosts();
  const costs = { ...bundled, push: { ...bundled.push, sent: { ...bundled.push.sent, workerUs } } };
  return planCapacity({
    ...DEFAULT_CLUSTER,
    habits: DEFAULT_USAGE,
    shards: undefined,
    costs,
    nodes,
    users,
  }).used;
}

describe('the push workers’ modeled time', () => {
  it('leaves the main thread only on a busy node', () => {
    const listAffected = (nodes: number, users: number): string[] => {
      const [cheap, costly] = [planUsage(nodes, users, 0), planUsage(nodes, users, 2000)];
      return (['main', 'push', 'cores'] as const).filter((limit) => costly[limit] > cheap[limit]);
    };
    assert.deepEqual(listAffected(1, 300_000), ['push', 'cores']);
    assert.deepEqual(listAffected(1, 50_000), ['main', 'cores']);
    assert.deepEqual(listAffected(3, 300_000), ['main', 'cores']);
    assert.deepEqual(listAffected(3, 330_000), ['push', 'cores']);
  });
});
