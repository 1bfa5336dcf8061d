// @requires redis openssl
// @covers platform/redis
/** Two nodes that share rate limits through a real Redis and a real Redis Cluster. */
import assert from 'node:assert/strict';
import { createServer, type Server, type Socket } from 'node:net';
import { afterEach, describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { deliberatePause } from '../../core/testing/deliberate-pause.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { RateLimiter } from '../../api/admission/request-rate.ts';
import { SharedCountSync } from '../../api/admission/shared-count-sync.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../platform/system/real-time.ts';
import { RedisCounts } from '../../platform/redis/redis-counts.ts';
import { RedisUnderTest, startRedisCluster } from './redis-under-test.ts';

const QUOTA = 600;
/** Each node allows at most 5% over the quota, plus any requests that arrive while it is querying Redis. */
const GRANTED_MAX = QUOTA + 2 * (QUOTA / 20) + 40;

class Node {
  readonly warnings: string[] = [];
  readonly counts: RedisCounts;
  readonly rate: RateLimiter;
  isRequesting = false;

  constructor(url: string, hashKey: Uint8Array = new Uint8Array(32).fill(7)) {
    const log = { ...NOOP_LOGGER, warn: (message: string) => void this.warnings.push(message) };
    const urls = url.split(',');
    this.counts = new RedisCounts({ urls, hashKey, timers: REAL_TIMERS, log });
    const add = this.counts.add.bind(this.counts);
    this.counts.add = (counts, done) => {
      this.isRequesting = true;
      add(counts, (totals) => {
        this.isRequesting = false;
        done(totals);
      });
    };
    const sync = new SharedCountSync(this.counts, REAL_CLOCK);
    this.rate = new RateLimiter({ name: 'requests', perMinute: () => QUOTA, telling: sync });
  }

  async connected(): Promise<this> {
    await this.counts.start();
    await waitFor(() => this.counts.isUp);
    return this;
  }

  take(caller = 'usr_a'): boolean {
    return this.rate.take(caller, REAL_CLOCK.monotonicMs()).isGranted;
  }
}

/**
 * Sends requests to the nodes in turn, ten at a time. Unless Redis is unavailable, each batch waits for Redis to
 * respond, because the nodes count locally whenever Redis is starved of CPU.
 */
async function countGranted(
  nodes: readonly Node[],
  requests: number,
  caller?: string,
  { isAway: isUnavailable = false } = {},
): Promise<number> {
  let granted = 0;
  for (let i = 0; i < requests; i++) {
    if (nodes[i % nodes.length]?.take(caller) === true) granted++;
    if (i % 10 !== 0) continue;
    do await new Promise((done) => setTimeout(done, 1));
    while (!isUnavailable && nodes.some(({ isRequesting }) => isRequesting));
  }
  return granted;
}

describe('rate limits in Redis', () => {
  const ends: (() => unknown)[] = [];
  afterEach(async () => {
    for (const end of ends.splice(0).reverse()) await end();
  });

  async function redis(...more: readonly string[]): Promise<RedisUnderTest> {
    const server = new RedisUnderTest(...more);
    ends.push(() => server.remove());
    await server.start();
    return server;
  }

  async function nodes(count: number, url: string): Promise<readonly Node[]> {
    const all: Node[] = [];
    for (let i = 0; i < count; i++) {
      const node = new Node(url);
      ends.push(() => node.counts.stop());
      all.push(await node.connected());
    }
    return all;
  }

  it('two nodes together allow the limit and barely more', async () => {
    const server = await redis();
    const both = await nodes(2, `redis://${server.address}`);
    const granted = await countGranted(both, 3 * QUOTA);
    assert.ok(granted >= QUOTA && granted <= GRANTED_MAX, `${granted}`);
    assert.equal(await countGranted(both, 100, 'usr_b'), 100);
    const keys = server.runCli('KEYS', '*');
    assert.match(keys, /^(parley:rate:\{[0-9a-f]\}:[0-9a-f]{24}\n){2}$/);
    for (const key of keys.trim().split('\n')) {
      const rest = Number(server.runCli('PTTL', key));
      assert.ok(rest > 0 && rest <= 60_000, `${rest}`);
    }
  });

  it('a Redis Cluster distributes callers across its nodes, and a frozen node is detected', async () => {
    const servers = await startRedisCluster();
    ends.push(() => Promise.all(servers.map((server) => server.remove())));
    const both = await nodes(2, servers.map(({ address }) => `redis://${address}`).join(','));
    for (let i = 0; i < 20; i++) {
      const granted = await countGranted(both, 2 * QUOTA, `usr_${i}`);
      assert.ok(granted >= QUOTA && granted <= GRANTED_MAX, `${granted}`);
    }
    for (const server of servers) assert.ok(Number(server.runCli('DBSIZE')) > 0);
    servers[1]?.pause();
    await waitFor(() => {
      for (let i = 0; i < 50; i++) for (let n = 0; n < QUOTA / 20; n++) both[0]?.take(`usr_b${i}`);
      return both[0]?.counts.isUp === false;
    });
    servers[1]?.resume();
    await waitFor(() => both.every(({ counts }) => counts.isUp));
  });

  it('a Sentinel is queried for the Redis that it monitors', async () => {
    const server = await redis();
    const sentinel = await redis('--sentinel');
    sentinel.runCli('SENTINEL', 'MONITOR', 'chat', '127.0.0.1', String(server.port), '1');
    const [node] = await nodes(1, `redis://${sentinel.address}`);
    for (let i = 0; i < QUOTA; i++) node?.take();
    await waitFor(() => Number(server.runCli('DBSIZE')) === 1);
  });

  it('the URL’s user and password are used, and a wrong one is reported and retried', async () => {
    const server = await redis('--requirepass', 'p@ss/word');
    const wrong = new Node(`redis://:other@${server.address}`);
    ends.push(() => wrong.counts.stop());
    await wrong.counts.start();
    await waitFor(() => wrong.warnings.length > 0);
    assert.ok(!wrong.counts.isUp && wrong.take());
    await nodes(1, `redis://:p%40ss%2Fword@${server.address}`);
  });

  for (const [how, leave] of [
    ['killed', (server: RedisUnderTest) => server.kill()],
    ['stopped in its tracks', (server: RedisUnderTest) => server.pause()],
  ] as const)
    it(`while Redis is ${how}, each node enforces the limit locally, and shared limits resume afterwards`, async () => {
      const server = await redis();
      const both = await nodes(2, `redis://${server.address}`);
      await leave(server);
      // Requests do not block on Redis.
      const granted = await countGranted(both, 3 * QUOTA, 'usr_a', { isAway: true });
      assert.equal(granted, 2 * QUOTA);
      await waitFor(() => both.every(({ counts }) => !counts.isUp));
      assert.deepEqual(
        both.map(({ warnings }) => warnings.length),
        [1, 1],
      );
      await server.kill();
      await server.start();
      await waitFor(() => both.every(({ counts }) => counts.isUp));
      const again = await countGranted(both, 3 * QUOTA, 'usr_b');
      assert.ok(again >= QUOTA && again <= GRANTED_MAX, `${again}`);
    });

  it('a Redis that responds but rejects writes stays marked as unavailable and is reported once', async () => {
    const server = await redis('--maxmemory', '1');
    const node = new Node(`redis://${server.address}`);
    ends.push(() => node.counts.stop());
    await node.counts.start();
    let wasUp = false;
    // Send requests for at least 3.5 s.
    for (let i = 0; i < 700; i++) {
      node.take();
      wasUp ||= node.counts.isUp;
      await deliberatePause(5, 'paces the requests');
    }
    assert.deepEqual([wasUp, node.warnings.length], [false, 1]);
    server.runCli('CONFIG', 'SET', 'maxmemory', '0');
    await waitFor(() => node.counts.isUp);
  });

  it('a server that accepts the connection but never responds times out', async () => {
    const sockets: Socket[] = [];
    const mute: Server = createServer((socket) => void sockets.push(socket)).listen(0, '127.0.0.1');
    ends.push(() => {
      for (const socket of sockets) socket.destroy();
      mute.close();
    });
    await new Promise((done) => mute.once('listening', done));
    const address = mute.address();
    const port = typeof address === 'object' ? (address?.port ?? 0) : 0;
    const node = new Node(`redis://127.0.0.1:${port}`);
    ends.push(() => node.counts.stop());
    await node.counts.start();
    await waitFor(() => node.warnings.length === 1);
  });
});
