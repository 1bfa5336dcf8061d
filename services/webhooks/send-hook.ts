/**
 * A webhook that applies the operator's own rules to user messages. It is called before each message is sent, and the
 * sender waits for the response. The deadline is therefore short, and an unresponsive hook is skipped for one minute.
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
import type { ShownMessage, Verdict } from '../../gateways/api/routine.ts';
import { REAL_NETWORK } from '../outside/public-address.ts';
import { PublicFetch, type PublicAnswer, type PublicRequest } from '../outside/public-fetch.ts';
import { secretIn, signedHeaders } from '../outside/signature.ts';
import { REAL_CLOCK } from '../system/real-time.ts';
import type { Secret } from '../system/secret.ts';

/** The server settings that the send hook uses. */
interface SendHookSettings {
  readonly sendHookUrl: string;
  readonly sendHookSecret: Secret;
  readonly sendHookUnanswered: 'send' | 'refuse';
}

interface SendHookParts {
  readonly url: string;
  readonly secret: Secret;
  /** How to handle messages while the hook is not responding. */
  readonly unanswered: 'send' | 'refuse';
  readonly fetch: (request: PublicRequest) => Promise<PublicAnswer>;
  readonly clock: Clock;
  readonly log: Logger;
}

const DEADLINE_MS = 300;
const ANSWER_BYTES_MAX = 64 * 1024;
const MISSES_MAX = 3;
const PAUSE_MS = 60_000;
const ALLOW: Verdict = { is: 'allow' };
const OUTCOMES = ['allow', 'refuse', 'change', 'unanswered', 'paused'] as const;

export class SendHook implements Metered {
  readonly #parts: SendHookParts;
  readonly #counts = new Map<(typeof OUTCOMES)[number], number>();
  /** The number of consecutive calls that did not receive a response. */
  #misses = 0;
  #pausedUntilMs = -Infinity;
  #saidMs = -Infinity;

  constructor(parts: SendHookParts) {
    this.#parts = parts;
  }

  async judge(message: ShownMessage): Promise<Verdict> {
    const restMs = this.#pausedUntilMs - this.#parts.clock.monotonicMs();
    if (restMs > 0) return this.#without('paused', restMs);
    try {
      const verdict = await this.#ask(message);
      this.#misses = 0;
      this.#count(verdict.is === 'later' ? 'unanswered' : verdict.is);
      return verdict;
    } catch (thrown) {
      // Even a malformed response shows that the hook is reachable. Otherwise, users could disable the hook by sending
      // text that breaks it.
      if (thrown instanceof ParleyError) this.#missed(thrown.message);
      else this.#answeredBadly(thrown);
      return this.#without('unanswered', DEADLINE_MS);
    }
  }

  metrics(): readonly MetricSample[] {
    const isPaused = this.#pausedUntilMs > this.#parts.clock.monotonicMs();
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

  async #ask(message: ShownMessage): Promise<Verdict> {
    const { url, secret, fetch, clock } = this.#parts;
    const timeMs = clock.nowMs();
    const body = JSON.stringify({ type: 'message.sending', timeMs, ...message });
    const signed = signedHeaders({ id: message.clientMessageId, timeMs, body }, [
      secretIn(secret.reveal()),
    ]);
    const answer = await fetch({
      ...{ url, method: 'POST', body, headers: { 'content-type': 'application/json', ...signed } },
      ...{ bytesMax: ANSWER_BYTES_MAX, deadlineMs: DEADLINE_MS },
    });
    if (answer.status < 200 || answer.status > 299) throw new Error(`status ${answer.status}`);
    return verdictIn(answer.body.toString('utf8'));
  }

  #missed(cause: string): void {
    this.#misses++;
    if (this.#misses < MISSES_MAX) return;
    const { clock, log, unanswered } = this.#parts;
    this.#misses = 0;
    this.#pausedUntilMs = clock.monotonicMs() + PAUSE_MS;
    const meanwhile = unanswered === 'send' ? 'bypass it' : 'are rejected';
    log.warn(`PARLEY_SEND_HOOK_URL is not responding: messages ${meanwhile} for one minute`, {
      cause,
    });
  }

  /** Logs at most once a minute. */
  #answeredBadly(thrown: unknown): void {
    const { clock, log } = this.#parts;
    this.#misses = 0;
    if (clock.monotonicMs() < this.#saidMs + PAUSE_MS) return;
    this.#saidMs = clock.monotonicMs();
    const cause = thrown instanceof SyntaxError ? 'the response is not JSON' : String(thrown);
    log.warn('PARLEY_SEND_HOOK_URL returned an invalid response', { cause });
  }

  #without(outcome: 'unanswered' | 'paused', retryAfterMs: number): Verdict {
    this.#count(outcome);
    return this.#parts.unanswered === 'send' ? ALLOW : { is: 'later', retryAfterMs };
  }

  #count(outcome: (typeof OUTCOMES)[number]): void {
    this.#counts.set(outcome, (this.#counts.get(outcome) ?? 0) + 1);
  }
}

/** The operator configures the URL, so any address is allowed. */
export function sendHookOf(config: SendHookSettings, log: Logger): SendHook {
  const outside = new PublicFetch({ ...REAL_NETWORK, allowsPrivate: true });
  return new SendHook({
    url: config.sendHookUrl,
    secret: config.sendHookSecret,
    unanswered: config.sendHookUnanswered,
    fetch: (request) => outside.fetch(request),
    clock: REAL_CLOCK,
    log,
  });
}

/** An empty body allows the message. Throws if the body is not a valid verdict. */
function verdictIn(body: string): Verdict {
  if (body.trim() === '') return ALLOW;
  const { action, text = '' } = JSON.parse(body) as { action?: unknown; text?: unknown };
  if (action === 'allow') return ALLOW;
  if ((action === 'refuse' || action === 'change') && typeof text === 'string')
    return { is: action, text };
  throw new Error('the response has no valid action: allow, refuse or change');
}
