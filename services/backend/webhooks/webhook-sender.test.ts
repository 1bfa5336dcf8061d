import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { classifyStatus } from '../../../platform/outbound/http-outcome.ts';
import type { AttemptResult } from './contract.ts';
import { MemoryLedger, createWebhook } from './testing/memory-ledger.ts';
import { WebhookSender } from './webhook-sender.ts';

const HOUR_MS = 3_600_000;
const WEBHOOK = createWebhook('whk_1');

/** A fake receiver and a manually advanced clock. */
class SenderFixture {
  nowMs = 1_000_000;
  readonly sent: string[] = [];
  readonly ledger = new MemoryLedger();
  /** The receiver's response to an event. */
  answer: (eventId: string) => number | Partial<AttemptResult> = () => 200;
  check = (body: string): string => body;
  readonly sender = new WebhookSender(
    {
      ledger: this.ledger,
      createContentCheck: () => ({ refresh: async (body) => this.check(body) }),
      post: {
        send: async (_, { eventId }) => {
          this.sent.push(eventId);
          const answer = this.answer(eventId);
          const status = typeof answer === 'number' ? answer : 503;
          return {
            ...{ isTaken: status === 200, isGone: status === 410, text: String(status) },
            ...{ outcome: classifyStatus(status), retryAfterMs: 0, triedMs: this.nowMs, tookMs: 1 },
            ...(typeof answer === 'number' ? {} : answer),
          };
        },
      },
      clock: { nowMs: () => this.nowMs, monotonicMs: () => this.nowMs },
      random: { unit: () => 0.5, bytes: (count) => new Uint8Array(count) },
      log: NOOP_LOGGER,
      onResult: () => undefined,
    },
    WEBHOOK,
  );

  /** The first character of each name is the event's key. */
  add(...names: readonly string[]): void {
    const events = names.map((eventId) => ({
      ...{ eventId, topic: '', type: '', key: eventId.charAt(0), timeMs: 0, data: {} },
    }));
    void this.ledger.add(WEBHOOK, events, this.nowMs);
  }

  /** Advances time one second at a time, running rounds at each step. */
  async pass(ms: number, stepMs = 1_000): Promise<void> {
    for (const untilMs = this.nowMs + ms; this.nowMs < untilMs; this.nowMs += stepMs)
      while ((await this.sender.sendDue(WEBHOOK)) > 0) if (this.ledger.pauseReason !== '') return;
  }
}

describe('sending to a webhook', () => {
  it('delivers events with the same key in order', async () => {
    const sending = new SenderFixture();
    sending.add('a1', 'b1', 'a2', 'a3', 'b2');
    await sending.pass(1_000);
    assert.deepEqual(
      sending.sent.filter((event) => event.startsWith('a')),
      ['a1', 'a2', 'a3'],
    );
    assert.equal(sending.ledger.over.size, 5);
  });

  it('retries a rejected event without blocking other events', async () => {
    const sending = new SenderFixture();
    let rejections = 2;
    sending.answer = (event) => (event === 'a1' && rejections-- > 0 ? 500 : 200);
    sending.add('a1', 'a2', 'b1');
    await sending.pass(4_000);
    assert.deepEqual(new Set(sending.ledger.over.keys()), new Set(['a2', 'b1']));
    await sending.pass(40_000);
    assert.equal(sending.ledger.over.get('a1')?.tries, 3);
  });

  it('gives up on an event that is still rejected after more than a day, and continues with the rest', async () => {
    const sending = new SenderFixture();
    sending.answer = (event) => (event === 'bad' ? 500 : 200);
    sending.add('bad');
    for (let hour = 0; hour < 30; hour++) {
      sending.add(`good ${hour}`);
      assert.equal(sending.ledger.over.has('bad'), hour >= 28, `after ${hour} hours`);
      await sending.pass(HOUR_MS, 60_000);
    }
    assert.equal(sending.ledger.over.get('bad')?.state, 'failed');
    assert.equal(sending.ledger.pauseReason, '');
  });

  it('sends few requests to an unavailable receiver, and delivers everything once it is back', async () => {
    const sending = new SenderFixture();
    sending.answer = () => 502;
    sending.add(...Array.from({ length: 1_000 }, (_, i) => `event ${i}`));
    await sending.pass(HOUR_MS);
    assert.ok(sending.sent.length < 60, `${sending.sent.length} requests in an hour`);
    assert.equal(sending.ledger.failingSinceMs, 1_000_000);
    sending.answer = () => 200;
    await sending.pass(6 * 60_000);
    assert.ok(sending.ledger.over.size > 990, `${sending.ledger.over.size} taken`);
    assert.equal(sending.ledger.failingSinceMs, undefined);
  });

  it('pauses and names a receiver that accepts nothing for a day, without losing events', async () => {
    const sending = new SenderFixture();
    sending.answer = () => ({ text: 'ECONNREFUSED' });
    sending.add('a1', 'b1');
    await sending.pass(23 * HOUR_MS, 10_000);
    assert.equal(sending.ledger.pauseReason, '');
    await sending.pass(6 * HOUR_MS, 10_000);
    assert.match(sending.ledger.pauseReason, /failed for a day.*ECONNREFUSED/);
    assert.equal(sending.ledger.waiting.size, 2);
  });

  it('sends a new event at once behind a page of retries that look like an outage', async () => {
    const sending = new SenderFixture();
    sending.answer = () => 400;
    sending.add(...Array.from({ length: 600 }, (_, i) => `bad ${i}`));
    await sending.pass(1_000);
    sending.answer = (event) => (event === 'good' ? 200 : 502);
    await sending.pass(20_000);
    sending.add('good');
    await sending.pass(1_000);
    assert.ok(sending.ledger.over.has('good'));
  });

  it('immediately pauses a receiver that returns 410', async () => {
    const sending = new SenderFixture();
    sending.answer = () => 410;
    sending.add('a1');
    await sending.pass(1_000);
    assert.match(sending.ledger.pauseReason, /410/);
    assert.equal(sending.ledger.waiting.size, 1);
  });

  it('sends nothing between a pause and the worker’s next round', async () => {
    const sending = new SenderFixture();
    sending.answer = () => 410;
    sending.add('a1');
    for (let round = 0; round < 10; round++) await sending.sender.sendDue(WEBHOOK);
    assert.equal(sending.sent.length, 1);
    // The operator has resumed the webhook before the worker saw the pause.
    sending.answer = () => 200;
    await sending.pass(60_000);
    assert.equal(sending.ledger.waiting.size, 0);
  });

  it('waits until the retry time that a receiver specifies', async () => {
    const sending = new SenderFixture();
    sending.answer = () => ({ text: '429', retryAfterMs: 600_000 });
    sending.add('a1');
    await sending.pass(599_000);
    assert.equal(sending.sent.length, 1);
    await sending.pass(10_000);
    assert.equal(sending.sent.length, 2);
  });
});

describe('conversations that take long to fail their content check', () => {
  function createBacklog(): SenderFixture {
    const fixture = new SenderFixture();
    fixture.check = (body) => {
      if (!body.includes('slow')) return body;
      fixture.nowMs += 1000;
      throw new Error('the store did not respond');
    };
    fixture.add(
      ...Array.from({ length: 1000 }, (_, i) => `${String.fromCharCode(0x4e00 + i)} slow`),
    );
    return fixture;
  }

  it('do not starve the others, and catch up in a few rounds', async () => {
    const fixture = createBacklog();
    fixture.add('a1');
    for (let round = 0; round < 20; round++) await fixture.sender.sendDue(WEBHOOK);
    assert.deepEqual(fixture.sent, ['a1']);
    fixture.check = (body) => body;
    fixture.nowMs += 5000;
    for (let round = 0; round < 15; round++) await fixture.sender.sendDue(WEBHOOK);
    assert.equal(fixture.sent.length, 1001);
  });

  it('do not extend a round', async () => {
    const fixture = createBacklog();
    const checked = await fixture.sender.sendDue(WEBHOOK, 2000);
    assert.ok(checked > 0 && checked <= 32, `checked ${checked} conversations`);
  });
});
