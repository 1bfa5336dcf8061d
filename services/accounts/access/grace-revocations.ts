/**
 * Checks sessions in their grace period against the revocations in the account log. A node that is cut off from the
 * accounts database cannot poll for revocations, but the other nodes still append them to that log.
 */
import { BoundedMap } from '../../../core/collections/bounded-map.ts';
import { sameBytes } from '../../../core/bytes.ts';
import type { Clock } from '../../../core/clock.ts';
import { ParleyError } from '../../../core/errors.ts';
import { splitRawIds } from '../../../core/ids.ts';
import { type Caller, ANONYMOUS } from '../../../api/methods/caller.ts';
import type { Routine } from '../../../api/routines/routine.ts';
import { readDirectory } from '../../../api/sync/directory.ts';

interface GraceRevocationsOptions {
  readonly listRevokedSessions: (user: Uint8Array) => Promise<readonly Uint8Array[]>;
  readonly onRevoked: (session: Uint8Array) => void;
  readonly clock: Clock;
}

type CheckedSession = Pick<Caller, 'user' | 'session' | 'sessionId'>;

interface CachedCheck {
  readonly done: Promise<void>;
  readonly untilMs: number;
}

const CACHE_MS = 60_000;
const CACHED_MAX = 100_000;
/** These queries share the gateway's limit on pending store requests with messages. */
const IN_FLIGHT_MAX = 1_000;

export class GraceRevocations {
  readonly #options: GraceRevocationsOptions;
  readonly #cache = new BoundedMap<string, CachedCheck>(CACHED_MAX);
  #inFlight = 0;

  constructor(options: GraceRevocationsOptions) {
    this.#options = options;
  }

  /**
   * Calls `onRevoked` before it resolves if the session was revoked. Rejects with BACKEND_UNAVAILABLE if the log cannot
   * be read. Concurrent checks of a session share one query, and failures are not cached.
   */
  check(caller: CheckedSession): Promise<void> {
    const nowMs = this.#options.clock.monotonicMs();
    const cached = this.#cache.get(caller.sessionId);
    if (cached !== undefined && cached.untilMs > nowMs) return cached.done;
    if (this.#inFlight >= IN_FLIGHT_MAX) return Promise.reject(uncheckedError());
    const done = this.#query(caller).catch((cause: unknown) => {
      this.#cache.delete(caller.sessionId);
      throw uncheckedError(cause);
    });
    this.#cache.set(caller.sessionId, { done, untilMs: nowMs + CACHE_MS });
    return done;
  }

  async #query({ user, session }: CheckedSession): Promise<void> {
    this.#inFlight++;
    try {
      const revoked = await this.#options.listRevokedSessions(user);
      if (revoked.some((id) => sameBytes(id, session))) this.#options.onRevoked(session);
    } finally {
      this.#inFlight--;
    }
  }
}

/** Returns the user's most recently revoked sessions from the account log. Needs no other shard. */
export function* listRevokedSessions(
  user: Uint8Array,
  allowQuarantined = false,
): Routine<readonly Uint8Array[]> {
  const options = { skipDeliveryWait: true, allowQuarantined };
  return splitRawIds((yield* readDirectory({ ...ANONYMOUS, user }, 0, options)).revokedSessions);
}

function uncheckedError(cause?: unknown): ParleyError {
  const text = 'the access token has expired and its session cannot be checked right now: retry';
  return new ParleyError('BACKEND_UNAVAILABLE', text, {}, { cause, retryAfterMs: 1000 });
}
