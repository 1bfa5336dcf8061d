/**
 * Lets backends keep sending while the accounts database is unavailable. It remembers the service tokens and users that
 * calls have looked up, and tracks their revocation and disabling. It uses them only if a lookup fails or is slow.
 */
import { hash } from 'node:crypto';
import type { UserCheck } from '../../../api/runtime/service-send.ts';
import { BoundedMap, BoundedSet } from '../../../core/collections/bounded-map.ts';
import type { Clock, Timers } from '../../../core/clock.ts';
import { ParleyError, toParleyError, type ErrorDetails } from '../../../core/errors.ts';
import {
  decodeUuid,
  encodeId,
  encodeUuid,
  type SessionId,
  type UserId,
} from '../../../core/ids.ts';
import { invariant } from '../../../core/invariant.ts';
import { SYSTEM_USER, SYSTEM_USER_ID } from '../../../core/rules/system-user.ts';
import type { ServiceToken } from '../../accounts/identity/contract.ts';
import type { IdentityService } from '../../accounts/identity/identity.ts';
import { suspendedTokenError } from '../../accounts/identity/service-tokens/service-tokens.ts';
import type { AccountLog, BackendPreload } from './backend-preload.ts';
import type { ResolvedUser } from './contract.ts';
import { GraceRevocations } from '../../accounts/access/grace-revocations.ts';
import { GRACE_MS } from '../../accounts/access/token-grace.ts';

interface BackendGraceOptions extends AccountLog {
  readonly identity: () => Pick<
    IdentityService,
    'verifyServiceToken' | 'listServiceTokens' | 'findDisabledUsers'
  >;
  readonly preload?: BackendPreload | undefined;
  readonly clock: Clock;
  readonly timers: Timers;
}

type Resolved = readonly (ResolvedUser | ParleyError)[];

const TOKENS_MAX = 10_000;
const USERS_MAX = 50_000;
/** A send looks up a token and then its users, so it waits at most twice this long. */
const SLOW_MS = 400;
/** Long enough for the outage monitor to confirm that a frozen database is unavailable. */
const UNCONFIRMED_MS = 30_000;
/** Polls overlap by this much, to allow for a slow write and for another node's clock being behind. */
const LATE_MS = 60_000;

export class BackendGrace {
  readonly #options: BackendGraceOptions;
  /** By the token's hash. A revoked token stays, because only a definite rejection ends its open streams. */
  readonly #tokens = new BoundedMap<string, ServiceToken | 'revoked'>(TOKENS_MAX);
  readonly #revoked = new BoundedSet<string>(TOKENS_MAX);
  /** The tokens that were suspended at the last poll, and have not passed a lookup since. */
  #suspended = new Set<string>();
  readonly #announced = new BoundedSet<string>(TOKENS_MAX);
  readonly #userIds = new BoundedMap<string, UserId>(USERS_MAX);
  readonly #users = new BoundedMap<UserId, ResolvedUser>(USERS_MAX);
  readonly #logged: GraceRevocations;
  /** This node knows of every token that was revoked and every user who was disabled before this time. */
  #syncedMs: number;
  #isOutage = false;

  constructor(options: BackendGraceOptions) {
    this.#options = options;
    this.#syncedMs = options.clock.nowMs();
    this.#logged = new GraceRevocations({
      ...options,
      onRevoked: (session) => this.#markRevoked(encodeUuid(session)),
    });
  }

  setOutage(isOutage: boolean): void {
    this.#isOutage = isOutage;
  }

  verifyServiceToken(token: string): Promise<ServiceToken> {
    const key = hash('sha256', token, 'base64');
    const preloaded = this.#options.preload?.getToken(key);
    const lookUp = async (): Promise<ServiceToken> => {
      try {
        const found = await this.#options.identity().verifyServiceToken(token);
        this.#suspended.delete(found.tokenId);
        this.#tokens.set(key, this.#revoked.has(found.tokenId) ? 'revoked' : found);
        return found;
      } catch (thrown) {
        if (
          toParleyError(thrown).reason === 'TOKEN_INVALID' &&
          (preloaded || this.#tokens.has(key))
        )
          this.#tokens.set(key, 'revoked');
        throw thrown;
      }
    };
    const known = this.#tokens.get(key) ?? preloaded;
    if (known === undefined) return lookUp();
    const verified = this.#withFallback(lookUp, async (lookup) => {
      if (known === 'revoked') throw revokedError();
      if (this.#suspended.has(known.tokenId)) throw suspendedTokenError();
      await this.#checkLog(known).catch(() => {
        throw unavailableError('the service token cannot be checked');
      });
      if (this.#tokens.get(key) === 'revoked' || this.#revoked.has(known.tokenId))
        throw revokedError();
      return this.#revoked.has(toSuspensionMark(known.tokenId)) ? lookup : known;
    });
    return verified.catch((thrown: unknown) => {
      if (toParleyError(thrown).reason !== 'BACKEND_UNAVAILABLE') throw thrown;
      if (known === 'revoked' || listLogIds(known).some((id) => this.#revoked.has(id)))
        throw distrustedError();
      // Streams outlast the grace period. Their next check sees the result.
      this.#checkLog(known).catch(() => undefined);
      throw thrown;
    });
  }

  async #checkLog(token: ServiceToken): Promise<void> {
    await Promise.all(listLogIds(token).map((id) => this.#logged.check(toSession(id))));
  }

  /** Pass undefined if the reference no longer names a user. */
  remember(reference: string, user: ResolvedUser | undefined): void {
    if (user === undefined || user.isDisabled) {
      if (user !== undefined) this.forgetUser(user.userId);
      this.#userIds.delete(reference);
      return;
    }
    this.#userIds.set(reference, user.userId);
    this.#users.set(user.userId, user);
  }

  forgetUser(userId: UserId): void {
    this.#users.delete(userId);
    this.#options.preload?.forgetUser(userId);
  }

  resolve(references: readonly string[], lookUp: () => Promise<Resolved>): Promise<Resolved> {
    const { preload } = this.#options;
    const recall = async (reference: string): Promise<ResolvedUser | undefined> =>
      this.#recall(reference) ?? preload?.findEnabled(preload.getUserId(reference));
    return this.#withFallback(lookUp, async (lookup) => {
      const users = await Promise.all(references.map(recall));
      // A database that is merely slow must not fail the sends of users who are not remembered.
      if (!this.#isOutage && users.includes(undefined)) return lookup;
      const unknown = unavailableError('this node has not looked up the user recently');
      return users.map((user) => user ?? unknown);
    });
  }

  /** Returns the result of `lookUp`, or no veto if the lookup fails or is slow and all users are preloaded and enabled. */
  checkUsers(userIds: readonly UserId[], lookUp: () => Promise<UserCheck>): Promise<UserCheck> {
    const { preload } = this.#options;
    return this.#withFallback(lookUp, async (lookup) => {
      const users = await Promise.all(userIds.map(async (id) => preload?.findEnabled(id)));
      return users.includes(undefined) ? lookup : {};
    });
  }

  /** Also writes the revocation to the log, for nodes that are cut off from the database. Never rejects. */
  async revokeToken(tokenId: string): Promise<void> {
    this.#markRevoked(tokenId);
    if (this.#announced.has(tokenId)) return;
    this.#announced.add(tokenId);
    const { sessionId } = toSession(tokenId);
    if (!(await this.#options.append({ userId: SYSTEM_USER_ID, sessionId })))
      this.#announced.delete(tokenId);
  }

  /** Takes the time of the newest revocation, suspension or disabling, just read from the database. Returns true if a poll is due. */
  onProbe(latestMs: number): boolean {
    if (latestMs >= this.#sinceMs) return true;
    this.#syncedMs = this.#options.clock.nowMs();
    return false;
  }

  /** After a failure, the next poll covers this period too. */
  async poll(): Promise<void> {
    const { identity, clock } = this.#options;
    const [startMs, sinceMs] = [clock.nowMs(), this.#sinceMs];
    const tokens = await identity().listServiceTokens();
    for (const { tokenId, revokeTimeMs } of tokens)
      if (revokeTimeMs !== undefined && revokeTimeMs >= sinceMs) void this.revokeToken(tokenId);
    this.#suspended = new Set(
      tokens.flatMap(({ tokenId, suspended }) => (suspended ? tokenId : [])),
    );
    for (const tokenId of this.#suspended) void this.revokeToken(toSuspensionMark(tokenId));
    if (this.#users.size > 0 || this.#options.preload !== undefined)
      for (const userId of await identity().findDisabledUsers({ sinceMs })) this.forgetUser(userId);
    this.#syncedMs = startMs;
  }

  get #sinceMs(): number {
    return Math.min(this.#syncedMs, this.#options.clock.nowMs()) - LATE_MS;
  }

  #recall(reference: string): ResolvedUser | undefined {
    const userId = this.#userIds.get(reference);
    return userId && this.#users.get(userId);
  }

  #markRevoked(tokenId: string): void {
    this.#revoked.add(tokenId);
    for (const [key, token] of this.#tokens)
      if (token !== 'revoked' && token.tokenId === tokenId) this.#tokens.set(key, 'revoked');
  }

  async #withFallback<T extends object>(
    lookUp: () => Promise<T>,
    recall: (lookup: Promise<T>) => Promise<T>,
  ): Promise<T> {
    const { clock, timers } = this.#options;
    if (clock.nowMs() - this.#syncedMs >= (this.#isOutage ? GRACE_MS : UNCONFIRMED_MS))
      return lookUp();
    // A database that cannot commit may still serve the lookup.
    const lookup = lookUp();
    const found = await new Promise<T | undefined>((resolve, reject) => {
      const timer = timers.after(SLOW_MS, () => resolve(undefined));
      void lookup
        .then(resolve, (thrown: unknown) => {
          const error = toParleyError(thrown);
          if (error.reason === 'BACKEND_UNAVAILABLE') resolve(undefined);
          else reject(error);
        })
        .finally(() => timer.cancel());
    });
    return found ?? recall(lookup);
  }
}

/**
 * A suspension can end, but an entry in the log cannot. The log therefore revokes this derived ID, which means that the
 * token always needs the database.
 */
function toSuspensionMark(tokenId: string): string {
  // The last byte is random, so the result is still a valid ID.
  return encodeUuid(toSession(tokenId).session.map((byte, i) => (i === 15 ? ~byte : byte)));
}

function listLogIds({ tokenId, followsCreator }: ServiceToken): string[] {
  return followsCreator ? [tokenId, toSuspensionMark(tokenId)] : [tokenId];
}

/** In the account log, a service token is a session of the system user. */
function toSession(tokenId: string) {
  const session = decodeUuid(tokenId);
  invariant(session !== undefined, 'backend-grace.token-id');
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return { user: SYSTEM_USER, session, sessionId: encodeId('ses', session) as SessionId };
}

function unavailableError(detail: string, details: ErrorDetails = {}): ParleyError {
  const text = `the accounts database is unavailable, and ${detail}: retry later`;
  return new ParleyError('BACKEND_UNAVAILABLE', text, details, { retryAfterMs: 1000 });
}

/** A suspension may have ended, so the caller can retry. The detail ends the token's open streams. */
function distrustedError(): ParleyError {
  return unavailableError('the service token has been suspended or revoked', {
    token: 'distrusted',
  });
}

function revokedError(): ParleyError {
  return new ParleyError('TOKEN_INVALID', 'this service token is unknown or revoked');
}
