import assert from 'node:assert/strict';
import { MessageChannel, type MessagePort } from 'node:worker_threads';
import { describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { RECORD, SlabWriter, forEachRecord, kindAt } from '../../core/wire/record.ts';
import type { Link } from '../../core/wire/link.ts';
import { createLinkSource } from './link-source.ts';
import { MessagePortLink } from './message-port-link.ts';

function sendRecord(link: Link): void {
  const writer = new SlabWriter(
    (slab) => link.send(slab),
    () => undefined,
  );
  writer.write({ kind: RECORD.progress }, new Uint8Array(0));
  writer.flush();
}

/** Resolves with the kind of the first record that arrives. */
function receiveKind(port: MessagePort): Promise<number> {
  return new Promise((resolve) =>
    new MessagePortLink(port).listen({
      onSlab: (slab) => forEachRecord(slab, (at) => resolve(kindAt(slab, at))),
      onWritable: () => undefined,
      closed: () => undefined,
    }),
  );
}

describe('a thread’s links', () => {
  it('reconnect to the store after a failure and deliver data that was written immediately', async () => {
    const first = new MessageChannel();
    const attached: MessagePort[] = [];
    const next = createLinkSource(first.port1, async (port) => void attached.push(port));
    const one = next();
    sendRecord(one);
    assert.equal(await receiveKind(first.port2), RECORD.progress);
    const closed = new Promise((resolve) =>
      one.listen({ onSlab: () => undefined, onWritable: () => undefined, closed: resolve }),
    );
    one.close(new ParleyError('SLOW_CONSUMER', 'the other side of a link stopped reading'));
    await closed;
    const two = next();
    sendRecord(two);
    const [port] = attached;
    assert.ok(port !== undefined);
    assert.equal(await receiveKind(port), RECORD.progress);
    two.close();
  });
  it('close if the store is unreachable, so that the connection is retried', async () => {
    const first = new MessageChannel();
    const next = createLinkSource(first.port1, () =>
      Promise.reject(new ParleyError('SHARD_UNAVAILABLE', 'gone')),
    );
    next().close();
    await new Promise((closed) =>
      next().listen({
        onSlab: () => undefined,
        onWritable: () => undefined,
        closed: () => closed(undefined),
      }),
    );
  });
});
