import assert from 'node:assert/strict';
import { duplexPair, type Duplex } from 'node:stream';
import { setImmediate as turn } from 'node:timers/promises';
import type { TLSSocket } from 'node:tls';
import { describe, it } from 'mocha';
import type { Link } from '../../core/wire/link.ts';
import {
  RECORD,
  SlabWriter,
  forEachRecord,
  holdPayload,
  type Slab,
} from '../../core/wire/record.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { challengeNode, LinkKeepalive, type NodeActivity } from './link-keepalive.ts';
import { LinkTicker } from './link-ticker.ts';
import { acceptTlsLink, dialTlsLink } from './tls-link.ts';

const STEP_MS = 40;
const ignore = (): void => undefined;

function send(link: Link, byte = 0): void {
  const writer = new SlabWriter((slab) => link.send(slab), ignore);
  writer.write({ kind: RECORD.raft }, Uint8Array.of(byte));
  writer.flush();
}

/** Both ends of a Link over a stream pair, on a virtual clock. */
async function connect(
  needsHeartbeats?: () => boolean,
  {
    isQuiet = (): boolean => false,
    isBackground = (): boolean => false,
    hasInboundLinks = true,
    clock = new VirtualTime(),
  } = {},
) {
  const time = { clock, timers: clock };
  const state = { controlFrames: 0, isClosed: false, received: [] as Slab[] };
  const node: NodeActivity = { heardMs: -Infinity };
  const inbound: NodeActivity = { heardMs: -Infinity };
  const toSocket = (stream: Duplex): TLSSocket => {
    // Each chunk is one frame, and the first word of a control frame has its highest bit set.
    stream.on('data', (frame: Buffer) => (state.controlFrames += frame.readUInt32LE(0) >>> 31));
    return Object.assign(stream, { setNoDelay: ignore }) as unknown as TLSSocket;
  };
  const [near, far] = duplexPair({ objectMode: true });
  const events = {
    onSlab: (slab: Slab) => {
      if (!slab.isEmpty) state.received.push(slab);
    },
    onWritable: ignore,
    closed: () => (state.isClosed = true),
  };
  const dialed = dialTlsLink(
    toSocket(near),
    {},
    {
      time,
      isQuiet,
      isBackground,
      ...(hasInboundLinks && { getInboundActivity: () => inbound }),
      ...(needsHeartbeats && { needsHeartbeats }),
    },
  );
  dialed.listen(events);
  const accepted = await new Promise<Link>((done) =>
    acceptTlsLink(
      toSocket(far),
      (link, _, keepalive) => {
        keepalive.shareActivity(node, { toleratesStalls: true });
        link.listen(events);
        done(link);
      },
      time,
    ),
  );
  /** Returns the control frames per second, in both directions together. */
  const run = async (seconds: number, onStep: () => void = ignore): Promise<number> => {
    await turn();
    state.controlFrames = 0;
    for (let ms = 0; ms < seconds * 1000; ms += STEP_MS) {
      onStep();
      clock.advanceSync(STEP_MS);
      await turn();
    }
    return state.controlFrames / seconds;
  };
  const hearNode = (): void => void (node.heardMs = clock.monotonicMs());
  const suspectNode = (): void => challengeNode(node, clock.monotonicMs());
  const hearPeer = (): void => void (inbound.heardMs = clock.monotonicMs());
  return {
    hearPeer,
    suspectNode,
    dialed,
    accepted,
    state,
    run,
    hearNode,
    silenceDialer: () => near.cork(),
  };
}

describe('a quiet TLS Link', () => {
  async function connectQuiet(clock = new VirtualTime(), isQuiet = (): boolean => true) {
    const link = await connect(undefined, { isQuiet, clock });
    await link.run(6);
    return link;
  }

  it('carries one ping and its answer every 15 seconds, for as long as it is quiet', async () => {
    let isQuiet = true;
    const { run, state } = await connectQuiet(undefined, () => isQuiet);
    for (isQuiet of [true, false, true]) {
      await run(35);
      assert.deepEqual([await run(45), state.isClosed], [isQuiet ? 2 / 15 : 2, false]);
    }
  });

  it('needs no ping while a request is answered every 14 seconds', async () => {
    const { run, dialed, accepted } = await connectQuiet();
    for (let i = 0; i < 8; i++) {
      send(dialed);
      await turn();
      send(accepted);
      assert.equal(await run(14), 0);
    }
  });

  it('pings half as often while the peer sends on other Links, and notices its loss as early', async () => {
    for (const phase of [0, 10, 20]) {
      const { run, state, hearPeer, silenceDialer } = await connectQuiet();
      await run(60 + phase, hearPeer);
      assert.deepEqual([await run(30, hearPeer), state.isClosed], [2 / 30, false]);
      silenceDialer();
      await run(19);
      assert.ok(state.isClosed);
    }
  });

  it('pings every 60 seconds for as long as it is a background Link', async () => {
    let isBackground = true;
    const options = { isQuiet: () => true, isBackground: () => isBackground };
    const { run, state, dialed } = await connect(undefined, { ...options, hasInboundLinks: false });
    for (isBackground of [true, false, true]) {
      // A subscription starts and ends with a record.
      send(dialed);
      await run(125);
      assert.deepEqual([await run(60), state.isClosed], [isBackground ? 2 / 60 : 2 / 15, false]);
    }
  });

  it('notices the loss of the peer as early in the background, if its node has inbound Links', async () => {
    for (const phase of [0, 20, 40]) {
      const options = { isQuiet: () => true, isBackground: () => true };
      const { run, state, hearPeer, silenceDialer } = await connect(undefined, options);
      await run(125 + phase, hearPeer);
      assert.deepEqual([await run(60, hearPeer), state.isClosed], [2 / 60, false]);
      silenceDialer();
      await run(19);
      assert.ok(state.isClosed);
    }
  });

  it('is checked only around its pings, or when it is woken', async () => {
    const clock = new VirtualTime();
    let checks = 0;
    const { run } = await connectQuiet(clock, () => ++checks > 0);
    await run(30);
    checks = 0;
    await run(15);
    assert.ok(checks <= 3, `${checks} checks`);
    checks = 0;
    await run(15, () => LinkTicker.get(clock).wakeAll());
    assert.equal(checks, 15);
  });

  it('answers a ping without waiting for a check', async () => {
    const { run, state } = await connectQuiet();
    do await run(STEP_MS / 1000);
    while (state.controlFrames === 0);
    assert.equal(state.controlFrames, 2);
  });

  it('closes at the accepting end 38 seconds after the last ping', async () => {
    for (const periods of [2, 3, 4]) {
      const { run, state, accepted, silenceDialer } = await connectQuiet();
      await run(15 * periods);
      for (let frames = 0; frames === 0;) frames = await run(1);
      silenceDialer();
      // Data keeps the dialing end from timing out first.
      await run(36, () => send(accepted));
      assert.ok(!state.isClosed);
      await run(2, () => send(accepted));
      assert.ok(state.isClosed);
    }
  });

  it('stays open while only one end sends data', async () => {
    const { run, state, dialed, accepted } = await connectQuiet();
    for (const end of [dialed, accepted]) await run(40, () => send(end));
    assert.ok(!state.isClosed);
  });

  it('closes three seconds after unanswered data, and the other Links of the thread are then checked', async () => {
    const clock = new VirtualTime();
    const [used, idle] = [await connectQuiet(clock), await connectQuiet(clock)];
    await used.run(5);
    for (const link of [used, idle]) link.silenceDialer();
    send(used.dialed);
    await used.run(3);
    assert.deepEqual([used.state.isClosed, idle.state.isClosed], [true, false]);
    await used.run(4);
    assert.ok(idle.state.isClosed);
  });

  it('closes after a challenge only if the dialing end is gone', async () => {
    const { run, state, silenceDialer, suspectNode } = await connectQuiet();
    suspectNode();
    await run(11);
    assert.ok(!state.isClosed);
    silenceDialer();
    suspectNode();
    await run(4);
    assert.ok(state.isClosed);
  });

  it('does not keep a vanished node linked for longer because it is a background Link', () => {
    const clock = new VirtualTime();
    const node: NodeActivity = { heardMs: -Infinity };
    const [quiet, background] = [2, 3];
    const closed: number[] = [];
    for (const value of [quiet, background]) {
      const keepalive: LinkKeepalive = new LinkKeepalive({
        clock,
        timers: clock,
        needsHeartbeats: undefined,
        canSleep: true,
        isConnecting: () => false,
        isReading: () => true,
        ping: () => keepalive.onSent(),
        onTimeout: () => {
          closed.push(value);
          keepalive.stop();
        },
      });
      keepalive.startHeartbeats();
      keepalive.shareActivity(node, { toleratesStalls: true });
      keepalive.onReceived(1);
      keepalive.onPing(value);
    }
    clock.advanceSync(43_000);
    assert.deepEqual(closed, [quiet, background]);
  });
});

describe('a TLS Link', () => {
  it('carries two control frames per second when it is idle and belongs to a gateway', async () => {
    const { run, state } = await connect();
    assert.deepEqual([await run(20), state.isClosed], [2, false]);
  });

  it('carries six while the nodes share a shard, and otherwise two', async () => {
    let isShared = true;
    const { run, dialed, state } = await connect(() => isShared);
    for (isShared of [true, false, true]) {
      // The change must be announced although data replaces the pings.
      await run(1, () => send(dialed));
      assert.deepEqual([await run(10), state.isClosed], [isShared ? 6 : 2, false]);
    }
  });

  it('carries none while both ends send data', async () => {
    const { run, dialed, accepted } = await connect(() => true);
    assert.equal(await run(3, () => [send(dialed), send(accepted)]), 0);
  });

  it('closes within three seconds if the dialing node is silent', async () => {
    const { run, state, silenceDialer } = await connect();
    await run(1);
    silenceDialer();
    await run(3);
    assert.ok(state.isClosed);
  });

  it('outlasts a stall of the dialing thread for 15 seconds if its node sends on other Links', async () => {
    const { run, state, silenceDialer, hearNode } = await connect();
    await run(1);
    silenceDialer();
    await run(15, hearNode);
    assert.ok(!state.isClosed);
    await run(1, hearNode);
    assert.ok(state.isClosed);
  });

  it('never shows a later frame through the view of a released payload', async () => {
    const { dialed, accepted, state } = await connect();
    send(accepted, 1);
    await turn();
    const [slab = assert.fail()] = state.received;
    const views: Uint8Array[] = [];
    forEachRecord(slab, (at) => views.push(holdPayload(slab, at)));
    assert.equal(views[0]?.[0], 1);
    dialed.recycle(slab);
    send(accepted, 2);
    await turn();
    assert.deepEqual([state.received.length, views[0]?.[0]], [2, undefined]);
  });
});
