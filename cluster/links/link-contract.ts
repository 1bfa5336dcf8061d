/** The contract test suite for Link transports. Both transports run it (links.int.test.ts). */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { LINK_QUEUE_BYTES_MAX, LINK_WINDOW_BYTES, type Link } from '../../core/wire/link.ts';
import {
  RECORD,
  SLAB_BYTES,
  Slab,
  SlabWriter,
  forEachRecord,
  payloadAt,
  requestAt,
} from '../../core/wire/record.ts';
import { waitFor } from '../../core/testing/wait-for.ts';

interface LinkPair {
  readonly a: Link;
  readonly b: Link;
  close(): Promise<void>;
}

/** `givenBack` is how many slabs should be returned for reuse after 20 have been sent and read. The transport may keep one of them. */
export function testLinkContract(
  name: string,
  givenBack: number,
  make: () => Promise<LinkPair>,
): void {
  describe(name, () => {
    it('delivers slabs intact and in order in both directions', async () => {
      const pair = await make();
      const received: number[] = [];
      const back = new Promise<void>((done) => {
        pair.a.listen(createListener({ slab: () => done() }));
      });
      const all = new Promise<void>((done) => {
        pair.b.listen(
          createListener({
            slab: (slab) => {
              forEachRecord(slab, (at) => {
                received.push(requestAt(slab, at));
                assert.equal(payloadAt(slab, at).length, requestAt(slab, at) % 9);
              });
              if (received.length === 500) {
                pair.b.send(createFullSlab(64));
                done();
              }
            },
          }),
        );
      });
      const writer = new SlabWriter(
        (slab) => pair.a.send(slab),
        (flush) => setImmediate(flush),
      );
      for (let i = 1; i <= 500; i++)
        writer.write({ kind: RECORD.query, request: i }, new Uint8Array(i % 9));
      await all;
      await back;
      assert.deepEqual(
        received,
        Array.from({ length: 500 }, (_, i) => i + 1),
      );
      await pair.close();
    });

    it('buffers slabs that arrive before there is a listener', async () => {
      const pair = await make();
      pair.a.send(createFullSlab(64));
      await new Promise((done) => setTimeout(done, 20));
      await new Promise<void>((done) => pair.b.listen(createListener({ slab: () => done() })));
      await pair.close();
    });

    it('becomes unwritable when the window is full, and writable again when credits return', async () => {
      const pair = await make();
      const writable = new Promise<void>((done) =>
        pair.a.listen(createListener({ writable: () => done() })),
      );
      const chunk = 1024 * 1024;
      for (let i = 0; i <= LINK_WINDOW_BYTES / chunk; i++) pair.a.send(createFullSlab(chunk));
      assert.equal(pair.a.isWritable, false);
      pair.b.listen(createListener({}));
      await writable;
      assert.equal(pair.a.isWritable, true);
      await pair.close();
    });

    it('passes a returned slab to the other side empty or not at all, and never sends it back again', async () => {
      const pair = await make();
      const back: Slab[] = [];
      const again: Slab[] = [];
      pair.a.listen(
        createListener({
          slab: (slab) => {
            back.push(slab);
            pair.a.recycle(slab);
          },
        }),
      );
      await new Promise<void>((done) => {
        let arrived = 0;
        pair.b.listen(
          createListener({
            slab: (slab) => {
              if (slab.isEmpty) again.push(slab);
              else pair.b.recycle(slab);
              if (++arrived === 20) done();
            },
          }),
        );
        for (let i = 0; i < 20; i++) pair.a.send(createFullSlab(SLAB_BYTES));
      });
      await waitFor(() => back.length >= givenBack - 1);
      // Allow time for any extra slabs to arrive.
      await new Promise((done) => setTimeout(done, 20));
      assert.ok(back.every((slab) => slab.isEmpty && slab.buffer.byteLength === SLAB_BYTES));
      assert.equal(again.length, 0);
      assert.ok(back.length <= givenBack);
      await pair.close();
    });

    it('reports the close reason to the other side exactly once', async () => {
      const pair = await make();
      pair.a.listen(createListener({}));
      const reasons: (ParleyError | undefined)[] = [];
      const closed = new Promise<void>((done) =>
        pair.b.listen(
          createListener({
            closed: (reason) => {
              reasons.push(reason);
              done();
            },
          }),
        ),
      );
      pair.a.close(new ParleyError('DRAINING', 'going down', { field: 'x' }, { retryAfterMs: 7 }));
      pair.a.close();
      await closed;
      assert.equal(reasons[0]?.reason, 'DRAINING');
      assert.equal(reasons[0]?.retryAfterMs, 7);
      assert.equal(pair.a.isWritable, false);
      pair.a.send(createFullSlab(64));
      await pair.close();
      assert.equal(reasons.length, 1);
    });

    it('closes itself with SLOW_CONSUMER instead of growing without bound', async () => {
      const pair = await make();
      let reason: ParleyError | undefined;
      pair.a.listen(createListener({ closed: (why) => (reason = why) }));
      const chunk = 16 * 1024 * 1024;
      for (let i = 0; i <= LINK_QUEUE_BYTES_MAX / chunk; i++) pair.a.send(createFullSlab(chunk));
      assert.equal(reason?.reason, 'SLOW_CONSUMER');
      await pair.close();
    });
  });
}

function createListener(some: {
  slab?: (slab: Slab) => void;
  writable?: () => void;
  closed?: (reason: ParleyError | undefined) => void;
}): Parameters<Link['listen']>[0] {
  const nothing = (): void => undefined;
  return {
    onSlab: some.slab ?? nothing,
    onWritable: some.writable ?? nothing,
    closed: some.closed ?? nothing,
  };
}

function createFullSlab(bytes: number): Slab {
  const slab = new Slab(new ArrayBuffer(bytes));
  slab.used = bytes;
  slab.words[0] = bytes;
  // Write a single record that fills the whole slab.
  slab.words[2] = bytes - 8;
  return slab;
}
