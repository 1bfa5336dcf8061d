import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, it } from 'mocha';
import { SCALE_SETTINGS } from '../platform/config/scale-settings.ts';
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

describe('a capacity plan', () => {
  it("starts with the sizing guide's first measurement", () => {
    const guide = readFileSync(new URL('../docs/operate/sizing.md', import.meta.url), 'utf8');
    const [, users, rate] =
      /([\d,]+) online users\*\* on two cores, at ([\d,]+) /.exec(guide) ?? assert.fail();
    assert.match(
      formatThreeNodes(1000),
      new RegExp(
        `^Measured: .* ${users} online users at ${rate} messages per second.*\n.* modeled`,
      ),
    );
  });
});

describe('the settings in a capacity plan', () => {
  it('name the preset and rarer rotation with their risks', () => {
    const text = formatThreeNodes(1000, { nodes: SCALE_SETTINGS.rotation.brokersMin });
    assert.match(text, /PARLEY_PRESET=large-cluster.*stolen access token/s);
    assert.match(text, /PARLEY_REFRESH_ROTATION_MS=86400000.*stolen refresh token/s);
    assert.doesNotMatch(formatThreeNodes(1000, { shards: 32 }), /stolen/);
  });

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
