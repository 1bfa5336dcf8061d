/**
 * A webhook that applies the operator's own rules to user messages. It is called before each message is sent, while the
 * sender waits. For that reason the deadline is short, and a hook that stops responding is skipped for one minute.
 */
import type { Clock } from '../../core/clock.ts';
import { ParleyError } from '../../core/errors.ts';
import {
  counter,
  gauge,
  type Logger,
  type Metered,
  type MetricSample,
} from '../../core/observe.ts';
import type { ModeratedMessage, Verdict } from '../../api/common/routine.ts';
import { getCodec } from '../../proto/codec.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import { REAL_NETWORK } from '../outbound/public-address.ts';
import { PublicFetch, type PublicResponse, type PublicRequest } from '../outbound/public-fetch.ts';
import { parseSecret, buildSignedHeaders } from '../outbound/signature.ts';
import { REAL_CLOCK } from '../system/real-time.ts';
import type { Secret } from '../system/secret.ts';

/** The server settings that the send hook uses. */
interface SendHookSettings {
  readonly sendHookUrl: string;
  readonly sendHookSecret: Secret;
  readonly sendHookTimeoutMs: number;
  readonly sendHookUnanswered: 'send' | 'refuse';
}

interface SendHookOptions {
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
const MISSES_MAX = 3;
const PAUSE_MS = 60_000;
const ALLOW: Verdict = { is: 'allow' };
const OUTCOMES = ['allow', 'refuse', 'change', 'unanswered', 'paused'] as const;

export class SendHook implements Metered {
  readonly #options: SendHookOptions;
  readonly #counts = new Map<(typeof OUTCOMES)[number], number>();
  /** The number of consecutive calls that did not receive a response. */
  #misses = 0;
  #pausedUntilMs = -Infinity;
  #loggedMs = -Infinity;

  constructor(options: SendHookOptions) {
    this.#options = options;
  }

  async moderate(message: ModeratedMessage): Promise<Verdict> {
    const restMs = this.#pausedUntilMs - this.#options.clock.monotonicMs();
    if (restMs > 0) return this.#fallBack('paused', restMs);
    try {
      const verdict = await this.#callHook(message);
      this.#misses = 0;
      this.#count(verdict.is === 'later' ? 'unanswered' : verdict.is);
      return verdict;
    } catch (thrown) {
      // Even a malformed response counts as the hook being reachable. Otherwise users could disable the hook by sending
      // text that breaks it.
      if (thrown instanceof ParleyError) this.#recordMiss(thrown.message);
      else this.#logBadResponse(thrown);
      return this.#fallBack('unanswered', this.#options.deadlineMs);
    }
  }

  metrics(): readonly MetricSample[] {
    const isPaused = this.#pausedUntilMs > this.#options.clock.monotonicMs();
    return [
      gauge(
        'parley_send_hook_paused',
        'Whether calls to PARLEY_SEND_HOOK_URL are paused',
        isPaused ? 1 : 0,
      ),
      ...OUTCOMES.map((outcome) => ({
        ...counter(
          'parley_send_hook_messages_total',
          'Messages submitted to PARLEY_SEND_HOOK_URL, by outcome',
          this.#counts.get(outcome) ?? 0,
        ),
        labels: { outcome },
      })),
    ];
  }

  async #callHook(message: ModeratedMessage): Promise<Verdict> {
    const { url, secret, fetch, clock, deadlineMs } = this.#options;
    const timeMs = clock.nowMs();
    const content = getCodec(ContentSchema).toJson(message.body);
    const body = JSON.stringify({ type: 'message.sending', timeMs, ...message, body: content });
    const signed = buildSignedHeaders({ id: message.clientMessageId, timeMs, body }, [
      parseSecret(secret.reveal()),
    ]);
    const answer = await fetch({
      ...{ url, method: 'POST', body, headers: { 'content-type': 'application/json', ...signed } },
      ...{ bytesMax: ANSWER_BYTES_MAX, deadlineMs },
    });
    // The sender chooses the size, so a request that is too large must not bypass the hook.
    if (answer.status === 413)
      return { is: 'refuse', text: 'This message is too large to be checked. Shorten it.' };
    if (answer.status < 200 || answer.status > 299) throw new Error(`status ${answer.status}`);
    return parseVerdict(answer.body.toString('utf8'));
  }

  #recordMiss(cause: string): void {
    this.#misses++;
    if (this.#misses < MISSES_MAX) return;
    const { clock, log, unanswered } = this.#options;
    this.#misses = 0;
    this.#pausedUntilMs = clock.monotonicMs() + PAUSE_MS;
    const meanwhile = unanswered === 'send' ? 'bypass it' : 'are rejected';
    log.warn(`PARLEY_SEND_HOOK_URL is not responding: messages ${meanwhile} for one minute`, {
      cause,
    });
  }

  /** Logs at most once a minute. */
  #logBadResponse(thrown: unknown): void {
    const { clock, log } = this.#options;
    this.#misses = 0;
    if (clock.monotonicMs() < this.#loggedMs + PAUSE_MS) return;
    this.#loggedMs = clock.monotonicMs();
    const cause = thrown instanceof SyntaxError ? 'the response is not JSON' : String(thrown);
    log.warn('PARLEY_SEND_HOOK_URL returned an invalid response', { cause });
  }

  #fallBack(outcome: 'unanswered' | 'paused', retryAfterMs: number): Verdict {
    this.#count(outcome);
    return this.#options.unanswered === 'send' ? ALLOW : { is: 'later', retryAfterMs };
  }

  #count(outcome: (typeof OUTCOMES)[number]): void {
    this.#counts.set(outcome, (this.#counts.get(outcome) ?? 0) + 1);
  }
}

/** The operator configures the URL, so any address is allowed. */
export function createSendHook(config: SendHookSettings, log: Logger): SendHook {
  const outside = new PublicFetch({ ...REAL_NETWORK, allowsPrivate: true });
  return new SendHook({
    url: config.sendHookUrl,
    secret: config.sendHookSecret,
    deadlineMs: config.sendHookTimeoutMs,
    unanswered: config.sendHookUnanswered,
    fetch: (request) => outside.fetch(request),
    clock: REAL_CLOCK,
    log,
  });
}

/** An empty body allows the message. Throws if the body is not a valid verdict. */
function parseVerdict(body: string): Verdict {
  if (body.trim() === '') return ALLOW;
  const { action, text = '' } = JSON.parse(body) as { action?: unknown; text?: unknown };
  if (action === 'allow') return ALLOW;
  if ((action === 'refuse' || action === 'change') && typeof text === 'string')
    return { is: action, text };
  throw new Error('the response has no valid action: allow, refuse or change');
}
