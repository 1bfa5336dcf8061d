import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { ReplicaId } from '../../core/ids.ts';
import { applyChange, type ClusterMap } from './cluster-map.ts';
import { seedClusterMap } from './node-list.ts';
import { rebalance } from './rebalance.ts';
import { countShardsAtRisk } from './topology.ts';

/** Each word describes a broker by its region letter and an optional zone digit and `@host`. `-` means no region. */
function createMap(
  layout: string,
  { replicas = 3, leaderRegion = 'none', shards = 16 } = {},
): ClusterMap {
  const words = layout.split(' ');
  const nodes = words.map((_, i) => ({ id: i + 1, address: `n:${i}`, role: 'broker' as const }));
  const settings = { membersMax: 500, editWindowMs: 1000, editsMax: 100 };
  let map = seedClusterMap({ epoch: 1, list: { nodes, replicas }, settings, shards });
  for (const [i, word] of words.entries()) {
    const region = word.charAt(0).replace('-', '');
    map = applyChange(map, {
      kind: 'update',
      id: i + 1,
      region,
      zone: word.slice(1).split('@')[0] ?? '',
      host: word.split('@')[1] ?? '',
      isInLeaderRegion: region === leaderRegion,
    });
  }
  return map;
}

function settle(from: ClusterMap, down: readonly number[] = []): ClusterMap {
  const isUp = (node: number): boolean => !down.includes(node);
  const shards = from.placement.map(() => 'settled' as const);
  for (let step = 0, map = from; step < 200; step++) {
    const next = rebalance(map, { shards, isUp, canReceive: isUp });
    if (next === map) return map;
    map = next;
  }
  return assert.fail('the replicas never stop moving');
}

function getRegions({ placement, members }: ClusterMap): string[] {
  return placement.map((place) =>
    place.map((node) => members.find(({ id }) => id === node)?.region).join(''),
  );
}

describe('rebalancing', () => {
  it('keeps a working replica while the replacement for a dead one is busy', () => {
    const start = createMap('a b c a b c b c', { shards: 4 });
    // Broker 1 is dead, and only broker 4 is in its region.
    const placement = [
      [4, 5, 6, 7, 8],
      [2, 1, 3],
      [7, 8, 4],
      [7, 8, 4],
    ] as ReplicaId[][];
    const members = start.members.map((one) =>
      one.id <= 2 ? { ...one, state: 'leaving' as const } : one,
    );
    const isUp = (node: number): boolean => node !== 1;
    const plan = (others: 'moving' | 'settled') =>
      rebalance(
        { ...start, members, placement, isRebalancing: false },
        { shards: ['settled', 'settled', others, others], isUp, canReceive: isUp },
      ).placement[1];
    assert.deepEqual(plan('moving'), [2, 1, 3]);
    assert.deepEqual(plan('settled'), [2, 3, 4]);
  });

  it('leaves each broker at most eight Raft peers when three brokers grow to 32', () => {
    let map = createMap('- - -', { shards: 128 });
    for (let id = 4; id <= 32; id++)
      map = applyChange(map, { kind: 'add', id, address: `m:${id}`, role: 'broker' });
    const places: readonly (readonly number[])[] = settle(map).placement.slice(1);
    for (const { id } of map.members) {
      const own = places.filter((place) => place.includes(id));
      assert.ok(own.length === 11 || own.length === 12, `${own.length} replicas`);
      assert.ok(new Set(own.flat()).size - 1 <= 8, own.join(' '));
    }
  });
});

describe('placement across regions and zones', () => {
  it('survives the loss of any region, for every assignment of three to six brokers to three regions (R208)', () => {
    for (let count = 3; count <= 6; count++)
      for (let code = 0; code < 3 ** (count - 1); code++) {
        const words = Array.from({ length: count }, (_, i) => 'abc'[Math.floor(code / 3 ** i) % 3]);
        const map = settle(createMap(words.join(' '), { leaderRegion: 'b' }));
        assert.equal(map.isRebalancing, false);
        if (new Set(words).size < 3) continue;
        for (const regions of getRegions(map)) {
          assert.match(regions, /^b/);
          for (const lost of 'abc')
            assert.ok(
              2 * regions.replaceAll(lost, '').length > regions.length,
              `${words.join()}: ${regions}`,
            );
        }
      }
  });

  it('spreads three or five replicas across regions, or across the zones of one region', () => {
    for (const layout of ['a a a b b b c c c', 'a1 a1 a1 a2 a2 a3 a3', '-1 -1 -1 -2 -2 -3 -3'])
      for (const replicas of [3, 5]) {
        const map = createMap(layout, { replicas });
        assert.ok(countShardsAtRisk(map) > 0);
        assert.equal(countShardsAtRisk(settle(map)), 0, layout);
      }
  });

  it('spreads replicas across hosts, and counts a broker without a host as its own', () => {
    for (const hosts of ['xxxyyyzzz', 'xyzxyzxyz', 'xxxxyz', 'xxx  ']) {
      const map = createMap(Array.from(hosts, (host) => `-@${host.trim()}`).join(' '));
      assert.ok(countShardsAtRisk(map) > 0, hosts);
      for (const place of settle(map).placement)
        for (const lost of 'xyz')
          assert.ok(2 * place.filter((id) => hosts[id - 1] === lost).length < place.length, hosts);
    }
  });

  it('spreads across zones before hosts', () => {
    for (const place of settle(createMap('a1@x a1@x a1@y a1@z a2@w')).placement.slice(1))
      assert.ok(place.some((id) => id === 5) && place.filter((id) => id <= 2).length < 2);
  });

  it('keeps a host label until a change clears it', () => {
    const map = applyChange(createMap('a@x'), { kind: 'update', id: 1, zone: '1' });
    assert.equal(map.members[0]?.host, 'x');
    assert.equal(applyChange(map, { kind: 'update', id: 1, host: '' }).members[0]?.host, undefined);
  });

  it('balances the brokers within each region', () => {
    const held = settle(createMap('a a a a a b b b c')).placement.slice(1).flat();
    const counts = Array.from(
      { length: 9 },
      (_, i) => held.filter((node) => node === i + 1).length,
    );
    assert.deepEqual(counts, [3, 3, 3, 3, 3, 5, 5, 5, 15]);
  });

  it('gives every shard a leader in the leader region, even with more regions than replicas', () => {
    for (const regions of getRegions(settle(createMap('a b c d e', { leaderRegion: 'e' }))))
      assert.match(regions, /^e/);
  });

  it('keeps a copy in each of two regions', () => {
    const map = settle(createMap('a a a b b b'));
    for (const regions of getRegions(map)) assert.match(regions, /ab|ba/);
    assert.equal(countShardsAtRisk(map), 16);
  });

  it('does not pile shards onto the first brokers that get a label', () => {
    const map = createMap('a b - - - -');
    assert.deepEqual(settle(map).placement.slice(1), map.placement.slice(1));
  });

  it('hands a leaving broker’s replicas to its own region, and waits for that region if necessary', () => {
    const leaving = applyChange(settle(createMap('a a b b c c')), { kind: 'remove', id: 1 });
    assert.equal(countShardsAtRisk(settle(leaving, [2])), 0);
    const map = settle(leaving);
    assert.deepEqual([map.members.length, countShardsAtRisk(map)], [5, 0]);
  });

  it('restores the replica count after a lost region is removed', () => {
    let map = settle(createMap('a a b b c c'));
    for (const id of [1, 2]) map = applyChange(map, { kind: 'remove', id });
    for (const regions of getRegions(settle(map, [1, 2]))) assert.match(regions, /^[bc]{3,}$/);
  });

  it('does not shrink the first shard while only some brokers have labels', () => {
    for (const layout of ['a b c - - -', 'a1 a2 a3 a a a', 'a1 -1 -1 -1 -2'])
      assert.equal(settle(createMap(layout)).placement[0]?.length, 5, layout);
  });

  it('keeps the first shard at three replicas when a broker loses its label', () => {
    const map = applyChange(settle(createMap('a a a b c')), { kind: 'update', id: 2, region: '' });
    assert.equal(settle(map).placement[0]?.length, 3);
  });
});
