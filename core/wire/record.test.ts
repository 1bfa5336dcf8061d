import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { EMPTY } from '../bytes.ts';
import type { LinkEvents } from './link.ts';
import { NOOP_LOGGER } from '../monitoring/observe.ts';
import { ReconnectingLink } from './reconnecting-link.ts';
import { DEFER_MS, forEachRecord, kindAt, RECORD, SLAB_BYTES, UNROUTE_DEFER_MS } from './record.ts';
import { VirtualTime } from '../testing/virtual-time.ts';

const { command, progress, receipts, unroutes } = RECORD;

class Fixture {
  readonly time = new VirtualTime();
  /** The record kinds in each slab. */
  readonly slabs: number[][] = [];
  events: LinkEvents | undefined;
  readonly link = new ReconnectingLink({
    to: 'a store',
    connect: () => ({
      isWritable: true,
      bytesUnderWay: 0,
      listen: (events) => void (this.events = events),
      send: (slab) => {
        const kinds: number[] = [];
        forEachRecord(slab, (at) => kinds.push(kindAt(slab, at)));
        this.slabs.push(kinds);
      },
      recycle: () => undefined,
      close: () => undefined,
    }),
    timers: this.time,
    log: NOOP_LOGGER,
    onSlab: () => undefined,
    onConnect: () => undefined,
    onDisconnect: () => undefined,
  });

  constructor() {
    this.link.connect();
    this.link.setDeferral(true);
  }
}

describe('deferred records', () => {
  it('leave in order with the next urgent record, which does not wait', () => {
    const { link, time, slabs } = new Fixture();
    for (const kind of [command, progress, receipts, unroutes]) link.write({ kind }, EMPTY);
    link.flush();
    time.advanceSync(DEFER_MS - 1);
    assert.equal(slabs.length, 0);
    link.write({ kind: command, request: 1 }, EMPTY);
    time.advanceSync(0);
    assert.deepEqual(slabs, [[command, progress, receipts, unroutes, command]]);
  });

  it('leave when the oldest has waited long enough', () => {
    const { link, time, slabs } = new Fixture();
    for (const kind of [progress, receipts]) {
      link.write({ kind }, EMPTY);
      time.advanceSync(DEFER_MS / 2);
    }
    assert.deepEqual(slabs, [[progress, receipts]]);
  });

  it('include route removals, which wait longer unless any other record follows', () => {
    const { link, time, slabs } = new Fixture();
    for (const kind of [unroutes, unroutes]) {
      assert.equal(slabs.length, 0);
      link.write({ kind }, EMPTY);
      time.advanceSync(UNROUTE_DEFER_MS / 2);
    }
    assert.deepEqual(slabs.splice(0), [[unroutes, unroutes]]);
    for (const kind of [unroutes, command]) link.write({ kind }, EMPTY);
    time.advanceSync(DEFER_MS);
    assert.deepEqual(slabs, [[unroutes, command]]);
  });

  it('leave when the slab is full and when the Link is stopped', () => {
    const { link, slabs } = new Fixture();
    for (const kind of [receipts, unroutes]) link.write({ kind }, new Uint8Array(SLAB_BYTES / 2));
    assert.equal(slabs.length, 1);
    link.stop();
    assert.deepEqual(slabs, [[receipts], [unroutes]]);
  });

  it('never reach the next Link, where an unroute would remove a newer route', () => {
    const { link, time, slabs, events } = new Fixture();
    link.write({ kind: unroutes }, EMPTY);
    events?.closed(undefined);
    time.advanceSync(2 * UNROUTE_DEFER_MS);
    assert.deepEqual([link.isUp, slabs], [true, []]);
  });
});
