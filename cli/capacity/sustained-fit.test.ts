import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, it } from 'mocha';
import { getBundledCostsPath, parseCosts, readBundledCosts } from './costs.ts';
import { fitSustained, predictCores, type SustainedRuns } from './sustained-fit.ts';

describe('calibration from the sustained benchmark', () => {
  it('attributes extra time to idle users, and predicts a node with ten times as many', () => {
    const costs = readBundledCosts();
    const { sustained } = JSON.parse(readFileSync(getBundledCostsPath(), 'utf8')) as {
      sustained: SustainedRuns;
    };
    const phases = sustained.phases.map((phase) => {
      const cores = predictCores(costs, phase);
      return { ...phase, cores: { ...cores, store: cores.store + phase.users * 10e-6 } };
    });
    const fitted = fitSustained(costs, { ...sustained, phases });
    assert.ok(phases[0]);
    const large = { ...phases[0], users: 100_000 };
    const added = predictCores(fitted, large).store - predictCores(costs, large).store;
    assert.ok(Math.abs(added - 1) < 0.05, `${added} cores`);
  });

  it('reads a file from version 0.5.0, and rejects incomplete costs of users', () => {
    const costs = { ...readBundledCosts(), machine: 'another' };
    const parse = (users: unknown): unknown =>
      parseCosts(JSON.stringify({ ...costs, users }), 'a.json');
    assert.deepEqual(parse(undefined), costs);
    assert.throws(() => parse({ ...costs.users, bytes: {} }), /users\.bytes\.node is not/);
  });
});
