/**
 * Runs one worker's webhooks. Workers divide webhooks among themselves using leases. If a worker dies, another takes
 * over its webhooks within 10 s. A stalled worker may send an event a second time, with the same id.
 */
import { untilRoundMs, type Clock, type Random, type Timers } from '../../core/clock.ts';
import type { Logger, Metered, MetricSample } from '../../core/observe.ts';
import { counter, gauge } from '../../core/observe.ts';
import { RENEW_MS, type Positions } from '../consumers/contract.ts';
import { Turns } from '../consumers/turns.ts';
import type { Topics } from '../events/topics.ts';
import type { KeyedWebhook, WebhookLedger } from './contract.ts';
import type { WebhookPost } from './webhook-post.ts';
import { groupOf, WebhookRun } from './webhook-run.ts';
import { WebhookSender } from './webhook-sender.ts';

interface WorkerParts {
  readonly ledger: WebhookLedger & {
    prepare(): Promise<void>;
    webhooks(): Promise<readonly KeyedWebhook[]>;
    remove(webhookId: string): Promise<void>;
    prune(nowMs: number): Promise<void>;
  };
  /** Slot leases, which work in the same way as a consumer's shard leases. */
  readonly positions: Pick<Positions, 'prepare' | 'hold' | 'release'>;
  readonly topics: Pick<Topics, 'read' | 'commit' | 'forget'>;
  readonly post: WebhookPost;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly log: Logger;
}

/** The number of slots that workers divide among themselves. Each webhook maps to a slot by its id. Never change this value. */
export const SLOTS = 16;
const PRUNE_MS = 3_600_000;

export class WebhookWorker implements Metered {
  readonly #parts: WorkerParts;
  readonly #turns: Turns;
  readonly #runs = new Map<string, WebhookRun>();
  readonly #ending = new Map<string, Promise<void>>();
  readonly #answers = { taken: 0, failed: 0 };
  #paused = 0;
  #pruneMs = -Infinity;
  #isPrepared = false;
  #holds = false;

  constructor(parts: WorkerParts) {
    const { timers, log } = parts;
    this.#parts = parts;
    this.#turns = new Turns({ name: 'sending webhook events', max: 1, timers, log });
  }

  start(): void {
    this.#turns.repeat(async () => {
      await this.#round();
      return untilRoundMs(this.#parts.clock, RENEW_MS);
    });
  }

  async stop(): Promise<void> {
    await this.#turns.stop();
    this.#keep([]);
    await Promise.all(this.#ending.values());
    if (this.#holds) await this.#parts.positions.release().catch(() => undefined);
  }

  metrics(): readonly MetricSample[] {
    const answers = (['taken', 'failed'] as const).map((is) => ({
      ...counter('parley_webhook_answers_total', 'Webhook requests, by outcome', this.#answers[is]),
      labels: { is },
    }));
    const help = 'Webhooks on this worker that are paused until an operator resumes them';
    return [...answers, gauge('parley_webhooks_paused', help, this.#paused)];
  }

  async #round(): Promise<void> {
    const { ledger, positions, clock } = this.#parts;
    if (!this.#isPrepared) {
      await ledger.prepare();
      await positions.prepare();
    }
    this.#isPrepared = true;
    const webhooks = await ledger.webhooks();
    // Most servers do not have any webhooks, so they do not need leases.
    if (webhooks.length === 0 && !this.#holds) return;
    const held = await positions.hold();
    this.#holds = true;
    const slots = new Set(held.map((one) => (typeof one === 'number' ? one : one.shard)));
    const all = webhooks.filter(({ id }) => slots.has(slotOf(id)));
    const own = all.filter(({ isRemoved }) => !isRemoved);
    const live = own.filter(({ pausedMs }) => pausedMs === undefined);
    this.#paused = own.length - live.length;
    this.#keep(live);
    for (const webhook of all)
      if (webhook.isRemoved && !this.#ending.has(webhook.id)) await this.#forget(webhook);
    if (!slots.has(0) || clock.monotonicMs() < this.#pruneMs) return;
    this.#pruneMs = clock.monotonicMs() + PRUNE_MS;
    await ledger.prune(clock.nowMs());
  }

  /** Runs exactly these webhooks and stops all others. */
  #keep(webhooks: readonly KeyedWebhook[]): void {
    const ids = new Set(webhooks.map(({ id }) => id));
    for (const [id, run] of this.#runs) {
      if (ids.has(id)) continue;
      this.#runs.delete(id);
      // An in-flight request can be slow, so do not let it delay the other webhooks' leases.
      this.#ending.set(
        id,
        run.stop().finally(() => this.#ending.delete(id)),
      );
    }
    for (const webhook of webhooks) {
      const known = this.#runs.get(webhook.id);
      if (known === undefined) this.#begin(webhook);
      else known.update(webhook);
    }
  }

  async #forget({ id, topics }: KeyedWebhook): Promise<void> {
    for (const topic of topics) await this.#parts.topics.forget(topic, groupOf(id));
    await this.#parts.ledger.remove(id);
  }

  #begin(webhook: KeyedWebhook): void {
    const answered = ({ isTaken }: { readonly isTaken: boolean }): void => {
      this.#answers[isTaken ? 'taken' : 'failed']++;
    };
    const sender = new WebhookSender({ ...this.#parts, answered }, webhook);
    const run = new WebhookRun({ ...this.#parts, sender }, webhook);
    this.#runs.set(webhook.id, run);
    run.start();
  }
}

/** The last character of the id is random. */
function slotOf(webhookId: string): number {
  return (webhookId.codePointAt(webhookId.length - 1) ?? 0) % SLOTS;
}
