/** Calls an OpenAI-compatible chat completions endpoint. */
import { setTimeout as sleep } from 'node:timers/promises';
import { diagnoseTimeout, type Diagnosis } from '../../../core/monitoring/diagnosis.ts';
import { createHistory } from '../../../core/model-stream/reasoning-filter.ts';
import { outboundFetch } from '../../../platform/outbound/outbound-fetch.ts';
import { parseRetryAfter } from '../../../platform/outbound/public-fetch.ts';
import { collectCompletion, type Completion } from './completion-reader.ts';
import type { AssistantSettings } from './contract.ts';
import { resolveEndpoint } from './endpoint.ts';
import { ModelError, toModelError } from './model-errors.ts';
import { extractAnswer } from './model-output.ts';

interface CompletionRequest {
  readonly system: string;
  readonly user: string;
  readonly tokensMax: number;
  readonly signal: AbortSignal;
}

/** The request options that endpoints disagree about. */
interface Dialect {
  /** OpenAI's reasoning models reject `max_tokens`, but Ollama would silently ignore its replacement. */
  readonly limitField: 'max_tokens' | 'max_completion_tokens';
  /** OpenAI streams some models only to verified organizations. */
  readonly stream: boolean;
}

const CHECK_MS = 15_000;
/** The wait before each retry, unless the endpoint requests a longer one. */
const RETRY_MS = [500, 1_000];
/** Limits the time from the first attempt to the last, because a user is waiting. */
const RETRIES_MS_MAX = 10_000;
const STILL_REASONING = 'lower PARLEY_ASSISTANT_REASONING_EFFORT, or use a faster model';

export class ModelClient {
  readonly #settings: AssistantSettings;
  readonly #history = createHistory();
  #dialect: Dialect = { limitField: 'max_tokens', stream: true };

  constructor(settings: AssistantSettings) {
    this.#settings = settings;
  }

  /** Throws ModelError. Retries only before the first output. */
  async *complete(request: CompletionRequest): AsyncGenerator<Completion> {
    const first = this.#dialect;
    const retryUntilMs = performance.now() + Math.min(RETRIES_MS_MAX, this.#settings.deadlineMs);
    const backoffs = [...RETRY_MS];
    for (let dialect = first; ;) {
      let headers: Headers | undefined;
      let hasOutput = false;
      const ended = new AbortController();
      try {
        const signal = AbortSignal.any([request.signal, ended.signal]);
        const response = await this.#post({ ...request, signal }, dialect);
        headers = response.headers;
        for await (const completion of collectCompletion(
          response.status,
          response.body ?? [],
          this.#history,
        )) {
          hasOutput = true;
          this.#dialect = dialect;
          yield completion;
        }
        return;
      } catch (thrown) {
        const error = toModelError(thrown);
        if (hasOutput) throw error;
        if (error.remedy === 'noStream' && dialect.stream) dialect = { ...dialect, stream: false };
        else if (error.failure === 'parameter' && dialect.limitField === first.limitField)
          dialect = { ...dialect, limitField: getOtherField(first) };
        else {
          const requestedMs = parseRetryAfter(headers?.get('retry-after') ?? '');
          const waitMs = Math.max(backoffs.shift() ?? Infinity, requestedMs);
          if (error.remedy !== 'wait' || performance.now() + waitMs >= retryUntilMs) throw error;
          // After an abort, the next request fails with the signal's reason.
          await sleep(waitMs, undefined, { signal: request.signal }).catch(() => undefined);
        }
      } finally {
        ended.abort();
      }
    }
  }

  /** The request outlives `waitMs`, because Ollama stops loading a model when its client disconnects. */
  check(waitMs: number = CHECK_MS): Promise<Diagnosis | undefined> {
    const { cause, fix } = diagnoseTimeout(waitMs);
    let late: Diagnosis = {
      cause,
      fix: `try again if the model is still loading; otherwise ${fix}`,
    };
    const probe = this.#probe(() => {
      late = {
        cause: `the model is still reasoning after ${waitMs / 1000} s`,
        fix: STILL_REASONING,
        isUsable: true,
      };
    });
    return Promise.race([probe, sleep(waitMs, undefined, { ref: false }).then(() => late)]);
  }

  /** Starts a completion without user data, and cancels it at the first text that is not reasoning. */
  async #probe(onReasoning: () => void): Promise<Diagnosis | undefined> {
    const signal = AbortSignal.timeout(this.#settings.deadlineMs);
    const tokensMax = this.#settings.outputTokensMax;
    const request = { system: 'Be brief.', user: 'Say OK.', tokensMax, signal };
    try {
      for await (const completion of this.complete(request)) {
        if (extractAnswer(completion).text !== '') return undefined;
        onReasoning();
      }
      return new ModelError('empty').diagnosis;
    } catch (error) {
      return (signal.aborted ? new ModelError('timeout') : toModelError(error)).diagnosis;
    }
  }

  #post(request: CompletionRequest, { limitField, stream }: Dialect): Promise<Response> {
    const { system, user, tokensMax, signal } = request;
    const { url, headers } = resolveEndpoint(this.#settings);
    const body = JSON.stringify({
      model: this.#settings.model,
      messages: [
        { role: 'system', content: system },
        { role: 'user', content: user },
      ],
      stream,
      reasoning_effort: this.#settings.reasoningEffort || undefined,
      [limitField]: tokensMax,
    });
    // A redirect would send the messages to a host that the user was not shown.
    return outboundFetch(url, { method: 'POST', headers, body, signal, redirect: 'manual' });
  }
}

function getOtherField({ limitField }: Dialect): Dialect['limitField'] {
  return limitField === 'max_tokens' ? 'max_completion_tokens' : 'max_tokens';
}
