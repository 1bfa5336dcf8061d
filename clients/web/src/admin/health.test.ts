import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { ClusterNode } from './contract.ts';
import { canDrain, isNearlyFull, standingOf, standstillOf } from './health.ts';

const serves: ClusterNode = { node: 1, state: {} };
const away: ClusterNode = { node: 2, unreachable: 'nobody answers' };
const drained: ClusterNode = { node: 3, state: { drained: true, notReady: ['draining'] } };
const starting: ClusterNode = { node: 4, state: { notReady: ['starting'] } };
const led = { leader: 1 };

describe('what the console makes of the nodes', () => {
  it('each has one standing', () => {
    const standings = [serves, away, drained, starting].map(standingOf);
    assert.deepEqual(standings, ['serves', 'away', 'drained', 'notReady']);
  });

  it('chats stand still where nobody leads, or nobody tells of a shard', () => {
    const nodes = [serves, away];
    const found = [[led, led], [led, {}], [{}, {}], []].map((shards) =>
      standstillOf({ nodes, shards }),
    );
    assert.deepEqual(found, ['none', 'some', 'all', 'all']);
  });

  it('a node can be drained while another serves and chats go on', () => {
    const nodes = [serves, { ...serves, node: 5 }, away];
    assert.ok(canDrain(serves, { nodes, shards: [led] }));
    assert.ok(!canDrain(away, { nodes, shards: [led] }));
    assert.ok(!canDrain(serves, { nodes, shards: [led, {}] }));
    assert.ok(!canDrain(serves, { nodes: [serves, away, drained], shards: [led] }));
  });

  it('a disk is nearly full before messages are refused', () => {
    const isFullAt = (diskFreeBytes: number): boolean =>
      isNearlyFull({
        node: 1,
        state: { diskFreeBytes, diskTotalBytes: 100, diskFreePercentMin: 5 },
      });
    assert.deepEqual([isFullAt(9), isFullAt(10), isNearlyFull(away)], [true, false, false]);
  });
});
