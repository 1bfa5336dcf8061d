/**
 * Runs a single webhook. One reader per topic adds events to the ledger, and a sender delivers them from there. This
 * way, a slow or unavailable receiver does not block anything else, and its events stay queued.
 */
import type { Clock, Timers } from '../../../core/clock.ts';
import type { Logger } from '../../../core/observe.ts';
import { STEP_MS_MAX } from '../../../platform/jobs/stalls.ts';
import { WorkLoops } from '../../../platform/jobs/work-loops.ts';
import { TopicFollower } from '../events/topic-follower.ts';
import type { Topics } from '../events/topics.ts';
import type { KeyedWebhook, WebhookLedger } from './contract.ts';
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
/** The poll interval while nothing is due or too many deliveries are pending. */
const AGAIN_MS = 1_000;

/** The group name that a webhook uses to read its topics. */
export function getGroupName(webhookId: string): string {
  return `webhook-${webhookId}`;
}
/** A round can send hundreds of events in sequence to a slow receiver. */
const SEND_MS_MAX = 3_600_000;

export class WebhookRunner {
  readonly #options: WebhookRunnerOptions;
  readonly #loops: WorkLoops;
  #webhook: KeyedWebhook;
  #hasNewEvents = false;

  constructor(options: WebhookRunnerOptions, webhook: KeyedWebhook) {
    const { timers, log } = options;
    this.#options = options;
    this.#webhook = webhook;
    this.#loops = new WorkLoops({
      ...{ name: 'webhook delivery', fields: { webhook: webhook.id }, timers, log },
      max: webhook.topics.length + 1,
    });
  }

  start(): void {
    const { ledger, topics, clock } = this.#options;
    const { id } = this.#webhook;
    this.#loops.repeat(() => this.#send(), SEND_MS_MAX);
    for (const topic of this.#webhook.topics) {
      const follower = new TopicFollower({
        ...{ topics, topic, group: getGroupName(id) },
        onEvents: async (events) => {
          await ledger.add(this.#webhook, events, clock.nowMs());
          this.#hasNewEvents = true;
          this.#loops.wake();
        },
      });
      this.#loops.repeat(async () => {
        if (await ledger.hasPending(id, WAITING_MAX)) return AGAIN_MS;
        await follower.poll();
        return 0;
      }, STEP_MS_MAX);
    }
  }

  /** Picks up the currently valid secrets. */
  update(webhook: KeyedWebhook): void {
    this.#webhook = webhook;
  }

  stop(): Promise<void> {
    return this.#loops.stop();
  }

  async #send(): Promise<number> {
    this.#hasNewEvents = false;
    const sent = await this.#options.sender.sendDue(this.#webhook);
    return sent > 0 || this.#hasNewEvents ? 0 : AGAIN_MS;
  }
}
