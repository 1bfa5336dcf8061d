/**
 * Runs one webhook: one reader per topic adds events to the ledger, and a sender delivers them from there. A slow or
 * unavailable receiver therefore does not block anything else, and its events stay queued.
 */
import type { Clock, Timers } from '../../core/clock.ts';
import type { Logger } from '../../core/observe.ts';
import { Turns } from '../consumers/turns.ts';
import { TopicFollower } from '../events/topic-follower.ts';
import type { Topics } from '../events/topics.ts';
import type { KeyedWebhook, WebhookLedger } from './contract.ts';
import type { WebhookSender } from './webhook-sender.ts';

interface RunParts {
  readonly ledger: Pick<WebhookLedger, 'add' | 'hasWaiting'>;
  readonly topics: Pick<Topics, 'read' | 'commit'>;
  readonly sender: Pick<WebhookSender, 'round'>;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

/** The maximum number of pending deliveries. Further events stay in the topic. */
const WAITING_MAX = 10_000;
/** The poll interval while nothing is due or too many deliveries are pending. */
const AGAIN_MS = 1_000;

/** The group name that a webhook uses to read its topics. */
export function groupOf(webhookId: string): string {
  return `webhook-${webhookId}`;
}

export class WebhookRun {
  readonly #parts: RunParts;
  readonly #turns: Turns;
  #webhook: KeyedWebhook;
  #isNews = false;

  constructor(parts: RunParts, webhook: KeyedWebhook) {
    const { timers, log } = parts;
    this.#parts = parts;
    this.#webhook = webhook;
    this.#turns = new Turns({
      ...{ name: 'webhook delivery', fields: { webhook: webhook.id }, timers, log },
      max: webhook.topics.length + 1,
    });
  }

  start(): void {
    const { ledger, topics, clock } = this.#parts;
    const { id } = this.#webhook;
    this.#turns.repeat(() => this.#send());
    for (const topic of this.#webhook.topics) {
      const follower = new TopicFollower({
        ...{ topics, topic, group: groupOf(id) },
        take: async (events) => {
          await ledger.add(this.#webhook, events, clock.nowMs());
          this.#isNews = true;
          this.#turns.wake();
        },
      });
      this.#turns.repeat(async () => {
        if (await ledger.hasWaiting(id, WAITING_MAX)) return AGAIN_MS;
        await follower.turn();
        return 0;
      });
    }
  }

  /** Picks up the currently valid secrets. */
  update(webhook: KeyedWebhook): void {
    this.#webhook = webhook;
  }

  stop(): Promise<void> {
    return this.#turns.stop();
  }

  async #send(): Promise<number> {
    this.#isNews = false;
    const sent = await this.#parts.sender.round(this.#webhook);
    return sent > 0 || this.#isNews ? 0 : AGAIN_MS;
  }
}
