import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { EMPTY } from '../../core/bytes.ts';
import { RouteScopes } from './route-scopes.ts';
import type { Route } from './store-link.ts';

const NODES = 100;
const ROUTE = { handle: 1, user: new Uint8Array(16) };

/** Every user's home is shard 0, and each store leads the shard with its own number. */
function createCluster(users: number) {
  const sent: number[] = [];
  const checks: (() => void)[] = [];
  const stores = {
    shardCount: 4,
    brokerCount: NODES,
    downCount: 0,
    getShardLeader: (shard: number) => shard,
    leadersVersion: 0,
    isUnavailable: (shard: number): boolean => shard < stores.downCount,
    listUnavailableShards: (): number[] => Array.from({ length: stores.downCount }, (_, i) => i),
    links: Array.from({ length: NODES }, () => ({
      addRoutes: (routes: readonly Route[]) => void sent.push(routes.length),
      removeRoutes: () => undefined,
    })),
  };
  const timers = { every: (_: number, run: () => void) => checks.push(run) } as never;
  const scopes = new RouteScopes({ stores, timers, nodesMin: 17 });
  scopes.onLeader(0);
  for (let handle = 1; handle <= users; handle++)
    scopes.observeDirectory({ ...ROUTE, handle })?.(EMPTY);
  assert.equal(scopes.scopedCount, users);
  sent.length = 0;
  return { scopes, stores, sent, check: () => checks[0]?.() };
}

describe('RouteScopes', () => {
  it('widens after a gap unless the directory will be read again', () => {
    const { scopes } = createCluster(3);
    scopes.onResync(0, (handle) => handle !== 1);
    assert.equal(scopes.scopedCount, 2);
  });

  it('does not narrow on a read that began before a gap', () => {
    const { scopes } = createCluster(1);
    const finishRead = scopes.observeDirectory(ROUTE);
    scopes.onResync(0, () => false);
    finishRead?.(EMPTY);
    assert.equal(scopes.scopedCount, 0);
    scopes.observeDirectory(ROUTE)?.(EMPTY);
    assert.equal(scopes.scopedCount, 1);
  });

  it('keeps routes scoped while most shards are unavailable', () => {
    const { stores, sent, check } = createCluster(1);
    for (const downCount of [3, 4]) {
      stores.downCount = downCount;
      check();
    }
    assert.deepEqual(sent, []);
  });

  it('widens a limited number of users per check, with one record per store', () => {
    const { scopes, stores, sent, check } = createCluster(1200);
    stores.downCount = 1;
    check();
    assert.deepEqual([scopes.scopedCount, sent.length], [200, NODES - 1]);
    check();
    assert.equal(scopes.scopedCount, 0);
  });

  it('does not scope while the home shard is unavailable or after the cluster has shrunk', () => {
    for (const change of [{ downCount: 1 }, { brokerCount: 16 }]) {
      const { scopes, stores } = createCluster(0);
      Object.assign(stores, change);
      scopes.add(ROUTE, { isFirst: true, readsDirectory: true });
      assert.equal(scopes.scopedCount, 0);
    }
  });

  it('sends a new leader only the users who are still connected', () => {
    const { scopes, stores, sent } = createCluster(3);
    scopes.remove(2);
    stores.getShardLeader = () => 9;
    scopes.onLeader(0);
    // The empty record requests membership reports.
    assert.deepEqual(sent, [0, 2]);
  });

  it('reuses the confirmed shards until a leader or a confirmation changes', () => {
    const { scopes, stores } = createCluster(0);
    const list = (): ReadonlySet<number> => scopes.listConfirmedShards(ROUTE.user);
    for (const shard of [1, 2]) scopes.onJoinsConfirmed(shard, 4);
    assert.equal(list(), list());
    scopes.onJoinsConfirmed(3, 4);
    assert.deepEqual([...list()], [1, 2, 3]);
    scopes.onLeader(1);
    assert.deepEqual([...list()], [2, 3]);
    stores.getShardLeader = (shard) => (shard === 2 ? -1 : shard);
    stores.leadersVersion++;
    assert.deepEqual([...list()], [3]);
  });

  it('needs one directory read to narrow a route after its home shard returns', () => {
    const { scopes, stores, check } = createCluster(1);
    assert.equal(scopes.needsDirectory(ROUTE), false);
    stores.downCount = 1;
    check();
    stores.downCount = 0;
    assert.equal(scopes.needsDirectory(ROUTE), true);
    scopes.observeDirectory(ROUTE)?.(EMPTY);
    assert.deepEqual([scopes.needsDirectory(ROUTE), scopes.scopedCount], [false, 1]);
  });

  it('keeps periodic checks and the courier wait while the home shard has no leader', () => {
    const { scopes, stores } = createCluster(0);
    stores.brokerCount = 3;
    const read = (): boolean[] => [scopes.needsDirectory(ROUTE), scopes.deliversLateJoins(ROUTE)];
    assert.deepEqual(read(), [false, true]);
    stores.getShardLeader = () => -1;
    assert.deepEqual(read(), [true, false]);
  });
});
