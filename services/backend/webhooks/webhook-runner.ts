/**
 * Runs a single webhook. One reader per topic adds events to the ledger, and a sender delivers them from there. This
 * way, a slow or unavailable receiver does not block anything else, and its events stay queued.
 */
import type { Clock, Timers } from '../../../core/clock.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import { Job } from '../../../platform/jobs/job.ts';
import { WEBHOOK_GROUP_PREFIX } from '../events/contract.ts';
import { TopicFollower } from '../events/topic-follower.ts';
import type { Topics } from '../events/topics.ts';
import { type KeyedWebhook, type WebhookLedger, DELIVERY_JOB } from './contract.ts';
import type { WebhookSender } from './webhook-sender.ts';

interface WebhookRunnerOptions {
  readonly ledger: Pick<WebhookLedger, 'add' | 'hasPending'>;
  readonly topics: Pick<Topics, 'read' | 'commit'>;
  readonly sender: Pick<WebhookSender, 'sendDue'>;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

/** The maximum number of pending deliveries. Further events stay in the topic. */
const WAITING_MAX = 10_000;
/** The poll interval while nothing is due. */
const AGAIN_MS = 1_000;

/** The group name that a webhook uses to read its topics. */
export function getGroupName(webhookId: string): string {
  return WEBHOOK_GROUP_PREFIX + webhookId;
}
/** A round can send hundreds of events in sequence to a slow receiver. */
const SEND_MS_MAX = 3_600_000;

export class WebhookRunner {
  readonly #jobs: readonly Job[];
  #webhook: KeyedWebhook;

  constructor(options: WebhookRunnerOptions, webhook: KeyedWebhook) {
    const { ledger, topics, sender, clock, timers, log } = options;
    const shared = { ...DELIVERY_JOB, fields: { webhook: webhook.id }, timers, log };
    const sending = new Job({
      ...shared,
      limitMs: SEND_MS_MAX,
      run: async () => ((await sender.sendDue(this.#webhook)) > 0 ? 0 : AGAIN_MS),
    });
    const follow = (topic: string): Job =>
      new TopicFollower({
        ...{ ...shared, topics, topic, group: getGroupName(webhook.id) },
        isFull: () => ledger.hasPending(webhook.id, WAITING_MAX),
        onEvents: async (events) => {
          await ledger.add(this.#webhook, events, clock.nowMs());
          sending.wake();
        },
      });
    this.#webhook = webhook;
    this.#jobs = [sending, ...webhook.topics.map(follow)];
  }

  start(): void {
    for (const job of this.#jobs) job.start();
  }

  /** Picks up the currently valid secrets. */
  update(webhook: KeyedWebhook): void {
    this.#webhook = webhook;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#jobs.map((job) => job.stop()));
  }
}
