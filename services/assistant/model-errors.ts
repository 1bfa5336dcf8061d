/** Classifies a model endpoint's failures. The endpoint's own text is never reported, because it can quote messages or the key. */
import { diagnoseNetworkError, type Diagnosis } from '../../core/diagnosis.ts';
import { ParleyError } from '../../core/errors.ts';

const FAILURES = {
  unavailable: ['the model endpoint failed', 'try again, or read the endpoint’s log'],
  timeout: [
    'the model did not finish in time',
    'use a faster model, lower PARLEY_ASSISTANT_REASONING_EFFORT, or raise PARLEY_ASSISTANT_DEADLINE_MS',
  ],
  unauthorized: ['the model endpoint rejected the API key', 'check PARLEY_ASSISTANT_API_KEY'],
  rejected: [
    'the model endpoint rejected the request',
    'check PARLEY_ASSISTANT_URL, PARLEY_ASSISTANT_MODEL and PARLEY_ASSISTANT_REASONING_EFFORT',
  ],
  parameter: [
    'the model endpoint rejected the token limit',
    'lower PARLEY_ASSISTANT_OUTPUT_TOKENS_MAX',
  ],
  busy: ['the model endpoint is over its rate limit or quota', 'wait, or raise the quota'],
  context: [
    'the messages exceed the model’s context window',
    'enlarge the context window, or lower PARLEY_ASSISTANT_INPUT_BYTES_MAX',
  ],
  filtered: ['the model declined to process these messages', 'try other messages'],
  invalid: [
    'the model endpoint returned an invalid or incomplete response',
    'check that PARLEY_ASSISTANT_URL is an OpenAI-compatible API',
  ],
  empty: [
    'the model returned no usable text',
    'try again; for a reasoning model, lower PARLEY_ASSISTANT_REASONING_EFFORT or raise PARLEY_ASSISTANT_OUTPUT_TOKENS_MAX',
  ],
} as const;

const UNKNOWN_MODEL = /model.{1,200}(not[ _]found|does not exist)/i;

type Failure = keyof typeof FAILURES;

export class ModelError extends ParleyError {
  readonly failure: Failure;
  readonly diagnosis: Diagnosis;

  constructor(failure: Failure, detail: Partial<Diagnosis> = {}) {
    const [summary, defaultFix] = FAILURES[failure];
    const cause = detail.cause === undefined ? summary : `${summary}: ${detail.cause}`;
    const { fix = defaultFix } = detail;
    const reason = failure === 'timeout' ? 'DEADLINE' : 'BACKEND_UNAVAILABLE';
    super(reason, `${cause}; ${fix}`, { failure });
    this.failure = failure;
    this.diagnosis = { cause, fix };
  }
}

export function toModelError(thrown: unknown): ModelError {
  if (thrown instanceof ModelError) return thrown;
  return new ModelError('unavailable', diagnoseNetworkError(thrown));
}

/** An error inside a stream has status 200. */
export function parseErrorResponse(status: number, body: string): ModelError {
  if ((status === 400 || status === 404) && UNKNOWN_MODEL.test(body))
    return new ModelError('rejected', {
      cause: `model not found (HTTP ${status})`,
      fix: 'set PARLEY_ASSISTANT_MODEL to a model that the endpoint serves',
    });
  return new ModelError(classify(status, body), status === 200 ? {} : { cause: `HTTP ${status}` });
}

/** Servers agree on neither the shape nor the status of these errors, so the text decides. */
function classify(status: number, body: string): Failure {
  if (status === 401 || status === 403) return 'unauthorized';
  if (status === 429) return 'busy';
  if (status === 413 || /context[ _](length|size|window)|maximum model length/i.test(body))
    return 'context';
  if (/max_(completion_)?tokens/.test(body)) return 'parameter';
  if (body.includes('"content_filter"')) return 'filtered';
  return status >= 300 && status < 500 ? 'rejected' : 'unavailable';
}
