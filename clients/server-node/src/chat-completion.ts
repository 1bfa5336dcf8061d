/** Requests a model's answer from an OpenAI-compatible endpoint. */
import { computeBackoffMs } from '../../../core/portable/backoff.ts';
import { platformFetch } from '../../../core/portable/platform-fetch.ts';
import { ChatCompletionError } from '../../../core/model-stream/completion-error.ts';
import { toCompletionsUrl } from '../../../core/model-stream/completions-url.ts';
import { readCompletion } from '../../../core/model-stream/read-completion.ts';
import {
  createHistory,
  HELD_LENGTH_MAX,
  type ReasoningHistory,
} from '../../../core/model-stream/reasoning-filter.ts';
import { sleep } from './retries.ts';
import { MARKDOWN_MAX } from '../../../core/portable/markup/split-markdown.ts';
import { getRetryAfterMs } from './transport.ts';

export interface ChatCompletionOptions {
  /** The API's base URL, which usually ends with `/v1`. */
  readonly url: string;
  readonly apiKey?: string | undefined;
  readonly signal?: AbortSignal | undefined;
  /** How often to repeat a request after status 429 or 503. The default is 0. */
  readonly maxRetries?: number | undefined;
  /**
   * Whether the model's chat template puts `<think>` in the prompt. If you omit this, the library finds out, and the
   * first answers may arrive all at once.
   */
  readonly startsInReasoning?: boolean | undefined;
}

const IDLE_TIMEOUT_MS = 300_000;
const BACKOFF_MS = 1_000;
/** With the backoff, a wait stays below a consumer's default progress timeout. */
const RETRY_AFTER_MS_MAX = 30_000;
const BACKOFF_MS_MAX = 8_000;
const HISTORIES_MAX = 100;
const VISIBLE = /[^\s\p{Cc}\p{Cf}]/u;

/** The request fields that can change whether and how the model reasons. */
const REASONING_FIELD = /^model$|reason|think|template/;
const MAYBE_REASONING =
  'any text may have been reasoning, so set startsInReasoning: false if the model does not reason';

/** By URL, model and reasoning settings, with the most recently used last. */
const histories = new Map<string, ReasoningHistory>();

/**
 * Yields the answer's text, and an empty string for other progress. Returns the finish reason, or throws
 * ChatCompletionError if the answer is filtered or breaks off. `request` has the API's `model`, `messages` and so on.
 */
export async function* streamChatCompletion(
  request: object,
  options: ChatCompletionOptions,
): AsyncGenerator<string, string> {
  const { signal, startsInReasoning } = options;
  if (!URL.canParse(options.url))
    throw new TypeError('The model’s URL is missing or invalid; set url to the API’s base URL');
  const ended = new AbortController();
  const aborted = AbortSignal.any([ended.signal, signal ?? ended.signal]);
  const startTimer = (): ReturnType<typeof setTimeout> =>
    setTimeout(() => ended.abort(new ChatCompletionError('timeout')), IDLE_TIMEOUT_MS);
  let timer = startTimer();
  let hasText = false;
  try {
    const response = yield* post(request, options, aborted);
    const body = readBody(response, aborted);
    const history = getHistory(request, options);
    const isUnknown = startsInReasoning === undefined && history.answersUntilTrusted > 0;
    let finishReason = '';
    let length = 0;
    let held = '';
    for await (const part of readCompletion(response.status, body, {
      startsInReasoning,
      history,
      retryAfterMs: getRetryAfterMs(response.headers),
    })) {
      if (part.replacesText && hasText) throw new ChatCompletionError('reasoning');
      hasText ||= VISIBLE.test(part.text);
      finishReason = part.finishReason ?? finishReason;
      // A keep-alive is progress for the consumer, but does not postpone the timeout.
      if (part.isToken) {
        clearTimeout(timer);
        timer = startTimer();
      }
      length += part.text.length;
      // streamMessage stores each full message at once, and could not take it back.
      const isHeld = length > MARKDOWN_MAX;
      if (isHeld) held += part.text;
      if (held.length > HELD_LENGTH_MAX) throw new ChatCompletionError('invalid', 'it is too long');
      if (part.text !== '' || finishReason === '') yield isHeld ? '' : part.text;
    }
    signal?.throwIfAborted();
    if (finishReason === 'unmarked' || finishReason === 'incomplete')
      throw new ChatCompletionError('incomplete');
    if (!hasText) {
      const hint = isUnknown && finishReason === 'length' ? `; ${MAYBE_REASONING}` : '';
      throw new ChatCompletionError('empty', `the finish reason is "${finishReason}"${hint}`);
    }
    if (held !== '') yield held;
    return finishReason;
  } finally {
    clearTimeout(timer);
    ended.abort();
  }
}

/** Yields progress before each retry. */
async function* post(
  request: object,
  { url, apiKey = '', maxRetries = 0 }: ChatCompletionOptions,
  signal: AbortSignal,
): AsyncGenerator<string, Response> {
  for (let attempt = 0; ; attempt++) {
    const response = await platformFetch(toCompletionsUrl(url).href, {
      method: 'POST',
      headers: { authorization: `Bearer ${apiKey}`, 'content-type': 'application/json' },
      body: JSON.stringify({ ...request, stream: true }),
      signal,
    });
    const retryAfterMs = getRetryAfterMs(response.headers);
    const isBusy = response.status === 429 || response.status === 503;
    if (!(isBusy && attempt < maxRetries && retryAfterMs <= RETRY_AFTER_MS_MAX)) return response;
    await response.body?.cancel().catch(() => undefined);
    yield '';
    // Jitter keeps concurrent answers from retrying together. After an abort, the next request throws.
    const backoffMs = computeBackoffMs(attempt, BACKOFF_MS, BACKOFF_MS_MAX);
    await sleep(retryAfterMs + backoffMs * (0.5 + Math.random() / 2), signal);
  }
}

function getHistory(
  request: object,
  { url, startsInReasoning }: ChatCompletionOptions,
): ReasoningHistory {
  const fields = Object.entries(request).filter(([name]) => REASONING_FIELD.test(name));
  const key = JSON.stringify([url, startsInReasoning, fields]);
  const history =
    histories.get(key) ??
    (startsInReasoning === undefined ? createHistory() : { answersUntilTrusted: 0 });
  histories.delete(key);
  histories.set(key, history);
  const [oldest = key] = histories.keys();
  if (histories.size > HISTORIES_MAX) histories.delete(oldest);
  return history;
}

async function* readBody({ body }: Response, aborted: AbortSignal): AsyncIterable<Uint8Array> {
  const reader = body?.getReader();
  try {
    for (let next = await reader?.read(); next?.done === false; next = await reader?.read())
      yield next.value;
  } catch (cause) {
    aborted.throwIfAborted();
    throw new ChatCompletionError('incomplete', '', { cause });
  }
}
