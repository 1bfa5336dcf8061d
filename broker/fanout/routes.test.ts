import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import {
  RECORD,
  SlabWriter,
  forEachRecord,
  kindAt,
  positionAt,
  shardAt,
} from '../../core/record.ts';
import { Feed } from './feed.ts';
import { Routes, type Outlet } from './routes.ts';

function createId(n: number): Uint8Array {
  return new Uint8Array(16).fill(n);
}

function createOutlet(): Outlet {
  return {
    out: new SlabWriter(
      () => undefined,
      () => undefined,
    ),
    isWritable: true,
    markMissed: () => undefined,
    planned: [],
    takesArrivals: true,
  };
}

describe('routes (R056)', () => {
  it('a user can be served by several gateways, and by one gateway under several handles', () => {
    const routes = new Routes();
    const [a, b] = [createOutlet(), createOutlet()];
    routes.add(a, 1, createId(1));
    routes.add(b, 1, createId(1));
    routes.add(b, 2, createId(1));
    assert.equal(routes.get(createId(1))?.length, 3);
    routes.remove(b, 1);
    routes.remove(b, 1);
    assert.deepEqual(
      routes.get(createId(1))?.map(({ outlet: at, handle }) => [at === a, handle]),
      [
        [true, 1],
        [false, 2],
      ],
    );
  });

  it('a handle reassigned to another user is removed from the first user', () => {
    const routes = new Routes();
    const a = createOutlet();
    routes.add(a, 7, createId(1));
    routes.add(a, 7, createId(2));
    assert.equal(routes.get(createId(1)), undefined);
    assert.equal(routes.get(createId(2))?.length, 1);
    assert.equal(routes.userCount, 1);
  });

  it('closing a Link removes only its own routes', () => {
    const routes = new Routes();
    const [a, b] = [createOutlet(), createOutlet()];
    for (let n = 1; n <= 50; n++) routes.add(n % 2 === 0 ? a : b, n, createId(n));
    routes.drop(a);
    assert.equal(routes.userCount, 25);
    assert.equal(routes.get(createId(2)), undefined);
    assert.equal(routes.get(createId(3))?.[0]?.handle, 3);
  });
});

describe('a feed', () => {
  function createFeed(): { feed: Feed; getSent: () => [number, number, number][] } {
    const sent: [number, number, number][] = [];
    const out: SlabWriter = new SlabWriter(
      (slab) =>
        forEachRecord(slab, (at) =>
          sent.push([kindAt(slab, at), shardAt(slab, at), positionAt(slab, at)]),
        ),
      () => undefined,
    );
    const feed = new Feed(out, 4, () => true);
    return {
      feed,
      getSent: () => {
        out.flush();
        return sent.splice(0);
      },
    };
  }

  it('reports progress once per index and never backwards', () => {
    const { feed, getSent } = createFeed();
    feed.reportProgress(1, 5);
    feed.reportProgress(1, 5);
    feed.reportProgress(1, 9);
    assert.deepEqual(getSent(), [
      [RECORD.progress, 1, 5],
      [RECORD.progress, 1, 9],
    ]);
    assert.throws(() => feed.reportProgress(1, 8), /progress-never-falls/);
  });

  it('reports no progress past a gap until the gap has been announced', () => {
    const { feed, getSent } = createFeed();
    feed.markMissed(2);
    feed.reportProgress(2, 7);
    feed.reportProgress(3, 7);
    feed.sendResyncs(false);
    assert.deepEqual(getSent(), [[RECORD.progress, 3, 7]]);
    feed.sendResyncs(true);
    feed.reportProgress(2, 7);
    assert.deepEqual(getSent(), [
      [RECORD.resync, 2, 0],
      [RECORD.progress, 2, 7],
    ]);
  });
});
