/**
 * Counts failed sign-ins in memory, per (account, address) pair and per account. The per-account limit prevents
 * password guessing from many addresses. It does not apply to signed-in sessions or to addresses that the user has
 * signed in from before, so an attacker cannot lock the owner out there. The oldest entries are evicted first to limit
 * memory usage.
 *
 * A username and an email address are throttled separately, because a shared RATE_LIMITED would reveal that they belong
 * to the same account. They also share one budget of guesses, which callers enforce silently.
 */
import { BoundedMap, BoundedSet } from '../../../../core/collections/bounded-map.ts';
import type { Clock } from '../../../../core/clock.ts';
import { retryError } from '../../../../core/errors.ts';
import type { UserId } from '../../../../core/ids.ts';
import type { Origin } from '../contract.ts';

export interface ThrottleLimits {
  readonly loginFailuresMax: number;
  readonly loginWindowMs: number;
}

/** An account is identified by its ID, because its owner can change the username. */
type Target = UserId | { readonly emailOf: UserId } | { readonly unknownUsername: string };

interface AttemptOrigin extends Origin {
  /** True if the attempt comes from one of the account's sessions. */
  readonly isSignedIn?: boolean;
}

interface Failures {
  count: number;
  readonly windowEndMs: number;
}

/** Ordered by window start time, and therefore also by end time. */
type Counts = Map<string, Failures>;

const ENTRIES_MAX = 50_000;
/** With the default settings, this allows 100 failures per account per hour. */
const ACCOUNT_FAILURES_FACTOR = 10;
const ACCOUNT_WINDOW_FACTOR = 4;

export class LoginThrottle {
  readonly #clock: Clock;
  readonly #limits: ThrottleLimits;
  readonly #byAddress: Counts = new BoundedMap(ENTRIES_MAX);
  readonly #byAccount: Counts = new BoundedMap(ENTRIES_MAX);
  readonly #guessesByAddress: Counts = new BoundedMap(ENTRIES_MAX);
  readonly #guessesByAccount: Counts = new BoundedMap(ENTRIES_MAX);
  /** The (account, address) pairs that have signed in successfully, least recent first. */
  readonly #trusted = new BoundedSet<string>(ENTRIES_MAX);

  constructor(clock: Clock, limits: ThrottleLimits) {
    this.#clock = clock;
    this.#limits = limits;
  }

  /** Throws RATE_LIMITED after too many failed attempts. Call this before verifying the password. */
  check(target: Target, origin: AttemptOrigin): void {
    const { loginFailuresMax } = this.#limits;
    const key = getPairKey(target, origin);
    this.#enforce(this.#byAddress, key, loginFailuresMax);
    if (origin.isSignedIn === true || this.#isTrusted(target, origin)) return;
    this.#enforce(
      this.#byAccount,
      getTargetKey(target),
      loginFailuresMax * ACCOUNT_FAILURES_FACTOR,
    );
  }

  /** If this returns false, treat even the correct password as incorrect. */
  hasGuessesLeft(userId: UserId, origin: Origin): boolean {
    const { loginFailuresMax } = this.#limits;
    const here = this.#getFailures(this.#guessesByAddress, getPairKey(userId, origin))?.count ?? 0;
    const total = this.#getFailures(this.#guessesByAccount, userId)?.count ?? 0;
    if (here >= loginFailuresMax) return false;
    return total < loginFailuresMax * ACCOUNT_FAILURES_FACTOR || this.#isTrusted(userId, origin);
  }

  recordFailure(target: Target, origin: Origin): void {
    const { loginWindowMs } = this.#limits;
    this.#increment(this.#byAddress, getPairKey(target, origin), loginWindowMs);
    this.#increment(this.#byAccount, getTargetKey(target), loginWindowMs * ACCOUNT_WINDOW_FACTOR);
    const account = toAccount(target);
    if (typeof account !== 'string' || !this.hasGuessesLeft(account, origin)) return;
    this.#increment(this.#guessesByAddress, getPairKey(account, origin), loginWindowMs);
    this.#increment(this.#guessesByAccount, account, loginWindowMs * ACCOUNT_WINDOW_FACTOR);
  }

  /** Clears the failures from all addresses once the user has a new password. */
  clearFailures(userId: UserId): void {
    for (const counts of [
      this.#byAddress,
      this.#byAccount,
      this.#guessesByAddress,
      this.#guessesByAccount,
    ])
      for (const key of counts.keys()) if (key.startsWith(userId)) counts.delete(key);
    this.clearTrustedAddresses(userId);
  }

  /** Removes the exemption for addresses that signed in with the previous password, because one of them may belong to an attacker. */
  clearTrustedAddresses(userId: UserId): void {
    const prefix = getPairKey(userId, { address: '' });
    for (const key of this.#trusted) if (key.startsWith(prefix)) this.#trusted.delete(key);
  }

  /** Does not reset the per-account count, so that an attacker doesn't get more guesses each time the owner signs in. */
  recordSuccess(target: Target, origin: Origin): void {
    const key = getPairKey(toAccount(target), origin);
    this.#byAddress.delete(getPairKey(target, origin));
    this.#guessesByAddress.delete(key);
    this.#trusted.add(key);
  }

  #isTrusted(target: Target, origin: Origin): boolean {
    return this.#trusted.has(getPairKey(toAccount(target), origin));
  }

  #enforce(counts: Counts, key: string, failuresMax: number): void {
    const found = this.#getFailures(counts, key);
    if (found === undefined || found.count < failuresMax) return;
    throw retryError(
      'RATE_LIMITED',
      'too many failed sign-in attempts',
      Math.ceil(found.windowEndMs - this.#clock.monotonicMs()),
    );
  }

  #increment(counts: Counts, key: string, windowMs: number): void {
    const found = this.#getFailures(counts, key);
    if (found !== undefined) {
      found.count += 1;
      return;
    }
    counts.set(key, { count: 1, windowEndMs: this.#clock.monotonicMs() + windowMs });
  }

  #getFailures(counts: Counts, key: string): Failures | undefined {
    const found = counts.get(key);
    if (found === undefined || found.windowEndMs > this.#clock.monotonicMs()) return found;
    counts.delete(key);
    return undefined;
  }
}

function toAccount(target: Target): Target {
  return typeof target === 'object' && 'emailOf' in target ? target.emailOf : target;
}

function getTargetKey(target: Target): string {
  if (typeof target === 'string') return target;
  return 'emailOf' in target ? `${target.emailOf}@` : `@${target.unknownUsername}`;
}

function getPairKey(target: Target, origin: Origin): string {
  return `${getTargetKey(target)}\n${origin.address}`;
}
