import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { newRawId } from '../../core/ids.ts';
import { Feed } from '../../api/store-client/feed.ts';
import { KnownUsers } from '../../api/runtime/known-users.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { Origins } from '../http/origins.ts';
import { RateLimiter } from '../../api/admission/request-rate.ts';
import { REAL_TIMERS } from '../../platform/system/real-time.ts';
import { Batch } from './wire.ts';
import { TimingWheel } from './timing-wheel.ts';

describe('batch', () => {
  it('sockets that get the same frames share one payload and one WebSocket frame', () => {
    const root = Batch.root('json');
    const [a, b, c] = [Buffer.from('{"a":1}'), Buffer.from('{"b":2}'), Buffer.from('{"c":3}')];
    const first = root.append(a).append(b);
    assert.equal(root.append(a).append(b), first);
    assert.equal(first.payload(), root.append(a).append(b).payload());
    assert.equal(first.payload().toString(), '[{"a":1},{"b":2}]');
    assert.equal(root.append(c).append(b).payload().toString(), '[{"c":3},{"b":2}]');
    assert.equal(root.append(a).payload(), a);
    assert.equal(first.size, 14);
  });
  it('concatenates protobuf frames', () => {
    const [a, b] = [Buffer.from([1, 7]), Buffer.from([2, 8, 9])];
    assert.deepEqual(
      Batch.root('proto').append(a).append(b).payload(),
      Buffer.from([1, 7, 2, 8, 9]),
    );
  });
  it('keeps many branches from one batch separate, even beyond the number it caches', () => {
    const root = Batch.root('proto');
    for (let i = 0; i < 20; i++) {
      const chunk = Buffer.from([i]);
      assert.deepEqual(root.append(chunk).payload(), chunk);
    }
  });
  it('writes the correct WebSocket frame header for every length class (RFC 6455 §5.2)', () => {
    for (const [length, head] of [
      [5, [0x82, 5]],
      [126, [0x82, 126, 0, 126]],
      [65_536, [0x82, 127, 0, 0, 0, 0, 0, 1, 0, 0]],
    ] as const) {
      const framed = Batch.root('proto').append(Buffer.alloc(length)).framed();
      assert.deepEqual([...framed.subarray(0, head.length)], head);
      assert.equal(framed.length, head.length + length);
    }
    assert.equal(Batch.root('json').append(Buffer.from('{}')).framed()[0], 0x81);
  });
});

describe('wheel', () => {
  it('fires each entry once, within one slot of its due time', () => {
    const wheel = new TimingWheel<{ wheelSlot: number; name: string }>(0);
    const woken: string[] = [];
    const item = (name: string): { wheelSlot: number; name: string } => ({ wheelSlot: 0, name });
    const [soon, late, far, never] = [item('soon'), item('late'), item('far'), item('never')];
    wheel.schedule(soon, 250);
    wheel.schedule(late, 5000);
    wheel.schedule(late, 900);
    wheel.schedule(far, 300_000);
    wheel.schedule(never, 400);
    wheel.cancel(never);
    const advance = (nowMs: number): string[] => {
      woken.length = 0;
      wheel.advance(nowMs, ({ name }) => woken.push(name));
      return [...woken];
    };
    assert.deepEqual(advance(299), []);
    assert.deepEqual(advance(300), ['soon']);
    assert.deepEqual(advance(900), ['late']);
    assert.deepEqual(advance(30_000), ['far'], 'what is beyond the wheel is looked at early');
    wheel.schedule(far, 300_000);
    assert.deepEqual(advance(10_000_000), ['far'], 'a stall passes every slot once');
  });
  it('lets an entry reschedule itself when it fires', () => {
    const wheel = new TimingWheel<{ wheelSlot: number }>(0);
    const item = { wheelSlot: 0 };
    let count = 0;
    wheel.schedule(item, 100);
    for (let nowMs = 0; nowMs <= 1000; nowMs += 100)
      wheel.advance(nowMs, (one) => {
        count++;
        wheel.schedule(one, nowMs + 100);
      });
    assert.ok(count >= 9 && count <= 10, String(count));
  });
});

describe('known users', () => {
  const [ann, bob, eve] = [newRawId(1), newRawId(2), newRawId(3)];
  it('are fetched once in a batch, and nonexistent users are fetched again', async () => {
    const queries: number[] = [];
    const users = new KnownUsers(
      {
        findUnknownUsers: (wanted) => {
          queries.push(wanted.length);
          return Promise.resolve(wanted.filter((user) => user === eve));
        },
      },
      REAL_TIMERS,
    );
    const findUnknown = (wanted: Uint8Array[]): Promise<readonly Uint8Array[] | ParleyError> =>
      new Promise((resolve) => users.unknown(wanted, resolve));
    const answers = await Promise.all([
      findUnknown([ann, bob]),
      findUnknown([bob, eve]),
      findUnknown([ann]),
    ]);
    assert.deepEqual(answers, [[], [eve], []]);
    assert.deepEqual(queries, [3]);
    assert.deepEqual(await findUnknown([ann, bob]), []);
    assert.deepEqual(await findUnknown([eve]), [eve]);
    assert.deepEqual(queries, [3, 1]);
  });
  it('report an outage to all waiting callers, and the next lookup is retried', async () => {
    let isDown = true;
    const users = new KnownUsers(
      {
        findUnknownUsers: () =>
          isDown
            ? Promise.reject(new ParleyError('BACKEND_UNAVAILABLE', 'away'))
            : Promise.resolve([]),
      },
      REAL_TIMERS,
    );
    const findUnknown = (): Promise<readonly Uint8Array[] | ParleyError> =>
      new Promise((resolve) => users.unknown([ann], resolve));
    const refused = await Promise.all([findUnknown(), findUnknown()]);
    for (const outcome of refused)
      assert.ok(outcome instanceof ParleyError && outcome.reason === 'BACKEND_UNAVAILABLE');
    isDown = false;
    assert.deepEqual(await findUnknown(), []);
  });
});

describe('origins', () => {
  it('may connect if same-origin, listed or absent, but not from other ports of the host', () => {
    const origins = new Origins({
      allowed: ['https://App.example'],
      httpPort: () => 8080,
      log: NOOP_LOGGER,
    });
    for (const [origin, host, may] of [
      ['', 'h:1', true],
      ['http://h:1', 'h:1', true],
      ['https://h', 'h', true],
      ['http://h:8080', 'h:9001', true],
      ['http://h:3000', 'h:9001', false],
      ['http://evil', 'h:1', false],
      ['https://app.example', 'h:1', true],
      ['null', 'h:1', false],
      ['http://h:1', '', false],
      ['http://[::1]:8080', '[::1]:9001', true],
    ] as const)
      assert.equal(origins.canConnect(origin, host), may, `${origin} at ${host}`);
  });

  it('may use the fast port when the server is on port 80 or 443 and the origin has no port', () => {
    const at = (port: number): Origins =>
      new Origins({ allowed: [], httpPort: () => port, log: NOOP_LOGGER });
    assert.ok(at(80).canConnect('http://chat.example', 'chat.example:9001'));
    assert.ok(at(443).canConnect('https://chat.example', 'chat.example:9001'));
    assert.ok(!at(80).canConnect('https://chat.example', 'chat.example:9001'));
    assert.ok(!at(8080).canConnect('http://chat.example', 'chat.example:9001'));
  });
});

describe('request rate', () => {
  it('grants one window’s quota and then the next window’s (case 57)', () => {
    const rate = new RateLimiter({ name: '', perMinute: () => 600 });
    for (let i = 0; i < 600; i++) assert.ok(rate.take('u', 0).isGranted);
    const refused = rate.take('u', 30_000);
    assert.deepEqual([refused.isGranted, refused.resetMs], [false, 30_000]);
    assert.ok(rate.take('v', 30_000).isGranted);
    assert.ok(rate.take('u', 60_000).isGranted);
  });
  it('resets only the counts with the oldest windows when there are many other callers', () => {
    const rate = new RateLimiter({ name: '', perMinute: () => 1 });
    const crowd = (name: string, count: number): void => {
      for (let i = 0; i < count; i++) rate.take(`${name}${i}`, 1);
    };
    crowd('first', 50_000);
    rate.take('u', 1);
    // This exceeds the combined capacity of both generations.
    crowd('second', 50_000);
    assert.ok(!rate.take('u', 2).isGranted);
    assert.ok(rate.take('first0', 2).isGranted);
    assert.ok(!rate.take('second49999', 2).isGranted);
  });
  it('ignores an expired window, whether or not it was evicted', () => {
    const rate = new RateLimiter({ name: '', perMinute: () => 1 });
    for (const nowMs of [0, 59_999, 60_000, 119_999, 120_000, 300_000]) {
      rate.take('other', nowMs);
      assert.equal(rate.take('u', nowMs).isGranted, nowMs % 60_000 === 0, `${nowMs}`);
    }
  });
});

describe('feed', () => {
  it('has increasing positions, and evicts the oldest first and treats them as unseen', () => {
    const feed = new Feed(2);
    feed.advance(1, 7);
    feed.advance(1, 5);
    feed.advance(9, 1);
    assert.deepEqual(feed.positions, [0, 7]);
    const [c, d] = [newRawId(1), newRawId(2)];
    feed.recordPush(c, 10, true);
    feed.recordPush(c, 9, false);
    assert.deepEqual([feed.lastSeenMs(c), feed.isLargeGroup(c), feed.lastSeenMs(d)], [9, true, 0]);
    feed.recordPush(d, 30, true);
    const other = new Uint8Array(16);
    for (let i = 1; i <= 1_000_000; i++) {
      new DataView(other.buffer).setUint32(12, i, true);
      feed.recordPush(other, 20, false);
    }
    assert.deepEqual([feed.lastSeenMs(c), feed.isLargeGroup(c)], [0, false]);
    assert.deepEqual([feed.lastSeenMs(d), feed.isLargeGroup(d)], [30, true]);
  });
});
