/**
 * Cross-thread RPC for calls that are not on the hot path: identity, health and metrics. Requests are sent over a
 * MessagePort as {id, method, argument}, and responses come back as {id, result | error}. ParleyErrors are preserved.
 * Any other error is converted to INVARIANT and logged in the thread that threw it.
 */
import type { MessagePort } from 'node:worker_threads';
import { ParleyError, toParleyError } from '../../core/errors.ts';
import { decodeError, encodeError } from '../../core/wire/link-payload.ts';
import type { Logger } from '../../core/monitoring/observe.ts';

const PENDING_MAX = 4096;
const DEADLINE_MS = 30_000;
/** Applies to `start`, and to calls that wait for the thread to load its modules, which is slow on a busy machine. */
const START_DEADLINE_FACTOR = 5;

/** The methods of a class that another thread can call: those that return a promise. */
export type RemoteCalls<T> = {
  [K in keyof T as T[K] extends (...args: never[]) => Promise<unknown> ? K : never]: T[K];
};

interface Request {
  readonly id: number;
  readonly method: string;
  readonly args: readonly unknown[];
}

/** A MessagePort, or the channel to a parent or child process. */
interface CallPort {
  // oxlint-disable-next-line typescript/no-explicit-any -- as in MessagePort
  on(event: 'message', listener: (message: any) => void): unknown;
  postMessage(message: object, transfer: MessagePort[]): void;
}

interface Response {
  readonly id: number;
  readonly result?: unknown;
  readonly error?: Uint8Array;
}

/**
 * Dispatches calls arriving on the port to the methods of `targets`. Arguments and results must be
 * structured-cloneable. If several targets have the same method, the first target wins.
 */
export function serveCalls(port: CallPort, log: Logger, ...targets: readonly object[]): void {
  port.on('message', (request: Request) => {
    void handleRequest(targets, request, log).then((response) => port.postMessage(response, []));
  });
}

async function handleRequest(
  targets: readonly object[],
  request: Request,
  log: Logger,
): Promise<Response> {
  try {
    const target = targets.find((one) => request.method in one);
    const method: unknown = target && Reflect.get(target, request.method);
    if (typeof method !== 'function')
      throw new ParleyError('PROTOCOL_UNSUPPORTED', `unknown method ${request.method}`);
    const result: unknown = await Reflect.apply(method, target, request.args);
    return { id: request.id, result };
  } catch (error) {
    const rejection = toParleyError(error);
    if (rejection.reason === 'INVARIANT')
      log.error('call failed', { method: request.method, cause: String(rejection.cause) });
    return { id: request.id, error: encodeError(rejection) };
  }
}

/** Arguments that are transferred to the other thread instead of being copied. */
const transferables = new WeakSet<object>();

/** Marks a port argument to be transferred with the call. */
export function markTransferable(port: MessagePort): MessagePort {
  transferables.add(port);
  return port;
}

interface CallOptions<T> {
  /** Methods without a deadline. They run until they finish or the other thread exits. */
  readonly unbounded?: readonly (keyof T & string)[];
  /** The deadline for all other methods. */
  readonly deadlineMs?: number;
  /** The limit on calls in flight. Further calls fail with OVERLOADED. */
  readonly pendingMax?: number;
}

/** Returns a proxy for the methods that the other thread exposes. Every method returns a promise. */
export function createRpcClient<T extends object>(port: CallPort, options: CallOptions<T> = {}): T {
  const { deadlineMs = DEADLINE_MS, pendingMax = PENDING_MAX } = options;
  const unbounded = new Set<string>(options.unbounded);
  const pending = new Map<
    number,
    {
      resolve: (value: unknown) => void;
      reject: (error: unknown) => void;
      timer: NodeJS.Timeout | undefined;
    }
  >();
  let next = 1;
  let hasResponded = false;
  port.on('message', (response: Response) => {
    hasResponded = true;
    const call = pending.get(response.id);
    if (call === undefined) return;
    pending.delete(response.id);
    clearTimeout(call.timer);
    if (response.error === undefined) call.resolve(response.result);
    else call.reject(decodeError(response.error));
  });
  const invoke = (method: string, args: readonly unknown[]): Promise<unknown> => {
    if (pending.size >= pendingMax)
      return Promise.reject(
        new ParleyError('OVERLOADED', 'too many calls are in flight', {}, { retryAfterMs: 1000 }),
      );
    const id = next++;
    return new Promise((resolve, reject) => {
      const isStarting = method === 'start' || !hasResponded;
      const limitMs = isStarting ? START_DEADLINE_FACTOR * deadlineMs : deadlineMs;
      const late = (): void => {
        pending.delete(id);
        reject(new ParleyError('DEADLINE', `${method} took longer than ${limitMs} ms`));
      };
      const timer = unbounded.has(method) ? undefined : setTimeout(late, limitMs).unref();
      pending.set(id, { resolve, reject, timer });
      const transfer = args.filter(
        (arg): arg is MessagePort =>
          typeof arg === 'object' && arg !== null && transferables.has(arg),
      );
      port.postMessage({ id, method, args } satisfies Request, transfer);
    });
  };
  return new Proxy({} as T, {
    get: (_target, name) =>
      // The proxy must not be thenable, or awaiting it would call `then` on the other thread.
      typeof name === 'symbol' || name === 'then'
        ? undefined
        : (...args: unknown[]) => invoke(name, args),
  });
}
