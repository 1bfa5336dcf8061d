import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import { afterEach, describe, it } from 'mocha';
import { watchGateways } from './gateway-selector.ts';
import { Gateways } from './gateways.ts';

/** Gateways with given latencies on a virtual clock. A host's letter is its region, and a missing latency is an outage. */
function createNetwork(latencies: Record<string, number | undefined>, draining = '') {
  const list = Object.keys(latencies).map((url) => ({
    url,
    region: url.at(-2),
    draining: url === draining,
  }));
  const gateways = new Gateways(list[0]?.url ?? '');
  const pending = new Map<number, unknown>();
  const moves: string[] = [];
  const timers: { atMs: number; run: () => void }[] = [];
  let nowMs = 0;
  let onPing: (() => void) | undefined;
  const after = (ms: number, run: () => void): (() => void) => {
    timers.push({ atMs: nowMs + ms, run });
    timers.sort((a, b) => a.atMs - b.atMs);
    return () => undefined;
  };
  globalThis.fetch = async (url) => {
    const ms = latencies[(url as string).replace('/v1/gateways', '')];
    await new Promise<void>((done) => after(ms ?? 1500, done));
    if (ms === undefined) throw new Error('timed out');
    return Response.json(list);
  };
  const connect = (): void =>
    void watchGateways({
      host: { after, monotonicMs: () => nowMs },
      gateways,
      pending,
      onPing: (listener) => (onPing = listener),
      isOpen: () => true,
      reconnect: () => moves.push(gateways.url),
    });
  const advance = async (ms: number): Promise<readonly string[]> => {
    for (
      const untilMs = nowMs + ms;
      (timers[0]?.atMs ?? Infinity) <= untilMs;
      await setImmediate()
    ) {
      nowMs = timers[0]?.atMs ?? nowMs;
      timers.shift()?.run();
    }
    return moves;
  };
  connect();
  return { latencies, gateways, pending, connect, advance, ping: () => onPing?.() };
}

describe('gateway selection across regions', () => {
  const realFetch = globalThis.fetch;
  afterEach(() => void (globalThis.fetch = realFetch));

  it('moves to the nearest healthy gateway once no request is pending', async () => {
    const { pending, advance } = createNetwork(
      { a1: 160, b1: 80, c1: 5, c2: 10, d1: undefined },
      'c1',
    );
    pending.set(1, {});
    assert.deepEqual(await advance(10_000), []);
    pending.clear();
    assert.deepEqual(await advance(3000), ['c2']);
  });

  it('stays on a gateway that is nearly as fast', async () => {
    assert.deepEqual(await createNetwork({ a1: 30, b1: 10 }).advance(10_000), []);
  });

  it('does not keep moving to a gateway that rejects connections', async () => {
    const { gateways, connect, advance } = createNetwork({ a1: 90, b1: 10 });
    await advance(5000);
    gateways.failed();
    connect();
    assert.deepEqual(await advance(10_000), ['b1']);
  });

  it('leaves a silent region when a request stalls', async () => {
    const { latencies, pending, advance, ping } = createNetwork({ a1: 5, a2: 5, b1: 160, c1: 80 });
    await advance(5000);
    Object.assign(latencies, { a1: undefined, a2: undefined });
    pending.set(1, {});
    ping();
    assert.deepEqual(await advance(3500), ['c1']);
  });

  it('never moves from HTTPS to HTTP', async () => {
    const { advance } = createNetwork({ 'https://a1': 160, 'http://b1': 5, 'https://c1': 80 });
    assert.deepEqual(await advance(10_000), ['https://c1']);
  });

  it('forgets gateways that the server no longer lists', async () => {
    const { gateways, advance } = createNetwork({ a1: 5, b1: 80 });
    gateways.setUrls(['c1']);
    await advance(5000);
    gateways.failed();
    gateways.failed();
    assert.equal(gateways.url, 'a1');
  });
});
