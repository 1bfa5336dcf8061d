// @covers cli/capacity
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, it } from 'mocha';
import { WORKLOADS } from '../../bench/load/sizing-workloads.ts';
import { readBundledCosts } from '../../cli/capacity/costs.ts';
import { DEFAULT_CLUSTER } from '../../cli/capacity/plan.ts';
import { computeTraffic } from '../../cli/capacity/traffic.ts';
import { DEFAULT_USAGE, peakRatePerUser } from '../../cli/capacity/usage-profile.ts';
import { simulateScale } from './scale-world.ts';
import { GUIDE_FILE, renderGuide } from './sizing-guide.ts';
import { toSimulatedCounts } from './sizing-table.ts';

describe('the sizing model', () => {
  it('matches the guide (run `npm run sizing -- --keep-counts` if it does not)', () => {
    const guide = readFileSync(GUIDE_FILE, 'utf8');
    const emptied = guide.replaceAll(/^\| [\d,]+ †.*\n/gm, '');
    assert.notEqual(emptied, guide);
    assert.equal(renderGuide(emptied, readBundledCosts()), guide);
  });

  it('predicts the counts of a cluster size and message mix that are not in its table', async () => {
    const mix = { groupShare: 0.1, groupMembers: 5, marks: 1 };
    const simulated = toSimulatedCounts(await simulateScale({ nodes: 4, ...mix }));
    const predicted = computeTraffic({ nodes: 4, shards: 4, replicas: 3 }, mix);
    for (const name of ['rowRecords', 'markerRecords', 'routesPerUser'] as const) {
      const ratio = predicted[name] / simulated[name];
      assert.ok(ratio > 0.6 && ratio < 1.4, `${name}: ${predicted[name]}, not ${simulated[name]}`);
    }
  });

  it('predicts the routes and resumes of users with 100 conversations', async () => {
    const options = { nodes: 32, directsPerUser: 96, messagesPerNode: 1 };
    const simulated = toSimulatedCounts(await simulateScale(options));
    const predicted = computeTraffic({ nodes: 32, shards: 32, replicas: 3 }, DEFAULT_USAGE, 1, 100);
    for (const name of ['reconnectRecords', 'routesPerUser'] as const) {
      const ratio = predicted[name] / simulated[name];
      assert.ok(ratio > 0.9 && ratio < 1.1, `${name}: ${predicted[name]}, not ${simulated[name]}`);
    }
  });

  it('has the same workloads as the k6 script', () => {
    const backend = { ...DEFAULT_USAGE, messagesEach: 100_000, groupShare: 0, marks: 0 };
    for (const [name, habits] of [
      ['chat', DEFAULT_USAGE],
      ['backend', backend],
    ] as const) {
      const { groupShare, groupMembers, marks } = habits;
      const usersPerRate = Number((habits.onlineShare / peakRatePerUser(habits)).toPrecision(6));
      const { reconnectsPerHour } = DEFAULT_CLUSTER;
      assert.deepEqual(WORKLOADS[name], {
        groupShare,
        groupMembers,
        marks,
        reconnectsPerHour,
        usersPerRate,
      });
    }
  });
});
