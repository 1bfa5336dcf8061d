/** The work for one event must not grow with the cluster. `npm run bench -- cluster-loops` measures its time. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { PROGRESS_LINKS_MAX } from '../../broker/runtime/links/gateways.ts';
import { RECORD } from '../../core/wire/record.ts';
import { MemoryLink } from '../../core/testing/memory-link.ts';
import { ROUTES_FEATURE, ROUTES_FLAG } from '../../core/wire/record-flags.ts';
import {
  announceIdleGateway,
  PresenceGateway,
  PresenceStore,
  startQuietStore,
  WATCHERS,
} from './cluster-loop-fixtures.ts';

const EVENTS = 50;

/** Counts the calls of `Map.get` during synchronous work. A visit to a gateway needs at least one. */
function countLookups(work: () => void): number {
  const original = Object.getOwnPropertyDescriptor(Map.prototype, 'get') ?? assert.fail();
  const get = original.value as (key: unknown) => unknown;
  let lookups = 0;
  function value(this: unknown, key: unknown): unknown {
    lookups++;
    return get.call(this, key);
  }
  Reflect.defineProperty(Map.prototype, 'get', { value });
  try {
    work();
  } finally {
    Reflect.defineProperty(Map.prototype, 'get', original);
  }
  return lookups;
}

describe('the work in a large cluster (R191)', () => {
  it('for a presence change does not grow from 64 to 8,192 gateway threads', () => {
    const [few = 0, many = 0] = [64, 8192].map((threads) => {
      const store = new PresenceStore(threads);
      const lookups = countLookups(() => {
        for (let i = 0; i < EVENTS; i++) store.change();
      });
      assert.equal(store.notices, EVENTS * WATCHERS);
      return lookups / EVENTS;
    });
    // The first run can include a lookup that happens once per process.
    assert.ok(few > 0 && many <= few, `${few} and ${many} lookups`);
  });

  it('for the presence of a connect, and for a round, is the same with 16 and 4,096 shards', async () => {
    const count = async (shards: number): Promise<{ connect: number; round: number }> => {
      const gateway = new PresenceGateway(shards);
      const { counts, time } = gateway;
      await gateway.connect();
      Object.assign(counts, { queries: 0, shardReads: 0 });
      for (let i = 0; i < EVENTS; i++) await gateway.connect();
      assert.equal(counts.queries, 2 * EVENTS);
      const connect = counts.shardReads / EVENTS;
      counts.shardReads = 0;
      counts.queries = 0;
      time.advanceSync(500);
      return { connect, round: counts.shardReads / (1 + counts.queries) };
    };
    const [few, many] = [await count(16), await count(4096)];
    assert.ok(many.connect <= 2 * few.connect, `${many.connect} against ${few.connect} reads`);
    assert.ok(many.round <= few.connect, `${many.round} reads per round and query`);
  });

  it('of a store for 2,048 idle Links is that for 16', async () => {
    const { store, time } = await startQuietStore();
    let visits = 0;
    const countVisits = async (links: number): Promise<number> => {
      while (store.gateways.links.size < links) {
        const [ours, theirs] = MemoryLink.createPair(time);
        Object.defineProperty(theirs, 'isWritable', { get: () => ++visits > 0 });
        store.attach(theirs);
        announceIdleGateway(ours, () => assert.fail());
      }
      await time.advance(1200);
      for (const link of store.gateways.links)
        link.confirmJoins = () => {
          visits++;
        };
      visits = 0;
      await time.advance(1000);
      return visits;
    };
    const [one, many] = [await countVisits(1), await countVisits(2048)];
    assert.ok(one > 0 && many <= PROGRESS_LINKS_MAX * one, `${many} against ${one} visits`);
  });

  it('leaves no Link waiting for its turn to learn of confirmed joins or of a gap', async () => {
    const node = await startQuietStore();
    const { store, time } = node;
    const gateways = Array.from({ length: 200 }, () => node.connectGateway());
    const extra = ROUTES_FEATURE.notices;
    const header = { kind: RECORD.routes, flags: ROUTES_FLAG.scoped, extra };
    await time.advance(1000);
    for (const { out } of gateways) out.write(header, new Uint8Array(20));
    const count = (kind: number): number =>
      gateways.reduce((sum, gateway) => sum + gateway.getRecords(kind).length, 0);
    await time.advance(200);
    assert.equal(count(RECORD.joinsConfirmed), 200);

    const stalled = gateways.map((_, i) => node.stall(i));
    for (const link of store.gateways.links) assert.equal(link.admit(0, 0), false);
    await time.advance(200);
    for (const link of stalled) link.isStalled = false;
    await time.advance(200);
    assert.equal(count(RECORD.resync), 200);

    store.gateways.onLeadershipChange(0);
    await time.advance(200);
    assert.deepEqual([count(RECORD.joinsConfirmed), count(RECORD.resync)], [400, 400]);
  });
});
