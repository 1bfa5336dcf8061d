// @covers core/wire/record gateways/live/protocol/marker api/store-client/marker api/store-client/store-link
/** The cost and the durability of markers and receipts. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import {
  directConversationRaw,
  encodeId,
  encodeUuid,
  groupConversationRaw,
} from '../../core/ids.ts';
import { forEachRecord, kindAt, RECORD, requestAt, type Slab } from '../../core/wire/record.ts';
import { TEST_SEED } from '../../core/testing/test-seed.ts';
import { ACK_WAIT_MS } from '../../services/push/decision.ts';
import { createCaseSwarm, spreadLeaders } from './case-world.ts';
import { ScaleDevice } from './scale-device.ts';
import { simulateScale } from './scale-world.ts';
import { Simulation } from './simulation.ts';

/** Two users of one DM or group, whose gateway is not on the leader's node. */
class Fixture {
  readonly world: Simulation;
  /** The number of markers on all Links. */
  markers = 0;
  writer!: ScaleDevice;
  reader!: ScaleDevice;
  #group: Uint8Array | undefined;

  constructor(deferredRecordsNodesMin: number) {
    const swarm = createCaseSwarm({ seed: TEST_SEED, nodes: 3, shards: 1, trace: undefined });
    const copySlab = (slab: Slab): ArrayBuffer => {
      forEachRecord(slab, (at) => {
        if (kindAt(slab, at) === RECORD.command && requestAt(slab, at) === 0) this.markers++;
      });
      return slab.buffer.slice(0, slab.used);
    };
    const connection = { ...swarm.node.connection, deferredRecordsNodesMin };
    const limits = { ...swarm.node.limits, tickMs: 100 };
    const node = { ...swarm.node, connection, limits, copySlab };
    this.world = new Simulation({ ...swarm, users: 0, node });
  }

  async start(): Promise<this> {
    const { world } = this;
    world.start();
    await world.time.runUntil(60_000, () => world.cluster.isUp);
    await spreadLeaders(world);
    const gateway = world.gateways.find(({ home }) => home !== world.cluster.getLeader(0));
    this.writer = new ScaleDevice(world, gateway ?? assert.fail(), 'writer');
    this.reader = new ScaleDevice(world, gateway ?? assert.fail(), 'reader');
    this.reader.marks = 2;
    for (const device of [this.writer, this.reader]) device.connect('list');
    await this.advance(2000);
    return this;
  }

  /** The group's first row is its creation. The reader then reports only deliveries. */
  async moveToGroup(): Promise<void> {
    const id = this.world.random.uuid();
    this.#group = groupConversationRaw(this.writer.account.user, id);
    const request = {
      requestId: encodeUuid(id),
      name: 'group',
      members: [this.reader.account.userId],
    };
    this.reader.marks = 0;
    this.writer.request({ call: { method: 'Conversations.Create', request } });
    await this.advance(60_000);
    this.reader.marks = 1;
  }

  send(): void {
    const id = encodeUuid(this.world.random.uuid());
    const to = this.#group ? encodeId('cnv', this.#group) : `direct:${this.reader.account.userId}`;
    this.writer.send(to, id, 'hello');
  }

  /** Returns the reader's delivery and read markers in the leader's state. */
  getStoredMarkers(): (number | undefined)[] {
    const { user } = this.reader.account;
    const { machine } = this.world.cluster.getLeader(0)?.store?.units[0] ?? assert.fail();
    const me = machine
      .view(this.#group ?? directConversationRaw(user, this.writer.account.user))
      ?.me(user);
    return [me?.deliveredThrough, me?.readThrough];
  }

  async advance(ms: number): Promise<void> {
    await this.world.time.runUntil(this.world.time.nowMs + ms);
    assert.deepEqual(this.world.violations, []);
  }
}

describe('markers and receipts', () => {
  it('are sent once in ten healthy minutes', async () => {
    const fixture = await new Fixture(1).start();
    for (let i = 0; i < 40; i++) {
      fixture.send();
      await fixture.advance(15_000);
    }
    assert.deepEqual([fixture.markers, ...fixture.getStoredMarkers()], [80, 40, 40]);
  });

  for (const nodesMin of [1, 17])
    it(`survive a killed leader with deferral ${nodesMin === 1 ? 'on' : 'off'}`, async () => {
      // The kill comes before, during and after the wait of each marker.
      for (const killAfterMs of [0, 100, 203, 600, 702, 800, 903, 1000]) {
        const fixture = await new Fixture(nodesMin).start();
        const { time, cluster, faults } = fixture.world;
        fixture.send();
        await time.runUntil(time.nowMs + 1000, () => fixture.reader.rows > 0);
        await fixture.advance(killAfterMs);
        faults.crash('kill', 3_600_000, cluster.getLeader(0));
        await fixture.advance(10_000);
        assert.deepEqual(fixture.getStoredMarkers(), [1, 1], `killed after ${killAfterMs} ms`);
      }
    });

  it('wait for a read only in a group, and are stored long before a push is due', async () => {
    const fixture = await new Fixture(1).start();
    await fixture.advance(5000);
    fixture.send();
    await fixture.advance(600);
    assert.deepEqual(fixture.getStoredMarkers(), [1, 0]);
    await fixture.moveToGroup();
    fixture.send();
    await fixture.advance(ACK_WAIT_MS / 2);
    assert.equal(fixture.getStoredMarkers()[0], 2);
    [fixture.markers, fixture.reader.marks] = [0, 2];
    fixture.send();
    await fixture.advance(ACK_WAIT_MS);
    assert.deepEqual([fixture.markers, ...fixture.getStoredMarkers()], [1, 3, 3]);
  });

  it('that wait in a group are stored when their gateway stops', async () => {
    const fixture = await new Fixture(17).start();
    await fixture.moveToGroup();
    fixture.send();
    await fixture.advance(1000);
    assert.equal(fixture.markers, 0);
    const { gateways, time } = fixture.world;
    for (const { gateway } of gateways) void gateway?.stop();
    await time.runUntil(time.nowMs + 500);
    assert.equal(fixture.getStoredMarkers()[0], 2);
  });

  it('share slabs when deferred, and delay no message', async () => {
    const load = { nodes: 8, usersPerNode: 24, messagesPerNode: 80, sendSeconds: 4 };
    const off = await simulateScale(load);
    const on = await simulateScale({ ...load, deferredRecordsNodesMin: 8 });
    for (const [name, { message, deliveryMs }] of Object.entries({ off, on }))
      process.stdout.write(
        `NOTE deferral ${name}: ${message.slabs} slabs and ${message.records} records per message, delivered in ${deliveryMs.toFixed(2)} virtual ms\n`,
      );
    assert.ok(on.message.slabs <= 17 && on.message.slabs < off.message.slabs);
    assert.ok(on.message.records <= 36);
    assert.ok(on.deliveryMs <= 1.05 * off.deliveryMs);
  });
});
