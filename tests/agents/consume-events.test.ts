// @group simulated-topic
/** These tests replace the global timers, so they cannot share a process with other files. */
import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { type ConsumeOptions, createParley, ParleyError, type ParleyEvent } from '@parley/server';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { seededRandom } from '../../core/testing/seeded-random.ts';
import { deriveSeeds } from '../../core/testing/test-seed.ts';
import { SimulatedTopic } from './simulated-topic.ts';

type Handler = (event: ParleyEvent) => unknown;

describe('consuming events in Node', () => {
  let topic: SimulatedTopic;
  let failures: string[];
  const onFailure = ({ eventId }: ParleyEvent) => void failures.push(eventId);
  const connect = (token = 'token') => createParley({ url: 'http://chat.invalid', token });

  /** `log` has the event of each attempt. */
  function start(options: Partial<ConsumeOptions>, handle: Handler, token?: string) {
    const stop = new AbortController();
    const state = { log: [] as string[], outcome: 'running' as unknown, stop: () => stop.abort() };
    connect(token)
      .consumeEvents({ topic: 't', group: 'g', signal: stop.signal, ...options }, (event) => {
        state.log.push(event.eventId);
        return handle(event);
      })
      .then(
        () => (state.outcome = 'stopped'),
        (error: unknown) => (state.outcome = error),
      );
    return state;
  }
  const delay = (slow: string, ms: number) => (event: ParleyEvent) =>
    topic.wait(event.eventId === slow ? ms : 1);
  const slowMode = (retryAfterMs: number) => new ParleyError('SLOW_MODE', '', { retryAfterMs });
  const fail = (failing: string, error: Error) => (event: ParleyEvent) => {
    if (event.eventId === failing) throw error;
  };

  beforeEach(() => {
    topic = new SimulatedTopic();
    failures = [];
  });
  afterEach(() => mock.reset());

  it('stays serial by default, and stops at the first error', async () => {
    topic.publish('a1', 'b1', 'a2', 'b2', 'c1', 'c2');
    const error = new Error('failed');
    const consumer = start({}, (event) =>
      delay('a1', 1000)(event).then(() => fail('c1', error)(event)),
    );
    await topic.time.advance(500);
    assert.deepEqual([consumer.log, topic.delivered], [['a1'], 3]);
    await topic.time.advance(1000);
    assert.deepEqual(consumer.log, ['a1', 'b1', 'a2', 'b2', 'c1']);
    assert.deepEqual([consumer.outcome, topic.committed], [error, 3]);
  });

  it('passes a slow conversation up to its limit, and commits nothing past it', async () => {
    topic.publish('a1', 'a2', 'b1', 'b2', 'c1', 'c2', 'c3', 'c4', 'c5');
    const consumer = start({ concurrency: 2, maxUncommitted: 6 }, delay('a1', 1000));
    await topic.time.advance(500);
    assert.deepEqual(consumer.log.toSorted(), ['a1', 'b1', 'b2', 'c1', 'c2']);
    assert.deepEqual([topic.committed, topic.delivered], [0, 6]);
    await topic.time.advance(1000);
    assert.deepEqual([consumer.log.length, topic.committed], [9, 9]);
  });

  it('retries an event within its conversation, and then reports it and continues', async () => {
    topic.publish('a1', 'a2', 'b1');
    const error = new ParleyError('RATE_LIMITED', '', { retryAfterMs: 60_000 });
    const consumer = start({ maxAttempts: 3, onFailure }, fail('a1', error));
    await topic.time.advance(60_000);
    assert.deepEqual([consumer.log, topic.committed], [['a1', 'b1'], 0]);
    await topic.time.advance(65_000);
    assert.deepEqual(consumer.log, ['a1', 'b1', 'a1', 'a1', 'a2']);
    assert.deepEqual([failures, topic.committed, consumer.outcome], [['a1'], 3, 'running']);
  });

  it('does not retry a permanent rejection, and stops if the callback throws', async () => {
    topic.publish('a1', 'a2');
    const error = new Error('no dead-letter store');
    const options = { onFailure: () => Promise.reject(error) };
    const consumer = start(options, fail('a1', new ParleyError('NOT_A_MEMBER', '')));
    await topic.time.advance(1);
    assert.deepEqual([consumer.log, consumer.outcome, topic.committed], [['a1'], error, 0]);
  });

  it('finishes only the running handlers when it stops', async () => {
    topic.publish('c1', 'c2', 'c3', 'a1', 'a2', 'b1');
    const consumer = start({ concurrency: 3, onFailure }, (event) =>
      delay('a1', 1000)(event).then(() => fail('b1', slowMode(600_000))(event)),
    );
    await topic.time.advance(500);
    consumer.stop();
    await topic.time.advance(400);
    assert.equal(consumer.outcome, 'running');
    await topic.time.advance(1000);
    assert.deepEqual(consumer.log.toSorted(), ['a1', 'b1', 'c1', 'c2', 'c3']);
    assert.deepEqual([consumer.outcome, failures, topic.committed], ['stopped', [], 3]);
  });

  it('finishes its page when it stops, if it is serial', async () => {
    topic.publish('a1', 'a2', 'b1', 'b2');
    const consumer = start({}, delay('a1', 1000));
    await topic.time.advance(500);
    consumer.stop();
    await topic.time.advance(1000);
    assert.deepEqual(
      [consumer.log, consumer.outcome, topic.committed],
      [['a1', 'a2', 'b1'], 'stopped', 3],
    );
  });

  it('reports an event at once if the server requests a delay of a day', async () => {
    topic.publish('a1', 'a2');
    start({ onFailure }, fail('a1', slowMode(86_400_000)));
    await topic.time.advance(1);
    assert.deepEqual([failures, topic.committed], [['a1'], 2]);
  });

  it('limits the total delay of a conversation with many rejected events', async () => {
    topic.publish(...Array.from({ length: 20 }, (_, i) => `a${i}`));
    const consumer = start({ onFailure }, () => Promise.reject(slowMode(600_000)));
    await topic.time.advance(590_000);
    assert.deepEqual(failures, []);
    await topic.time.advance(20_000);
    assert.deepEqual([failures.length, topic.committed], [20, 20]);
    topic.publish('a20');
    await topic.time.advance(610_000);
    assert.deepEqual(consumer.log.slice(-2), ['a20', 'a20'], 'a later event has its own limit');
  });

  it('reports a waiting event that blocks reading, and no other', async () => {
    topic.publish('a1', 'c1', 'c2', 'b1', 'c3', 'c4', 'c5');
    const consumer = start({ concurrency: 2, maxUncommitted: 6, onFailure }, ({ key }) =>
      key === 'c' ? undefined : Promise.reject(slowMode(600_000)),
    );
    await topic.time.advance(1);
    assert.deepEqual([failures, consumer.log.at(-1)], [['a1'], 'c5']);
  });

  it('keeps the default attempts of an event that blocks reading', async () => {
    topic.publish('a1');
    const consumer = start({ maxUncommitted: 1, onFailure }, fail('a1', new Error('failed')));
    await topic.time.advance(16_000);
    assert.deepEqual([consumer.log.length, failures], [5, ['a1']]);
  });

  it('sends a waiting answer soon after slow mode is turned off', async () => {
    topic.publish('a1');
    topic.getSlowModeMs = () => (topic.time.monotonicMs() < 150_000 ? 600_000 : 0);
    const consumer = start({ maxAttempts: 2, onFailure }, ({ key, eventId }) =>
      connect().streamMessage({ conversation: key, idempotencyKey: eventId }, ['x']),
    );
    await topic.time.advance(200_000);
    assert.deepEqual([consumer.log, topic.answers.size, topic.committed], [['a1'], 1, 1]);
  });

  for (const [state, concurrency] of [
    ['reads', 9],
    ['is paused', 1],
  ] as const)
    it(`drops its waiting events after a seek while it ${state}`, async () => {
      topic.publish('b1', 'a1', 'a2');
      const consumer = start({ concurrency, onFailure }, (event) =>
        delay('a1', 10_000)(event).then(() => fail('b1', slowMode(15_000))(event)),
      );
      await topic.time.advance(500);
      topic.seekToLatest();
      await topic.time.advance(11_000);
      topic.publish('a3');
      await topic.time.advance(20_000);
      assert.deepEqual([consumer.log, failures, topic.committed], [['b1', 'a1', 'a3'], [], 4]);
    });

  it('drops the waiting events of a lost shard, and holds it for a limited time', async () => {
    topic.publish('a1', 'a2');
    const consumer = start({ member: 'm', concurrency: 2 }, delay('a1', 50_000));
    await topic.time.advance(500);
    topic.shards = [];
    await topic.time.advance(25_000);
    assert.deepEqual(topic.busyShards, [0]);
    await topic.time.advance(15_000);
    assert.deepEqual(topic.busyShards, []);
    await topic.time.advance(15_000);
    assert.deepEqual([consumer.log, topic.committed], [['a1'], 0]);
  });

  it('starts no queued event while it cannot confirm its share', async () => {
    topic.publish('a1', 'a2');
    const consumer = start({ member: 'm', concurrency: 2 }, delay('a1', 10_000));
    await topic.time.advance(500);
    topic.killed.add('token');
    await topic.time.advance(20_000);
    assert.deepEqual(consumer.log, ['a1']);
  });

  it('retries the send of each part of an answer, and not the model call', async () => {
    topic.publish('a1', 'b1');
    topic.getSlowModeMs = (key) =>
      key === 'b' ? 600_000 : 300_000 * (topic.answers.size + 1) - topic.time.monotonicMs();
    const consumer = start({ maxAttempts: 3, onFailure }, ({ key, eventId }) =>
      connect().streamMessage({ conversation: key, idempotencyKey: eventId }, ['x'.repeat(9000)]),
    );
    await topic.time.advance(610_000);
    assert.deepEqual([consumer.log, failures, topic.committed], [['a1', 'b1'], ['b1'], 2]);
    assert.equal([...topic.answers.values()].join(''), 'x'.repeat(9000));
  });

  it('keeps its share during a retry delay, but not while a stalled handler blocks it', async () => {
    topic.publish('a1');
    let attempts = 0;
    const error = slowMode(20_000);
    start({ member: 'm', progressTimeoutMs: 5000, maxUncommitted: 1, onFailure }, () =>
      attempts++ === 0 ? Promise.reject(error) : new Promise(() => undefined),
    );
    await topic.time.advance(60_000);
    assert.equal(topic.renewals, 25);
  });

  it('finishes the events that it has read beside a stalled handler, as the only member', async () => {
    topic.publish('a1', 'b1', 'b2', 'b3', 'b4', 'b5');
    const options = { member: 'm', concurrency: 2, progressTimeoutMs: 20_000, maxUncommitted: 6 };
    const consumer = start(options, ({ key }) =>
      key === 'a' ? new Promise(() => undefined) : topic.wait(10_000),
    );
    await topic.time.advance(60_000);
    assert.deepEqual(consumer.log, ['a1', 'b1', 'b2', 'b3', 'b4', 'b5']);
  });

  it('previews the first text without waiting for the interval, and paces later updates by their round trips', async () => {
    topic.previewIntervalMs = 200;
    topic.previewRoundTripMs = 100;
    void connect().streamMessage({ conversation: 'a', idempotencyKey: 'z' }, async function* () {
      for (;;) yield await topic.wait(10).then(() => 'x');
    });
    await topic.time.advance(2000);
    assert.deepEqual(
      topic.previewTimesMs.map((ms) => ms - (topic.previewTimesMs[0] ?? 0)),
      [0, 125, 1025, 1925],
    );
  });

  it('rejects an invalid limit', async () => {
    const consumers = [{ concurrency: 0 }, { maxAttempts: 1.5 }, { maxUncommitted: NaN }].map(
      (options) => start(options, () => undefined),
    );
    await topic.time.settle();
    for (const { outcome } of consumers) assert.match(String(outcome), /BAD_OPTION: .* at least 1/);
  });

  for (const seed of deriveSeeds(5))
    it(`answers each question once and in order with slow, failing and killed handlers (seed ${seed})`, async () => {
      const random = seededRandom(seed);
      mock.method(Math, 'random', () => random.unit());
      const pick = (count: number) => Math.floor(random.unit() * count);
      const questions = Array.from({ length: 60 }, (_, i) => `${'abcdefgh'[pick(8)]}${100 + i}`);
      const poisoned = questions.filter(() => pick(15) === 0);
      const limits = { concurrency: 4, maxAttempts: 20 };
      const done = new Set<string>();
      const violations: string[] = [];
      const check = (isValid: boolean, text: string) => {
        if (!isValid) violations.push(text);
      };
      topic.getSlowModeMs = () => (pick(8) === 0 ? 40_000 : 0);
      topic.onCommit = () => {
        for (const eventId of questions.slice(0, topic.committed))
          check(done.has(eventId), `${eventId} was committed early`);
      };

      function startProcess(token: string) {
        const isAlive = () => !topic.killed.has(token);
        const generated = new Set<string>();
        const open = new Set<string>();
        let working = 0;
        const handle = async ({ eventId, key }: ParleyEvent) => {
          if (!isAlive()) await new Promise(() => undefined);
          for (const earlier of questions.slice(0, questions.indexOf(eventId)))
            check(!earlier.startsWith(key) || done.has(earlier), `${eventId} passed ${earlier}`);
          check(!open.has(key), `${eventId} overlapped`);
          check(++working <= limits.concurrency, 'too many handlers');
          open.add(key);
          await topic.wait(pick(10) === 0 ? 30_000 : pick(500));
          working--;
          try {
            if (poisoned.includes(eventId)) throw new ParleyError('NOT_A_MEMBER', '');
            if (pick(5) === 0) throw new Error('a dependency failed');
            await connect(token).streamMessage(
              { conversation: key, idempotencyKey: eventId },
              () => {
                check(!generated.has(eventId), `${eventId} called the model again`);
                generated.add(eventId);
                return [`Answer ${eventId}`];
              },
            );
            if (isAlive()) done.add(eventId);
          } finally {
            open.delete(key);
          }
        };
        const record = ({ eventId }: ParleyEvent) => {
          if (isAlive()) done.add(eventId);
        };
        return start({ ...limits, onFailure: record }, handle, token);
      }

      let consumer = startProcess('0');
      for (const [i, eventId] of questions.entries()) {
        topic.publish(eventId);
        await topic.time.advance(pick(2000));
        if (i % 20 !== 10) continue;
        topic.killed.add(String(topic.killed.size));
        // A killed consumer must start no handler, because a send waits for the latest one with its event's ID.
        consumer.stop();
        consumer = startProcess(String(topic.killed.size));
      }
      for (let i = 0; i < 200 && topic.committed < questions.length; i++)
        await topic.time.advance(10_000);
      assert.deepEqual([violations, topic.committed], [[], questions.length]);
      const byKey = (a: string, b: string) => a.charCodeAt(0) - b.charCodeAt(0);
      assert.deepEqual(
        [...topic.answers.keys()].toSorted(byKey),
        questions.filter((eventId) => !poisoned.includes(eventId)).toSorted(byKey),
      );
    });
});
