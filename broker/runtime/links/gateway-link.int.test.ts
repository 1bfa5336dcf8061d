import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { LINK_QUEUE_BYTES_MAX, type Link, type LinkEvents } from '../../../core/wire/link.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { RECORD, SlabWriter, forEachRecord, kindAt, type Slab } from '../../../core/wire/record.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { Routes } from '../../fanout/routes.ts';
import type { QueryReply } from '../contract.ts';
import { GatewayLink } from './gateway-link.ts';

/** A gateway that never reads, so everything sent to it stays in flight. */
class StalledLink implements Link {
  isWritable = true;
  bytesUnderWay = 0;
  largest = 0;
  readonly kinds: number[] = [];
  events!: LinkEvents;

  listen(events: LinkEvents): void {
    this.events = events;
  }
  send(slab: Slab): void {
    this.bytesUnderWay += slab.used;
    this.largest = Math.max(this.largest, this.bytesUnderWay);
    forEachRecord(slab, (at) => this.kinds.push(kindAt(slab, at)));
  }
  recycle(): void {}
  close(): void {}
}

describe('a gateway link on the store side', () => {
  it('rejects large pages for a stalled gateway before the link overflows', () => {
    const link = new StalledLink();
    const replies: QueryReply[] = [];
    const gateway = new GatewayLink({
      link,
      listLedShards: () => [],
      routes: new Routes(),
      queries: { query: (_question, reply) => void replies.push(reply) },
      log: NOOP_LOGGER,
      timers: new VirtualTime(),
      schedule: () => undefined,
      onCommand: () => undefined,
      onTyping: () => undefined,
      getLeaderTerm: () => 0,
      getSource: () => undefined,
      replay: () => 'lost',
      onResume: () => undefined,
      onClose: () => undefined,
      countRejection: () => undefined,
    });
    gateway.listen();
    const writer = new SlabWriter(
      (slab) => link.events.onSlab(slab),
      () => undefined,
    );
    for (let request = 1; request <= 40; request++)
      writer.write({ kind: RECORD.query, request }, new Uint8Array(32));
    writer.flush();
    const page = new Uint8Array(12 * 1024 * 1024);
    for (const reply of replies) reply.result(page, 1);
    gateway.out.flush();
    assert.equal(replies.length, 40);
    assert.equal(link.kinds.length, 40, 'each is answered');
    assert.ok(link.kinds.includes(RECORD.error));
    assert.ok(link.largest < LINK_QUEUE_BYTES_MAX, String(link.largest));
  });
});
