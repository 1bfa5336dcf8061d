/** Runs the senders of the applications' webhooks, each only while it has due events and independently of the others. */
import { BoundedMap, BoundedSet } from '../../../core/collections/bounded-map.ts';
import { describeJobError, type Job } from '../../../platform/jobs/job.ts';
import type { KeyedWebhook } from './contract.ts';
import type { WebhookSender } from './webhook-sender.ts';

type Sender = Pick<WebhookSender, 'sendDue' | 'isBackingOff'>;

interface ApplicationSendersOptions {
  /** Returns undefined if the webhook or its application was deleted. */
  readonly findWebhook: (webhookId: string) => Promise<KeyedWebhook | undefined>;
  readonly createSender: (webhook: KeyedWebhook) => Sender;
}

const ROUNDS_AT_ONCE = 256;
const WEBHOOKS_MAX = 50_000;
/** After this time, a round yields to other webhooks and checks that its webhook still exists. */
const ROUND_MS = 2_000;

export class ApplicationSenders {
  readonly #options: ApplicationSendersOptions;
  /** A sender remembers its receiver's failures between rounds. */
  readonly #senders = new BoundedMap<string, Sender>(WEBHOOKS_MAX);
  /** The worker wakes every webhook with due events periodically, so an evicted entry is only delayed. */
  readonly #waiting = new BoundedSet<string>(WEBHOOKS_MAX);
  readonly #rounds = new Map<string, Promise<void>>();
  /** The job that reports failed rounds. Set while the senders run. */
  #job: Job | undefined;

  constructor(options: ApplicationSendersOptions) {
    this.#options = options;
  }

  start(job: Job): void {
    this.#job = job;
  }

  wake(webhookIds: readonly string[]): void {
    if (this.#job === undefined) return;
    for (const id of webhookIds)
      if (!this.#waiting.has(id) && this.#senders.get(id)?.isBackingOff !== true)
        this.#waiting.add(id);
    for (const id of this.#waiting) {
      if (this.#rounds.size >= ROUNDS_AT_ONCE) return;
      if (this.#rounds.has(id)) continue;
      this.#waiting.delete(id);
      this.#rounds.set(id, this.#runRound(id));
    }
  }

  async stop(): Promise<void> {
    this.#job?.clearFailures(() => true);
    this.#job = undefined;
    this.#waiting.clear();
    this.#senders.clear();
    await Promise.all(this.#rounds.values());
  }

  async #runRound(id: string): Promise<void> {
    let sent = 0;
    try {
      sent = await this.#sendDue(id);
      this.#job?.succeed(id);
    } catch (thrown) {
      this.#job?.fail(id, describeJobError(thrown));
    }
    this.#rounds.delete(id);
    this.wake(sent > 0 ? [id] : []);
  }

  async #sendDue(id: string): Promise<number> {
    const webhook = await this.#options.findWebhook(id);
    if (webhook === undefined || webhook.pausedMs !== undefined) {
      this.#senders.delete(id);
      return 0;
    }
    const sender = this.#senders.get(id) ?? this.#options.createSender(webhook);
    this.#senders.set(id, sender);
    return sender.sendDue(webhook, ROUND_MS);
  }
}
