// @covers cli/capacity
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, it } from 'mocha';
import { WORKLOADS } from '../../bench/sizing-workloads.ts';
import { getBundledCostsPath } from '../../cli/capacity/costs.ts';
import type { Runs } from '../../cli/capacity/fit.ts';
import { DEFAULT_CLUSTER } from '../../cli/capacity/plan.ts';
import { computeTraffic } from '../../cli/capacity/traffic.ts';
import { peakRatePerUser } from '../../cli/capacity/usage-profile.ts';
import { mapParts } from '../../cli/capacity/work.ts';
import { simulateScale } from './scale-world.ts';
import { CHART_FILE, GUIDE_FILE, LOADS, renderGuide } from './sizing-guide.ts';
import { toSimulatedCounts } from './sizing-table.ts';

describe('the sizing model', () => {
  const guide = readFileSync(GUIDE_FILE, 'utf8');
  const measured = JSON.parse(readFileSync(getBundledCostsPath(), 'utf8')) as Runs;

  it('matches the guide and its chart (run `npm run sizing -- --keep-counts` if it does not)', () => {
    const emptied = guide.replaceAll(/^\| \d+ [|†].*\n/gm, '');
    assert.notEqual(emptied, guide);
    assert.deepEqual(renderGuide(emptied, measured), {
      guide,
      chart: readFileSync(CHART_FILE, 'utf8'),
    });
  });

  it('derives the verdict on 500,000 messages per second from the costs', () => {
    const render = (factor: number): string => {
      const runs = measured.runs.map((run) => ({
        ...run,
        cores: mapParts((part) => run.cores[part] * factor),
      }));
      const linkUs = { storeSlab: factor, gatewaySlab: factor, call: factor };
      return renderGuide(guide, { ...measured, linkUs, runs }, [1, 32]).guide;
    };
    assert.match(render(0.02), /\*\*Backend: \d+ machines reach 500,000/);
    assert.match(render(5), /\*\*Backend: no size reaches 500,000/);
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

  it('has the same workloads as the k6 script', () => {
    for (const name of ['chat', 'backend'] as const) {
      const { habits } = LOADS[name];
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
