/** Classifies a model endpoint's failures. The endpoint's own message is never reported, because it can quote messages or the key. */
import { diagnoseNetworkError, type Diagnosis } from '../../../core/monitoring/diagnosis.ts';
import { ParleyError } from '../../../core/errors.ts';

const FAILURES = {
  unavailable: ['the model endpoint failed', 'try again, or read the endpoint’s log'],
  timeout: [
    'the model did not finish in time',
    'use a faster model, lower PARLEY_ASSISTANT_REASONING_EFFORT, or raise PARLEY_ASSISTANT_DEADLINE_MS',
  ],
  unauthorized: [
    'the model endpoint rejected the API key',
    'check PARLEY_ASSISTANT_API_KEY and its permissions',
  ],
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

type Failure = keyof typeof FAILURES;

interface Detail extends Partial<Diagnosis> {
  /** How the same request can still succeed. */
  readonly remedy?: 'wait' | 'noStream';
  /** The endpoint's identifiers for the error. Only the operator sees them. */
  readonly identifiers?: string;
}

const NO_MODEL_ACCESS: Detail = {
  cause: 'the API key has no access to the model',
  fix: 'allow the model for the key’s project or organization, or change PARLEY_ASSISTANT_MODEL',
};
const NO_CREDIT: Detail = {
  cause: 'the account has no credit left',
  fix: 'add credit, or raise the spending limit at the provider',
};

/** Errors that their status alone would misdiagnose. The first match of both the status and the body applies. */
const KNOWN_ERRORS: readonly (readonly [RegExp, RegExp, Failure, Detail])[] = [
  [
    /400|403|422/,
    /"param":\s*"stream"|verified to stream|\bstream(ing)?\b.{0,40}not supported|not support stream/i,
    'rejected',
    { cause: 'streaming is not allowed', remedy: 'noStream' },
  ],
  [/40[034]/, /not have access to model|verified to use the model/i, 'rejected', NO_MODEL_ACCESS],
  [/403/, /model_not_found/, 'rejected', NO_MODEL_ACCESS],
  [
    /40[04]/,
    /model.{1,200}(not[ _]found|does not exist)|DeploymentNotFound/i,
    'rejected',
    {
      cause: 'model not found',
      fix: 'set PARLEY_ASSISTANT_MODEL to a model that the endpoint serves',
    },
  ],
  [
    /40[03]/,
    /unsupported_country|location is not supported/i,
    'rejected',
    { cause: 'the provider does not serve this region', fix: 'use another provider' },
  ],
  [/400/, /API_KEY_INVALID|API key not valid|valid API key/i, 'unauthorized', {}],
  [/402/, /^/, 'busy', NO_CREDIT],
  [/200|400|429/, /insufficient_quota|credit balance/i, 'busy', NO_CREDIT],
  [/403/, /flagged/, 'filtered', {}],
  [
    /400|422/,
    /reasoning[_.]effort|does not support thinking/,
    'rejected',
    {
      cause: 'the model does not support this reasoning effort',
      fix: 'change or remove PARLEY_ASSISTANT_REASONING_EFFORT',
    },
  ],
  [
    /30[12378]/,
    /^/,
    'rejected',
    { cause: 'it redirects elsewhere', fix: 'set PARLEY_ASSISTANT_URL to the final URL' },
  ],
];
const TRANSIENT_STATUSES: ReadonlySet<number> = new Set([408, 429, 500, 502, 503, 504, 529]);
/** Digits and hyphens are excluded, so that a key or an ID does not match. */
const IDENTIFIER = /"(code|param)":\s*"([A-Za-z_.]{1,48})"/g;

export class ModelError extends ParleyError {
  readonly failure: Failure;
  readonly diagnosis: Diagnosis;
  readonly remedy: Detail['remedy'];

  constructor(failure: Failure, detail: Detail = {}) {
    const [summary, defaultFix] = FAILURES[failure];
    const cause = detail.cause === undefined ? summary : `${summary}: ${detail.cause}`;
    const { fix = defaultFix, identifiers = '' } = detail;
    const reason = failure === 'timeout' ? 'DEADLINE' : 'BACKEND_UNAVAILABLE';
    super(reason, `${cause}; ${fix}`, { failure });
    this.failure = failure;
    this.diagnosis = { cause: identifiers === '' ? cause : `${cause} [${identifiers}]`, fix };
    this.remedy = detail.remedy;
  }
}

export function toModelError(thrown: unknown): ModelError {
  if (thrown instanceof ModelError) return thrown;
  return new ModelError('unavailable', diagnoseNetworkError(thrown));
}

/** An error inside a stream has status 200. */
export function parseErrorResponse(status: number, body: string): ModelError {
  const known = KNOWN_ERRORS.find(
    ([statuses, text]) => statuses.test(String(status)) && text.test(body),
  );
  const [, , failure = classify(status, body), detail = {}] = known ?? [];
  const http = status === 200 ? undefined : `HTTP ${status}`;
  const cause = detail.cause && http ? `${detail.cause} (${http})` : (detail.cause ?? http);
  const isTransient =
    known === undefined && TRANSIENT_STATUSES.has(status) && failure !== 'context';
  const identifiers = [...body.matchAll(IDENTIFIER)]
    .slice(0, 2)
    .map(([, name, value]) => `${name} ${value}`);
  return new ModelError(failure, {
    ...detail,
    ...(cause !== undefined && { cause }),
    ...(isTransient && { remedy: 'wait' }),
    identifiers: identifiers.join(', '),
  });
}

/** Servers agree on neither the shape nor the status of these errors, so the text decides. */
function classify(status: number, body: string): Failure {
  if (status === 401 || status === 403) return 'unauthorized';
  if (status === 429) return 'busy';
  if (status === 413 || /context[ _](length|size|window)|maximum model length/i.test(body))
    return 'context';
  if (/max_(completion_)?tokens/.test(body)) return 'parameter';
  if (body.includes('"content_filter"')) return 'filtered';
  return status >= 300 && status < 500 && status !== 408 ? 'rejected' : 'unavailable';
}
