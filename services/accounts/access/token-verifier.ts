/** The TokenVerifier used by gateways. It caches the keys, so verifying a token does not require a call to another service. */
import type { Clock, Timers } from '../../../core/clock.ts';
import { retryError } from '../../../core/errors.ts';
import { encodeId, parseId, type SessionId } from '../../../core/ids.ts';
import type { HookVerifier, TokenVerifier, VerifiedHook } from '../../../api/routines/ports.ts';
import { BOT } from '../../../api/roles/bots.ts';
import type { Caller } from '../../../api/methods/caller.ts';
import { tokenExpiredError } from '../../../api/roles/authorize.ts';
import {
  UnknownKeyError,
  type AccessTokenVerifier,
} from '../identity/sessions/access-token-verifier.ts';
import type { AccessClaims } from '../identity/sessions/access-tokens.ts';
import { coalesce } from '../identity/sessions/coalesce.ts';
import type { BotSession, Revocation, VerificationKeys } from '../identity/contract.ts';
import { BotSessions } from './bot-sessions.ts';
import { GraceRevocations } from './grace-revocations.ts';
import { GRACE_MS, TokenGrace } from './token-grace.ts';

interface LocalVerifierOptions {
  readonly verifier: AccessTokenVerifier;
  readonly clock: Clock;
  readonly timers: Timers;
  /**
   * The maximum lifetime of a token, measured from when it was issued, regardless of the expiry time in the token
   * itself. After this long plus the grace period, a revoked session has no usable token and the revocation is discarded.
   * Without this limit, a token issued back when the setting was longer would outlive the revocation.
   */
  readonly accessTokenTtlMs: number;
  readonly loadKeys: () => Promise<VerificationKeys>;
  /** Looks up bot and webhook tokens in the accounts service. */
  readonly getBotSession: (token: string) => Promise<BotSession>;
  /** Reads the account log. Called only for tokens in their grace period. */
  readonly listRevokedSessions: (user: Uint8Array) => Promise<readonly Uint8Array[]>;
}

const PRUNE_PERIOD_MS = 60_000;
/** The maximum clock skew between the nodes of a cluster. */
const CLOCK_SLACK_MS = 60_000;
/** Bot tokens start with this prefix, and access tokens never do. */
const BOT_TOKEN = 'pbt_';

export class LocalVerifier implements TokenVerifier, HookVerifier {
  readonly #options: LocalVerifierOptions;
  readonly #bots: BotSessions;
  readonly #grace: TokenGrace;
  readonly #graceRevocations: GraceRevocations;
  #isOutage = false;

  readonly reloadKeys: () => Promise<void> = coalesce(async () =>
    this.#options.verifier.setKeys(await this.#options.loadKeys()),
  );

  constructor(options: LocalVerifierOptions) {
    this.#options = options;
    this.#grace = new TokenGrace(options.clock);
    this.#graceRevocations = new GraceRevocations({
      listRevokedSessions: options.listRevokedSessions,
      onRevoked: (session) => this.rejectSession(session),
      clock: options.clock,
    });
    this.#bots = new BotSessions({
      lookUp: options.getBotSession,
      isRevoked: (sessionId) => options.verifier.isRevoked(sessionId),
      clock: options.clock,
      lifeMs: options.accessTokenTtlMs,
    });
    options.timers.every(PRUNE_PERIOD_MS, () => options.verifier.prune(options.clock.nowMs()));
  }

  async verify(token: string): Promise<Caller> {
    if (token.startsWith(BOT_TOKEN)) return toBotCaller(await this.#bots.find(token));
    const { verifier, clock, accessTokenTtlMs } = this.#options;
    let claims: AccessClaims;
    try {
      claims = this.#readClaims(token);
    } catch (error) {
      if (!(error instanceof UnknownKeyError)) throw error;
      // TOKEN_INVALID would sign the user out, although another node may have the key.
      if (this.#isOutage)
        throw retryError(
          'BACKEND_UNAVAILABLE',
          'the token’s signing key cannot be loaded while the accounts database is unavailable: try again',
        );
      await this.reloadKeys();
      claims = this.#readClaims(token);
    }
    const nowMs = clock.nowMs();
    const { userId, deviceId, sessionId, scope } = claims;
    // The holder of a leaked key chooses the times in a token. They must not let it or its connection outlast a rotation.
    const issueTimeMs = Math.min(claims.issueTimeMs, claims.keyReplaceTimeMs, nowMs);
    const expiresAtMs = Math.min(claims.expireTimeMs, issueTimeMs + accessTokenTtlMs);
    // Token lifetimes are rounded down to whole seconds.
    const fullLifeMs = Math.floor(accessTokenTtlMs / 1000) * 1000;
    const caller = {
      userId,
      user: parseId('usr', userId, 'sub'),
      deviceId,
      device: parseId('dev', deviceId, 'did'),
      sessionId,
      session: parseId('ses', sessionId, 'sid'),
      scopes: scope.split(' '),
      appRole: claims.appRole,
      expiresAtMs,
      isLastToken: claims.expireTimeMs - claims.issueTimeMs < fullLifeMs,
      ...(claims.isOutageToken && { isOutageToken: true, isInGrace: true, isLastToken: true }),
    };
    if (expiresAtMs > nowMs) return caller;
    if (this.#grace.getRemainingMs(caller) === 0) throw tokenExpiredError();
    await this.#graceRevocations.check(caller);
    // This throws if the check found a revocation.
    verifier.verify(token, nowMs, GRACE_MS);
    return { ...caller, isInGrace: true };
  }

  #readClaims(token: string): AccessClaims {
    const { verifier, clock } = this.#options;
    return verifier.verify(token, clock.nowMs(), this.#grace.isActive ? GRACE_MS : 0);
  }

  /**
   * An open connection calls this every few seconds once its token has expired. The session may have been revoked before
   * the connection opened, so the account log is checked in the background, and a later call returns 0.
   */
  getGraceMs(caller: Caller): number {
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    if (this.#options.verifier.isRevoked(caller.sessionId as SessionId)) return 0;
    const remainingMs = this.#grace.getRemainingMs(caller);
    // An unavailable shard must not close connections. The next call repeats a failed check.
    if (remainingMs > 0) this.#graceRevocations.check(caller).catch(() => undefined);
    return remainingMs;
  }

  /** Takes the time at which an outage of the accounts database started, or undefined once the outage has ended. */
  setOutage(startMs: number | undefined): void {
    this.#isOutage = startMs !== undefined;
    if (startMs === undefined) this.#grace.endOutage();
    else this.#grace.startOutage(startMs);
  }

  async verifyHook(secret: string): Promise<VerifiedHook> {
    const session = await this.#bots.find(secret);
    const { conversationId, creatorId } = session;
    return { caller: toBotCaller(session), conversationId, creatorId };
  }

  rememberIssued(token: string): void {
    this.#options.verifier.rememberIssued(token);
  }

  rejectSession(session: Uint8Array): void {
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    const sessionId = encodeId('ses', session) as SessionId;
    this.#rejectFrom(sessionId, this.#options.clock.nowMs());
  }

  revoke({ sessionId, timeMs }: Revocation): void {
    this.#rejectFrom(sessionId, timeMs);
  }

  #rejectFrom(sessionId: SessionId, timeMs: number): void {
    this.#options.verifier.revoke(
      sessionId,
      timeMs + this.#options.accessTokenTtlMs + GRACE_MS + CLOCK_SLACK_MS,
    );
  }
}

/** A bot token expires only when its session ends. */
function toBotCaller({ userId, deviceId, sessionId, scope }: BotSession): Caller {
  return {
    userId,
    user: parseId('usr', userId, 'userId'),
    deviceId,
    device: parseId('dev', deviceId, 'deviceId'),
    sessionId,
    session: parseId('ses', sessionId, 'sessionId'),
    scopes: [scope, BOT],
    expiresAtMs: Infinity,
  };
}
