/** Runs a write once per idempotency key, on any node, and returns its stored response to retries. */
import { hash } from 'node:crypto';
import type { ServerMethod } from '../../../api/codecs/server-methods.ts';
import type { Timers } from '../../../core/clock.ts';
import { ParleyError, type Code, retryError } from '../../../core/errors.ts';
import type {
  PgKeyedRequests,
  KeyedRequest,
  KeyClaim,
} from '../../accounts/identity/users/pg-keyed-requests.ts';
import type { HandlerResponse } from './contract.ts';
import { stringifySorted } from '../../../core/rules/custom-data.ts';
import { encodeInSlices } from '../../../platform/system/time-slices.ts';

interface KeyedCall {
  readonly method: ServerMethod;
  readonly tokenId: string;
  readonly key: string;
  readonly request: object;
  /** Set if a codec thread has computed it. */
  readonly fingerprint?: string | undefined;
}

/** A retry waits for an attempt that is still running, with these pauses between its checks. */
const PAUSES_MS = [25, 50, 100, 200, 400, 800, 1600, 1600];
const TRANSIENT_CODES: ReadonlySet<string> = new Set<Code>([
  'unavailable',
  'deadline_exceeded',
  'resource_exhausted',
  'internal',
]);

export class StoredResponses {
  readonly #store: Pick<PgKeyedRequests, 'claim'>;
  readonly #timers: Timers;

  constructor(store: Pick<PgKeyedRequests, 'claim'>, timers: Timers) {
    this.#store = store;
    this.#timers = timers;
  }

  /** A call that fails, or that has an item with a transient error, frees its key, so that a retry can finish the work. */
  async runOnce(
    call: KeyedCall,
    run: () => Promise<HandlerResponse>,
  ): Promise<{ readonly response: HandlerResponse; readonly replayed: boolean }> {
    const { output } = call.method;
    const claim = await this.#claim(toKeyedRequest(call));
    if (claim.state === 'done')
      return { response: output.decodeResponse(claim.response), replayed: true };
    let final: Uint8Array | undefined;
    try {
      const response = await run();
      const { results = [] } = response;
      if (!results.some(({ error }) => TRANSIENT_CODES.has(error?.code ?? '')))
        final = await encodeInSlices(output, response);
      return { response, replayed: false };
    } finally {
      // The caller needs the write's outcome even if the database fails now. The claim then expires.
      await (final === undefined ? claim.release() : claim.finish(final)).catch(() => undefined);
    }
  }

  async #claim(request: KeyedRequest): Promise<Extract<KeyClaim, { state: 'claimed' | 'done' }>> {
    for (let attempt = 0; ; attempt++) {
      const claim = await this.#store.claim(request);
      if (claim.state === 'claimed' || claim.state === 'done') return claim;
      if (claim.state === 'conflict')
        throw new ParleyError(
          'IDEMPOTENCY_CONFLICT',
          'this Idempotency-Key was already used for a different request: use a new key',
        );
      const pauseMs = PAUSES_MS[attempt];
      if (pauseMs === undefined)
        throw retryError(
          'IDEMPOTENCY_IN_PROGRESS',
          'an earlier request with this Idempotency-Key has not finished: retry with the same key',
        );
      await new Promise<void>((resolve) => void this.#timers.after(pauseMs, resolve));
    }
  }
}

/** A key belongs to the resource in the method's REST path, so one job can use its key for calls on several resources. */
function toKeyedRequest({ method, tokenId, key, request, fingerprint }: KeyedCall): KeyedRequest {
  const resource = Array.from(method.http.path.matchAll(/\{(\w+)\}/g), ([, field = '']): unknown =>
    Reflect.get(request, field),
  );
  return {
    caller: tokenId,
    method: method.descriptor.name,
    key: JSON.stringify([key, ...resource]),
    fingerprint: fingerprint ?? computeFingerprint(method, request),
  };
}

/** Unlike the decoded request, its JSON omits unset fields, so it stays the same when an upgrade adds a field. */
export function computeFingerprint({ input }: ServerMethod, request: object): string {
  return hash('sha256', stringifySorted(input.toJson(input.encode(request))));
}
