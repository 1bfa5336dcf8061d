import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { KIB } from '../../core/units.ts';
import { getCodec } from '../../proto/codec.ts';
import { SessionBatchSchema } from '../../proto/gen/parley/broker/v1/sessions_pb.ts';
import { getBatchCost, Multiplexer, type Session } from './multiplexer.ts';

const codec = getCodec(SessionBatchSchema);

/** One end of a stream. It records what each session receives, and returns credit unless the session is stalled. */
class Peer {
  readonly time = new VirtualTime();
  readonly written: Uint8Array[] = [];
  readonly errors: string[] = [];
  readonly sessions: Session[] = [];
  readonly received: string[][] = [];
  readonly stalled = new Set<number>();
  readonly stream = new Multiplexer({
    timers: this.time,
    write: (batch) => this.written.push(batch),
    onError: ({ message }) => this.errors.push(message),
    onOpen: (session) => {
      const log: string[] = [];
      this.received.push(log);
      this.sessions.push(session);
      session.listen({
        onData: (payload, isText) => {
          log.push(describeData(payload, isText));
          if (!this.stalled.has(session.id)) session.consume(payload.length);
        },
        onDrain: () => undefined,
        onClose: (code) => log.push(`close ${code}`),
      });
    },
  });

  open(): Session {
    return this.stream.open({ open: {} });
  }

  /** Returns the number of batches delivered. */
  deliverTo(other: Peer): number {
    this.stream.flush();
    const batches = this.written.splice(0);
    for (const batch of batches) {
      other.stream.receive(batch);
      this.stream.onWritten(getBatchCost(batch));
    }
    return batches.length;
  }

  settleWith(other: Peer): void {
    while (this.deliverTo(other) + other.deliverTo(this) > 0);
  }
}

function describeData(payload: Buffer, isText: boolean): string {
  return `${payload.length} ${payload.at(0)} ${payload.at(-1)} ${isText}`;
}

describe('the session multiplexer', () => {
  it('delivers each session’s data in order and then its close, however batches are delayed', async () => {
    const step = fc.record({
      index: fc.nat(2),
      size: fc.oneof(fc.nat(200), fc.nat(300 * KIB)),
      isText: fc.boolean(),
      deliver: fc.constantFrom('nothing', 'data', 'credit'),
    });
    const property = fc.property(fc.array(step, { maxLength: 30, size: 'max' }), (steps) => {
      const [edge, node] = [new Peer(), new Peer()];
      const sessions = [edge.open(), edge.open(), edge.open()];
      const expected: string[][] = [[], [], []];
      for (const [i, { index, size, isText, deliver }] of steps.entries()) {
        const payload = Buffer.alloc(size, i);
        expected[index]?.push(describeData(payload, isText));
        sessions[index]?.send(payload, isText);
        payload.fill(255);
        if (deliver === 'data') edge.deliverTo(node);
        if (deliver === 'credit') node.deliverTo(edge);
      }
      for (const session of sessions) session.close(1000);
      edge.settleWith(node);
      assert.deepEqual(
        node.received,
        expected.map((log) => [...log, 'close 1000']),
      );
      assert.equal(edge.stream.sessionCount + node.stream.sessionCount, 0);
    });
    await fc.assert(property, { numRuns: 50 });
  });

  it('holds back only a stalled session, and closes it without waiting forever', () => {
    const [edge, node] = [new Peer(), new Peer()];
    const [stalled, other] = [edge.open(), edge.open()];
    node.stalled.add(stalled.id);
    for (let i = 0; i < 10; i++)
      for (const session of [stalled, other]) session.send(Buffer.alloc(64 * KIB));
    stalled.close(4003);
    edge.settleWith(node);
    assert.deepEqual(
      node.received.map((log) => log.length),
      [4, 10],
    );
    edge.time.advanceSync(2000);
    edge.settleWith(node);
    assert.deepEqual(node.received[0]?.slice(4), ['close 4003']);
  });

  it('queues data in its sessions while the stream is not being read', () => {
    const [edge, node] = [new Peer(), new Peer()];
    const sessions = Array.from({ length: 40 }, () => edge.open());
    for (const session of sessions) session.send(Buffer.alloc(256 * KIB));
    assert.equal(sessions.filter(({ queuedBytes }) => queuedBytes === 0).length, 16);
    edge.settleWith(node);
    assert.equal(node.received.flat().length, 40);
  });

  it('ends the stream of a peer that keeps writing without reading the replies', () => {
    const node = new Peer();
    for (let i = 0; i < 60 && node.errors.length === 0; i++) {
      node.stream.receive(codec.encode({ events: [{ sessionId: i, open: {} }] }));
      node.sessions[i]?.close(1000, 'x'.repeat(1024 * KIB));
    }
    assert.match(node.errors.join(), /not being read/);
  });

  for (const [events, problem] of [
    [[{ open: {} }], /already open/],
    [[{ credit: 1 }], /did not owe/],
    [[{ credit: -1 }], /did not owe/],
    [Array.from({ length: 4097 }, () => ({ data: {} })), /without credit/],
  ] as const)
    it(`ends the stream after ${events.length} × ${JSON.stringify(events[0])}`, () => {
      const node = new Peer();
      node.stalled.add(0);
      node.stream.receive(codec.encode({ events: [{ open: {} }, ...events] }));
      assert.match(node.errors.join(), problem);
      assert.equal(node.received[0]?.at(-1), 'close 1013');
    });

  it('never throws on a corrupted batch', async () => {
    const data = { payload: Buffer.from('hello'), text: true };
    const valid = codec.encode({ events: [{ open: { host: 'a' } }, { data }, { close: {} }] });
    const edits = fc.array(fc.tuple(fc.nat(valid.length - 1), fc.nat(255)));
    await fc.assert(
      fc.property(edits, (changes) => {
        const bytes = Uint8Array.from(valid);
        for (const [at, value] of changes) bytes[at] = value;
        const node = new Peer();
        node.stream.receive(bytes);
        assert.ok(node.errors.length === 0 || node.stream.sessionCount === 0);
      }),
    );
  });
});
