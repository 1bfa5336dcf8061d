import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'mocha';
import {
  applyChange,
  type ClusterMap,
  type MapChange,
} from '../../broker/placement/cluster-map.ts';
import { encodeClusterMap } from '../../broker/runtime/map-codec.ts';
import { applyListEdits, seedClusterMap } from '../../broker/placement/node-list.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import type { Config } from '../../platform/config/config-table.ts';
import { defaultConfig } from '../../server/testing/default-config.ts';
import { getConfiguredList } from '../../platform/config/node-lists.ts';
import type { Membership, MembershipOptions } from './membership.ts';
import { createUnconnectedMembership } from './testing/unconnected-membership.ts';

const clusterNodes = ['1=a:1', '2=b:1', '3=c:1'];
const ADD: MapChange = { kind: 'add', id: 4, address: 'd:1', role: 'gateway' };
const apply = (map: ClusterMap, change: MapChange): ClusterMap => ({
  ...applyChange(map, change),
  version: map.version + 1,
});

describe('a node’s view of the cluster members', () => {
  let dataDir = '';
  let first: ClusterMap;
  beforeEach(() => {
    dataDir = mkdtempSync(join(tmpdir(), 'parley-membership-'));
    const list = getConfiguredList(defaultConfig({ dataDir, clusterNodes }));
    first = seedClusterMap({
      epoch: 1,
      list,
      shards: 2,
      settings: { membersMax: 1, editWindowMs: 1, editsMax: 1 },
    });
  });
  afterEach(() => rmSync(dataDir, { recursive: true }));

  function start(config: Partial<Config> = {}, more: Partial<MembershipOptions> = {}): Membership {
    const membership = createUnconnectedMembership(
      defaultConfig({ dataDir, clusterNodes, ...config }),
      more,
    );
    membership.load();
    membership.setEpoch(1);
    return membership;
  }

  it('keeps the newest map across a restart with a stale list, but not across a recovery', () => {
    const running = start();
    running.accept(apply(first, ADD));
    running.accept(first);
    const restarted = start();
    assert.deepEqual(restarted.nodes, [1, 2, 3, 4]);
    restarted.setEpoch(2);
    assert.deepEqual(restarted.nodes, [1, 2, 3]);
  });

  it('does not start empty with a list that would found a second cluster', () => {
    const alone = { clusterNodes: ['1=a:1'] };
    start(alone).accept(first);
    assert.deepEqual(start(alone).nodes, [1, 2, 3]);
    rmSync(join(dataDir, 'cluster-map.json'));
    assert.throws(() => start(alone), /set PARLEY_CLUSTER_NODES=1=a:1,2=b:1,3=c:1\./);
    start().accept(first);
    assert.equal(existsSync(`${dataDir}.nodes`), false);
  });

  it('adds itself if a recovery took the members from a list that lacks it', async () => {
    let map = first;
    const callBroker: MembershipOptions['callBroker'] = async (_, change) =>
      encodeClusterMap(change === undefined ? map : (map = apply(map, change)));
    const membership = start(
      { nodeId: 4, clusterNodes: [...clusterNodes, '4=d:1'] },
      { callBroker },
    );
    await membership.join(true);
    assert.equal(map.members.length, 3, 'without a recovery, it waits for the other lists');
    membership.setEpoch(1, true);
    await membership.join(true);
    assert.equal(map.members.at(-1)?.id, 4);
  });

  it('adds itself through a seed, stops when it is removed, and does not add itself again', async () => {
    let map = first;
    let stops = 0;
    const config: Partial<Config> = { nodeId: 4, nodeAddress: 'd:1', roles: ['gateway'] };
    const membership = start(config, {
      callBroker: async (_, change) => encodeClusterMap((map = change ? apply(map, change) : map)),
      onRemoved: () => {
        stops++;
      },
    });
    await membership.join(true);
    assert.equal(map.members.at(-1)?.address, 'd:1');
    membership.accept(apply(map, { kind: 'remove', id: 4 }));
    assert.equal(stops, 1);
    assert.throws(() => start(config), /was removed from the cluster/);
  });

  it('does not take a removed node from the list of a node that joined later', () => {
    const later = {
      nodeId: 5,
      clusterNodes: [...clusterNodes, '5=e:1'],
      clusterGateways: ['4=d:1'],
    };
    const added = apply(apply(first, ADD), { kind: 'add', id: 5, address: 'e:1', role: 'broker' });
    // The first three nodes agree on their list, so the map records it.
    const map = applyListEdits(apply(added, { kind: 'remove', id: 4 }), first.list);
    const membership = start(later);
    membership.accept(map);
    assert.deepEqual(membership.nodes, [1, 2, 3, 5]);
    assert.deepEqual(applyListEdits(map, membership.list).members, map.members);
    membership.accept(apply(map, ADD));
    assert.deepEqual([membership.nodes, membership.map?.removed], [[1, 2, 3, 4, 5], []]);
  });

  it('starts once it has been added again, although its cached map lacks it', async () => {
    let map = apply(apply(first, ADD), { kind: 'remove', id: 4 });
    const config: Partial<Config> = { nodeId: 4, clusterGateways: ['4=d:1'], roles: ['gateway'] };
    const join = (): Promise<void> =>
      start(config, { callBroker: async () => encodeClusterMap(map) }).join(true);
    await assert.rejects(join(), /node 4 was removed/);
    map = apply(map, ADD);
    await join();
  });

  it('finds out that it was removed while it is linked only to another removed node', async () => {
    start().accept(first);
    const members = first.members.filter(({ id }) => id === 3);
    let isRemoved = false;
    const membership = start(
      {},
      {
        callBroker: async () => encodeClusterMap({ ...first, members, version: 2 }),
        onRemoved: () => void (isRemoved = true),
      },
    );
    void membership.follow(async () => [2]);
    await waitFor(() => isRemoved).finally(() => membership.stop());
  });

  it('polls eight of 32 brokers for the map', async () => {
    const brokers = Array.from({ length: 32 }, (_, i) => `${i + 1}=host${i}:1`);
    const called: number[] = [];
    const callBroker = (node: number): Promise<Uint8Array> =>
      new Promise(() => void called.push(node));
    void start({ clusterNodes: brokers }, { callBroker }).follow(async () => []);
    await waitFor(() => called.length > 0);
    assert.equal(called.length, 8);
  });

  it('discovers its cluster through an updated list as well as an old map', () => {
    start().accept(first);
    const moved = start({ nodeId: 9, clusterNodes: ['7=g:1'], roles: ['gateway'] });
    assert.deepEqual(moved.knownBrokers, [1, 2, 3, 7]);
  });

  it('keeps all nodes when a full list is replaced by seeds', () => {
    writeFileSync(join(dataDir, 'addresses.json'), '[[1,"a:1"],[2,"b:1"],[3,"c:1"],[4,"d:1"]]');
    assert.deepEqual(start({ nodeAddress: 'a:1' }).brokers, [1, 2, 3, 4]);
  });
});
