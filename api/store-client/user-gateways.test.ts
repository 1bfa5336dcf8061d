import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { encodeId, newRawId } from '../../core/ids.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { BROADCAST_CALLS_MAX, UserGateways } from './user-gateways.ts';

const USER = newRawId(1);
const HINT = { userId: encodeId('usr', USER), topic: 'userData' };

/** No leader and no node ever responds. */
function createFrozenCluster(count: number) {
  const time = new VirtualTime();
  const calls = { queries: 0, broadcasts: 0, lookups: 0 };
  const gateways = new UserGateways({
    stores: {
      count,
      shardCount: 1,
      getLeader: () => 0,
      query: () => {
        calls.queries++;
      },
    },
    membership: { nodes: Array.from({ length: count }, (_, i) => i + 1) },
    nodes: {
      broadcastHint: () =>
        new Promise(() => {
          calls.broadcasts++;
        }),
      getLiveConnections: () =>
        new Promise(() => {
          calls.lookups++;
        }),
    },
    clock: time,
    timers: time,
  });
  return { time, calls, gateways };
}

describe('reaching a user’s gateways', () => {
  it('bypasses the store on a single node', () => {
    const { calls, gateways } = createFrozenCluster(1);
    void gateways.sendHint(HINT);
    void gateways.findDevices([{ user: USER, key: USER }], () => undefined);
    assert.deepEqual(calls, { queries: 0, broadcasts: 1, lookups: 1 });
  });

  it('broadcasts a limited number of hints if the leader is frozen', async () => {
    const { time, calls, gateways } = createFrozenCluster(128);
    for (let i = 0; i < 100; i++) void gateways.sendHint(HINT);
    await time.advance(2000);
    assert.equal(calls.broadcasts, BROADCAST_CALLS_MAX / 128);
    assert.equal(gateways.metrics().at(-1)?.value, 100 - calls.broadcasts);
  });

  it('finishes a lookup without frozen nodes, and skips them in the next one', async () => {
    const { time, calls, gateways } = createFrozenCluster(3);
    for (let round = 0; round < 2; round++) {
      const lookup = gateways.findDevices([{ user: USER, key: USER }], () => undefined);
      await time.advance(1500);
      await time.advance(500);
      await lookup;
    }
    assert.deepEqual(calls, { queries: 2, broadcasts: 0, lookups: 3 });
  });
});
