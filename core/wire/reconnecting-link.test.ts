import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ReconnectingLink } from './reconnecting-link.ts';
import type { Link, LinkEvents } from './link.ts';
import { NOOP_LOGGER } from '../monitoring/observe.ts';
import { Slab } from './record.ts';
import { VirtualTime } from '../testing/virtual-time.ts';

/** A peer that accepts everything and never responds. */
function createSilentLink(listens: (events: LinkEvents) => void): Link {
  return {
    isWritable: true,
    bytesUnderWay: 0,
    listen: listens,
    send: () => undefined,
    recycle: () => undefined,
    close: () => undefined,
  };
}

describe('a reconnecting link', () => {
  it('backs off from a peer that rejects it, although its writes finish', async () => {
    const time = new VirtualTime();
    const link = new ReconnectingLink({
      to: 'a store',
      connect: () =>
        createSilentLink((events) =>
          time.after(1, () => {
            events.onSlab(new Slab(new ArrayBuffer(64)));
            events.closed(undefined);
          }),
        ),
      timers: time,
      log: NOOP_LOGGER,
      onSlab: () => undefined,
      onConnect: () => undefined,
      onDisconnect: () => undefined,
    });
    link.connect();
    await time.advance(10_000);
    assert.equal(link.connections, 10);
  });

  it('reconnects immediately after a stable connection, even if the peer never sends anything', async () => {
    const time = new VirtualTime();
    let isThere = false;
    let other: LinkEvents | undefined;
    const link = new ReconnectingLink({
      to: 'a store',
      connect: () => {
        if (!isThere) throw new TypeError('nobody is there');
        return createSilentLink((events) => (other = events));
      },
      timers: time,
      log: NOOP_LOGGER,
      onSlab: () => undefined,
      onConnect: () => undefined,
      onDisconnect: () => undefined,
    });
    link.connect();
    await time.advance(10_000);
    isThere = true;
    await time.advance(5000);
    assert.equal(link.isUp, true);
    other?.closed(undefined);
    assert.equal(link.isUp, false);
    await time.advance(100);
    assert.equal(link.isUp, true);
    link.stop();
  });
});
