// @gate
// @group api
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { Routes } from '../../broker/fanout/routes.ts';
import { REJECTIONS } from '../../broker/runtime/commands/rejections.ts';
import { GatewayLink } from '../../broker/runtime/links/gateway-link.ts';
import { ALL_ROWS, DIRECT, buildMessage } from '../../broker/runtime/testing/test-commands.ts';
import { TestCluster } from '../../broker/runtime/testing/test-cluster.ts';
import { ParleyError } from '../../core/errors.ts';
import type { Link } from '../../core/wire/link.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { MemoryLink } from '../../core/testing/memory-link.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import type { Commit } from '../methods/caller.ts';
import { Stores } from './stores.ts';

const SHARDS = 4;

/** A gateway's view of three stores, as if it ran in a separate process. */
class GatewayFixture {
  readonly cluster: TestCluster;
  readonly time = new VirtualTime();
  readonly stores: Stores;
  readonly outcomes: (Commit | ParleyError)[] = [];
  readonly #links: (MemoryLink | undefined)[] = [];

  constructor(cluster: TestCluster) {
    this.cluster = cluster;
    this.stores = new Stores({
      connect: cluster.nodes.map((_, i) => () => this.#connect(i)),
      shardCount: SHARDS,
      clock: this.time,
      timers: this.time,
      log: NOOP_LOGGER,
      onPush: () => undefined,
      onSlabDone: () => undefined,
      onConnected: () => undefined,
    });
    this.stores.start();
  }

  async advance(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += 5) {
      await this.cluster.advance(5);
      await this.time.advance(5);
    }
  }

  send(number: number): void {
    this.stores.command(buildMessage(number), (outcome) => this.outcomes.push(outcome));
  }

  async kill(replica: number): Promise<void> {
    this.cluster.kill(replica);
    this.#links[replica - 1]?.close();
    await this.time.settle();
  }

  /** The replica that receives requests for the direct conversation. */
  get leader(): number {
    return this.stores.getLeader(DIRECT) + 1;
  }

  #connect(i: number): Link {
    if (this.cluster.away.has(i + 1)) throw new ParleyError('SHARD_UNAVAILABLE', 'not there');
    const [ours, theirs] = MemoryLink.createPair(this.time);
    this.cluster.node(i + 1).store.attach(theirs);
    this.#links[i] = ours;
    return ours;
  }
}

describe('a gateway with three stores', () => {
  it('sends to the leader and follows a failover without losing or duplicating anything', async () => {
    const fixture = new GatewayFixture(await TestCluster.create(3, { limits: { shards: SHARDS } }));
    await fixture.advance(50);
    let number = 0;
    for (let round = 0; round < 4; round++) {
      const killed = fixture.leader;
      assert.ok(killed > 0);
      // Some sends are acknowledged, some are in flight, and some are issued while there is no leader.
      for (let i = 0; i < 10; i++) fixture.send(++number);
      await fixture.advance(round % 2 === 0 ? 5 : 0);
      await fixture.kill(killed);
      for (let i = 0; i < 10; i++) {
        fixture.send(++number);
        await fixture.advance(10);
      }
      await fixture.advance(900);
      assert.equal(fixture.outcomes.length, number, `round ${round}`);
      await fixture.cluster.revive(killed);
      await fixture.advance(300);
    }
    const sequences = fixture.outcomes.map((outcome) =>
      outcome instanceof ParleyError ? outcome.reason : outcome.sequence,
    );
    assert.deepEqual(
      sequences.toSorted((a, b) => Number(a) - Number(b)),
      Array.from({ length: number }, (_, i) => i + 1),
    );
    const leader = fixture.cluster.node(fixture.leader);
    assert.equal(
      (await leader.until(leader.store.reads.readRows(DIRECT, ALL_ROWS))).length,
      number,
    );
  });

  it('fails fast while a majority of stores is down, and recovers automatically when they return', async () => {
    const fixture = new GatewayFixture(await TestCluster.create(3, { limits: { shards: SHARDS } }));
    await fixture.advance(50);
    fixture.send(1);
    await fixture.advance(100);
    const [one, two] = [fixture.leader, (fixture.leader % 3) + 1];
    await fixture.kill(one);
    await fixture.kill(two);
    fixture.send(2);
    await fixture.advance(4000);
    fixture.send(3);
    assert.deepEqual(
      fixture.outcomes.slice(1).map((outcome) => (outcome as ParleyError).reason),
      ['SHARD_UNAVAILABLE', 'SHARD_UNAVAILABLE'],
    );
    await fixture.cluster.revive(one);
    await fixture.advance(3000);
    fixture.send(2);
    await fixture.advance(200);
    const last = fixture.outcomes.at(-1);
    assert.ok(last !== undefined && !(last instanceof ParleyError));
  });

  it('keeps write latency low while a drained store hands over its shards', async () => {
    const fixture = new GatewayFixture(await TestCluster.create(3, { limits: { shards: SHARDS } }));
    await fixture.advance(50);
    const { leader } = fixture;
    let longestMs = 0;
    for (let number = 1; number <= 100; number++) {
      if (number === 20) fixture.cluster.node(leader).store.drain(true);
      const sentMs = fixture.time.monotonicMs();
      fixture.stores.command(buildMessage(number), (outcome) => {
        assert.ok(!(outcome instanceof ParleyError));
        longestMs = Math.max(longestMs, fixture.time.monotonicMs() - sentMs);
      });
      await fixture.advance(5);
    }
    assert.notEqual(fixture.leader, leader);
    // That is ten hops between stores at 5 ms each, without waiting on any timers.
    assert.equal(longestMs, 50);
  });

  it("preserves the order of a caller's commands when the leader changes between them", async () => {
    const time = new VirtualTime();
    const [ours, theirs] = MemoryLink.createPair(time);
    const taken: number[] = [];
    const answer = {
      shard: 0,
      key: DIRECT,
      timeMs: 0,
      replayed: false,
      queued: 0,
      index: 0,
      head: 0,
    };
    let isLeading = false;
    const store = new GatewayLink({
      link: theirs,
      listLedShards: () => [],
      timers: time,
      routes: new Routes(),
      queries: { query: () => undefined },
      log: NOOP_LOGGER,
      schedule: (flush) => void time.after(0, flush),
      onCommand: (_, from, request) => {
        if (isLeading) from.onCommit(request, { ...answer, sequence: taken.push(request) });
        else from.refused(request, REJECTIONS.notLeader);
        isLeading = true;
      },
      onTyping: () => undefined,
      getLeaderTerm: () => 0,
      getSource: () => undefined,
      replay: () => 'lost',
      onResume: () => undefined,
      onClose: () => undefined,
      countRejection: () => undefined,
    });
    store.listen();
    const stores = new Stores({
      connect: [() => ours],
      shardCount: SHARDS,
      clock: time,
      timers: time,
      log: NOOP_LOGGER,
      onPush: () => undefined,
      onSlabDone: () => undefined,
      onConnected: () => undefined,
    });
    stores.start();
    const sequences: unknown[] = [];
    for (const number of [1, 2])
      stores.command(buildMessage(number), (outcome) =>
        sequences.push(outcome instanceof ParleyError ? outcome.reason : outcome.sequence),
      );
    await time.advance(100);
    assert.deepEqual(taken, [1, 2]);
    assert.deepEqual(sequences, [1, 2]);
    stores.stop();
  });
});
