import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { formatPlan } from './capacity-report.ts';
import { readBundledCosts } from './capacity/costs.ts';
import { DEFAULT_CLUSTER, planCapacity, type PlanRequest } from './capacity/plan.ts';
import { DEFAULT_USAGE } from './capacity/usage-profile.ts';

function formatThreeNodes(users: number, changes: Partial<PlanRequest> = {}): string {
  const request: PlanRequest = {
    ...DEFAULT_CLUSTER,
    users,
    habits: DEFAULT_USAGE,
    nodes: 3,
    shards: undefined,
    costs: readBundledCosts(),
    ...changes,
  };
  return formatPlan(planCapacity(request), request);
}

describe('the settings in a capacity plan', () => {
  it('are recommended only if the users fit', () => {
    assert.match(formatThreeNodes(1000), /the defaults suit this size/);
    assert.match(formatThreeNodes(1000, { shards: 32 }), /Settings for this size/);
    for (const shards of [undefined, 32]) {
      const text = formatThreeNodes(5_000_000, { shards });
      assert.doesNotMatch(text, /(suit|Settings for) this size/);
      assert.match(text, /omit --nodes/);
    }
  });
});
