/**
 * Sends due events to one webhook. Events with the same key are sent sequentially. A rejected event is retried later
 * and does not block the others. While the receiver is rejecting all events, they are sent one at a time with
 * increasing backoff. After a day of failures the webhook is paused, and pending events stay queued.
 */
import { groupBy } from '../../../core/chunks.ts';
import type { Clock, Random } from '../../../core/clock.ts';
import type { Logger } from '../../../core/observe.ts';
import { computeBackoffMs } from '../../../core/backoff.ts';
import type {
  AttemptResult,
  DueDelivery,
  KeyedWebhook,
  DeliveryOutcome,
  WebhookLedger,
} from './contract.ts';
import type { WebhookClient } from './webhook-client.ts';

interface WebhookSenderOptions {
  readonly ledger: Pick<WebhookLedger, 'due' | 'settle' | 'setFailing' | 'pause'>;
  readonly post: Pick<WebhookClient, 'send'>;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly onResult: (answer: AttemptResult) => void;
}

interface Attempt {
  readonly delivery: DueDelivery;
  readonly answer: AttemptResult;
}

const ROUND_MAX = 256;
const AT_ONCE_MAX = 16;
/** If the first requests in a round all fail, give up on the rest of the round after this many. */
const FAILURES_ENOUGH = 8;
const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
/** The delay before each retry. These add up to 28 hours. */
const AGAIN_MS: readonly number[] = [
  ...[5_000, 30_000, 2 * MINUTE_MS, 10 * MINUTE_MS, 30 * MINUTE_MS],
  ...[HOUR_MS, 2 * HOUR_MS, 4 * HOUR_MS, 8 * HOUR_MS, 12 * HOUR_MS],
];
const PAUSED_AFTER_MS = 24 * HOUR_MS;
const REST_MS = 1_000;
const REST_MS_MAX = 5 * MINUTE_MS;

export class WebhookSender {
  readonly #options: WebhookSenderOptions;
  #failingSinceMs: number | undefined;
  /** The number of consecutive rounds in which all events failed. */
  #failures = 0;
  #backoffUntilMs = -Infinity;

  constructor(
    options: WebhookSenderOptions,
    { failingSinceMs }: Pick<KeyedWebhook, 'failingSinceMs'>,
  ) {
    this.#options = options;
    this.#failingSinceMs = failingSinceMs;
  }

  get isBackingOff(): boolean {
    return this.#options.clock.monotonicMs() < this.#backoffUntilMs;
  }

  /** Returns the number of events sent, which is 0 if nothing is due or the sender is backing off. No request starts after `roundMs`. */
  async sendDue(webhook: KeyedWebhook, roundMs: number = Infinity): Promise<number> {
    const { ledger, clock } = this.#options;
    if (this.isBackingOff) return 0;
    const limit = this.#failures > 0 ? 1 : ROUND_MAX;
    const due = await ledger.due(webhook, { nowMs: clock.nowMs(), limit });
    if (due.length === 0) return 0;
    const tried = await this.#send(webhook, due, clock.monotonicMs() + roundMs);
    const reason = this.#findPauseReason(tried);
    const isPaused = reason !== undefined;
    await ledger.settle(
      webhook.id,
      tried.map((one) => this.#toOutcome(one, isPaused)),
    );
    if (isPaused) await this.#pause(webhook, reason);
    else await this.#updateBackoff(webhook, tried);
    return tried.length;
  }

  async #send(
    webhook: KeyedWebhook,
    due: readonly DueDelivery[],
    untilMs: number,
  ): Promise<readonly Attempt[]> {
    const { post, onResult, clock } = this.#options;
    const lanes = groupBy(due, ({ key }) => key);
    const waiting = [...lanes.values()];
    const tried: Attempt[] = [];
    const isHopeless = (): boolean => tried.length >= FAILURES_ENOUGH && !isAnyAccepted(tried);
    const sendLanes = async (): Promise<void> => {
      for (let lane = waiting.shift(); lane !== undefined; lane = waiting.shift())
        for (const delivery of lane) {
          if (isHopeless()) return;
          const answer = await post.send(webhook, delivery);
          onResult(answer);
          tried.push({ delivery, answer });
          if (clock.monotonicMs() >= untilMs) return;
        }
    };
    await Promise.all(Array.from({ length: Math.min(AT_ONCE_MAX, waiting.length) }, sendLanes));
    return tried;
  }

  #toOutcome({ delivery, answer }: Attempt, isPaused: boolean): DeliveryOutcome {
    const { number } = delivery;
    const tries = delivery.tries + 1;
    if (answer.isTaken) return { number, state: 'taken', tries, dueMs: undefined, answer };
    // When the webhook resumes, all pending events are tried immediately and get another day of retries.
    if (isPaused) return { number, state: 'waiting', tries: 0, dueMs: answer.triedMs, answer };
    const againMs = AGAIN_MS[delivery.tries];
    if (againMs === undefined) return { number, state: 'failed', tries, dueMs: undefined, answer };
    const waitMs = Math.max(this.#addJitter(againMs), answer.retryAfterMs);
    return { number, state: 'waiting', tries, dueMs: answer.triedMs + waitMs, answer };
  }

  #findPauseReason(tried: readonly Attempt[]): string | undefined {
    if (tried.some(({ answer }) => answer.isGone)) return 'the endpoint returned 410 Gone';
    if (isAnyAccepted(tried) || this.#failingSinceMs === undefined) return undefined;
    if (this.#options.clock.nowMs() - this.#failingSinceMs < PAUSED_AFTER_MS) return undefined;
    return `deliveries failed for a day; last response: ${tried.at(-1)?.answer.text}`;
  }

  async #pause({ id, url }: KeyedWebhook, reason: string): Promise<void> {
    const { ledger, clock, log } = this.#options;
    await ledger.pause(id, clock.nowMs(), reason);
    log.warn('a webhook is paused', { webhook: id, host: new URL(url).host, cause: reason });
    this.#failures = 0;
    this.#failingSinceMs = undefined;
  }

  async #updateBackoff({ id }: KeyedWebhook, tried: readonly Attempt[]): Promise<void> {
    const { ledger, clock } = this.#options;
    // The receiver may request a delay even while it accepts events.
    const retryAfterMs = Math.max(...tried.map(({ answer }) => answer.retryAfterMs));
    let restMs = 0;
    if (isAnyAccepted(tried)) {
      this.#failures = 0;
      if (this.#failingSinceMs !== undefined) await ledger.setFailing(id, undefined);
      this.#failingSinceMs = undefined;
    } else {
      restMs = this.#addJitter(computeBackoffMs(this.#failures, REST_MS, REST_MS_MAX));
      this.#failures = Math.min(this.#failures + 1, 16);
      if (this.#failingSinceMs === undefined) {
        this.#failingSinceMs = clock.nowMs();
        await ledger.setFailing(id, this.#failingSinceMs);
      }
    }
    this.#backoffUntilMs = clock.monotonicMs() + Math.max(restMs, retryAfterMs);
  }

  /** Adds jitter. */
  #addJitter(ms: number): number {
    return ms * (0.75 + this.#options.random.unit() / 2);
  }
}

function isAnyAccepted(tried: readonly Attempt[]): boolean {
  return tried.some(({ answer }) => answer.isTaken);
}
