/** Authenticates and authorizes service tokens for `Admission`. */
import { hash } from 'node:crypto';
import { BoundedMap } from '../../core/collections/bounded-map.ts';
import { ParleyError, toParleyError } from '../../core/errors.ts';
import { authorizeService, type TokenAccess } from '../roles/authorize.ts';
import type { MethodRule } from '../methods/method-table.ts';
import type { ServerApiPort } from '../routines/ports.ts';
import type { Attempt, TokenAttempts } from './token-attempts.ts';

/** Rejects with TOKEN_INVALID. */
export type TokenLookup = (token: string) => Promise<TokenAccess>;

const SERVER_API = 'Server.';
const KNOWN_MAX = 10_000;

export function isServiceToken(token: string): boolean {
  return token.startsWith('pst_');
}

export function toRateKey(token: string): string {
  return `service ${hash('sha256', token).slice(0, 32)}`;
}

export class ServiceTokens {
  readonly #verifyToken: TokenLookup;
  readonly #attempts: TokenAttempts;
  readonly #serverApi: ServerApiPort;
  /** The tokens that passed their last lookup. A token's scopes and application never change. */
  readonly #known = new BoundedMap<string, TokenAccess>(KNOWN_MAX);

  constructor(verifyToken: TokenLookup, attempts: TokenAttempts, serverApi: ServerApiPort) {
    this.#verifyToken = verifyToken;
    this.#attempts = attempts;
    this.#serverApi = serverApi;
  }

  /** A known token needs no lookup if the method's handler checks for revocation. */
  async authenticate(rule: MethodRule | undefined, attempt: Attempt): Promise<TokenAccess> {
    const { token } = attempt;
    const isKnown = isVerifiedByHandler(rule) && this.#attempts.wasValid(token);
    const known = isKnown ? this.#known.get(toRateKey(token)) : undefined;
    return known ?? this.#attempts.verify(attempt, () => this.#lookUp(rule, token));
  }

  /** A denied call never reaches its handler, so this reports a revoked token and has the denial audited. */
  async authorize(rule: MethodRule, attempt: Attempt, access: TokenAccess): Promise<void> {
    try {
      authorizeService(rule, access);
    } catch (denial) {
      const { token, address } = attempt;
      if (rule.handler === 'server-api') {
        const call = { method: rule.name.slice(SERVER_API.length), address, serviceToken: token };
        await this.#attempts.verify(attempt, () => this.#serverApi.authorizeServerCall(call));
      } else if (isVerifiedByHandler(rule))
        await this.#attempts.verify(attempt, () => this.#lookUp(rule, token));
      throw denial;
    }
  }

  async recheck(rule: MethodRule, token: string): Promise<void> {
    authorizeService(rule, await this.#lookUp(rule, token));
  }

  async #lookUp(rule: MethodRule | undefined, token: string): Promise<TokenAccess> {
    if (!isServiceToken(token))
      throw new ParleyError(
        'TOKEN_INVALID',
        'a service token is required (parley token create): send Authorization: Bearer pst_…',
      );
    const key = toRateKey(token);
    try {
      const { scopes, application } = await this.#verifyToken(token);
      const access = { scopes, application };
      this.#known.set(key, access);
      return access;
    } catch (error) {
      if (toParleyError(error).code === 'unauthenticated') this.#known.delete(key);
      const known = this.#known.get(key);
      // A known edge can reconnect throughout a database outage, because its clients authenticate themselves.
      if (rule?.name === 'Sessions.Connect' && known?.scopes.includes('edge') === true)
        return known;
      throw error;
    }
  }
}

/** Only the handlers of broker.v1 never see the token. */
function isVerifiedByHandler(rule: MethodRule | undefined): boolean {
  return rule?.callers !== 'backends' || rule.handler === 'server-api';
}
