import assert from 'node:assert/strict';
import { setImmediate as turn } from 'node:timers/promises';
import { MessageChannel } from 'node:worker_threads';
import { describe, it } from 'mocha';
import { LINK_WINDOW_BYTES } from '../../core/wire/link.ts';
import { RECORD, SlabWriter } from '../../core/wire/record.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { MessagePortLink } from './message-port-link.ts';
import { pipe } from './pipe.ts';

const PAYLOAD = new Uint8Array(1 << 20);
/** Enough event loop iterations for an in-flight credit to arrive. */
const TURNS = 20;

describe('a pipe between two Links', () => {
  it('blocks the sender while the far end is not reading, and resumes when it reads', async () => {
    const [near, far] = [new MessageChannel(), new MessageChannel()];
    const [sender, receiver] = [new MessagePortLink(near.port1), new MessagePortLink(far.port2)];
    const relay = { isRelay: true };
    pipe(new MessagePortLink(near.port2, relay), new MessagePortLink(far.port1, relay));
    const nothing = (): void => undefined;
    const writable = new Promise<void>((done) =>
      sender.listen({ onSlab: nothing, onWritable: done, closed: nothing }),
    );
    const writer = new SlabWriter((slab) => sender.send(slab), nothing);
    let [sent, received] = [0, 0];
    try {
      for (; sender.isWritable; sent++) {
        assert.ok(sent * PAYLOAD.length < 3 * LINK_WINDOW_BYTES, 'both windows are full by now');
        writer.write({ kind: RECORD.query }, PAYLOAD);
        writer.flush();
        for (let i = 0; i < TURNS; i++) await turn();
      }
      receiver.listen({
        onSlab: () => {
          received++;
        },
        onWritable: nothing,
        closed: nothing,
      });
      await writable;
      await waitFor(() => received >= sent);
      assert.ok(sender.isWritable);
    } finally {
      sender.close();
      receiver.close();
    }
  });
});
