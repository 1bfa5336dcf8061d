/**
 * Caches bot and webhook tokens in the component that handles connections. A token is checked with the accounts service
 * on first use, and then rechecked as often as a user's token would need to be refreshed. Revoking a session
 * invalidates its tokens immediately.
 */
import { BoundedMap } from '../../../core/collections/bounded-map.ts';
import type { Clock } from '../../../core/clock.ts';
import { ParleyError, retryError } from '../../../core/errors.ts';
import type { SessionId } from '../../../core/ids.ts';
import type { BotSession } from '../identity/contract.ts';

interface BotSessionsOptions {
  /** Rejects with TOKEN_INVALID or SESSION_REVOKED. */
  readonly lookUp: (token: string) => Promise<BotSession>;
  readonly isRevoked: (sessionId: SessionId) => boolean;
  readonly clock: Clock;
  /** Must not be longer than the retention period for revocations. */
  readonly lifeMs: number;
}

interface CachedSession {
  readonly session: Promise<BotSession>;
  readonly untilMs: number;
}

const KNOWN_MAX = 10_000;
/**
 * The maximum number of lookups in flight. Anyone can send made-up tokens, and the accounts service has other callers
 * to serve.
 */
const IN_FLIGHT_MAX = 256;

export class BotSessions {
  readonly #options: BotSessionsOptions;
  readonly #cache = new BoundedMap<string, CachedSession>(KNOWN_MAX);
  #inFlight = 0;

  constructor(options: BotSessionsOptions) {
    this.#options = options;
  }

  async find(token: string): Promise<BotSession> {
    const { clock, isRevoked } = this.#options;
    const known = this.#cache.get(token);
    const isFresh = known !== undefined && known.untilMs > clock.monotonicMs();
    const session = await (isFresh ? known.session : this.#load(token));
    if (!isRevoked(session.sessionId)) return session;
    // A suspension gives the token a new session.
    const current = isFresh ? await this.#load(token).catch(() => undefined) : undefined;
    if (current !== undefined && !isRevoked(current.sessionId)) return current;
    throw new ParleyError('SESSION_REVOKED', 'this token was revoked: request a new one');
  }

  /** Concurrent requests share one lookup. Rejections are not cached. Can throw OVERLOADED. */
  #load(token: string): Promise<BotSession> {
    const { lookUp, clock, lifeMs } = this.#options;
    if (this.#inFlight >= IN_FLIGHT_MAX)
      throw retryError('OVERLOADED', 'too many token lookups are in progress');
    this.#inFlight++;
    const session = lookUp(token).finally(() => this.#inFlight--);
    const known = { session, untilMs: clock.monotonicMs() + lifeMs };
    this.#cache.set(token, known);
    session.catch(() => {
      if (this.#cache.get(token) === known) this.#cache.delete(token);
    });
    return session;
  }
}
