import assert from 'node:assert/strict';
import { crc32 } from 'node:zlib';
import { describe, it } from 'mocha';
import { COMMAND_KIND } from '../../core/commands/command.ts';
import { decodeCommand } from '../../core/commands/command-codec.ts';
import { type ReplicaId, SLOT_COUNT, getSlot } from '../../core/ids.ts';
import { Owner } from './owner.ts';
import { placeShards, type Placement } from './replica-placement.ts';
import { ShardMap } from './shard-map.ts';
import {
  encodeSettingsCommand,
  getSettingsKey,
  getSettingsUpdate,
  type ShardSettings,
} from './shard-settings.ts';

const SETTINGS: ShardSettings = {
  clusterId: new Uint8Array(16).fill(5),
  epoch: 1_700_000_000,
  membersMax: 500,
  editWindowMs: 1000,
  editsMax: 100,
  featureLevel: 2,
  hashKey: new Uint8Array(32).fill(7),
};

function createIdInSlot(slot: number): Uint8Array {
  const raw = new Uint8Array(16).fill(0xf0);
  raw[14] = 0xf0 | (slot >>> 8);
  raw[15] = slot & 255;
  return raw;
}

describe('placement', () => {
  it('every slot belongs to exactly one shard, determined only by its last bits', () => {
    const map = new ShardMap(16);
    const owners = Array.from({ length: 16 }, (_, shard) => new Owner(shard, map));
    for (let slot = 0; slot < SLOT_COUNT; slot++) {
      const raw = createIdInSlot(slot);
      assert.equal(getSlot(raw), slot);
      assert.equal(map.getShard(raw), slot % 16);
      assert.deepEqual(
        owners.filter((owner) => owner.owns(raw)).map(({ shard }) => shard),
        [slot % 16],
      );
    }
  });

  it('a fence never decreases', () => {
    const owner = new Owner(0, new ShardMap(16));
    owner.claim(3);
    assert.equal(owner.fence, 3);
    assert.throws(() => owner.claim(2), /fence-never-falls/);
  });

  it('the shard count must divide the slot count', () => {
    assert.throws(() => new ShardMap(15), /shards-divide-slots/);
    assert.throws(() => new ShardMap(0), /shard-count/);
  });

  it('a settings entry is stored in its own shard', () => {
    const map = new ShardMap(256);
    for (let shard = 0; shard < 256; shard++)
      assert.equal(map.getShard(getSettingsKey(shard)), shard);
    const command = decodeCommand(encodeSettingsCommand(9, SETTINGS));
    assert.ok(command.kind === COMMAND_KIND.shardSettings);
    assert.deepEqual([command.epoch, command.membersMax], [SETTINGS.epoch, 500]);
  });

  it('settings are proposed when they are missing or the configuration changed, and the identity is preserved', () => {
    assert.equal(getSettingsUpdate(SETTINGS, undefined), SETTINGS);
    assert.equal(getSettingsUpdate(SETTINGS, SETTINGS), undefined);
    const wanted = { ...SETTINGS, membersMax: 250, epoch: 1, hashKey: new Uint8Array(32) };
    const proposed = getSettingsUpdate({ ...wanted, featureLevel: 1 }, SETTINGS);
    assert.deepEqual(proposed, { ...SETTINGS, membersMax: 250 });
    assert.throws(
      () => getSettingsUpdate({ ...SETTINGS, clusterId: new Uint8Array(16) }, SETTINGS),
      /same-cluster/,
    );
  });
});

function computePlacements(shards: number, nodes: number): readonly Placement[] {
  const all = Array.from({ length: nodes }, (_, i) => (i + 1) as ReplicaId);
  return placeShards({ shards, replicas: 3, nodes: all });
}

describe('shard placements', () => {
  it('have three nodes each, except that the first shard is on every node', () => {
    for (let nodes = 3; nodes <= 9; nodes++) {
      const [first = [], ...others] = computePlacements(16, nodes);
      assert.equal(new Set(first).size, nodes);
      for (const place of others) assert.equal(new Set(place).size, 3);
    }
    assert.deepEqual(computePlacements(2, 2), [
      [1, 2],
      [2, 1],
    ]);
  });

  it('are those that 0.4.0 computes from the same list', () => {
    const all = [1, 2, 3, 6, 17, 255].flatMap((length) => {
      const nodes = Array.from({ length }, (_, i) => (i + 1) as ReplicaId);
      return [1, 16, 256].flatMap((shards) =>
        [3, 7].map((replicas) => placeShards({ shards, replicas, nodes })),
      );
    });
    assert.equal(crc32(JSON.stringify(all)), 2_093_353_069);
  });

  it('put the first shard on five nodes if there are more than Raft allows', () => {
    assert.deepEqual(computePlacements(16, 256)[0], [1, 2, 3, 4, 5]);
  });

  it('spread replicas and leaders evenly', () => {
    for (const shards of [16, 64, 256])
      for (let nodes = 3; nodes <= 9; nodes++) {
        const places = computePlacements(shards, nodes);
        const spread = (counts: readonly number[]): number =>
          Math.max(...counts) - Math.min(...counts);
        const each = Array.from({ length: nodes }, (_, i) => (i + 1) as ReplicaId);
        const held = each.map((node) => places.filter((place) => place.includes(node)).length);
        const led = each.map((node) => places.filter(([leader]) => leader === node).length);
        assert.ok(
          spread(held) <= 1 && spread(led) <= 1,
          `${shards} ${nodes}: ${String([held, led])}`,
        );
      }
  });

  it('do not depend on list order, and move only to an added node with the highest number', () => {
    const nodes = [5, 2, 9, 1, 4] as ReplicaId[];
    const wanted = { shards: 16, replicas: 3 };
    const places = placeShards({ ...wanted, nodes });
    assert.deepEqual(placeShards({ ...wanted, nodes: nodes.toReversed() }), places);
    const more = placeShards({ ...wanted, nodes: [...nodes, 12 as ReplicaId] });
    for (const [shard, place] of more.entries())
      assert.ok(place.every((node) => node === 12 || places[shard]?.includes(node) === true));
  });
});
