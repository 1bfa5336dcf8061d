import type { DescMethod } from '@bufbuild/protobuf';
import {
  type ReadTopicResponse,
  type TopicEvent,
  TopicsService,
} from '../../../proto/gen/parley/events/v1/events_pb.ts';
import { ParleyError } from './errors.ts';
import type { Output } from './messages.ts';
import { currentEvents, Progress, PROGRESS_TIMEOUT_MS } from './progress.ts';
import { callOnce, callWithRetries, getDelayMs, type ParleyOptions, sleep } from './retries.ts';

export type ParleyEvent = Output<TopicEvent>;

export interface ConsumeOptions {
  /** A topic such as `message-events`. */
  readonly topic: string;
  /** The name under which the server stores your position: 1 to 50 characters from a-z 0-9 . _ -. */
  readonly group: string;
  /** Starts a new group at the oldest retained event, instead of the next new event. */
  readonly from?: 'earliest' | undefined;
  /** A unique name for each process that shares the group. */
  readonly member?: string | undefined;
  /** A member loses its share if it neither finishes an event nor streams a token for this long. The default is 60,000. */
  readonly progressTimeoutMs?: number | undefined;
  /** Stops the consumer after it has handled and committed the current page. */
  readonly signal?: AbortSignal | undefined;
}

/** A silent server is noticed only after this wait. */
const WAIT_MS = 5_000;
const READ_TIMEOUT_MS = 35_000;
const COMMIT_TIMEOUT_MS = 15_000;
const RENEW_MS = 1_000;

export async function consumeEvents(
  client: ParleyOptions,
  { signal, progressTimeoutMs = PROGRESS_TIMEOUT_MS, ...subscription }: ConsumeOptions,
  handleEvent: (event: ParleyEvent) => unknown,
): Promise<void> {
  if (!(progressTimeoutMs >= 1_000 && progressTimeoutMs <= 3_600_000))
    throw new ParleyError('BAD_OPTION', 'progressTimeoutMs must be from 1000 to 3600000');
  /** Retries through an outage of any length. Returns undefined if the consumer stops first. */
  const callUntilStopped = async (
    method: DescMethod,
    request: object,
    options: { timeoutMs: number; signal?: AbortSignal | undefined },
  ): Promise<object | undefined> => {
    do {
      try {
        return await callWithRetries(client, method, request, options);
      } catch (error) {
        if (signal?.aborted && error === signal.reason) break;
        if (!(error instanceof ParleyError && error.retryable)) throw error;
        client.onRetry?.(error);
        await sleep(getDelayMs(error, Infinity), signal);
      }
    } while (!signal?.aborted);
    return undefined;
  };
  const { read, commit, renew } = TopicsService.method;
  const { topic, group, member } = subscription;
  while (!signal?.aborted) {
    const request = { ...subscription, waitMs: WAIT_MS };
    const page = await callUntilStopped(read, request, { timeoutMs: READ_TIMEOUT_MS, signal });
    if (page === undefined) return;
    const { events, position } = page as Output<ReadTopicResponse>;
    if (events.length === 0) continue;
    const progress = new Progress(progressTimeoutMs);
    const renewals = setInterval(() => {
      // If renewals fail, as they do before version 0.6.0, another member receives the page too.
      if (member && !progress.isStalled)
        callOnce(client, renew, { topic, group, member }).catch(() => undefined);
    }, RENEW_MS);
    try {
      for (const event of events) {
        currentEvents.set(progress, event.eventId);
        await handleEvent(event);
        progress.record();
      }
      await callUntilStopped(commit, { topic, group, position }, { timeoutMs: COMMIT_TIMEOUT_MS });
    } finally {
      clearInterval(renewals);
      currentEvents.delete(progress);
    }
  }
}
