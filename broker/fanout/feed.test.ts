import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import {
  RECORD,
  SlabWriter,
  forEachRecord,
  kindAt,
  positionAt,
  shardAt,
} from '../../core/wire/record.ts';
import { FeedHistories } from './feed-history.ts';
import { Feed } from './feed.ts';
import { Planner } from './planner.ts';
import { Replay, type FeedSource } from './replay.ts';
import { Routes } from './routes.ts';

const ID = new Uint8Array(16).fill(1);

/** A feed whose shards share a history of four events. Each event revokes a session of a connected user. */
class FeedFixture {
  readonly link = { isWritable: true, hasQueueRoom: true };
  readonly history = new FeedHistories(4).create(0, 0);
  readonly feed: Feed;
  /** The Link becomes full after this many replayed events. */
  eventsUntilFull = Infinity;
  readonly #sent: [kind: number, shard: number, position: number][] = [];
  readonly #out: SlabWriter;
  #applied = 0;

  constructor() {
    const out = new SlabWriter(
      (slab) =>
        forEachRecord(slab, (at) =>
          this.#sent.push([kindAt(slab, at), shardAt(slab, at), positionAt(slab, at)]),
        ),
      () => undefined,
    );
    this.#out = out;
    const gateway = { out, isWritable: true, admit: () => true, planned: [], takesArrivals: true };
    const routes = new Routes();
    routes.add(gateway, 1, ID);
    const getRoutes = routes.get.bind(routes);
    routes.get = (user) => {
      if (--this.eventsUntilFull === 0) this.link.isWritable = false;
      return getRoutes(user);
    };
    const planner = new Planner({ routes, render: () => undefined, headsMembersMin: 100 });
    const replay = new Replay({ planner, routes, gateway });
    this.feed = new Feed({
      out,
      listLedShards: () => [0, 1, 2, 3],
      link: this.link,
      isLeading: () => true,
      getSource: (shard) => this.#getSource(shard),
      replay: (...args) => replay.run(...args),
    });
  }

  apply(count: number): void {
    for (let i = 0; i < count; i++)
      this.history.recordRevocation(++this.#applied, { user: ID, session: ID });
  }

  resume(index: number): void {
    this.feed.resume(0, { request: 1, epoch: 1, index, hasNextRow: false, isLatest: false });
    this.feed.catchUp();
  }

  take(): [number, number, number][] {
    this.#out.flush();
    return this.#sent.splice(0);
  }

  takeKinds(): number[] {
    return this.take().map(([kind]) => kind);
  }

  #getSource(shard: number): FeedSource {
    const { history } = this;
    const [getView, getRow] = [(): undefined => undefined, (): undefined => undefined];
    return { shard, epoch: 1, applied: this.#applied, history, getView, getRow };
  }
}

describe('a feed', () => {
  const { account, progress, resumed, resync } = RECORD;

  it('reports progress once per index and never backwards', () => {
    const fixture = new FeedFixture();
    for (const index of [5, 5, 9]) fixture.feed.reportProgress(1, index);
    assert.deepEqual(fixture.take(), [
      [progress, 1, 5],
      [progress, 1, 9],
    ]);
    assert.throws(() => fixture.feed.reportProgress(1, 8), /progress-never-falls/);
  });

  it('sends neither progress nor pushes past a gap until the gap has been announced', () => {
    const fixture = new FeedFixture();
    const { feed, link } = fixture;
    link.isWritable = false;
    assert.equal(feed.admit(2, 7), false);
    feed.reportProgress(2, 7);
    feed.reportProgress(3, 7);
    feed.catchUp();
    assert.deepEqual(fixture.take(), [[progress, 3, 7]]);
    link.isWritable = true;
    assert.equal(feed.admit(2, 8), true);
    feed.reportProgress(2, 8);
    assert.deepEqual(fixture.take(), [
      [resync, 2, 0],
      [progress, 2, 8],
    ]);
  });

  it('admits the remaining pushes of an entry that fills the Link', () => {
    const { feed, link } = new FeedFixture();
    assert.equal(feed.admit(0, 7), true);
    link.isWritable = false;
    assert.deepEqual([feed.admit(0, 7), feed.admit(0, 8)], [true, false]);
  });

  it('resumes from the oldest position in its history, but not from an older one', () => {
    const fixture = new FeedFixture();
    fixture.apply(10);
    fixture.resume(6);
    const replayed = [account, account, account, account];
    assert.deepEqual(fixture.takeKinds(), [resumed, ...replayed, progress, resumed]);
    fixture.resume(5);
    assert.deepEqual(fixture.takeKinds(), [resumed, resync, progress, resumed]);
  });

  it('continues a replay that filled the Link, and holds back live pushes until then', () => {
    const fixture = new FeedFixture();
    const { feed, link } = fixture;
    fixture.apply(4);
    fixture.eventsUntilFull = 2;
    fixture.resume(1);
    assert.deepEqual(fixture.takeKinds(), [resumed, account, account]);
    link.isWritable = true;
    fixture.apply(1);
    assert.equal(feed.admit(0, 5), false);
    feed.reportProgress(0, 5);
    feed.catchUp();
    assert.deepEqual(fixture.takeKinds(), [account, account, progress, resumed]);
    assert.equal(feed.admit(0, 6), true);
  });
});

describe('a feed history', () => {
  it('keeps its share of the latest events while other shards arrive and leave', () => {
    const histories = new FeedHistories(120);
    const history = histories.create(0, 0);
    let [index, floor] = [0, 0];
    for (let turn = 0; turn < 200; turn++) {
      const others = (turn * 3) % 5;
      const idle = Array.from({ length: 8 }, (_, shard) => histories.create(shard + 1, 0));
      for (const other of idle.slice(0, others))
        other.recordRevocation(1, { user: ID, session: ID });
      for (let events = (turn * 37) % 131; events > 0; events--)
        history.recordRevocation(++index, { user: ID, session: new Uint8Array(16).fill(index) });
      floor = Math.max(floor, index - 120 / (others + 1));
      assert.equal(history.floor, floor);
      assert.deepEqual(
        Array.from(history.readAfter(0), (event) => [event.index, event.subject[0]]),
        Array.from({ length: index - floor }, (_, i) => [floor + i + 1, (floor + i + 1) % 256]),
      );
    }
  });

  it('keeps the latest events in order while it grows and wraps around', () => {
    const history = new FeedHistories(100).create(0, 0);
    for (let index = 1; index <= 250; index++) {
      history.recordRevocation(index, { user: ID, session: new Uint8Array(16).fill(index) });
      const floor = Math.max(0, index - 100);
      assert.equal(history.floor, floor);
      const after = Math.max(floor, index - 70);
      assert.deepEqual(
        Array.from(history.readAfter(after), ({ subject }) => subject[0]),
        Array.from({ length: index - after }, (_, i) => after + i + 1),
      );
    }
  });
});
