/** The error for a model's answer that is missing or incomplete. */

const MESSAGES = {
  error: 'The model reported an error; try again, or read the endpoint’s log',
  content_filter: 'The model’s content filter stopped the answer; change the question',
  incomplete: 'The response ended before the answer did; try again',
  invalid: 'The response is not a chat completion; check that the URL is an OpenAI-compatible API',
  empty: 'The model sent no text; check its context size and token limit',
  timeout: 'The model timed out after five minutes without a token; check the endpoint’s load',
  reasoning:
    'The text so far was reasoning without an opening tag; discard it and try again, or enable the endpoint’s reasoning parser',
} as const;
const DETAIL_LENGTH_MAX = 64 * 1024;

export type ChatCompletionFailure = keyof typeof MESSAGES | 'http';

interface FailureOptions extends ErrorOptions {
  readonly status?: number;
  readonly retryAfterMs?: number | undefined;
}

export class ChatCompletionError extends Error {
  override readonly name = 'ChatCompletionError';
  readonly reason: ChatCompletionFailure;
  /** The endpoint's own text, which can quote the request. */
  readonly detail: string;
  /** The response's status if the reason is `http`, or 0. */
  readonly status: number;
  /** How long the endpoint asked you to wait, or 0. */
  readonly retryAfterMs: number;

  constructor(reason: ChatCompletionFailure, detail = '', options: FailureOptions = {}) {
    const excerpt = detail.slice(0, DETAIL_LENGTH_MAX).trim();
    const summary = reason === 'http' ? `HTTP ${options.status}` : MESSAGES[reason];
    super(excerpt === '' && reason !== 'http' ? summary : `${summary}: ${excerpt}`, options);
    this.status = options.status ?? 0;
    this.retryAfterMs = options.retryAfterMs ?? 0;
    this.reason = reason;
    this.detail = excerpt;
  }
}
