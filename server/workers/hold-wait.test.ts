import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { waitForRemoteHolds } from './hold-wait.ts';

describe('a broker without a database', () => {
  it('waits until a gateway has applied the legal holds', async () => {
    const time = new VirtualTime();
    const warnings: string[] = [];
    let gateway: { awaitsHolds: boolean } | undefined;
    let isApplied = false;
    void waitForRemoteHolds({
      listNodes: () => [2, 3],
      queryNode: async (node) => (node === 3 && gateway) || assert.fail('unreachable'),
      isStopping: () => false,
      timers: time,
      log: { ...NOOP_LOGGER, warn: (message) => void warnings.push(message) },
    }).then(() => (isApplied = true));
    for (gateway of [undefined, { awaitsHolds: true }]) {
      await time.advance(40_000);
      assert.equal(isApplied, false);
    }
    assert.equal(warnings.length, 1);
    gateway = { awaitsHolds: false };
    await time.advance(2000);
    assert.equal(isApplied, true);
  });
});
