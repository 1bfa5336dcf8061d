/** The webhook types and the dependencies of the webhook sender. */
import type { ApplicationId } from '../../../core/rules/application.ts';
import type { UserId } from '../../../core/ids.ts';
import type { TopicEvent } from '../events/contract.ts';
import type { FieldCipher } from '../../../platform/database/field-cipher.ts';
import type { JobKind } from '../../../platform/jobs/job.ts';
import type { CallOutcome } from '../../../platform/outbound/circuit-breaker.ts';

/** A URL that receives the events of selected topics. */
export interface Webhook {
  /** An ID of the form `whk_…`. */
  readonly id: string;
  /** Undefined for an operator's webhook. */
  readonly application: ApplicationId | undefined;
  readonly url: string;
  readonly topics: readonly string[];
  readonly createTimeMs: number;
  /** The time since which every delivery has failed. Undefined if the latest delivery was accepted. */
  readonly failingSinceMs: number | undefined;
  /** While paused, nothing is sent until an operator resumes the webhook. */
  readonly pausedMs: number | undefined;
  readonly pauseReason: string;
  /** The admin who added or last took over an operator's webhook, directly or through a token. */
  readonly creatorId?: UserId | undefined;
  /** True while the webhook is paused because its creator is not an active admin. */
  readonly suspended?: boolean;
}

export interface KeyedWebhook extends Webhook {
  /** True if an operator has removed the webhook. The worker deletes the webhook after stopping it. */
  readonly isRemoved: boolean;
  /** The valid secrets, newest first. */
  readonly secrets: readonly Uint8Array[];
  /** Encrypts this webhook's data so that user content is not stored in the database as plaintext. */
  readonly sealer: FieldCipher;
}

export interface DueQuery {
  readonly nowMs: number;
  readonly limit: number;
  readonly omitsRetries?: boolean;
  readonly omittedKeys?: readonly string[];
}

export interface DueDelivery {
  /** A number that increases with the event's position in the topic. */
  readonly number: number;
  readonly eventId: string;
  readonly key: string;
  readonly body: string;
  readonly tries: number;
}

/** `failed` means that the delivery kept failing for more than a day even though the receiver was accepting other deliveries. */
export type DeliveryState = 'waiting' | 'taken' | 'failed';

export interface DeliveryOutcome {
  readonly number: number;
  readonly state: DeliveryState;
  readonly tries: number;
  /** The time of the next attempt, or undefined if the delivery is finished. */
  readonly dueMs: number | undefined;
  readonly answer: AttemptResult;
}

/** The result of one request. */
export interface AttemptResult {
  readonly isTaken: boolean;
  readonly outcome: CallOutcome;
  /** True if the receiver has permanently opted out of events. */
  readonly isGone: boolean;
  /** The response status, or the reason why there was no response. */
  readonly text: string;
  /** 0 if the receiver did not specify a delay. */
  readonly retryAfterMs: number;
  readonly triedMs: number;
  readonly tookMs: number;
}

/** Stores the deliveries of all webhooks, and also serves as their queue. */
export interface WebhookLedger {
  /** Skips events that are already stored. */
  add(webhook: KeyedWebhook, events: readonly TopicEvent[], nowMs: number): Promise<void>;
  /** Whether at least `count` deliveries are pending. */
  hasPending(webhookId: string, count: number): Promise<boolean>;
  due(webhook: KeyedWebhook, query: DueQuery): Promise<readonly DueDelivery[]>;
  settle(webhookId: string, outcomes: readonly DeliveryOutcome[]): Promise<void>;
  /** Pass undefined when the receiver accepts events again. */
  setFailing(webhookId: string, sinceMs: number | undefined): Promise<void>;
  pause(webhookId: string, nowMs: number, reason: string): Promise<void>;
}

export const WEBHOOK_JOB: JobKind = {
  name: 'sending webhook events',
  table: 'parley_webhooks.webhooks',
};
export const DELIVERY_JOB: JobKind = {
  name: 'webhook delivery',
  table: 'parley_webhooks.deliveries',
};
