import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { DIRECT, HEARTBEAT_MS, LinkRouter, type Route } from './link-router.ts';

const PEER = 2;
const ROUND_TRIP_MS = 10;
const REDIAL_MS = 50;

type RouteState = 'up' | 'silent' | 'refused';

/** Node 1's router, with one Link to the peer that is redialed whenever it closes. */
function createFixture(others: readonly number[] = [PEER, 3], handshakeMs = ROUND_TRIP_MS) {
  const time = new VirtualTime();
  const states = new Map<number, RouteState>();
  const getState = (via: number): RouteState => states.get(via) ?? 'up';
  const probes: Route[] = [];
  /** The route of each Link on which the peer has answered. */
  const answered: number[] = [];
  const router = new LinkRouter({
    getOthers: () => others,
    probe: (route, timeoutMs, done) => {
      probes.push(route);
      const state = getState(route.via);
      time.after(state === 'silent' ? timeoutMs : handshakeMs, () => done(state === 'up'));
    },
    clock: time,
    timers: time,
    log: NOOP_LOGGER,
  });
  const dial = (): void =>
    void router.dial(PEER, (via, { onData, onClose }) => {
      let isAnswered = false;
      const poll = (): void => {
        if (getState(via) === 'refused') return close();
        timer = time.after(HEARTBEAT_MS, poll);
        if (getState(via) === 'silent') return;
        if (!isAnswered) answered.push(via);
        isAnswered = true;
        onData();
      };
      let timer = time.after(handshakeMs, poll);
      const close = (): void => {
        timer.cancel();
        time.soon(onClose);
        time.after(REDIAL_MS, dial);
      };
      return { close };
    });
  dial();
  time.advanceSync(1000);
  return { time, states, probes, answered, router };
}

describe('the link router', () => {
  it('does not probe a peer that answers', () => {
    const { time, probes, answered } = createFixture();
    time.advanceSync(60_000);
    assert.deepEqual([probes, answered], [[], [DIRECT]]);
  });

  it('probes a distant peer only after one of its Links has failed', () => {
    const time = new VirtualTime();
    let probes = 0;
    const router = new LinkRouter({
      getOthers: () => [PEER, 3],
      getDistantPeers: () => new Set([PEER]),
      probe: () => probes++,
      clock: time,
      timers: time,
      log: NOOP_LOGGER,
    });
    const { pings } = router.dial(PEER, (_, { onData }) => ({
      pings: time.every(1250, onData),
      close: () => undefined,
    }));
    time.advanceSync(60_000);
    assert.equal(probes, 0);
    pings.cancel();
    time.advanceSync(60_000);
    assert.equal(probes, 0);
    router.suspect(PEER);
    assert.equal(probes, 1);
  });

  it('does not check a distant peer that has answered, until the peer is no longer distant', () => {
    const time = new VirtualTime();
    let [probes, checks] = [0, 0];
    let distant = new Set([PEER]);
    distant.has = (node) => ++checks > 0 && node === PEER;
    const router = new LinkRouter({
      getOthers: () => [PEER, 3],
      getDistantPeers: () => distant,
      probe: () => probes++,
      clock: time,
      timers: time,
      log: NOOP_LOGGER,
    });
    router.dial(PEER, (_, { onData }) => {
      time.after(ROUND_TRIP_MS, onData);
      return { close: () => undefined };
    });
    time.advanceSync(1000);
    checks = 0;
    time.advanceSync(60_000);
    assert.equal(checks, 0);
    distant = new Set();
    // The peer has two seconds to start its heartbeats.
    time.advanceSync(1800);
    assert.equal(probes, 0);
    time.advanceSync(400);
    assert.equal(probes, 1);
  });

  it('does not probe a busy peer that needs two seconds for its first handshake', () => {
    const { time, probes, answered } = createFixture([PEER, 3], 2000);
    time.advanceSync(10_000);
    assert.deepEqual([probes, answered], [[], [DIRECT]]);
  });

  for (const state of ['silent', 'refused'] as const)
    it(`goes through another node within 1.3 s if the direct route is ${state}`, () => {
      const { time, states, answered, router } = createFixture();
      states.set(DIRECT, state);
      time.advanceSync(1300);
      assert.deepEqual(answered, [DIRECT, 3]);
      assert.deepEqual(router.relayed, [{ to: PEER, via: 3 }]);
    });

  it('goes through another node within 2 s if a busy machine needs 400 ms per handshake', () => {
    const { time, states, answered } = createFixture([PEER, 3], 400);
    states.set(DIRECT, 'silent');
    time.advanceSync(2000);
    assert.deepEqual(answered, [DIRECT, 3]);
  });

  it('returns to the direct route only after it has been stable', () => {
    const { time, states, answered, router } = createFixture();
    for (let flap = 0; flap < 5; flap++) {
      states.set(DIRECT, 'refused');
      time.advanceSync(2000);
      states.delete(DIRECT);
      time.advanceSync(3000);
    }
    assert.deepEqual(answered, [DIRECT, 3]);
    time.advanceSync(3000);
    assert.deepEqual([answered, router.relayed], [[DIRECT, 3, DIRECT], []]);
  });

  it('leaves a failed relay for another relay, or at once for the direct route', () => {
    const { time, states, answered } = createFixture([PEER, 3, 4]);
    states.set(DIRECT, 'silent').set(4, 'refused');
    time.advanceSync(1300);
    states.set(3, 'silent').delete(4);
    time.advanceSync(1300);
    states.set(4, 'silent').delete(DIRECT);
    time.advanceSync(1300);
    assert.deepEqual(answered, [DIRECT, 3, 4, DIRECT]);
  });

  it('keeps the direct route to a dead peer, and limits its probes', () => {
    const relays = [3, 4, 5, 6, 7, 8, 9];
    const { time, states, probes, answered, router } = createFixture([PEER, ...relays]);
    for (const via of [DIRECT, ...relays]) states.set(via, 'refused');
    time.advanceSync(10_000);
    assert.deepEqual([answered, router.relayed], [[DIRECT], []]);
    assert.ok(probes.length <= 30, `${probes.length} probes`);
    assert.deepEqual(new Set(probes.map(({ via }) => via)), new Set(relays));
    states.clear();
    time.advanceSync(3000);
    assert.deepEqual(answered, [DIRECT, DIRECT]);
  });

  it('searches less often for a peer that stays down, and at once again after it has answered', () => {
    const { time, states, probes, answered } = createFixture();
    states.set(DIRECT, 'refused').set(3, 'refused');
    time.advanceSync(60_000);
    assert.ok(probes.length <= 21, `${probes.length} probes`);
    states.clear();
    time.advanceSync(200);
    states.set(DIRECT, 'silent');
    time.advanceSync(1300);
    assert.deepEqual(answered, [DIRECT, DIRECT, 3]);
  });

  it('keeps the Link to an overloaded peer that answers during the search and stalls again', () => {
    const time = new VirtualTime();
    let [onData, closes] = [(): void => undefined, 0];
    const router = new LinkRouter({
      getOthers: () => [PEER, 3],
      probe: ({ via }, timeoutMs, done) =>
        void time.after(via === DIRECT ? timeoutMs : 300, () => {
          // The peer wakes up just long enough to answer the relay and send a heartbeat.
          if (via !== DIRECT) onData();
          done(via !== DIRECT);
        }),
      clock: time,
      timers: time,
      log: NOOP_LOGGER,
    });
    router.dial(PEER, (_via, events) => {
      ({ onData } = events);
      return {
        close: () => {
          closes++;
        },
      };
    });
    time.advanceSync(10_000);
    assert.equal(closes, 0);
  });

  it('keeps the Link to a peer that resumes after a pause, even if a relay sees it first', () => {
    const { time, states, probes, answered } = createFixture();
    states.set(DIRECT, 'silent');
    while (!probes.some(({ via }) => via === DIRECT)) time.advanceSync(1);
    states.clear();
    time.advanceSync(10_000);
    assert.deepEqual(answered, [DIRECT]);
  });
});
