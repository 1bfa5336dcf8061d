/** Test helper: an identity service whose users do not need passwords. */
import type { AccountState } from '../../core/rules/account-state.ts';
import { hex } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { decodeId, encodeId, newRawId } from '../../core/ids.ts';
import type {
  Relationship,
  PresenceSettings,
  HookVerifier,
  IdentityPort,
  SignInMethods,
  SignupPolicy,
  TokenVerifier,
  VerifiedHook,
  UserStatus,
} from '../../api/routines/ports.ts';
import type { IdentityMethod } from '../../api/methods/method-table.ts';
import type { Caller, CallerContext } from '../../api/methods/caller.ts';
import type { ReportSubject } from '../../api/routines/routine.ts';

export interface TestUser extends Caller {
  readonly token: string;
}

interface Account {
  readonly user: Uint8Array;
  readonly username: string;
  displayName: string;
  version: number;
  status: UserStatus;
}

const HOUR_MS = 3_600_000;

export class FakeIdentity implements IdentityPort, TokenVerifier, HookVerifier {
  readonly #accounts = new Map<string, Account>();
  readonly #callers = new Map<string, Caller>();
  readonly refused: Map<string, ParleyError> = new Map();
  isDown: boolean = false;
  lookups: number = 0;
  /** The IDs of users whose `privacy.reads` is none. */
  readonly hiding: Set<string> = new Set();
  /** Relationships between users, keyed by the concatenated hex IDs of owner and contact. */
  readonly contacts: Map<string, 'friend' | 'blocked'> = new Map();
  readonly reports: ReportSubject[] = [];
  /** The invite codes used in sign-ups. */
  readonly inviteCodes: unknown[] = [];
  /** Bot commands, keyed by bot ID. */
  readonly commands: Map<string, readonly object[]> = new Map();
  readonly #hooks = new Map<string, VerifiedHook>();
  /** By user ID. Other accounts are active. */
  readonly accountStates: Map<string, AccountState> = new Map();
  /** Guests whose sessions have ended. */
  readonly ended: string[] = [];
  readonly #guests = new Map<string, TestUser>();
  /** The callers' addresses, in call order. */
  readonly addresses: string[] = [];

  /** Creates a user with one device and a token that is valid for an hour. */
  person(username: string, life: number = HOUR_MS): TestUser {
    const user = newRawId(Date.now());
    const status = {
      userId: encodeId('usr', user),
      status: 'online',
      statusText: '',
      lastSeenTimeMs: 0,
    };
    this.#accounts.set(hex(user), { user, username, displayName: username, version: 1, status });
    return this.addDevice(user, life);
  }

  /** Creates a guest without an account. Repeating a request returns the same guest. */
  guest(displayName: string, request: string): TestUser {
    const known = this.#guests.get(request);
    if (known !== undefined) return known;
    const { user, device } = this.person(displayName);
    const guest = this.issueToken({ user, device, scopes: ['guest'] });
    this.#guests.set(request, guest);
    return guest;
  }

  /** Creates a bot with its own token. */
  bot(username: string, scope: 'chat' | 'send' = 'chat'): TestUser {
    const { user, device } = this.person(username);
    return this.issueToken({ user, device, scopes: [scope, 'bot'] });
  }

  async verifyHook(secret: string): Promise<VerifiedHook> {
    await Promise.resolve();
    const hook = this.#hooks.get(secret);
    if (hook === undefined) throw new ParleyError('TOKEN_INVALID', 'no such webhook');
    return hook;
  }

  addDevice(user: Uint8Array, life: number = HOUR_MS): TestUser {
    const device = newRawId(Date.now());
    return this.issueToken({ user, device }, life);
  }

  issueToken(
    of: { user: Uint8Array; device: Uint8Array; scopes?: readonly string[] },
    life: number = HOUR_MS,
  ): TestUser {
    const session = newRawId(Date.now());
    const caller: Caller = {
      userId: encodeId('usr', of.user),
      user: of.user,
      deviceId: encodeId('dev', of.device),
      device: of.device,
      sessionId: encodeId('ses', session),
      session,
      scopes: of.scopes ?? ['chat'],
      expiresAtMs: Date.now() + life,
    };
    const token = `token.${caller.sessionId}`;
    this.#callers.set(token, caller);
    return { ...caller, token };
  }

  async verify(token: string): Promise<Caller> {
    await Promise.resolve();
    if (this.isDown) throw new ParleyError('BACKEND_UNAVAILABLE', 'accounts are away');
    const rejection = this.refused.get(token);
    if (rejection !== undefined) throw rejection;
    const caller = this.#callers.get(token);
    if (caller === undefined) throw new ParleyError('TOKEN_INVALID', 'not a token of this server');
    if (caller.expiresAtMs <= Date.now()) throw new ParleyError('TOKEN_EXPIRED', 'expired');
    return caller;
  }

  async findUnknownUsers(users: readonly Uint8Array[]): Promise<readonly Uint8Array[]> {
    await Promise.resolve();
    this.lookups++;
    return users.filter((user) => !this.#accounts.has(hex(user)));
  }

  findHidingReads(users: readonly Uint8Array[]): Promise<readonly Uint8Array[]> {
    return Promise.resolve(users.filter((user) => this.hiding.has(encodeId('usr', user))));
  }

  getPresenceSettings(users: readonly Uint8Array[]): Promise<readonly PresenceSettings[]> {
    const found = users.flatMap((user) => this.#accounts.get(hex(user)) ?? []);
    return Promise.resolve(
      found.map(({ user, version, status: { status, lastSeenTimeMs } }) => ({
        user,
        status: status as PresenceSettings['status'],
        lastSeenTimeMs: status === 'hidden' ? 0 : lastSeenTimeMs,
        friendsOnly: false,
        version,
      })),
    );
  }

  getRelationships(
    viewer: Uint8Array,
    users: readonly Uint8Array[],
  ): Promise<readonly Relationship[]> {
    const states = (a: Uint8Array, b: Uint8Array): unknown => this.contacts.get(hex(a) + hex(b));
    const known = users.map((user) => ({
      user,
      isBlocked: [states(viewer, user), states(user, viewer)].includes('blocked'),
      blocksViewer: states(user, viewer) === 'blocked',
      isFriend: states(user, viewer) === 'friend',
    }));
    return Promise.resolve(known.filter((one) => one.isBlocked || one.isFriend));
  }

  recordButtonPress(): Promise<void> {
    return Promise.resolve();
  }

  report(_caller: Caller, matter: ReportSubject): Promise<object> {
    this.reports.push(matter);
    return Promise.resolve({ reportId: `rpt_${this.reports.length}` });
  }

  async call(method: IdentityMethod, request: object, context: CallerContext): Promise<object> {
    await Promise.resolve();
    this.addresses.push(context.address);
    const fields = request as Record<string, unknown>;
    switch (method) {
      case 'Auth.SignUp':
        this.inviteCodes.push(fields['inviteCode']);
        return this.#signIn(String(fields['username']), true);
      case 'Auth.LogIn':
        return this.#signIn(String(fields['username']), false);
      case 'Auth.CreateGuest':
        return this.#signedIn(
          this.guest(String(fields['displayName']), String(fields['requestId'])),
        );
      case 'Auth.Refresh':
        return this.#refresh(String(fields['refreshToken']));
      case 'Users.Get':
        return this.#toUser(this.#account(String(fields['userId']), context.caller));
      case 'Users.UpdateMe':
        return this.#update(fields, context);
      case 'Auth.ListSessions':
        return { sessions: [{ sessionId: context.caller?.sessionId ?? '', current: true }] };
      case 'Auth.RevokeSession':
        return {};
      case 'Bots.CreateHook':
        return this.#hook(String(fields['name']), String(fields['conversationId']), context);
      case 'Bots.ListHooks':
        return { hooks: this.#listHooks(String(fields['conversationId'])) };
      case 'Bots.TakeOverHook':
        for (const [secret, hook] of this.#hooks)
          if (hook.caller.userId === fields['hookId'])
            this.#hooks.set(secret, { ...hook, creatorId: context.caller?.userId ?? '' });
        return {};
      case 'Bots.RevokeHook':
        for (const [secret, { caller }] of this.#hooks)
          if (caller.userId === fields['hookId']) this.#hooks.delete(secret);
        return {};
      case 'Keys.Claim':
        return { packages: [] };
      case 'Notify.Send':
        return { notificationId: '0f3c' };
      default:
        return { users: [...this.#accounts.values()].map((account) => this.#toUser(account)) };
    }
  }

  async getSignupPolicy(): Promise<SignupPolicy> {
    await Promise.resolve();
    if (this.isDown) throw new ParleyError('BACKEND_UNAVAILABLE', 'accounts are away');
    return { mode: 'open', isFirst: this.#accounts.size === 0 };
  }

  getSignInMethods(): Promise<SignInMethods> {
    return Promise.resolve({ passwords: true, emails: false, signupDomains: [] });
  }

  async setStatus(
    caller: Caller,
    change: { status?: string; statusText?: string },
  ): Promise<UserStatus> {
    await Promise.resolve();
    const account = this.#account(caller.userId, caller);
    account.status = { ...account.status, ...change, lastSeenTimeMs: 1_800_000_000_000 };
    account.version++;
    return account.status;
  }

  async getStatus(caller: Caller, userId: string): Promise<UserStatus> {
    await Promise.resolve();
    return this.#account(userId, caller).status;
  }

  getAccountState(userId: string): Promise<AccountState> {
    return Promise.resolve(this.accountStates.get(userId) ?? 'active');
  }

  isSignupLinkRevoked(): Promise<undefined> {
    return Promise.resolve(undefined);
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
    return Promise.resolve([]);
  }

  revokeGuests(users: readonly Uint8Array[]): Promise<void> {
    this.ended.push(...users.map((user) => encodeId('usr', user)));
    return Promise.resolve();
  }

  webPushKey(): Promise<string> {
    return Promise.resolve('key');
  }

  recordSeen(): Promise<void> {
    return Promise.resolve();
  }

  #hook(name: string, conversationId: string, context: CallerContext): object {
    const { user, device } = this.person(name);
    const caller = this.issueToken({ user, device, scopes: ['hook', 'bot'] });
    const secret = `phk_${this.#hooks.size}`;
    this.#hooks.set(secret, { caller, conversationId, creatorId: context.caller?.userId ?? '' });
    return { hookId: caller.userId, name, path: `/hooks/${secret}` };
  }

  #listHooks(conversationId: string): readonly object[] {
    const hooks = [...this.#hooks.values()].filter(
      (hook) => hook.conversationId === conversationId,
    );
    return hooks.map(({ caller, creatorId }) => ({
      hookId: caller.userId,
      creatorUserId: creatorId,
    }));
  }

  #signIn(username: string, isNew: boolean): object {
    const known = [...this.#accounts.values()].find((account) => account.username === username);
    if (known === undefined && !isNew) throw new ParleyError('LOGIN_FAILED', 'wrong');
    const user = known === undefined ? this.person(username) : this.addDevice(known.user);
    return this.#signedIn(user);
  }

  #refresh(refreshToken: string): object {
    const caller = this.#callers.get(refreshToken.replace('refresh.', ''));
    if (caller === undefined) throw new ParleyError('TOKEN_INVALID', 'not a refresh token');
    return this.#signedIn(this.issueToken(caller));
  }

  #signedIn(user: TestUser): object {
    const { token, userId, deviceId, sessionId } = user;
    return {
      tokens: {
        accessToken: token,
        refreshToken: `refresh.${token}`,
        expiresInMs: HOUR_MS,
        userId,
        deviceId,
        sessionId,
      },
      user: this.#toUser(this.#account(userId, user)),
    };
  }

  #update(fields: Record<string, unknown>, context: CallerContext): object {
    const account = this.#account('me', context.caller);
    const ifMatch = String(fields['ifMatch']);
    if (!['', '*', String(account.version)].includes(ifMatch))
      throw new ParleyError('VERSION_CONFLICT', 'it changed since it was read');
    const user = fields['user'] as { displayName?: string } | undefined;
    account.displayName = user?.displayName ?? account.displayName;
    account.version++;
    return this.#toUser(account);
  }

  #account(userId: string, caller: Caller | undefined): Account {
    const raw = userId === 'me' ? caller?.user : decodeId('usr', userId);
    const account = raw === undefined ? undefined : this.#accounts.get(hex(raw));
    if (account === undefined) throw new ParleyError('USER_UNKNOWN', 'there is no such user');
    return account;
  }

  #toUser(account: Account): object {
    const userId = encodeId('usr', account.user);
    const commands = this.commands.get(userId);
    return {
      userId,
      ...(commands === undefined ? { kind: 'person' } : { kind: 'bot', commands }),
      username: account.username,
      displayName: account.displayName,
      etag: String(account.version),
    };
  }
}
