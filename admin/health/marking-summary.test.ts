import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { Facts } from './contract.ts';
import { describeMarking } from './marking-summary.ts';

function describeNodes(...states: string[]): string {
  const health = new Map(states.map((backgroundMarking, i) => [i + 1, { backgroundMarking }]));
  return describeMarking({ health } as unknown as Facts);
}

describe("doctor's summary of background marking", () => {
  it('names the nodes only if they differ', () => {
    assert.equal(describeNodes('standby', 'standby'), '; background marking is not needed');
    assert.equal(
      describeNodes('off', 'active', 'unchecked', 'active'),
      '; background marking is active on nodes 2, 4; turned off on node 1; not available with this Node version on node 3',
    );
  });
});
