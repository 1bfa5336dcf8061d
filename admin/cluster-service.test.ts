import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { FEATURE_LEVEL_MAX } from '../broker/conversation/features.ts';
import type { StoreReport } from '../broker/runtime/peers/store-report.ts';
import { TestCluster } from '../broker/runtime/testing/test-cluster.ts';
import { ParleyError } from '../core/errors.ts';
import type { ReplicaId } from '../core/ids.ts';
import { NOOP_LOGGER } from '../core/monitoring/observe.ts';
import { waitFor } from '../core/testing/wait-for.ts';
import { getCodec } from '../proto/codec.ts';
import { FeatureLevelSchema, NodeReportSchema } from '../proto/gen/parley/admin/v1/admin_pb.ts';
import type { Config } from '../platform/config/config-table.ts';
import { defaultConfig } from '../server/testing/default-config.ts';
import { createUnconnectedMembership } from '../cluster/membership/testing/unconnected-membership.ts';
import { ClusterService, type ClusterServiceOptions } from './cluster-service.ts';
import type { AdminGateway } from './contract.ts';

function createService(...args: Parameters<typeof createOptions>): ClusterService {
  return new ClusterService(createOptions(...args));
}

/** Creates the options for node 1 of a two-node cluster, or for a standalone node. `answer` is the other node's response. */
function createOptions(
  answer: Uint8Array | ParleyError,
  isAlone = false,
  more: Partial<Config> = {},
  level: number = FEATURE_LEVEL_MAX,
): ClusterServiceOptions {
  const id = new Uint8Array(16);
  const cluster = {
    clusterId: id,
    hashKey: id,
    epoch: 1,
    shards: 1,
    isRecovered: false,
    beginsOnEngine: false,
    encryptionDefault: 'off' as const,
    level,
  };
  const clusterNodes = isAlone ? [] : ['1=127.0.0.1:1', '2=127.0.0.1:2'];
  const store: ReturnType<ClusterServiceOptions['store']> = {
    report: () => Promise.resolve({ shards: [], lacking: 0, silentMs: 0 }),
    getHistoryMetrics: () => Promise.resolve([]),
    getSlowOperations: () => Promise.resolve([]),
    drain: () => Promise.resolve(),
    transferShard: () => Promise.resolve(),
    engineReport: () => Promise.resolve(undefined),
    stepLogMove: () => Promise.resolve(),
    prepareSplit: () => Promise.resolve(0),
    beginSplit: () => Promise.resolve(),
  };
  const config = { ...defaultConfig({ dataDir: '/nowhere' }), clusterNodes, ...more };
  return {
    providerFailure: () => undefined,
    config,
    membership: createUnconnectedMembership(config),
    cluster: () => cluster,
    state: () =>
      Promise.resolve({ notReady: [], connections: 0, addresses: { url: 'http://10.0.0.1:8080' } }),
    identity: () => undefined,
    store: () => store,
    gateway: () => undefined,
    workers: () => undefined,
    links: () => ({
      call: () =>
        answer instanceof ParleyError ? Promise.reject(answer) : Promise.resolve(answer),
      notifyGatewayChange: () => Promise.resolve(),
      sendHint: () => Promise.resolve(),
      getLinkedNodes: () => Promise.resolve([]),
      getRejections: () => Promise.resolve(new Map()),
    }),
    storedData: () => undefined,
    nowMs: () => 0,
    listSettings: () => Promise.resolve({}),
  };
}

/** Connects the services of two nodes and returns the first. Each store returns its reports in order. */
function connectServices(reports: readonly StoreReport[][]): ClusterService {
  const services = reports.map((own, i): ClusterService => {
    const options = createOptions(new Uint8Array(), false, { nodeId: i + 1 });
    const [store, links] = [options.store()!, options.links()!];
    return new ClusterService({
      ...options,
      store: () => ({ ...store, report: async () => own.shift()! }),
      links: () => ({
        ...links,
        call: (node, { name }, request) => services[node - 1]!.handle(name, request),
      }),
    });
  });
  return services[0]!;
}

describe('a node with all the connections', () => {
  it('moves clients only for a ready gateway in its region, and not if rebalancing is off', async () => {
    const cases: readonly (readonly [name: string, peer: object, own: Partial<Config>])[] = [
      ['off', {}, { clusterRebalance: 'off' }],
      ['single server', {}, { clusterNodes: [] }],
      ['other region', { region: 'west' }, {}],
      ['drained', { drained: true, notReady: ['draining'] }, {}],
      ['broker', { roles: ['broker'] }, {}],
      ['ready', { region: 'east' }, { region: 'east' }],
    ];
    const moves: string[] = [];
    const services = cases.map(([name, peer, own]) => {
      const answer = getCodec(NodeReportSchema).encode({ state: { version: '0.7.0', ...peer } });
      const gateway: Partial<AdminGateway> = { moveConnections: async () => void moves.push(name) };
      return new ClusterService({
        ...createOptions(answer, false, { clusterRebalanceIntervalMs: 1, ...own }),
        state: async () => ({ notReady: [], connections: 1000, addresses: undefined }),
        gateway: () => gateway as AdminGateway,
      });
    });
    for (const service of services) {
      service.watchGateways(async () => undefined);
      service.balanceConnections(NOOP_LOGGER);
      await service.refreshGateway(2);
    }
    await waitFor(() => moves.filter((name) => name === 'ready').length === 3);
    for (const service of services) service.stop();
    assert.deepEqual(moves, ['ready', 'ready', 'ready']);
  });
});

describe('GetCluster during a leadership transfer', () => {
  it('reports the leader and its followers, although the nodes respond at different moments', async () => {
    const cluster = await TestCluster.create(2, { limits: { shards: 1 } });
    await cluster.advance(100);
    const from = cluster.getLeaders()[0]!;
    const to = 3 - from;
    const report = (): StoreReport[] => cluster.nodes.map(({ store }) => store.report());
    const before = report();
    cluster.node(from).store.units[0]!.log.transferLeader(to as ReplicaId);
    await cluster.until(() => report().every(({ shards }) => shards[0]?.leader === 0));
    const during = report();
    await cluster.advance(100);
    const after = report();

    // In the second case, each node names the other as the leader.
    for (const first of [during, [1, 2].map((node) => (node === to ? before : after)[node - 1]!)]) {
      const service = connectServices(first.map((one, i) => [one, after[i]!]));
      const followers = [{ node: from, entriesBehind: 0, well: true }];
      assert.deepEqual((await service.getCluster({})).shards, [
        { shard: 0, leader: to, stoppedNodes: [], followers },
      ]);
    }
  });
});

describe('cluster admin service', () => {
  it('rejects a map change with an invalid address or label', async () => {
    const service = createService(new Uint8Array());
    for (const fields of [{ address: 'b' }, { region: 'a\nb' }, { zone: 'a b' }]) {
      const change = JSON.stringify({ kind: 'update', id: 2, address: 'b:1', ...fields });
      await assert.rejects(async () => service.syncClusterMap({ change }), /change is not valid/);
    }
  });

  it('uses the known fields when a newer node reports fields that this node cannot read', async () => {
    const unreachable = async (answer: number[]): Promise<string | undefined> => {
      const { nodes = [] } = await createService(Uint8Array.from(answer)).getCluster({});
      const [, other] = nodes;
      return other !== undefined && 'unreachable' in other ? other.unreachable : undefined;
    };
    const connections = [10, 2, 32, 5];
    const unknownField = [122, 0];
    assert.equal(await unreachable([...connections, ...unknownField]), undefined);
    assert.equal(await unreachable([10, 9]), 'it runs an incompatible version');
  });

  it('does not drain the last node that serves clients', async () => {
    const unavailable = new ParleyError('SHARD_UNAVAILABLE', 'nobody answers');
    await assert.rejects(
      async () => createService(unavailable).drainNode({ node: 1 }),
      /no other node currently serves/,
    );
    await assert.rejects(
      async () => createService(unavailable, true).drainNode({ node: 1 }),
      /no other node currently serves/,
    );
  });

  it('does not drain a gateway while the only other node stores conversations but serves no clients', async () => {
    const roles = ['broker'];
    const state = { notReady: [], drained: false, roles };
    const broker = getCodec(NodeReportSchema).encode({ state });
    const gateway: Partial<Config> = { roles: ['gateway'], clusterNodes: ['2=127.0.0.1:2'] };
    const service = createService(broker, false, {
      ...gateway,
      clusterGateways: ['1=127.0.0.1:1'],
    });
    await assert.rejects(
      async () => service.drainNode({ node: 1 }),
      /no other node currently serves clients, so node 1/,
    );
    const both = getCodec(NodeReportSchema).encode({ state: { ...state, roles: [] } });
    const other = createService(both, false, { ...gateway, clusterGateways: ['1=127.0.0.1:1'] });
    assert.deepEqual(await other.drainNode({ node: 1 }), { changed: true });
  });

  it('reports its own feature level while it holds the upgrade, even as a standalone node', async () => {
    const other = getCodec(FeatureLevelSchema).encode({ level: FEATURE_LEVEL_MAX });
    for (const isAlone of [false, true]) {
      const held = createService(other, isAlone, {}, FEATURE_LEVEL_MAX - 1);
      assert.deepEqual(await held.getFeatureLevel({}), { level: FEATURE_LEVEL_MAX - 1 });
    }
  });

  it('does not advertise an address that the operator has not configured', async () => {
    const getUrl = async (more: Partial<Config>): Promise<string | undefined> => {
      const { state } = await createService(new Uint8Array(), true, more).getNode({});
      return state !== undefined && 'gatewayUrl' in state ? state.gatewayUrl : undefined;
    };
    assert.equal(await getUrl({ host: '0.0.0.0' }), '');
    assert.equal(await getUrl({ publicUrl: 'https://chat.example' }), 'https://chat.example');
    const own = { publicUrl: 'https://chat.example', gatewayUrl: 'https://gw1.example' };
    assert.equal(await getUrl(own), 'https://gw1.example');
  });
});

describe('the report of a node', () => {
  it('does not count a follower as well before it votes', async () => {
    const options = createOptions(new Uint8Array());
    const followers = [false, true].map((isLearner) => ({ isLearner, isHealthy: true, behind: 0 }));
    const report = async (): Promise<object> => ({ shards: [{ shard: 0, leader: 1, followers }] });
    const service = new ClusterService({ ...options, store: () => ({ report }) as never });
    assert.partialDeepStrictEqual(await service.getNode({}), {
      replicas: [{ followers: [{ well: true }, { well: false }] }],
    });
  });
});
