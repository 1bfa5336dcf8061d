import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { Timers } from '../../../core/clock.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { MemoryLedger, createWebhook, skipContentCheck } from './testing/memory-ledger.ts';
import { WebhookClient } from './webhook-client.ts';
import { SLOTS, WebhookWorker } from './webhook-worker.ts';

/** Timers fire immediately, so time passes as fast as the test can poll. */
const TIMERS: Timers = {
  after: (_, fire) => {
    const immediate = setImmediate(fire);
    return { cancel: () => clearImmediate(immediate) };
  },
  every: () => ({ cancel: () => undefined }),
  soon: (fire) => void setImmediate(fire),
};

const nextTurn = (): Promise<void> => new Promise((done) => setImmediate(done));

describe('a worker’s webhooks', () => {
  function createWorker(
    ledger: MemoryLedger,
    requests: Request[],
    forgotten: string[] = [],
  ): WebhookWorker {
    const clock = { nowMs: () => 1_000, monotonicMs: () => 1_000 };
    const read = new Set<string>();
    return new WebhookWorker({
      whenConfigured: () => ({ cancel: () => undefined }),
      ledger,
      createContentCheck: skipContentCheck,
      fanout: { isNeeded: async () => false, runRound: nextTurn, stop: nextTurn },
      positions: {
        prepare: async () => undefined,
        acquire: async () => Array.from({ length: SLOTS }, (_, slot) => slot),
        release: async () => undefined,
      },
      topics: {
        recordLoss: async () => undefined,
        read: async (topic, group) => {
          await nextTurn();
          const events = [1, 2, 3].map((number) => ({
            ...{ eventId: `${group} ${number}`, topic, type: 'message_sent', key: 'cnv_1' },
            ...{ timeMs: 1, data: {} },
          }));
          return { events: read.has(group) ? [] : events, position: 'behind them' };
        },
        commit: async (_, group) => void read.add(group),
        deleteGroup: async (_, group) => void forgotten.push(group),
      },
      post: new WebhookClient({
        clock,
        outside: {
          fetch: (request) =>
            new Promise((done) => {
              const { url, bytesMax, deadlineMs } = request;
              const id = request.headers?.['webhook-id'] ?? '';
              requests.push({ id, bytesMax, deadlineMs, redirectsMax: request.redirectsMax ?? 0 });
              const answer = { url, status: 204, headers: {}, body: Buffer.alloc(0), isCut: false };
              if (!id.startsWith('webhook-whk_slow')) done(answer);
            }),
        },
      }),
      ...{ clock, timers: TIMERS, random: { unit: () => 0.5, bytes: () => new Uint8Array(0) } },
      log: NOOP_LOGGER,
    });
  }

  interface Request {
    readonly id: string;
    readonly bytesMax: number;
    readonly deadlineMs: number;
    readonly redirectsMax: number;
  }

  it('an unresponsive receiver does not block other receivers', async () => {
    const ledger = new MemoryLedger();
    ledger.all = [createWebhook('whk_slow'), createWebhook('whk_quick')];
    const requests: Request[] = [];
    const worker = createWorker(ledger, requests);
    worker.start();
    await waitFor(() => ledger.over.size >= 3);
    void worker.stop();
    const ids = requests.map(({ id }) => id);
    assert.deepEqual(
      ids.filter((id) => id.includes('quick')),
      [1, 2, 3].map((number) => `webhook-whk_quick ${number}`),
    );
    assert.equal(ids.length, 4, 'one request to the other');
    const { id: _, ...limits } = requests[0] ?? assert.fail();
    assert.deepEqual(limits, { bytesMax: 65_536, deadlineMs: 10_000, redirectsMax: 0 });
  });

  it('a removed webhook is forgotten, along with its position in the topics', async () => {
    const ledger = new MemoryLedger();
    ledger.all = [createWebhook('whk_one')];
    const forgotten: string[] = [];
    const requests: Request[] = [];
    const worker = createWorker(ledger, requests, forgotten);
    worker.start();
    await waitFor(() => requests.length >= 3);
    ledger.all = [{ ...createWebhook('whk_one'), isRemoved: true }];
    await waitFor(() => ledger.all.length === 0);
    await worker.stop();
    assert.deepEqual(forgotten, ['webhook-whk_one']);
    assert.equal(ledger.all.length, 0);
  });

  it('a webhook that cannot be deleted does not keep the others', async () => {
    const ledger = new MemoryLedger();
    ledger.all = ['whk_bad', 'whk_one'].map((id) => ({ ...createWebhook(id), isRemoved: true }));
    const remove = ledger.remove.bind(ledger);
    ledger.remove = (id) => (id === 'whk_bad' ? Promise.reject(new Error('damaged')) : remove(id));
    const worker = createWorker(ledger, []);
    worker.start();
    await worker.stop();
    assert.deepEqual(
      ledger.all.map(({ id }) => id),
      ['whk_bad'],
    );
  });
});
