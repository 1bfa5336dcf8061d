/**
 * Manages accounts on the server under test. If the server accepts sign-ups, new accounts are created, using an invite
 * if required. Otherwise the cases take turns using the accounts that the caller provides. Each case has exclusive use
 * of its accounts.
 */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Json } from './transports/transport.ts';
import { fetchJson, parseRejection } from './transports/http-json.ts';

export interface Account {
  readonly username: string;
  readonly password: string;
  readonly userId: string;
  readonly deviceId: string;
  readonly sessionId: string;
  readonly accessToken: string;
  readonly refreshToken: string;
  readonly expiresInMs: number;
  /** Measured with the monotonic clock. */
  readonly signedInAtMs: number;
}

export interface AccountPoolOptions {
  readonly url: string;
  readonly inviteCode: string;
  /** Entries in the form `name:password`. If any are given, no accounts are created. */
  readonly accounts: readonly string[];
}

/** Password hashing is slow, so any more concurrent sign-ins would just queue up on the server. */
const SIGN_INS_AT_ONCE = 8;

export class AccountPool {
  readonly #options: AccountPoolOptions;
  readonly #runId = randomBytes(4).toString('hex');
  readonly #free: Account[] = [];
  readonly #named: string[];
  readonly #waiting: (() => void)[] = [];
  #createdCount = 0;
  #signingIn = 0;

  constructor(options: AccountPoolOptions) {
    this.#options = options;
    this.#named = [...options.accounts];
  }

  get areNamed(): boolean {
    return this.#options.accounts.length > 0;
  }

  /** Reserves accounts exclusively until they are returned. The accounts may already have interacted with each other. */
  async acquire(count: number): Promise<Account[]> {
    if (this.areNamed && count > this.#options.accounts.length)
      throw new Error(`this case needs ${count} accounts: add more with --account`);
    const known = this.#free.splice(0, count);
    const more = Array.from({ length: count - known.length }, () => this.#nextAccount());
    return Promise.all([...known.map((account) => this.#renewToken(account)), ...more]);
  }

  release(accounts: readonly Account[]): void {
    this.#free.push(...accounts);
  }

  /** Creates new accounts that do not have any conversations. */
  create(count: number): Promise<Account[]> {
    return Promise.all(Array.from({ length: count }, () => this.#signUp()));
  }

  /** Signs the same user in on another device. */
  async addDevice({ username, password }: Account): Promise<Account> {
    return this.#signIn('login', { username, password });
  }

  /**
   * Renews the device's token if necessary, so that it does not expire in the middle of a case even if tokens only last
   * a few minutes.
   */
  async #renewToken(account: Account): Promise<Account> {
    const { username, password, deviceId, expiresInMs, signedInAtMs } = account;
    if (performance.now() - signedInAtMs < expiresInMs / 4) return account;
    return this.#signIn('login', { username, password, device: { deviceId } });
  }

  async #nextAccount(): Promise<Account> {
    if (!this.areNamed) return this.#signUp();
    const name = this.#named.shift();
    if (name === undefined) throw new Error('all accounts from --account are in use');
    const at = name.indexOf(':');
    return this.#signIn('login', { username: name.slice(0, at), password: name.slice(at + 1) });
  }

  #signUp(): Promise<Account> {
    const { inviteCode } = this.#options;
    return this.#signIn('signup', {
      username: `conformance-${this.#runId}-${++this.#createdCount}`,
      password: randomBytes(12).toString('hex'),
      ...(inviteCode !== '' && { inviteCode }),
    });
  }

  async #signIn(how: 'signup' | 'login', who: Json): Promise<Account> {
    await this.#acquireSlot();
    try {
      for (;;) {
        const body = { device: { name: 'conformance', platform: 'node' }, ...who };
        const reply = await fetchJson(this.#options.url, { line: `POST /v1/auth/${how}`, body });
        if (reply.status < 300) return toAccount(who, reply.body);
        const { reason, message, retryAfterMs } = parseRejection(reply);
        if (reason !== 'RATE_LIMITED') throw new Error(`${how}: ${reason}: ${message}`);
        await sleep(retryAfterMs);
      }
    } finally {
      this.#signingIn--;
      this.#waiting.shift()?.();
    }
  }

  async #acquireSlot(): Promise<void> {
    while (this.#signingIn >= SIGN_INS_AT_ONCE)
      await new Promise<void>((next) => this.#waiting.push(next));
    this.#signingIn++;
  }
}

function toAccount(who: Json, { tokens }: Json): Account {
  const signedInAtMs = performance.now();
  return { ...who, ...(tokens as object), signedInAtMs } as unknown as Account;
}
