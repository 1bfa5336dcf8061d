/** The per-minute limits that apply across all of a caller's connections, transports and protocols. */
import type { Clock } from '../../core/clock.ts';
import type { SharedCounts } from '../routines/ports.ts';
import type { ConnectionLimits } from '../validation/limits.ts';
import type { NodeLimits } from './node-limits.ts';
import { RateLimiter } from './request-rate.ts';
import { SharedCountSync } from './shared-count-sync.ts';
import { TokenAttempts } from './token-attempts.ts';

const SECONDS = 60;
const INVITE_LOOKUPS_MAX = 20;
const CLAIMS_MAX = 100;
const PRESSES_MAX = 60;

export class RateLimits {
  /**
   * HTTP requests in any protocol, counted per user, or per IP address if the user is not known yet. Auth calls count
   * toward this limit on every transport, because most of them require hashing a password.
   */
  readonly requests: RateLimiter;
  /** Sends and other calls across all of a user's live connections. The limit is the same as for one connection. */
  readonly live: RateLimiter;
  /** Invitation lookups per IP address. This makes it harder to guess codes. */
  readonly looks: RateLimiter;
  /**
   * Claims of other users' key packages, counted per user. This prevents an unrelated user from exhausting someone's
   * key packages.
   */
  readonly claims: RateLimiter;
  /** Presses of the buttons on system messages, counted per user. Each press is stored as an event. */
  readonly presses: RateLimiter;
  /** Each application has its own quota, which is passed to `take`. */
  readonly applications: RateLimiter;
  /** Each user's share of an application's quota. */
  readonly applicationUsers: RateLimiter;
  /** Invalid tokens per IP address. */
  readonly tokens: TokenAttempts;
  /** Creates a limit for a service that has its own setting. */
  readonly create: (name: string, perMinute: () => number) => RateLimiter;

  constructor(
    limits: Pick<ConnectionLimits, 'rateLimits' | 'requestRate' | 'frameRate' | 'frameBurst'>,
    clock: Clock,
    counts?: SharedCounts,
    node?: NodeLimits,
  ) {
    const countSync = counts && new SharedCountSync(counts, clock);
    // An operator may change the limits while the gateway is running.
    const rate = (name: string, wanted: () => number): RateLimiter => {
      const perMinute = (): number => (limits.rateLimits === 'off' ? Infinity : wanted());
      return new RateLimiter({ name, perMinute, telling: countSync, windows: node?.windows });
    };
    this.create = rate;
    this.requests = rate('requests', () => limits.requestRate);
    this.tokens = new TokenAttempts(
      rate('tokens', () => limits.requestRate),
      clock,
      node,
    );
    this.applications = rate('applications', () => Infinity);
    this.applicationUsers = rate('application-users', () => Infinity);
    this.looks = rate('looks', () => INVITE_LOOKUPS_MAX);
    this.claims = rate('claims', () => CLAIMS_MAX);
    this.presses = rate('presses', () => PRESSES_MAX);
    this.live = rate('live', () => limits.frameRate * SECONDS + limits.frameBurst);
  }
}
