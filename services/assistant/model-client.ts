/** Calls an OpenAI-compatible chat completions endpoint. */
import { setTimeout as sleep } from 'node:timers/promises';
import { diagnoseTimeout, type Diagnosis } from '../../core/diagnosis.ts';
import { readCompletion, type Completion } from './completion-reader.ts';
import type { AssistantSettings } from './contract.ts';
import { resolveEndpoint } from './endpoint.ts';
import { ModelError, toModelError } from './model-errors.ts';

interface CompletionRequest {
  readonly system: string;
  readonly user: string;
  readonly tokensMax: number;
  readonly signal: AbortSignal;
}

const CHECK_MS = 15_000;

export class ModelClient {
  readonly #settings: AssistantSettings;
  /** OpenAI's reasoning models reject `max_tokens`, but Ollama would silently ignore its replacement. */
  #limitField = 'max_tokens';

  constructor(settings: AssistantSettings) {
    this.#settings = settings;
  }

  /** Throws ModelError. */
  async *complete(request: CompletionRequest): AsyncGenerator<Completion> {
    const field = this.#limitField;
    try {
      yield* this.#post(request, field);
    } catch (error) {
      if (toModelError(error).failure !== 'parameter') throw error;
      const other = field === 'max_tokens' ? 'max_completion_tokens' : 'max_tokens';
      yield* this.#post(request, other);
      this.#limitField = other;
    }
  }

  /** The request outlives `waitMs`, because Ollama stops loading a model when its client disconnects. */
  check(waitMs: number = CHECK_MS): Promise<Diagnosis | undefined> {
    const { cause, fix } = diagnoseTimeout(waitMs);
    const late = { cause, fix: `try again if the model is still loading; otherwise ${fix}` };
    return Promise.race([this.#probe(), sleep(waitMs, late, { ref: false })]);
  }

  /** Starts a completion without user data, and cancels it at the first chunk. */
  async #probe(): Promise<Diagnosis | undefined> {
    const signal = AbortSignal.timeout(this.#settings.deadlineMs);
    const tokensMax = this.#settings.outputTokensMax;
    const stream = this.complete({ system: 'Be brief.', user: 'Say OK.', tokensMax, signal });
    try {
      await stream.next();
      await stream.return(undefined);
      return undefined;
    } catch (error) {
      return (signal.aborted ? new ModelError('timeout') : toModelError(error)).diagnosis;
    }
  }

  async *#post(request: CompletionRequest, limitField: string): AsyncGenerator<Completion> {
    const { system, user, tokensMax, signal } = request;
    const { url, headers } = resolveEndpoint(this.#settings);
    const body = JSON.stringify({
      model: this.#settings.model,
      messages: [
        { role: 'system', content: system },
        { role: 'user', content: user },
      ],
      stream: true,
      reasoning_effort: this.#settings.reasoningEffort || undefined,
      [limitField]: tokensMax,
    });
    try {
      // A redirect would send the messages to a host that the user was not shown.
      const response = await fetch(url, {
        method: 'POST',
        headers,
        body,
        signal,
        redirect: 'manual',
      });
      yield* readCompletion(response.status, response.body ?? []);
    } catch (error) {
      throw toModelError(error);
    }
  }
}
