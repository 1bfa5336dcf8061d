/** Keeps a user's access token valid for the length of the run. */
import { abortRun, describeError } from '../run/failures.ts';
import { increment } from '../run/metrics.ts';
import type { Plan } from '../run/plan.ts';
import { callAsync } from './http.ts';

export interface Tokens {
  readonly userId: string;
  readonly accessToken: string;
  readonly refreshToken: string;
  readonly expiresInMs: number;
}

export interface Account extends Tokens {
  readonly issuedMs: number;
}

const RETRY_MS = 1000;
/** The share of a token's lifetime after which the SDK refreshes it, with the default settings. */
const SDK_LIFETIME_SHARE = 0.9;

export class Session {
  #account: Account;
  /** Refreshes are spread over time, because the server limits them per address. */
  #lifetimeShare: number;
  readonly #laterShare: number;
  #notBeforeMs = 0;

  constructor(account: Account, { workload }: Plan) {
    this.#laterShare = workload ? SDK_LIFETIME_SHARE : 0.2 + Math.random() * 0.3;
    this.#lifetimeShare = this.#laterShare * (workload ? Math.random() : 1);
    this.#account = account;
  }

  get userId(): string {
    return this.#account.userId;
  }

  get token(): string {
    return this.#account.accessToken;
  }

  refreshIfDue(): void {
    const { issuedMs, expiresInMs } = this.#account;
    const dueMs = Math.max(this.#notBeforeMs, issuedMs + expiresInMs * this.#lifetimeShare);
    if (Date.now() >= dueMs) void this.#refresh();
  }

  async #refresh(): Promise<void> {
    this.#notBeforeMs = Infinity;
    const issuedMs = Date.now();
    const { value, error } = await callAsync<{ tokens: Tokens }>({
      route: 'POST /v1/auth/refresh',
      body: { refreshToken: this.#account.refreshToken },
    });
    this.#notBeforeMs = issuedMs + RETRY_MS;
    if (error === undefined) {
      this.#account = { ...value.tokens, issuedMs };
      this.#lifetimeShare = this.#laterShare;
      increment('token_refreshes');
    } else if (error.code !== 'unavailable')
      abortRun(`Cannot refresh an access token: ${describeError(error)}`);
  }
}
