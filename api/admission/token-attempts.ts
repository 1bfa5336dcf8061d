/**
 * Rate-limits invalid tokens per client address, on every transport. Requests from an address that is over the limit
 * are rejected with RATE_LIMITED without a database lookup. Other clients behind the same address keep working, because
 * access tokens are verified without a lookup and previously valid opaque tokens are exempt.
 */
import { hash } from 'node:crypto';
import { BoundedSet } from '../../core/collections/bounded-map.ts';
import type { Clock } from '../../core/clock.ts';
import { ParleyError, retryError } from '../../core/errors.ts';
import type { SharedTable } from '../../core/collections/shared-table.ts';
import type { NodeLimits } from './node-limits.ts';
import type { RateLimiter } from './request-rate.ts';

export interface Attempt {
  readonly token: string;
  readonly address: string;
}

interface TokenSet {
  has(key: string): boolean;
  add(key: string): void;
  delete(key: string): void;
}

/** Matches service, bot and webhook tokens, which require a database lookup to verify. */
const OPAQUE_TOKEN = /^(pst|pbt|phk)_/;
const REMEMBERED_MAX = 10_000;

export class TokenAttempts {
  readonly #failures: RateLimiter;
  readonly #clock: Clock;
  /** Hashes of opaque tokens that were valid at their last verification, least recently verified first. */
  readonly #valid: TokenSet;
  /** Hashes of revoked or unknown opaque tokens that have already been counted, so that retries with the same token count only once. */
  readonly #counted: TokenSet;

  constructor(failures: RateLimiter, clock: Clock, node?: NodeLimits) {
    this.#valid = createTokenSet(node?.validTokens, clock);
    this.#counted = createTokenSet(node?.countedTokens, clock);
    this.#failures = failures;
    this.#clock = clock;
  }

  /** Runs `verify` unless the address is over its limit. Rejects with RATE_LIMITED, or with whatever error `verify` throws. */
  async verify<T>({ token, address }: Attempt, verify: (token: string) => Promise<T>): Promise<T> {
    const key = OPAQUE_TOKEN.test(token) ? hashToken(token) : undefined;
    if (key !== undefined && !this.#valid.has(key)) this.#countFailures(address, 0);
    try {
      const result = await verify(token);
      if (key !== undefined) this.#valid.add(key);
      return result;
    } catch (error) {
      const reason = error instanceof ParleyError ? error.reason : undefined;
      // Expired and revoked access tokens are routine, and the client needs the actual reason in order to handle them.
      if (reason === 'TOKEN_INVALID' || (key !== undefined && reason === 'SESSION_REVOKED')) {
        const isRetry = key !== undefined && this.#counted.has(key);
        if (key !== undefined) {
          this.#valid.delete(key);
          this.#counted.add(key);
        }
        if (!isRetry) this.#countFailures(address, 1);
      }
      throw error;
    }
  }

  /** Whether the token was valid when it was last verified. It may have been revoked since then. */
  wasValid(token: string): boolean {
    return this.#valid.has(hashToken(token));
  }

  /** Throws RATE_LIMITED if the address has reached its limit. */
  #countFailures(address: string, failures: number): void {
    const { isGranted, resetMs } = this.#failures.take(
      `@${address}`,
      this.#clock.monotonicMs(),
      failures,
    );
    if (isGranted) return;
    throw retryError(
      'RATE_LIMITED',
      'too many invalid tokens from this address: check the token, and retry later',
      Math.ceil(resetMs),
    );
  }
}

function createTokenSet(table: SharedTable | undefined, clock: Clock): TokenSet {
  if (table === undefined) return new BoundedSet<string>(REMEMBERED_MAX);
  return {
    has: (key) => table.update(key, (row) => row.timeMs > -Infinity),
    add: (key) => table.update(key, (row) => (row.timeMs = clock.monotonicMs())),
    delete: (key) => table.update(key, (row) => (row.timeMs = -Infinity)),
  };
}

function hashToken(token: string): string {
  return hash('sha256', token, 'base64');
}
