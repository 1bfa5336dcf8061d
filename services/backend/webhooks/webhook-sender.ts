/**
 * Sends due events to one webhook. Events with the same key are sent sequentially. A rejected event is retried later
 * and does not block the others. During an outage, the circuit breaker lets single events through as
 * probes. After a day of failures the webhook is paused, and pending events stay queued.
 */
import { BoundedMap } from '../../../core/collections/bounded-map.ts';
import type { Clock, Random } from '../../../core/clock.ts';
import { toParleyError } from '../../../core/errors.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import { RENEW_MS } from '../../../platform/journal/contract.ts';
import { CircuitBreaker } from '../../../platform/outbound/circuit-breaker.ts';
import type { ContentCheck } from './content-check.ts';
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
  readonly createContentCheck: (eventCount: number) => Pick<ContentCheck, 'refresh'>;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly onResult: (answer: AttemptResult) => void;
}

interface Attempt {
  readonly delivery: DueDelivery;
  readonly answer: AttemptResult;
  readonly isEventAtFault: boolean;
}

const ROUND_MAX = 256;
const AT_ONCE_MAX = 16;
const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
/** The delay before each retry. These add up to 28 hours. */
const AGAIN_MS: readonly number[] = [
  ...[5_000, 30_000, 2 * MINUTE_MS, 10 * MINUTE_MS, 30 * MINUTE_MS],
  ...[HOUR_MS, 2 * HOUR_MS, 4 * HOUR_MS, 8 * HOUR_MS, 12 * HOUR_MS],
];
const PAUSED_AFTER_MS = 24 * HOUR_MS;
/** An outage uses up only the quick retries, so that its events follow soon after the recovery. */
const OUTAGE_TRIES = 3;
const REST_MS_MAX = 5 * MINUTE_MS;
/** The worker stops a paused webhook's sender in its next round. */
const AFTER_PAUSE_MS = 2 * RENEW_MS;
const UNREADABLE_MS = 5_000;
const UNREADABLE_KEYS_MAX = 10_000;

export class WebhookSender {
  readonly #options: WebhookSenderOptions;
  /** The time until which each unreadable conversation is skipped. All of its events wait, so they stay in order. */
  readonly #unreadable = new BoundedMap<string, number>(UNREADABLE_KEYS_MAX);
  /** How many unreadable conversations the next round may try again. */
  #retriedKeysMax = AT_ONCE_MAX;
  #warnedMs = -Infinity;
  #pausedMs = -Infinity;
  #failingSinceMs: number | undefined;
  #breaker: CircuitBreaker;

  constructor(
    options: WebhookSenderOptions,
    { failingSinceMs }: Pick<KeyedWebhook, 'failingSinceMs'>,
  ) {
    this.#options = options;
    this.#breaker = new CircuitBreaker(options.clock, REST_MS_MAX);
    this.#failingSinceMs = failingSinceMs;
  }

  get isBackingOff(): boolean {
    return this.#breaker.getWaitMs() > 0;
  }

  /** Returns the number of events sent or postponed, which is 0 if nothing is due or the sender is backing off. No request starts after `roundMs`. */
  async sendDue(webhook: KeyedWebhook, roundMs: number = Infinity): Promise<number> {
    const { ledger, clock } = this.#options;
    if (this.isBackingOff || clock.monotonicMs() - this.#pausedMs < AFTER_PAUSE_MS) return 0;
    this.#retryUnreadable();
    const limit = this.#breaker.isOpen ? 1 : ROUND_MAX;
    const query = { nowMs: clock.nowMs(), limit, omittedKeys: [...this.#unreadable.keys()] };
    let due = await ledger.due(webhook, query);
    // Retries that must wait can fill the page.
    if (due.length === query.limit && due.every((one) => this.#mustWait(one)))
      due = await ledger.due(webhook, { ...query, omitsRetries: true });
    const tried = await this.#send(webhook, due, clock.monotonicMs() + roundMs);
    if (tried.length === 0) return due.filter(({ key }) => this.#unreadable.has(key)).length;
    const reason = this.#findPauseReason(tried);
    const isPaused = reason !== undefined;
    await ledger.settle(
      webhook.id,
      tried.map((one) => this.#toOutcome(one, isPaused)),
    );
    if (isPaused) await this.#pause(webhook, reason);
    else await this.#updateFailing(webhook, tried);
    return tried.length;
  }

  /** A failed read can take seconds. Retries therefore skip the round after a failure, and start with a few conversations. */
  #retryUnreadable(): void {
    const nowMs = this.#options.clock.monotonicMs();
    const due = [...this.#unreadable].filter(([, untilMs]) => untilMs <= nowMs);
    const retried = due.slice(0, this.#retriedKeysMax);
    for (const [key] of retried) this.#unreadable.delete(key);
    this.#retriedKeysMax = Math.max(AT_ONCE_MAX, 2 * retried.length);
  }

  #mustWait({ eventId }: DueDelivery): boolean {
    return this.#breaker.getWaitMs(eventId) > 0;
  }

  async #send(
    webhook: KeyedWebhook,
    due: readonly DueDelivery[],
    untilMs: number,
  ): Promise<readonly Attempt[]> {
    const { post, createContentCheck, onResult, clock } = this.#options;
    const lanes = Map.groupBy(due, ({ key }) => key);
    const waiting = [...lanes.values()];
    const tried: Attempt[] = [];
    const sendLanes = async (): Promise<void> => {
      for (let lane = waiting.shift(); lane !== undefined; lane = waiting.shift()) {
        const check = createContentCheck(lane.length);
        for (const delivery of lane) {
          if (this.isBackingOff) return;
          if (this.#mustWait(delivery)) continue;
          const body = await check
            .refresh(delivery.body)
            .catch((thrown: unknown) => this.#postpone(webhook, delivery.key, thrown));
          if (body === undefined) break;
          // Another lane can open the breaker during the check.
          if (this.isBackingOff) return;
          if (this.#mustWait(delivery)) break;
          const end = this.#breaker.begin(delivery.eventId);
          const answer = await post.send(webhook, { eventId: delivery.eventId, body });
          onResult(answer);
          const { outcome, retryAfterMs } = answer;
          // All events share one URL, so a requested delay applies to all of them.
          const isEventAtFault = end(retryAfterMs > 0 ? 'outage' : outcome, retryAfterMs);
          tried.push({ delivery, answer, isEventAtFault });
          if (clock.monotonicMs() >= untilMs) return;
        }
        if (clock.monotonicMs() >= untilMs) return;
      }
    };
    await Promise.all(Array.from({ length: Math.min(AT_ONCE_MAX, waiting.length) }, sendLanes));
    return tried;
  }

  /** Content that cannot be checked is not sent. The receiver is not at fault, so this uses up no retry. */
  #postpone({ id }: KeyedWebhook, key: string, thrown: unknown): undefined {
    const { clock, log } = this.#options;
    const nowMs = clock.monotonicMs();
    this.#unreadable.set(key, nowMs + UNREADABLE_MS);
    this.#retriedKeysMax = 0;
    if (nowMs - this.#warnedMs < MINUTE_MS) return;
    this.#warnedMs = nowMs;
    const fields = { webhook: id, conversation: key, cause: toParleyError(thrown).message };
    log.warn('webhook events are delayed until their conversation can be read', fields);
  }

  #toOutcome({ delivery, answer, isEventAtFault }: Attempt, isPaused: boolean): DeliveryOutcome {
    const { number } = delivery;
    const isFree = answer.outcome === 'outage' && !isEventAtFault && delivery.tries >= OUTAGE_TRIES;
    const tries = delivery.tries + (isFree ? 0 : 1);
    if (answer.isTaken) return { number, state: 'taken', tries, dueMs: undefined, answer };
    // When the webhook resumes, all pending events are tried immediately and get another day of retries.
    if (isPaused) return { number, state: 'waiting', tries: 0, dueMs: answer.triedMs, answer };
    // A receiver with the wrong secret blames every event. It is paused instead, which keeps them.
    const hasWorked = answer.triedMs - (this.#failingSinceMs ?? Infinity) < PAUSED_AFTER_MS / 2;
    if (tries > AGAIN_MS.length && isEventAtFault && hasWorked)
      return { number, state: 'failed', tries, dueMs: undefined, answer };
    const againMs = AGAIN_MS[tries - 1] ?? HOUR_MS;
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
    this.#pausedMs = clock.monotonicMs();
    log.warn('a webhook is paused', { webhook: id, host: new URL(url).host, cause: reason });
    this.#breaker = new CircuitBreaker(clock, REST_MS_MAX);
    this.#failingSinceMs = undefined;
  }

  async #updateFailing({ id }: KeyedWebhook, tried: readonly Attempt[]): Promise<void> {
    const { ledger, clock } = this.#options;
    const sinceMs = isAnyAccepted(tried) ? undefined : (this.#failingSinceMs ?? clock.nowMs());
    if (sinceMs !== this.#failingSinceMs) await ledger.setFailing(id, sinceMs);
    this.#failingSinceMs = sinceMs;
  }

  /** Adds jitter. */
  #addJitter(ms: number): number {
    return ms * (0.75 + this.#options.random.unit() / 2);
  }
}

function isAnyAccepted(tried: readonly Attempt[]): boolean {
  return tried.some(({ answer }) => answer.isTaken);
}
