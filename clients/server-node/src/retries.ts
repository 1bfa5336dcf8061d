/** Repeats a call with one idempotency key until it succeeds, fails permanently or reaches its deadline. */
import type { DescMethod } from '@bufbuild/protobuf';
import { computeBackoffMs } from '../../../core/portable/backoff.ts';
import type { ItemError } from '../../../proto/gen/parley/server/v1/server_pb.ts';
import { BatchError, ParleyError } from './errors.ts';
import { encodeRequest, type Output } from './messages.ts';
import { parseEndpoint, sendRequest } from './transport.ts';

export interface ParleyOptions {
  /** The server's address. The first call validates it, so that a build without environment variables succeeds. */
  readonly url: string | undefined;
  /** A service token. Never send it to a browser. */
  readonly token: string | undefined;
  /** The deadline for each call, including its retries. The default is 30,000, and the maximum is 300,000. */
  readonly timeoutMs?: number | undefined;
  /** Called before each retry, for your logs and metrics. */
  readonly onRetry?: ((error: ParleyError) => void) | undefined;
}

export interface CallOptions {
  /** Overrides the client's deadline. */
  readonly timeoutMs?: number | undefined;
  /** Defaults to a random key. Set it if your own code can repeat the call, for example in a job queue. */
  readonly idempotencyKey?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

interface ItemResult {
  readonly error?: Output<ItemError>;
}

export const TIMEOUT_MS = 30_000;
/** The server remembers a message's key for ten minutes, so a much later retry could store a duplicate. */
const TIMEOUT_MS_MAX = 300_000;
const ONCE_TIMEOUT_MS = 3_000;
const BACKOFF_MS_MIN = 100;
const BACKOFF_MS_MAX = 2_000;
/** HTTP/1.1 has no ping, so a silent attempt is repeated on another connection, in case its host has vanished. */
const SILENCE_MS = 4_000;
/** Other methods can take most of the deadline, and repeating them would only add load. */
const QUICK_METHOD =
  /^(Get(User|Conversation|Message)|SendMessage|ListMessages|IssueTokens|Read|Commit)$/;
/** A large request takes longer to send and to run. */
const BYTES_PER_MS = 10;

export async function callWithRetries(
  client: ParleyOptions,
  method: DescMethod,
  request: object,
  { timeoutMs = client.timeoutMs ?? TIMEOUT_MS, signal, ...options }: CallOptions = {},
): Promise<object> {
  const endpoint = parseEndpoint(client.url, client.token);
  const idempotencyKey = options.idempotencyKey ?? crypto.randomUUID();
  if (!(timeoutMs > 0 && timeoutMs <= TIMEOUT_MS_MAX))
    throw new ParleyError('BAD_OPTION', `timeoutMs must be from 1 to ${TIMEOUT_MS_MAX}`);
  if (!/^[!-~]([ -~]{0,253}[!-~])?$/.test(idempotencyKey))
    throw new ParleyError(
      'BAD_OPTION',
      'idempotencyKey must be 1 to 255 printable ASCII characters, without outer spaces',
    );
  const call = { method, body: encodeRequest(method.input, request), idempotencyKey, signal };
  const deadlineMs = performance.now() + timeoutMs;
  const waitMs = 'waitMs' in request ? Number(request.waitMs ?? 0) : 0;
  let patienceMs = QUICK_METHOD.test(method.name)
    ? SILENCE_MS + waitMs + call.body.length / BYTES_PER_MS
    : Infinity;
  let partial: BatchError<ItemResult> | undefined;
  for (let attempt = 0; ; attempt++) {
    try {
      const remainingMs = deadlineMs - performance.now();
      // The server may only be slow, so an attempt is abandoned only if the next can wait twice as long.
      const silenceMs = remainingMs >= 3 * patienceMs ? patienceMs : remainingMs;
      const response = await sendRequest(endpoint, { ...call, silenceMs, timeoutMs: remainingMs });
      return 'results' in response
        ? checkBatch(response.results as ItemResult[], partial)
        : response;
    } catch (error) {
      if (!(error instanceof ParleyError)) throw error;
      error.idempotencyKey = idempotencyKey;
      if (error.reason === 'DEADLINE') patienceMs = Infinity;
      if (error instanceof BatchError) partial = error as BatchError<ItemResult>;
      const delayMs = getDelayMs(error, attempt);
      // The next attempt needs some time too. Otherwise, DEADLINE would hide the cause.
      if (!error.retryable || performance.now() + delayMs + BACKOFF_MS_MIN >= deadlineMs)
        throw partial ?? error;
      client.onRetry?.(error);
      await sleep(delayMs, signal);
    }
  }
}

/** Makes one short attempt, for a periodic call that the next one supersedes. */
export async function callOnce(
  client: ParleyOptions,
  method: DescMethod,
  request: object,
): Promise<object> {
  return sendRequest(parseEndpoint(client.url, client.token), {
    method,
    body: encodeRequest(method.input, request),
    idempotencyKey: crypto.randomUUID(),
    timeoutMs: ONCE_TIMEOUT_MS,
    silenceMs: ONCE_TIMEOUT_MS,
    signal: undefined,
  });
}

/** Keeps the successes of earlier attempts, because an item with `ifMatch` fails when its batch is repeated. */
function checkBatch(latest: readonly ItemResult[], partial?: BatchError<ItemResult>): object {
  const results = latest.map((result, index) => {
    const earlier = partial?.results[index];
    return result.error && earlier && !earlier.error ? earlier : result;
  });
  const failures = results.flatMap(({ error }, index) => {
    if (error === undefined) return [];
    const { reason, message, retryAfterMs } = error;
    return [{ index, error: new ParleyError(reason, message, { retryAfterMs }) }];
  });
  if (failures.length > 0) throw new BatchError(failures, results);
  return { results };
}

export function getDelayMs({ retryAfterMs }: ParleyError, attempt: number): number {
  const backoffMs = computeBackoffMs(attempt, BACKOFF_MS_MIN, BACKOFF_MS_MAX);
  return retryAfterMs + backoffMs * (0.5 + Math.random() / 2);
}

/** Resolves early if the signal is aborted. */
export function sleep(delayMs: number, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve) => {
    const finish = (): void => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', finish);
      resolve();
    };
    const timer = setTimeout(finish, signal?.aborted ? 0 : delayMs);
    signal?.addEventListener('abort', finish);
  });
}
