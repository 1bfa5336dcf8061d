// @covers core/shard-count api/sync/sync-token broker/runtime/split
/** A split from 256 to 1,024 shards. The soak tier runs it on three nodes. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { SYNC_TOKEN_CHARS_MAX } from '../../api/sync/sync-token.ts';
import { encodeId, encodeUuid, getSlot, groupConversationRaw } from '../../core/ids.ts';
import { NARROW_SHARDS_MAX as SHARDS_MAX } from '../../core/shard-count.ts';
import { IS_SOAK } from '../../core/testing/soak.ts';
import { TEST_SEED } from '../../core/testing/test-seed.ts';
import { createCaseSwarm } from './case-world.ts';
import { ScaleDevice } from './scale-device.ts';
import { Simulation } from './simulation.ts';
import { asList, asObject, asString, type Json } from './wire.ts';

class Fixture {
  readonly world: Simulation;
  readonly owner: ScaleDevice;
  /** The owner's groups, indexed by their shard after the split. */
  readonly groups: string[] = [];
  #frames: Json[] = [];

  constructor(nodes: number) {
    const swarm = createCaseSwarm({ seed: TEST_SEED, nodes, shards: 256, trace: undefined });
    const limits = { ...swarm.node.limits, tickMs: 200, flushIntervalMs: 60_000 };
    const connection = { ...swarm.node.connection, rateLimits: 'off' as const };
    const node = { ...swarm.node, limits, connection, usesMap: nodes > 1 };
    this.world = new Simulation({ ...swarm, users: 0, gateways: 1, node });
    this.owner = new ScaleDevice(this.world, this.world.gateways[0] ?? assert.fail(), 'owner');
    this.owner.onFrame = (frame) => this.#frames.push(frame);
  }

  async start(): Promise<void> {
    const { world, owner, groups } = this;
    world.start();
    await this.waitFor(() => world.cluster.isUp);
    await this.connect('');
    for (let count = 0; count < SHARDS_MAX;) {
      const requestId = world.random.uuid();
      const group = groupConversationRaw(owner.account.user, requestId);
      if (groups[getSlot(group) % SHARDS_MAX] !== undefined) continue;
      groups[getSlot(group) % SHARDS_MAX] = encodeId('cnv', group);
      const request = { requestId: encodeUuid(requestId), name: 'group' };
      owner.request({ call: { method: 'Conversations.Create', request } });
      if (++count % 128 === 0) await this.waitFor(() => owner.isSettled);
    }
  }

  /** Returns the shards of the conversations that the server sent, and the new token. */
  async connect(syncToken: string): Promise<{ shards: number[]; token: string }> {
    this.owner.disconnect();
    await this.waitFor(() => true);
    this.#frames = [];
    this.owner.syncToken = syncToken;
    this.owner.connect(syncToken === '' ? 'wait' : 'resume');
    await this.waitFor(() => this.owner.isSettled);
    const shards = this.#frames
      .flatMap((frame) => asList(asObject(frame['conversations'])['items']))
      .map(({ conversationId }) => this.groups.indexOf(asString(conversationId)));
    return {
      shards: shards.sort((a, b) => a - b),
      token: asString(this.#getLast('caughtUp')['syncToken']),
    };
  }

  /** Lists all pages, and returns the sync token. */
  async list(): Promise<string> {
    for (let pageToken = '', count = 0; ;) {
      const request = { pageSize: 200, pageToken };
      this.owner.request({ call: { method: 'Sync.ListConversations', request } });
      await this.waitFor(() => this.owner.isSettled);
      const page = this.#getLast('result');
      count += asList(page['conversations']).length;
      pageToken = asString(page['nextPageToken']);
      assert.ok(pageToken.length <= SYNC_TOKEN_CHARS_MAX);
      if (pageToken !== '') continue;
      assert.equal(count, SHARDS_MAX);
      return asString(page['syncToken']);
    }
  }

  send(shards: readonly number[]): Promise<void> {
    for (const shard of shards)
      this.owner.send(this.groups[shard] ?? '', encodeUuid(this.world.random.uuid()), 'hello');
    return this.waitFor(() => this.owner.isSettled);
  }

  async split(shards: number): Promise<void> {
    const { cluster } = this.world;
    this.owner.disconnect();
    await this.waitFor(() => cluster.nodes.length === 1 || cluster.map !== undefined);
    const begun = cluster.first.store?.splitter?.begin(shards);
    await this.waitFor(
      () => cluster.shards.length === shards && !cluster.isSplitting && cluster.isUp,
    );
    await begun;
    await this.connect('');
  }

  async waitFor(isDone: () => boolean): Promise<void> {
    const { time, violations } = this.world;
    const untilMs = time.nowMs + 60_000;
    do {
      await time.runUntil(time.nowMs + 200);
      assert.deepEqual(violations.slice(0, 3), []);
      assert.ok(time.nowMs < untilMs, `timed out waiting for ${String(isDone)}`);
    } while (!isDone());
  }

  #getLast(kind: string): Json {
    return asObject(this.#frames.findLast((frame) => kind in frame)?.[kind]);
  }
}

describe('a split from 256 to 1,024 shards', () => {
  it('keeps the tokens of a user in every shard valid, and skips no change', async () => {
    const fixture = new Fixture(IS_SOAK ? 3 : 1);
    await fixture.start();
    const oldToken = await fixture.list();
    await fixture.send([1, 700]);
    await fixture.split(512);
    await fixture.send([256, 900]);
    await fixture.split(1024);
    await fixture.send([255, 1023]);
    const resumed = await fixture.connect(oldToken);
    assert.deepEqual(resumed.shards, [1, 255, 256, 700, 900, 1023]);

    // New tokens hold 300 shards, so the other shards are repeated.
    const listedToken = await fixture.list();
    await fixture.send([299, 1000]);
    const expected = [...fixture.groups.keys()].slice(299);
    for (const token of [resumed.token, listedToken])
      assert.deepEqual((await fixture.connect(token)).shards, expected);
  });
});
