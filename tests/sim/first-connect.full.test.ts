// @covers api/store-client/route api/sync api/runtime/presence broker/runtime/journal broker/service/presence
/** First connects, lists and presence in a large cluster, where they reach only the user's shards. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { REJECTIONS } from '../../broker/runtime/commands/rejections.ts';
import { directConversationRaw, encodeUuid, getSlot, type ReplicaId } from '../../core/ids.ts';
import type { Slab } from '../../core/wire/record.ts';
import { TEST_SEED } from '../../core/testing/test-seed.ts';
import { createCaseSwarm, spreadLeaders } from './case-world.ts';
import { ScaleDevice } from './scale-device.ts';
import { countSlab, createCost } from './scale-meter.ts';
import { Simulation } from './simulation.ts';
import { withScopedRoutes } from './swarm.ts';
import type { VirtualGateway } from './virtual-gateway.ts';
import { asList, asObject, type Json } from './wire.ts';

const SHARDS = 8;
const HOME = 1;

/** Ann's account is in shard HOME. Her DM with Bob, and Bob's account, are in a shard on other nodes. */
class Fixture {
  readonly world: Simulation;
  readonly shard: number;
  readonly ann: ScaleDevice;
  readonly bob: ScaleDevice;
  /** The frames that Ann has received. */
  readonly frames: Json[] = [];
  cost = createCost();
  /** While true, Ann's shard serves reads but rejects the couriers' deliveries. */
  rejectsDeliveries = false;

  constructor() {
    const swarm = withScopedRoutes(
      createCaseSwarm({ seed: TEST_SEED, nodes: 7, shards: SHARDS, trace: undefined }),
    );
    const copySlab = (slab: Slab): ArrayBuffer => {
      countSlab(this.cost, slab);
      return slab.buffer.slice(0, slab.used);
    };
    this.world = new Simulation({
      ...swarm,
      users: 0,
      node: { ...swarm.node, copySlab },
    });
    const { placement } = this.world.cluster;
    const isFar = (node: ReplicaId): boolean =>
      placement[HOME]?.some((one) => one === node) === false;
    this.shard = placement.findIndex((place) => place.slice(0, 2).every(isFar));
    const gateways = this.world.gateways.filter(({ home }) => isFar(home.replica));
    this.ann = this.#createDevice(
      gateways[0],
      (user) => getSlot(user) % (2 * SHARDS) === HOME + SHARDS,
    );
    this.bob = this.#createDevice(gateways[1], (user) =>
      [user, directConversationRaw(user, this.ann.account.user)].every(
        (key) => getSlot(key) % SHARDS === this.shard,
      ),
    );
    this.ann.onFrame = (frame) => this.frames.push(frame);
  }

  async start(): Promise<this> {
    const { world } = this;
    world.start();
    await world.time.runUntil(60_000, () => world.cluster.isUp);
    await spreadLeaders(world);
    await this.advance(3000);
    this.bob.connect('wait');
    await this.advance(200);
    const { shard } = world.cluster.getLeader(HOME)?.store?.units[HOME] ?? assert.fail();
    const receive = shard.receive.bind(shard);
    shard.receive = (bytes, from, request) =>
      this.rejectsDeliveries
        ? from.refused(request, REJECTIONS.overloaded)
        : receive(bytes, from, request);
    return this;
  }

  send(from: ScaleDevice): void {
    const to = from === this.ann ? this.bob : this.ann;
    from.send(`direct:${to.account.userId}`, encodeUuid(this.world.random.uuid()), 'hello');
  }

  transfer(shard: number): void {
    const { cluster } = this.world;
    const heir = cluster.placement[shard]?.[1] ?? assert.fail();
    cluster.getLeader(shard)?.store?.units[shard]?.log.transferLeader(heir);
  }

  async connect(then: 'wait' | 'list'): Promise<void> {
    this.ann.connect(then);
    await this.settle();
  }

  /** Returns the number of conversations in Ann's list. */
  async list(): Promise<number> {
    this.ann.list();
    await this.settle();
    const { result } = this.frames.findLast((frame) => 'result' in frame) ?? assert.fail();
    return asList(asObject(result)['conversations']).length;
  }

  settle(): Promise<void> {
    return this.expect(9000, () => this.ann.isSettled && this.bob.isSettled);
  }

  async expect(withinMs: number, isDone: () => boolean): Promise<void> {
    await this.advance(withinMs, isDone);
    assert.ok(isDone(), String(isDone));
  }

  async advance(ms: number, isDone?: () => boolean): Promise<void> {
    await this.world.time.runUntil(this.world.time.nowMs + ms, isDone);
    assert.deepEqual(this.world.violations, []);
  }

  delayDeliveries(ms: number): void {
    this.rejectsDeliveries = true;
    this.world.time.createScope('delay').after(ms, () => (this.rejectsDeliveries = false));
  }

  #createDevice(
    gateway: VirtualGateway | undefined,
    isWanted: (user: Uint8Array) => boolean,
  ): ScaleDevice {
    assert.ok(this.shard >= 0 && gateway !== undefined);
    for (;;) {
      const device = new ScaleDevice(this.world, gateway, 'user');
      if (isWanted(device.account.user)) return device;
    }
  }
}

describe('a first connect in a large cluster', () => {
  it("registers only with the user's leaders, and receives rows without a list", async () => {
    const f = await new Fixture().start();
    f.send(f.bob);
    await f.advance(500);
    f.cost = createCost();
    await f.connect('wait');
    f.send(f.bob);
    await f.advance(500);
    assert.deepEqual([f.ann.rows, f.cost.byKind['routes']], [1, 2]);
  });

  it("receives rows if the user's shard fails during the hello", async () => {
    const f = await new Fixture().start();
    f.send(f.bob);
    await f.advance(500);
    for (const node of f.world.cluster.getVoters(HOME).slice(0, 2))
      f.world.faults.silence(node, 60_000);
    await f.connect('wait');
    f.send(f.bob);
    await f.expect(500, () => f.ann.rows === 1);
  });

  it('learns of a conversation that another user starts at any moment of the connect', async () => {
    const f = await new Fixture().start();
    const { world, bob } = f;
    for (let leadMs = -20; leadMs <= 20; leadMs += 0.5) {
      const device = new ScaleDevice(world, world.random.pick(world.gateways), 'user');
      let frames = '';
      device.onFrame = (frame) => (frames += JSON.stringify(frame));
      const scope = world.time.createScope('race');
      scope.after(20, () => device.connect('list'));
      scope.after(20 + leadMs, () =>
        bob.send(`direct:${device.account.userId}`, encodeUuid(world.random.uuid()), 'first words'),
      );
      await f.advance(3000, () => frames.includes('first words') && bob.isSettled);
      assert.match(frames, /first words/, `sent ${leadMs} ms after the connect: ${frames}`);
    }
  });
});

describe('a list in a large cluster', () => {
  it('waits for no courier, and neither does a thread list or a search', async () => {
    const f = await new Fixture().start();
    f.cost = createCost();
    await f.connect('list');
    f.ann.request({ call: { method: 'Threads.List', request: {} } });
    await f.settle();
    f.ann.request({ call: { method: 'Messages.Search', request: { query: 'hello' } } });
    await f.world.time.runUntil(f.world.time.nowMs + 1000);
    // The simulator has no search index, so the search ends after its directory read.
    assert.match(f.world.violations.join(), /search is disabled/);
    assert.deepEqual([f.cost.byKind['Link.Directory'], f.cost.byKind['delivered']], [4, undefined]);
  });

  for (const [when, movesLeader] of [
    ['the delivery is slow', false],
    ['the leader changes before the delivery', true],
  ] as const)
    it(`includes the caller's own join if ${when}`, async () => {
      const f = await new Fixture().start();
      await f.connect('list');
      f.delayDeliveries(2500);
      f.send(f.ann);
      f.send(f.ann);
      await f.expect(500, () => f.bob.rows === 2);
      if (movesLeader) f.transfer(f.shard);
      await f.expect(5000, () => f.frames.some((frame) => 'commit' in frame));
      await f.advance(500);
      assert.equal(await f.list(), 1);
      const sequences = f.frames.flatMap((frame) => asObject(frame['commit'])['sequence'] ?? []);
      assert.deepEqual(sequences, [1, 2]);
    });

  it("includes another user's acknowledged invitation", async () => {
    const f = await new Fixture().start();
    await f.connect('wait');
    f.delayDeliveries(400);
    f.send(f.bob);
    await f.settle();
    assert.equal(await f.list(), 1);
  });

  it('is followed by a join that was too slow for it, which blocks neither user', async () => {
    const f = await new Fixture().start();
    f.rejectsDeliveries = true;
    f.send(f.bob);
    await f.connect('wait');
    f.send(f.ann);
    await f.settle();
    assert.equal(await f.list(), 0);
    f.rejectsDeliveries = false;
    await f.expect(1000, () => f.ann.rows === 2);
  });
});

describe('presence in a large cluster', () => {
  const FAULTS: Readonly<Record<string, (f: Fixture) => unknown>> = {
    'a leader change': (f) => f.transfer(HOME),
    'a lost Link': ({ world }) => {
      const { replica } = world.cluster.getLeader(HOME) ?? assert.fail();
      for (const gateway of world.gateways) gateway.getLink(replica - 1)?.cut();
    },
    'a split': async (f) => {
      const { cluster } = f.world;
      await f.expect(120_000, () => cluster.isSettled && cluster.map?.isRebalancing === false);
      void cluster.first.store?.changeClusterMap({ kind: 'split', shards: 2 * SHARDS });
      await f.expect(20_000, () => cluster.getLeader(HOME + SHARDS) !== undefined);
    },
  };

  async function startWatching() {
    const f = await new Fixture().start();
    const { userId } = f.ann.account;
    const expectStatus = (status: string, withinMs = 2000): Promise<void> =>
      f.expect(withinMs, () => f.bob.watched.get(userId) === status);
    f.send(f.bob);
    await f.settle();
    f.bob.watch([userId]);
    await expectStatus('offline');
    return { f, expectStatus };
  }

  for (const [name, inject] of Object.entries(FAULTS))
    it(`reaches a watcher within two seconds after ${name}`, async () => {
      const { f, expectStatus } = await startWatching();
      await inject(f);
      for (let round = 0; round < 3; round++) {
        f.ann.connect('wait');
        await expectStatus('online');
        await f.settle();
        f.ann.disconnect();
        await expectStatus('offline');
      }
    });

  it("reports a dead gateway's users as offline, although nobody polls", async () => {
    const { f, expectStatus } = await startWatching();
    f.ann.connect('wait');
    await expectStatus('online');
    f.world.gateways
      .find(({ gateway }) => gateway?.getLiveDevices([f.ann.account.user]).length)
      ?.kill();
    f.cost = createCost();
    await expectStatus('offline', 62_000);
    assert.ok((f.cost.byKind['Link.Presence'] ?? 0) <= 5, JSON.stringify(f.cost));
  });
});
