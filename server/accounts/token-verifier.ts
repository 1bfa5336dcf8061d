/** The TokenVerifier used by gateways. It caches the keys, so verifying a token does not require a call to another service. */
import type { Clock, Timers } from '../../core/clock.ts';
import { ParleyError } from '../../core/errors.ts';
import { parseId } from '../../core/ids.ts';
import type { HookVerifier, TokenVerifier, VerifiedHook } from '../../gateways/ports.ts';
import { BOT } from '../../gateways/api/bots.ts';
import type { Caller } from '../../gateways/api/caller.ts';
import type { AccessTokenVerifier } from '../../services/identity/access-token-verifier.ts';
import type { BotSession, Revocation } from '../../services/identity/contract.ts';
import { BotSessions } from './bot-sessions.ts';

interface LocalVerifierOptions {
  readonly verifier: AccessTokenVerifier;
  readonly clock: Clock;
  readonly timers: Timers;
  /**
   * The maximum lifetime of a token, measured from when it was issued, regardless of the expiry time in the token
   * itself. After this long, all of a revoked session's tokens have expired and the revocation can be discarded.
   * Without this limit, a token issued back when the setting was longer would outlive the revocation.
   */
  readonly accessTokenTtlMs: number;
  /** Looks up bot and webhook tokens in the accounts service. */
  readonly getBotSession: (token: string) => Promise<BotSession>;
}

const PRUNE_PERIOD_MS = 60_000;
/** The maximum clock skew between the nodes of a cluster. */
const CLOCK_SLACK_MS = 60_000;
/** Bot tokens start with this prefix, and access tokens never do. */
const BOT_TOKEN = 'pbt_';

export class LocalVerifier implements TokenVerifier, HookVerifier {
  readonly #options: LocalVerifierOptions;
  readonly #bots: BotSessions;

  constructor(options: LocalVerifierOptions) {
    this.#options = options;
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
    const nowMs = clock.nowMs();
    const claims = verifier.verify(token, nowMs);
    const { userId, deviceId, sessionId, scope } = claims;
    const expiresAtMs = Math.min(claims.expireTimeMs, claims.issueTimeMs + accessTokenTtlMs);
    if (expiresAtMs <= nowMs)
      throw new ParleyError('TOKEN_EXPIRED', 'the access token has expired: refresh it');
    return {
      userId,
      user: parseId('usr', userId, 'sub'),
      deviceId,
      device: parseId('dev', deviceId, 'did'),
      sessionId,
      session: parseId('ses', sessionId, 'sid'),
      scopes: scope.split(' '),
      expiresAtMs,
    };
  }

  async verifyHook(secret: string): Promise<VerifiedHook> {
    const session = await this.#bots.find(secret);
    const { conversationId, creatorId } = session;
    return { caller: toBotCaller(session), conversationId, creatorId };
  }

  revoke({ sessionId, timeMs }: Revocation): void {
    this.#options.verifier.revoke(
      sessionId,
      timeMs + this.#options.accessTokenTtlMs + CLOCK_SLACK_MS,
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
