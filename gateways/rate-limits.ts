/** The per-minute limits that apply across all of a caller's connections, transports and protocols. */
import type { Clock } from '../core/clock.ts';
import type { SharedCounts } from './ports.ts';
import type { ConnectionLimits } from './api/limits.ts';
import { RequestRate } from './request-rate.ts';
import { Telling } from './telling.ts';
import { TokenAttempts } from './token-attempts.ts';

const SECONDS = 60;
const LOOKS_MAX = 20;
const CLAIMS_MAX = 100;

export class RateLimits {
  /**
   * HTTP requests in any protocol, per user, or per address before the user is known. Auth calls count here on every
   * transport, because most of them require a password hash.
   */
  readonly requests: RequestRate;
  /** Sends and other calls across all of a user's live connections. The limit is the same as for one connection. */
  readonly live: RequestRate;
  /** Invitation lookups per address, which slows down code guessing. */
  readonly looks: RequestRate;
  /** Claims of other users' key packages, per user. This prevents a stranger from exhausting a user's packages. */
  readonly claims: RequestRate;
  /** Invalid tokens per address. */
  readonly tokens: TokenAttempts;

  constructor(limits: ConnectionLimits, clock: Clock, counts?: SharedCounts) {
    const telling = counts && new Telling(counts, clock);
    // An operator may change the limits while the gateway is running.
    const rate = (name: string, wanted: () => number): RequestRate => {
      const perMinute = (): number => (limits.rateLimits === 'off' ? Infinity : wanted());
      return new RequestRate({ name, perMinute, telling });
    };
    this.requests = rate('requests', () => limits.requestRate);
    this.tokens = new TokenAttempts(
      rate('tokens', () => limits.requestRate),
      clock,
    );
    this.looks = rate('looks', () => LOOKS_MAX);
    this.claims = rate('claims', () => CLAIMS_MAX);
    this.live = rate('live', () => limits.frameRate * SECONDS + limits.frameBurst);
  }
}
