/** Validates, limits and runs the requests of authenticated users. */
import { ParleyError } from '../../core/errors.ts';
import { counter, type Logger, type MetricSample } from '../../core/monitoring/observe.ts';
import { allocateTable, SharedTable } from '../../core/collections/shared-table.ts';
import type { Caller } from '../../api/methods/caller.ts';
import { badField, unknownField } from '../../api/validation/field-errors.ts';
import { getHeader, type HttpExchange, type HttpResponse } from '../../gateways/http/exchange.ts';
import { jsonResponse } from '../../gateways/http/http-error.ts';
import type { RateLimiter } from '../../api/admission/request-rate.ts';
import { readBody, type Fields } from '../../gateways/rest/request-input.ts';
import type { UnaryCalls } from '../../api/runtime/unary-calls.ts';
import { REAL_CLOCK, REAL_RANDOM, REAL_TIMERS } from '../../platform/system/real-time.ts';
import type {
  AssistantRequest,
  AssistantResult,
  AssistantSettings,
  Task,
} from '../../services/team/assistant/contract.ts';
import { Generation } from '../../services/team/assistant/generation.ts';
import { ModelClient } from '../../services/team/assistant/model-client.ts';
import { ModelError, toModelError } from '../../services/team/assistant/model-errors.ts';
import { streamResult } from './result-stream.ts';
import { readTranscript } from '../../services/team/assistant/transcript.ts';

export interface AssistantDependencies {
  readonly settings: AssistantSettings;
  readonly calls: UnaryCalls;
  readonly rate: RateLimiter;
  /** Shared with the node's other gateway threads, if it has any. */
  readonly inUse: SharedTable | undefined;
  readonly log: Logger;
}

const BODY_BYTES_MAX = 1024;
const RUNNING_MAX = 32;
const RUNNING_PER_USER_MAX = 2;
const RUNNING_ROWS = 4096;
const RETRY = { retryAfterMs: 5_000 };

export class Assistant {
  readonly #deps: AssistantDependencies;
  readonly #model: ModelClient;
  /** The number of requests in flight, in total and for each user. */
  readonly #running: SharedTable;
  #requests = 0;
  #failures = 0;

  constructor(deps: AssistantDependencies) {
    this.#deps = deps;
    this.#running = deps.inUse ?? new SharedTable(allocateTable(RUNNING_ROWS, REAL_RANDOM));
    this.#model = new ModelClient(deps.settings);
  }

  async handle(
    task: Task,
    { request, address }: HttpExchange,
    caller: Caller,
  ): Promise<HttpResponse> {
    const { calls, settings } = this.#deps;
    const parsed = parseRequest(task, await readBody(request, BODY_BYTES_MAX));
    const release = this.#admit(caller.userId);
    const transcript = await calls
      .runRoutine(readTranscript(parsed, caller, REAL_CLOCK.nowMs()), { caller, address })
      .catch((error: unknown) => {
        release();
        throw error;
      });
    const generation = new Generation({ task, transcript, settings, model: this.#model });
    const result = this.#run(generation, request.signal).finally(release);
    return getHeader(request, 'accept').includes('text/event-stream')
      ? streamResult(result, () => generation.getResult(false))
      : jsonResponse(200, await result);
  }

  metrics(): readonly MetricSample[] {
    return [
      counter(
        'parley_assistant_requests_total',
        'Accepted requests for a summary or suggested replies.',
        this.#requests,
      ),
      counter(
        'parley_assistant_failures_total',
        'Assistant requests that failed at the model endpoint.',
        this.#failures,
      ),
    ];
  }

  /** Returns a function that frees the request's slot. */
  #admit(userId: string): () => void {
    const keys = ['assistant', `assistant ${userId}`];
    const [total = 0, own = 0] = keys.map((key) => this.#running.add(key, 1));
    const release = (): void => {
      for (const key of keys) this.#running.add(key, -1);
    };
    const error = this.#checkLimits(userId, total, own);
    if (error === undefined) return release;
    release();
    throw error;
  }

  /** The counts include the new request. */
  #checkLimits(userId: string, total: number, own: number): ParleyError | undefined {
    if (total > RUNNING_MAX)
      return new ParleyError('OVERLOADED', 'the assistant is busy: try again shortly', {}, RETRY);
    if (own > RUNNING_PER_USER_MAX) {
      const message = 'too many assistant requests are in progress: wait for them to finish';
      return new ParleyError('RATE_LIMITED', message, {}, RETRY);
    }
    const { isGranted, resetMs } = this.#deps.rate.take(userId, REAL_CLOCK.monotonicMs());
    if (isGranted) return undefined;
    const message = 'too many assistant requests: try again in a minute';
    return new ParleyError('RATE_LIMITED', message, {}, { retryAfterMs: resetMs });
  }

  async #run(generation: Generation, canceled: AbortSignal): Promise<AssistantResult> {
    const { settings, log } = this.#deps;
    const deadline = new AbortController();
    const timer = REAL_TIMERS.after(settings.deadlineMs, () =>
      deadline.abort(new ModelError('timeout')),
    );
    this.#requests++;
    try {
      return await generation.run(AbortSignal.any([canceled, deadline.signal]));
    } catch (error) {
      if (!canceled.aborted) {
        const { cause, fix } = toModelError(error).diagnosis;
        this.#failures++;
        log.warn('an assistant request failed', { cause, fix });
      }
      throw error;
    } finally {
      timer.cancel();
    }
  }
}

function parseRequest(task: Task, body: Fields): AssistantRequest {
  const { conversationId, threadRoot, from, ...rest } = body;
  const [unknown] = Object.keys(rest);
  if (unknown !== undefined) throw unknownField(unknown);
  if (typeof conversationId !== 'string') throw badField('conversationId', 'must be a string');
  return {
    task,
    conversationId,
    threadRoot: parseSequence(threadRoot ?? 0, 'threadRoot'),
    from: parseSequence(from ?? 0, 'from'),
  };
}

function parseSequence(value: unknown, field: string): number {
  if (typeof value === 'number' && Number.isInteger(value) && value >= 0 && value < 2 ** 48)
    return value;
  throw badField(field, 'must be a sequence number');
}
