/** A simulated accounts service. Its users and tokens outlive every process, and its responses arrive after a delay. */
import { hex } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { decodeId, encodeId } from '../../core/ids.ts';
import type {
  Relationship,
  PresenceSettings,
  IdentityPort,
  SignInMethods,
  SignupPolicy,
  TokenVerifier,
  UserStatus,
} from '../../api/routines/ports.ts';
import type { IdentityMethod } from '../../api/methods/method-table.ts';
import type { Caller, CallerContext } from '../../api/methods/caller.ts';
import type { SimRandom } from './sim-random.ts';
import { SIMULATION_START_MS, type Scope } from './virtual-time.ts';

export interface Account {
  readonly user: Uint8Array;
  readonly userId: string;
  readonly name: string;
}

const FOREVER_MS = SIMULATION_START_MS * 2;

export class VirtualAccounts {
  readonly #random: SimRandom;
  readonly #accounts = new Map<string, Account>();
  readonly #callers = new Map<string, Caller>();

  constructor(random: SimRandom) {
    this.#random = random;
  }

  signUp(name: string): Account {
    const user = this.#id();
    const account = { user, userId: encodeId('usr', user), name };
    this.#accounts.set(hex(user), account);
    return account;
  }

  /** Issues a token for a device. */
  signIn(account: Account): { readonly token: string; readonly deviceId: string } {
    const device = this.#id();
    const session = this.#id();
    const caller: Caller = {
      userId: account.userId,
      user: account.user,
      deviceId: encodeId('dev', device),
      device,
      sessionId: encodeId('ses', session),
      session,
      scopes: ['chat'],
      expiresAtMs: FOREVER_MS,
    };
    const token = `token.${caller.sessionId}`;
    this.#callers.set(token, caller);
    return { token, deviceId: caller.deviceId };
  }

  /** Returns a client for the accounts service, scoped to one gateway process. */
  createPort(scope: Scope): IdentityPort & TokenVerifier {
    return new ScopedAccounts(this, scope, this.#random.fork(scope.name));
  }

  getCaller(token: string): Caller {
    const caller = this.#callers.get(token);
    if (caller === undefined) throw new ParleyError('TOKEN_INVALID', 'not a token of this server');
    return caller;
  }

  find(user: Uint8Array | undefined): Account {
    const account = user === undefined ? undefined : this.#accounts.get(hex(user));
    if (account === undefined) throw new ParleyError('USER_UNKNOWN', 'there is no such user');
    return account;
  }

  has(user: Uint8Array): boolean {
    return this.#accounts.has(hex(user));
  }

  get all(): readonly Account[] {
    return [...this.#accounts.values()];
  }

  #id(): Uint8Array {
    const raw = this.#random.bytes(16);
    raw[6] = ((raw[6] ?? 0) & 15) | 0x70;
    raw[8] = ((raw[8] ?? 0) & 63) | 0x80;
    return raw;
  }
}

class ScopedAccounts implements IdentityPort, TokenVerifier {
  readonly #accounts: VirtualAccounts;
  readonly #scope: Scope;
  readonly #random: SimRandom;

  constructor(accounts: VirtualAccounts, scope: Scope, random: SimRandom) {
    this.#accounts = accounts;
    this.#scope = scope;
    this.#random = random;
  }

  verify(token: string): Promise<Caller> {
    return this.#later(() => this.#accounts.getCaller(token));
  }

  findUnknownUsers(users: readonly Uint8Array[]): Promise<readonly Uint8Array[]> {
    return this.#later(() => users.filter((user) => !this.#accounts.has(user)));
  }

  getAccountState(): Promise<'active'> {
    return this.#later(() => 'active');
  }

  isSignupLinkRevoked(): Promise<undefined> {
    return this.#later(() => undefined);
  }

  /** Nobody is a server admin, and every name is free. */
  callChannels(call: string, wanted: unknown): Promise<unknown> {
    return Promise.resolve(
      call === 'reserveName' && { ...(wanted as object), untilMs: Number.MAX_SAFE_INTEGER },
    );
  }

  countOutreach(): Promise<'established'> {
    return Promise.resolve('established');
  }

  findAppRole(): Promise<undefined> {
    return Promise.resolve(undefined);
  }

  getNames(): Promise<readonly undefined[]> {
    return Promise.resolve([]);
  }

  findAppUsers(): Promise<readonly Uint8Array[]> {
    return this.#later(() => []);
  }

  /** In the simulation, users never hide their receipts. */
  findHidingReads(): Promise<readonly Uint8Array[]> {
    return this.#later(() => []);
  }

  getPresenceSettings(users: readonly Uint8Array[]): Promise<readonly PresenceSettings[]> {
    return this.#later(() =>
      users
        .filter((user) => this.#accounts.has(user))
        .map((user) => ({
          user,
          status: 'online',
          lastSeenTimeMs: 0,
          friendsOnly: false,
          version: 1,
        })),
    );
  }

  /** In the simulation, users do not have friends or block anyone. */
  getRelationships(): Promise<readonly Relationship[]> {
    return this.#later(() => []);
  }

  recordButtonPress(): Promise<void> {
    return Promise.resolve();
  }

  report(): Promise<object> {
    return this.#later(() => ({}));
  }

  call(method: IdentityMethod, request: object, context: CallerContext): Promise<object> {
    return this.#later(() => {
      const { userId } = request as { userId?: string };
      if (method === 'Users.Get') {
        const raw =
          userId === 'me' || userId === undefined ? context.caller?.user : decodeId('usr', userId);
        return toUser(this.#accounts.find(raw));
      }
      return { users: this.#accounts.all.map(toUser) };
    });
  }

  revokeGuests(): Promise<void> {
    return this.#later(() => undefined);
  }

  webPushKey(): Promise<string> {
    return Promise.reject(new ParleyError('FEATURE_DISABLED', 'not in this world'));
  }

  getSignupPolicy(): Promise<SignupPolicy> {
    return Promise.reject(new ParleyError('FEATURE_DISABLED', 'not in this world'));
  }

  getSignInMethods(): Promise<SignInMethods> {
    return Promise.reject(new ParleyError('FEATURE_DISABLED', 'not in this world'));
  }

  setStatus(): Promise<UserStatus> {
    return Promise.reject(new ParleyError('FEATURE_DISABLED', 'not in this world'));
  }

  getStatus(): Promise<UserStatus> {
    return Promise.reject(new ParleyError('FEATURE_DISABLED', 'not in this world'));
  }

  recordSeen(): Promise<void> {
    return Promise.resolve();
  }

  #later<T>(answer: () => T): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#scope.after(this.#random.delay(0.05, 5), () => {
        try {
          resolve(answer());
        } catch (error) {
          reject(error as Error);
        }
      });
    });
  }
}

function toUser(account: Account): object {
  const { userId, name } = account;
  return { userId, kind: 'person', username: name, displayName: name, etag: '1' };
}
