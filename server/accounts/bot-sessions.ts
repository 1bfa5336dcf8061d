/**
 * Caches bot and webhook tokens in the component that handles connections. The accounts service is queried on first
 * use, and again at the interval at which a user's token would need to be refreshed. Revoking a session invalidates its
 * tokens immediately.
 */
import { BoundedMap } from '../../core/bounded-map.ts';
import type { Clock } from '../../core/clock.ts';
import { ParleyError } from '../../core/errors.ts';
import type { SessionId } from '../../core/ids.ts';
import type { BotSession } from '../../services/identity/contract.ts';

interface BotSessionsParts {
  /** Rejects with TOKEN_INVALID or SESSION_REVOKED. */
  readonly ask: (token: string) => Promise<BotSession>;
  readonly isRevoked: (sessionId: SessionId) => boolean;
  readonly clock: Clock;
  /** Must not exceed the time for which revocations are retained. */
  readonly lifeMs: number;
}

interface Known {
  readonly session: Promise<BotSession>;
  readonly untilMs: number;
}

const KNOWN_MAX = 10_000;
/**
 * The maximum number of lookups in flight. Anyone can send made-up tokens, and the accounts service has other callers
 * to serve.
 */
const ASKED_MAX = 256;

export class BotSessions {
  readonly #parts: BotSessionsParts;
  readonly #known = new BoundedMap<string, Known>(KNOWN_MAX);
  #asked = 0;

  constructor(parts: BotSessionsParts) {
    this.#parts = parts;
  }

  async find(token: string): Promise<BotSession> {
    const { clock, isRevoked } = this.#parts;
    const known = this.#known.get(token);
    const isFresh = known !== undefined && known.untilMs > clock.monotonicMs();
    const session = await (isFresh ? known.session : this.#ask(token));
    if (!isRevoked(session.sessionId)) return session;
    throw new ParleyError('SESSION_REVOKED', 'this token was revoked: request a new one');
  }

  /** Concurrent requests share one lookup. Rejections are not cached. Can throw OVERLOADED. */
  #ask(token: string): Promise<BotSession> {
    const { ask, clock, lifeMs } = this.#parts;
    if (this.#asked >= ASKED_MAX) {
      const text = 'too many token lookups are in progress';
      throw new ParleyError('OVERLOADED', text, {}, { retryAfterMs: 1000 });
    }
    this.#asked++;
    const session = ask(token).finally(() => this.#asked--);
    const known = { session, untilMs: clock.monotonicMs() + lifeMs };
    this.#known.set(token, known);
    session.catch(() => {
      if (this.#known.get(token) === known) this.#known.delete(token);
    });
    return session;
  }
}
