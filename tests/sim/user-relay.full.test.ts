// @covers api/store-client/user-gateways broker/runtime/links services/push/live-users
/** Counts the nodes that a hint and a push lookup reach. */
import assert from 'node:assert/strict';
import { before, beforeEach, describe, it } from 'mocha';
import { UserGateways } from '../../api/store-client/user-gateways.ts';
import { REPORT_MS_MAX, ROUTES_SETTLE_MS } from '../../broker/runtime/links/user-relay.ts';
import { directConversationRaw, encodeUuid, getSlot } from '../../core/ids.ts';
import { RELAY_QUERY } from '../../core/wire/query.ts';
import { extraAt, forEachRecord, kindAt, RECORD, type Slab } from '../../core/wire/record.ts';
import { TEST_SEED } from '../../core/testing/test-seed.ts';
import { GatewayLiveUsers } from '../../services/push/live-users.ts';
import { createCaseSwarm, spreadLeaders } from './case-world.ts';
import { ScaleDevice } from './scale-device.ts';
import { Simulation } from './simulation.ts';
import type { VirtualGateway } from './virtual-gateway.ts';
import type { VirtualNode } from './virtual-node.ts';

const SHARDS = 8;
/** The indexes of the gateways that the reader is connected to. */
const SERVING = [2, 5];
const NOTHING = { leaderQueries: 0, gatewayRecords: 0, nodeCalls: 0 };
const RELAYED = { leaderQueries: 1, gatewayRecords: SERVING.length, nodeCalls: 0 };

/** A reader with two devices and a DM. The worker runs on the first node. */
class Fixture {
  readonly world: Simulation;
  readonly reader: ScaleDevice;
  readonly #writer: ScaleDevice;
  counts = { ...NOTHING };
  /** The gateways that received a hint over a Link. */
  hinted: number[] = [];

  constructor(nodes: number) {
    const swarm = createCaseSwarm({ seed: TEST_SEED, nodes, shards: SHARDS, trace: undefined });
    const copySlab = (slab: Slab): ArrayBuffer => {
      forEachRecord(slab, (at) => this.#count(kindAt(slab, at), extraAt(slab, at)));
      return slab.buffer.slice(0, slab.used);
    };
    this.world = new Simulation({ ...swarm, users: 0, node: { ...swarm.node, copySlab } });
    this.reader = new ScaleDevice(this.world, this.getGateway(2), 'reader');
    this.#writer = new ScaleDevice(this.world, this.getGateway(1), 'writer');
  }

  get conversation(): Uint8Array {
    return directConversationRaw(this.reader.account.user, this.#writer.account.user);
  }

  async start(): Promise<void> {
    const { world, reader } = this;
    world.start();
    await world.time.runUntil(60_000, () => world.cluster.isUp);
    await spreadLeaders(world);
    const second = new ScaleDevice(world, this.getGateway(5), 'second');
    Object.assign(second, { account: reader.account }).signInAgain();
    for (const device of [reader, second, this.#writer]) device.connect('list');
    await this.advance(1000);
    this.#writer.send(`direct:${reader.account.userId}`, encodeUuid(world.random.uuid()), 'hello');
    await this.advance(ROUTES_SETTLE_MS);
    for (const [i, { gateway }] of world.gateways.entries())
      (gateway ?? assert.fail()).pushHint = () => void this.hinted.push(i);
  }

  getGateway(index: number): VirtualGateway {
    return this.world.gateways[index] ?? assert.fail();
  }

  getLeader(key: Uint8Array): VirtualNode {
    return this.world.cluster.getLeader(getSlot(key) % SHARDS) ?? assert.fail();
  }

  async sendHint(): Promise<void> {
    await this.#settle(
      this.#createSender().sendHint({ userId: this.reader.account.userId, topic: 'userData' }),
    );
    await this.advance(50);
  }

  async countDevices(user = encodeUuid(this.reader.account.user)): Promise<number> {
    const live = new GatewayLiveUsers(this.#createSender(), this.getGateway(0).scope);
    const found = live.getDevices([{ user, conversation: encodeUuid(this.conversation) }]);
    return (await this.#settle(found)).get(user)?.length ?? 0;
  }

  async advance(ms: number): Promise<void> {
    await this.world.time.runUntil(this.world.time.nowMs + ms);
    assert.deepEqual(this.world.violations, []);
  }

  async #settle<T>(work: Promise<T>): Promise<T> {
    const state = { isDone: false };
    const result = work.finally(() => (state.isDone = true));
    while (!state.isDone) await this.advance(10);
    return result;
  }

  #createSender(): UserGateways {
    const { gateway, scope } = this.getGateway(0);
    const nodes = [...this.world.gateways.keys()];
    return new UserGateways({
      stores: gateway?.stores ?? assert.fail(),
      membership: { nodes },
      nodes: {
        broadcastHint: async () => void (this.counts.nodeCalls += nodes.length),
        getLiveConnections: async (node, users) => {
          this.counts.nodeCalls++;
          return this.getGateway(node).gateway?.getLiveDevices(users) ?? [];
        },
      },
      clock: scope,
      timers: scope,
    });
  }

  #count(kind: number, method: number): void {
    if (kind === RECORD.hint || kind === RECORD.deviceQuery) this.counts.gatewayRecords++;
    if (kind === RECORD.query && Object.values<number>(RELAY_QUERY).includes(method))
      this.counts.leaderQueries++;
  }
}

for (const nodes of [8, 32])
  describe(`hints and push lookups on ${nodes} nodes`, () => {
    let fixture: Fixture;
    before(() => (fixture = new Fixture(nodes)).start());
    beforeEach(() => void Object.assign(fixture, { counts: { ...NOTHING }, hinted: [] }));

    it('a hint reaches one leader and the user’s gateways', async () => {
      const { user } = fixture.reader.account;
      const isGlobal = fixture.world.cluster.nodes.every(({ store }) =>
        store?.gateways.routes.get(user),
      );
      assert.equal(isGlobal, nodes === 8, 'only the larger cluster scopes its routes');
      await fixture.sendHint();
      assert.deepEqual(fixture.counts, RELAYED);
      assert.deepEqual(new Set(fixture.hinted), new Set(SERVING));
    });

    it('a lookup reaches one leader and the user’s gateways', async () => {
      assert.equal(await fixture.countDevices(), 2);
      assert.deepEqual(fixture.counts, RELAYED);
    });

    it('a lookup of an offline user reaches no gateway', async () => {
      assert.equal(await fixture.countDevices(encodeUuid(fixture.world.random.uuid())), 0);
      assert.deepEqual(fixture.counts, { ...NOTHING, leaderQueries: 1 });
    });

    it('skips a gateway until its overdue report arrives', async () => {
      const link = fixture
        .getGateway(5)
        .getLink(fixture.getLeader(fixture.conversation).replica - 1);
      link?.stall(2 * REPORT_MS_MAX);
      assert.deepEqual([await fixture.countDevices(), await fixture.countDevices()], [1, 1]);
      assert.equal(fixture.counts.gatewayRecords, 3);
      await fixture.advance(REPORT_MS_MAX);
      assert.equal(await fixture.countDevices(), 2);
    });

    it('loses no hint and no device while the home shard changes its leader', async () => {
      const { user } = fixture.reader.account;
      const leader = fixture.getLeader(user);
      leader.crash('kill');
      let broadcasts = 0;
      for (; ; broadcasts++) {
        fixture.counts = { ...NOTHING };
        await fixture.sendHint();
        if (fixture.counts.nodeCalls === 0) break;
        assert.equal(await fixture.countDevices(), 2);
        await fixture.advance(200);
      }
      assert.ok(broadcasts > 0);
      assert.deepEqual(
        fixture.hinted.toSorted((a, b) => a - b),
        SERVING,
      );
    });
  });
