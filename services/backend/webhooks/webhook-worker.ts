/**
 * Runs the webhooks assigned to one worker. Workers use leases to divide the webhooks among themselves. If a worker
 * dies, another takes over its webhooks within 10 s. A stalled worker may send an event a second time, with the same
 * ID.
 */
import { msUntilNextPeriod, type Clock, type Random, type Timers } from '../../../core/clock.ts';
import type { Logger, Metered, MetricSample } from '../../../core/monitoring/observe.ts';
import { counter, gauge } from '../../../core/monitoring/observe.ts';
import { RENEW_MS, type PositionStore } from '../../../platform/journal/contract.ts';
import type { Topics } from '../events/topics.ts';
import type { ApplicationFanout } from './application-fanout.ts';
import type { ContentCheck } from './content-check.ts';
import { type KeyedWebhook, type WebhookLedger, WEBHOOK_JOB } from './contract.ts';
import type { WebhookClient } from './webhook-client.ts';
import { getGroupName, WebhookRunner } from './webhook-runner.ts';
import { WebhookSender } from './webhook-sender.ts';
import type { WebhookTables } from './webhook-tables.ts';
import type { WorkTrigger } from '../../../platform/database/work-probe.ts';
import { Job, type Wait } from '../../../platform/jobs/job.ts';
import { runEach } from '../../../platform/jobs/run-each.ts';

interface WebhookWorkerOptions {
  readonly ledger: WebhookLedger & {
    prepare(): Promise<void>;
    listForWorker(): Promise<readonly KeyedWebhook[]>;
    remove(webhookId: string): Promise<void>;
    prune: WebhookTables['prune'];
  };
  /** Slot leases, which work in the same way as a consumer's shard leases. */
  readonly positions: Pick<PositionStore, 'prepare' | 'acquire' | 'release'>;
  readonly topics: Pick<Topics, 'read' | 'commit' | 'deleteGroup' | 'recordLoss'>;
  readonly post: WebhookClient;
  readonly createContentCheck: (eventCount: number) => Pick<ContentCheck, 'refresh'>;
  /** Delivers to the applications' webhooks, on the worker that holds slot 0. */
  readonly fanout: Pick<ApplicationFanout, 'isNeeded' | 'runRound' | 'stop'>;
  /** Fires when a webhook exists. */
  readonly whenConfigured: WorkTrigger;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly log: Logger;
}

/**
 * The number of slots that workers divide among themselves. Each webhook is mapped to a slot based on its ID. Never
 * change this value.
 */
export const SLOTS = 16;
const PRUNE_MS = 3_600_000;

export class WebhookWorker extends Job implements Metered {
  readonly #options: WebhookWorkerOptions;
  readonly #pruning: Job;
  readonly #runners = new Map<string, WebhookRunner>();
  readonly #stopping = new Map<string, Promise<void>>();
  readonly #resultCounts = { taken: 0, failed: 0 };
  #paused = 0;
  #isPrepared = false;
  #holdsLeases = false;

  constructor(options: WebhookWorkerOptions) {
    super({ ...options, ...WEBHOOK_JOB, retryMsMax: RENEW_MS, run: () => this.#runRound() });
    this.#options = options;
    const run = (): Promise<void> =>
      options.ledger.prune(options.clock.nowMs(), (webhookId, topic, period) =>
        options.topics.recordLoss(topic, getGroupName(webhookId), period),
      );
    this.#pruning = new Job({ ...options, ...WEBHOOK_JOB, everyMs: PRUNE_MS, run });
  }

  override async stop(): Promise<void> {
    await Promise.all([super.stop(), this.#pruning.stop()]);
    this.#reconcile([]);
    await Promise.all([...this.#stopping.values(), this.#options.fanout.stop()]);
    if (this.#holdsLeases) await this.#options.positions.release().catch(() => undefined);
  }

  metrics(): readonly MetricSample[] {
    const answers = (['taken', 'failed'] as const).map((is) => ({
      ...counter(
        'parley_webhook_answers_total',
        'Webhook requests, by outcome',
        this.#resultCounts[is],
      ),
      labels: { is },
    }));
    const help = 'Webhooks on this worker that are paused until an operator resumes them';
    return [...answers, gauge('parley_webhooks_paused', help, this.#paused)];
  }

  async #runRound(): Promise<Wait> {
    const { ledger, positions, fanout, clock } = this.#options;
    if (!this.#isPrepared) {
      await ledger.prepare();
      await positions.prepare();
    }
    this.#isPrepared = true;
    const webhooks = await ledger.listForWorker();
    // Most servers do not have any webhooks, so they do not need leases.
    if (webhooks.length === 0 && !this.#holdsLeases && !(await fanout.isNeeded()))
      return this.#options.whenConfigured;
    const held = await positions.acquire();
    this.#holdsLeases = true;
    const slots = new Set(held.map((one) => (typeof one === 'number' ? one : one.shard)));
    const all = webhooks.filter(({ id }) => slots.has(getSlot(id)));
    const own = all.filter(({ isRemoved }) => !isRemoved);
    const live = own.filter(({ pausedMs }) => pausedMs === undefined);
    this.#paused = own.length - live.length;
    this.#reconcile(live);
    if (slots.has(0)) await fanout.runRound(this);
    else void fanout.stop();
    if (slots.has(0)) this.#pruning.start();
    const removed = all.filter(({ id, isRemoved }) => isRemoved && !this.#stopping.has(id));
    await runEach(removed, (webhook) => this.#removeWebhook(webhook));
    return msUntilNextPeriod(clock, RENEW_MS);
  }

  /** Runs exactly these webhooks and stops all others. */
  #reconcile(webhooks: readonly KeyedWebhook[]): void {
    const ids = new Set(webhooks.map(({ id }) => id));
    for (const [id, run] of this.#runners) {
      if (ids.has(id)) continue;
      this.#runners.delete(id);
      // An in-flight request can be slow, so do not let it delay the other webhooks' leases.
      this.#stopping.set(
        id,
        run.stop().finally(() => this.#stopping.delete(id)),
      );
    }
    for (const webhook of webhooks) {
      const known = this.#runners.get(webhook.id);
      if (known === undefined) this.#startRunner(webhook);
      else known.update(webhook);
    }
  }

  async #removeWebhook({ id, topics }: KeyedWebhook): Promise<void> {
    for (const topic of topics) await this.#options.topics.deleteGroup(topic, getGroupName(id));
    await this.#options.ledger.remove(id);
  }

  /** The sender's requests count toward this worker's metrics. */
  createSender(webhook: KeyedWebhook): WebhookSender {
    const onResult = ({ isTaken }: { readonly isTaken: boolean }): void => {
      this.#resultCounts[isTaken ? 'taken' : 'failed']++;
    };
    return new WebhookSender({ ...this.#options, onResult }, webhook);
  }

  #startRunner(webhook: KeyedWebhook): void {
    const sender = this.createSender(webhook);
    const run = new WebhookRunner({ ...this.#options, sender }, webhook);
    this.#runners.set(webhook.id, run);
    run.start();
  }
}

/** The last character of the ID is random. */
function getSlot(webhookId: string): number {
  return (webhookId.codePointAt(webhookId.length - 1) ?? 0) % SLOTS;
}
