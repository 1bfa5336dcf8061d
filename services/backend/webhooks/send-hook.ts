/**
 * A webhook that applies the rules of the operator or an application to user messages. It is called before each message is sent, while the
 * sender waits. For that reason the deadline is short, and a hook that stops responding is paused.
 */
import { randomUUID } from 'node:crypto';
import type { Clock } from '../../../core/clock.ts';
import { ParleyError } from '../../../core/errors.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import { SharedCapacity } from '../../../core/concurrency/shared-capacity.ts';
import type { ModeratedMessage, Verdict } from '../../../api/routines/routine.ts';
import { getCodec } from '../../../proto/codec.ts';
import { ContentSchema } from '../../../proto/gen/parley/v1/content_pb.ts';
import type { PublicResponse, PublicRequest } from '../../../platform/outbound/public-fetch.ts';
import { parseSecret, buildSignedHeaders } from '../../../platform/outbound/signature.ts';
import type { Secret } from '../../../platform/system/secret.ts';
import { CircuitBreaker } from '../../../platform/outbound/circuit-breaker.ts';
import { classifyError } from '../../../platform/outbound/http-outcome.ts';
import { splitCredentials } from '../../../platform/outbound/url-credentials.ts';

export interface HookRequest extends ModeratedMessage {
  readonly application?: string;
  readonly conversationKind?: string;
  readonly conversationType?: string;
  readonly conversationKey?: string;
  readonly senderExternalId?: string;
  readonly receiverExternalId?: string;
}

type Outcome = (typeof OUTCOMES)[number] | 'overloaded';
export type OutcomeCounts = Map<Outcome, number>;

interface SendHookOptions {
  /** Identifies the hook in the log. */
  readonly name: string;
  /** The longest pause. */
  readonly pauseMs: number;
  readonly inFlightMax: number;
  readonly counts: OutcomeCounts;
  readonly url: string;
  readonly secret: Secret;
  readonly deadlineMs: number;
  /** How to handle messages while the hook is not responding. */
  readonly unanswered: 'send' | 'refuse';
  readonly fetch: (request: PublicRequest) => Promise<PublicResponse>;
  readonly clock: Clock;
  readonly log: Logger;
}

const ANSWER_BYTES_MAX = 64 * 1024;
const LOG_INTERVAL_MS = 60_000;
/** Longer than a pause, so that a health check finds an outage between two sends. */
const OUTAGE_REPORTED_MS = 60_000;
/** Fewer failures in a row can be caused by one message. */
const FAILURES_REPORTED = 3;
const ALLOW: Verdict = { is: 'allow' };
export const OUTCOMES = ['allow', 'refuse', 'change', 'unanswered', 'paused'] as const;

export class SendHook {
  readonly #options: SendHookOptions;
  readonly #slots: SharedCapacity<string>;
  readonly #breaker: CircuitBreaker;
  #loggedMs = -Infinity;
  #failuresInRow = 0;
  #failedMs = -Infinity;

  constructor(options: SendHookOptions) {
    this.#options = options;
    this.#breaker = new CircuitBreaker(options.clock, options.pauseMs);
    this.#slots = new SharedCapacity(options.inFlightMax);
  }

  async moderate(message: HookRequest): Promise<Verdict> {
    // Only an outage skips the hook. Otherwise, a sender could bypass it with text that makes it time out.
    const restMs = this.#breaker.isOpen ? this.#breaker.getWaitMs(message.senderUserId) : 0;
    if (restMs > 0) return this.#fallBack('paused', restMs);
    if (!this.#slots.canTake(message.senderUserId)) {
      // The failure mode does not apply, because a burst of messages must not bypass the hook.
      this.#count('overloaded');
      return { is: 'later', retryAfterMs: this.#options.deadlineMs };
    }
    this.#slots.take(message.senderUserId);
    const end = this.#breaker.begin(message.senderUserId);
    try {
      const verdict = await this.#callHook(message);
      end('ok');
      this.#failuresInRow = 0;
      this.#count(verdict.is === 'later' ? 'unanswered' : verdict.is);
      return verdict;
    } catch (thrown) {
      // Even a malformed response counts as the hook being reachable. Otherwise users could disable the hook by sending
      // text that breaks it.
      end(thrown instanceof ParleyError ? classifyError(thrown) : 'item');
      this.#failuresInRow++;
      this.#failedMs = this.#options.clock.monotonicMs();
      this.#logFailure(thrown);
      return this.#fallBack('unanswered', this.#options.deadlineMs);
    } finally {
      this.#slots.release(message.senderUserId);
    }
  }

  get isPaused(): boolean {
    return this.#breaker.wasDownWithin(OUTAGE_REPORTED_MS);
  }

  /** An error status, an invalid response or the timeouts of a few senders cause no pause, but still affect every message. */
  get isFailing(): boolean {
    const isRecent = this.#options.clock.monotonicMs() - this.#failedMs < OUTAGE_REPORTED_MS;
    return this.#failuresInRow >= FAILURES_REPORTED && isRecent && !this.isPaused;
  }

  async #callHook(message: HookRequest): Promise<Verdict> {
    const { secret, fetch, clock, deadlineMs } = this.#options;
    const { url, headers } = splitCredentials(this.#options.url);
    const timeMs = clock.nowMs();
    const content = getCodec(ContentSchema).toJson(message.body);
    const body = JSON.stringify({ type: 'message.sending', timeMs, ...message, body: content });
    // Receivers deduplicate by ID, and a sender can reuse a client message ID with other content.
    const signed = buildSignedHeaders({ id: randomUUID(), timeMs, body }, [
      parseSecret(secret.reveal()),
    ]);
    const answer = await fetch({
      ...{ url, method: 'POST', body, bytesMax: ANSWER_BYTES_MAX, deadlineMs },
      headers: { 'content-type': 'application/json', ...headers, ...signed },
    });
    // The sender chooses the size, so a request that is too large must not bypass the hook.
    if (answer.status === 413)
      return { is: 'refuse', text: 'This message is too large to be checked. Shorten it.' };
    if (answer.status < 200 || answer.status > 299) throw new Error(`status ${answer.status}`);
    return parseVerdict(answer.body.toString('utf8'));
  }

  /** Logs at most once a minute. */
  #logFailure(thrown: unknown): void {
    const { clock, log, name, unanswered } = this.#options;
    if (clock.monotonicMs() < this.#loggedMs + LOG_INTERVAL_MS) return;
    this.#loggedMs = clock.monotonicMs();
    const meanwhile = unanswered === 'send' ? 'bypass it' : 'are rejected';
    if (thrown instanceof ParleyError) {
      return log.warn(`${name} is not responding: messages ${meanwhile}`, {
        cause: thrown.message,
      });
    }
    const cause = thrown instanceof SyntaxError ? 'the response is not JSON' : String(thrown);
    log.warn(`${name} returned an invalid response: messages ${meanwhile}`, { cause });
  }

  #fallBack(outcome: 'unanswered' | 'paused', retryAfterMs: number): Verdict {
    this.#count(outcome);
    return this.#options.unanswered === 'send' ? ALLOW : { is: 'later', retryAfterMs };
  }

  #count(outcome: Outcome): void {
    const { counts } = this.#options;
    counts.set(outcome, (counts.get(outcome) ?? 0) + 1);
  }
}

/** An empty body allows the message. Throws if the body is not a valid verdict. */
function parseVerdict(body: string): Verdict {
  if (body.trim() === '') return ALLOW;
  const { action, text = '' } = JSON.parse(body) as { action?: unknown; text?: unknown };
  if (action === 'allow') return ALLOW;
  // An application's `onFailure` setting uses this word.
  if (action === 'reject' && typeof text === 'string') return { is: 'refuse', text };
  if ((action === 'refuse' || action === 'change') && typeof text === 'string')
    return { is: action, text };
  throw new Error('the response has no valid action: allow, refuse or change');
}
