// @covers api/store-client/route gateways/live/routes broker/fanout
/** Delivery with scoped routes, and the work that they save. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { directConversationRaw, encodeUuid, getSlot } from '../../core/ids.ts';
import { RECORD } from '../../core/wire/record.ts';
import { deriveSeeds } from '../../core/testing/test-seed.ts';
import { createCaseSwarm, spreadLeaders } from './case-world.ts';
import { ScaleDevice } from './scale-device.ts';
import { formatCost } from './scale-meter.ts';
import { simulateScale } from './scale-world.ts';
import { SimRandom } from './sim-random.ts';
import { Simulation } from './simulation.ts';
import { createSwarm, withScopedRoutes } from './swarm.ts';
import type { VirtualGateway } from './virtual-gateway.ts';
import type { VirtualNode } from './virtual-node.ts';

const SHARDS = 8;
const HOME = 1;

/** A connected reader without conversations, and a writer whose DM with the reader is far from the reader's home. */
class Fixture {
  readonly world = new Simulation({
    ...withScopedRoutes(createCaseSwarm({ seed: 1, nodes: 7, shards: SHARDS, trace: undefined })),
    users: 0,
  });
  readonly #home = this.world.cluster.placement[HOME] ?? [];
  readonly shard = this.world.cluster.placement.findIndex((place) =>
    place.slice(0, 2).every((node) => !this.#home.includes(node)),
  );
  readonly reader = this.#createDevice((user) => getSlot(user) % SHARDS === HOME);
  readonly writer = this.#createDevice(
    (user) =>
      getSlot(directConversationRaw(user, this.reader.account.user)) % SHARDS === this.shard,
  );

  async start(): Promise<this> {
    this.world.start();
    await this.world.time.runUntil(60_000, () => this.world.cluster.isUp);
    await spreadLeaders(this.world);
    await this.advance(2000);
    this.reader.connect('list');
    this.writer.connect('wait');
    await this.advance(500);
    assert.equal(this.countRoutes(), 1);
    return this;
  }

  countRoutes(): number {
    const { user } = this.reader.account;
    return this.world.cluster.nodes.filter(({ store }) => store?.gateways.routes.get(user)).length;
  }

  async send(count: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      const id = encodeUuid(this.world.random.uuid());
      this.writer.send(`direct:${this.reader.account.userId}`, id, 'hello');
      await this.advance(2);
    }
    await this.advance(1000);
  }

  async advance(ms: number): Promise<void> {
    await this.world.time.runUntil(this.world.time.nowMs + ms);
    assert.deepEqual(this.world.violations, []);
  }

  #createDevice(isWanted: (user: Uint8Array) => boolean): ScaleDevice {
    assert.ok(this.shard >= 0);
    const gateway = this.world.gateways.find(({ home }) => !this.#home.includes(home.replica));
    for (;;) {
      const device = new ScaleDevice(this.world, gateway as VirtualGateway, 'user');
      if (isWanted(device.account.user)) return device;
    }
  }
}

describe('scoped routes (R191)', () => {
  it('deliver each of the first messages once, and follow a new leader without a resync', async () => {
    const fixture = await new Fixture().start();
    const { world, reader, shard } = fixture;
    await fixture.send(20);
    assert.deepEqual([reader.rows, fixture.countRoutes()], [20, 2]);
    const heir = world.cluster.placement[shard]?.[1] ?? assert.fail();
    const transfer = world.cluster.getLeader(shard)?.store?.transferShard(shard, heir);
    await fixture.send(20);
    await transfer;
    assert.equal(reader.rows, 40);
    assert.ok(world.gateways.every(({ counters }) => counters.resyncs === 0));
    reader.disconnect();
    await fixture.advance(100);
    assert.equal(fixture.countRoutes(), 0);
  });

  it('replay a join that was lost with the Link to the home shard', async () => {
    const fixture = await new Fixture().start();
    const { cluster, gateways } = fixture.world;
    const { replica } = cluster.getLeader(HOME) as VirtualNode;
    const links = gateways.map((gateway) => gateway.getLink(replica - 1));
    for (const link of links) link?.stallInbound(2000);
    await fixture.send(1);
    assert.equal(fixture.reader.rows, 0);
    for (const link of links) link?.cut();
    await fixture.advance(2000);
    assert.equal(fixture.reader.rows, 1);
  });

  it("resync a connection only after a gap in one of its user's shards", async () => {
    const fixture = await new Fixture().start();
    const { world, shard } = fixture;
    await fixture.send(1);
    fixture.writer.disconnect();
    await fixture.advance(500);
    const countResyncs = () => world.gateways.reduce((sum, one) => sum + one.counters.resyncs, 0);
    for (let gap = 0; gap < SHARDS; gap++) {
      const before = countResyncs();
      for (const link of world.cluster.getLeader(gap)?.store?.gateways.links ?? [])
        link.out.begin({ kind: RECORD.resync, shard: gap }, 0);
      await fixture.advance(1500);
      assert.equal(countResyncs() - before, Number(gap === HOME || gap === shard), `shard ${gap}`);
    }
  });

  it('become global after a gap if a connection has no sync position', async () => {
    const fixture = await new Fixture().start();
    const { world, reader } = fixture;
    // A second device shares the scoped route of the device that listed.
    reader.signInAgain();
    reader.connect('wait');
    await fixture.advance(500);
    assert.equal(fixture.countRoutes(), 1);
    for (const link of world.cluster.getLeader(HOME)?.store?.gateways.links ?? [])
      link.out.begin({ kind: RECORD.resync, shard: HOME }, 0);
    await world.time.runUntil(world.time.nowMs + 1000, () => fixture.countRoutes() === 7);
    assert.equal(fixture.countRoutes(), 7);
  });

  it('deliver a first message while the home shard has no majority', async () => {
    const fixture = await new Fixture().start();
    const { cluster, faults } = fixture.world;
    for (const node of cluster.getVoters(HOME).slice(0, 2)) faults.crash('kill', 3_600_000, node);
    await fixture.advance(5000);
    await fixture.send(1);
    assert.equal(fixture.reader.rows, 1);
  });

  it('hold every invariant under faults', async () => {
    for (const seed of deriveSeeds(2)) {
      const swarm = createSwarm(seed, new SimRandom(seed).fork('swarm'), 60, 3);
      const { violations } = await new Simulation(withScopedRoutes(swarm)).run();
      assert.deepEqual(
        violations,
        [],
        `npm run sim -- --seed ${seed} --acts 60 --nodes 3 --scoped`,
      );
    }
  });

  it('limit routes and the cost of a resume by the number of conversations', async () => {
    const workload = { usersPerNode: 3, directsPerUser: 2, groupsPerUser: 1, messagesPerNode: 2 };
    const { routesPerNode, resume } = await simulateScale({ nodes: 17, shards: 16, ...workload });
    // Three conversations and the home shard.
    assert.ok(routesPerNode <= 4 * workload.usersPerNode, String(routesPerNode));
    assert.ok((resume.byKind['routes'] ?? Infinity) < 6);
    assert.equal(resume.byKind['delivered'], undefined);
  });
});

describe('a disconnect in a large cluster', () => {
  const workload = {
    nodes: 17,
    shards: 16,
    directsPerUser: 8,
    groupsPerUser: 1,
    messagesPerNode: 2,
  };

  // The simulation rejects if a message or an offline notice misses a recipient.
  it('reaches every watcher without further queries', async () => {
    const { presence, offlineNotices } = await simulateScale(workload);
    const { 'Link.Presence': queries = 0, presenceChanged: notices = 0 } = presence.byKind;
    process.stdout.write(`NOTE presence: ${formatCost(presence)}\n`);
    assert.ok(offlineNotices > 0 && notices > 2);
    // One query reports the user. An empty notice causes another.
    assert.ok(queries <= 1.5, `${queries} queries`);
    const { unroutes = 0 } = presence.byKind;
    assert.ok(unroutes > 4 && presence.slabs < presence.records - unroutes / 2);
  });
});
