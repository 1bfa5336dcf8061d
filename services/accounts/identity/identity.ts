/** The identity service. Wires together the components that implement the contract. It is stateless except for caches. */
import { getApplicationOfId } from '../../../core/application.ts';
import type { Clock } from '../../../core/clock.ts';
import { isOrWasAppUser } from '../../../core/conversation-owner.ts';
import { ParleyError } from '../../../core/errors.ts';
import type { SessionId, UserId } from '../../../core/ids.ts';
import type { ApplicationDirectory } from '../applications/contract.ts';
import type { AuditLog } from '../audit/contract.ts';
import { ACCESS_TOKEN_AUDIENCE, AccessTokenIssuer } from './access-tokens.ts';
import { AccountAudit } from './account-audit.ts';
import { Accounts, createDummyHash, createSignupCode } from './accounts.ts';
import type { ReportRow } from './adapters/pg-reports.ts';
import type { PgStores } from './adapters/pg-stores.ts';
import { getAppRole, isAppUser } from './app-users/app-user-rules.ts';
import { AppUsers } from './app-users/app-users.ts';
import type { ApplicationVerifiers } from './app-users/application-verifiers.ts';
import { JWT_AGE_MS_MAX } from './app-users/jwt-verifier.ts';
import { checkSession } from './session-check.ts';
import { exchangeToken } from './app-users/token-exchange.ts';
import { UserBoundary } from './app-users/user-boundary.ts';
import { Bots } from './bots.ts';
import { Contacts } from './contacts.ts';
import type {
  BotCommand,
  BotSession,
  BotUrl,
  Caller,
  Contact,
  ContactChange,
  ContactsPage,
  Device,
  DevicePatch,
  DisabledFilter,
  ExchangeRequest,
  GuestRequest,
  Hook,
  HookTarget,
  IdentityService,
  ListContactsRequest,
  LogInRequest,
  CreatedReport,
  Origin,
  UserEvents,
  Relation,
  ReportRequest,
  Revocation,
  SearchUsersRequest,
  Seen,
  ServiceToken,
  Session,
  SignInResult,
  SignupMode,
  SignUpRequest,
  SignupTerms,
  Status,
  Tokens,
  User,
  UserPatch,
  UserPresence,
  VerificationKeys,
} from './contract.ts';
import { Devices } from './devices.ts';
import { shouldDeleteMessages, AccountEraser } from './account-eraser.ts';
import { Guests } from './guests.ts';
import type {
  AccountKeys,
  ClaimedPackage,
  GetVaultRequest,
  PutKeysRequest,
  VaultEntry,
  VaultPage,
} from './key-types.ts';
import { KnownUsers } from './known-users.ts';
import { LoginThrottle, type ThrottleLimits } from './login-throttle.ts';
import type { KeyWrap, PasswordHasher } from './ports.ts';
import { Profiles } from './profiles.ts';
import { PublicKeys } from './public-keys.ts';
import { RefreshTokens } from './refresh-tokens.ts';
import { Reports } from './reports.ts';
import { ServiceTokens } from './service-tokens.ts';
import { Sessions, type SessionLimits } from './sessions.ts';
import type { Mailer } from './sign-in/email.ts';
import type { SyncGroups, Provider } from './sign-in/provider.ts';
import { SignIn, type SignInRules } from './sign-in/sign-in.ts';
import { createSignInTools, type SignInTools } from './sign-in/sign-in-tools.ts';
import { loadOrCreateKeys, loadVerificationKeys } from './signing-keys.ts';
import { Vaults } from './vaults.ts';
import type { TimePosition } from '../../../core/time-pages.ts';

/** Some of these settings can change at runtime. */
interface IdentitySettings extends SessionLimits, ThrottleLimits, SignInRules {
  readonly signup: SignupMode;
  readonly workspaceType?: string;
  readonly tokenIssuer: string;
  readonly vaultBytesMax: number;
  readonly erasedMs: number;
}

interface IdentityOptions {
  readonly stores: PgStores;
  readonly passwords: PasswordHasher;
  readonly keyWrap: KeyWrap;
  readonly clock: Clock;
  readonly settings: IdentitySettings;
  /** Receives every security-relevant account event. */
  readonly audit: Pick<AuditLog, 'enqueue'>;
  /** The external identity provider for single sign-on. */
  readonly provider?: Provider | undefined;
  readonly syncGroups?: SyncGroups | undefined;
  readonly appJwts?: ApplicationVerifiers | undefined;
  readonly applications: Pick<ApplicationDirectory, 'get' | 'find'>;
  readonly mailer?: Mailer | undefined;
  /** Returns true if every node runs a version that supports application users. */
  readonly supportsAppUsers: () => Promise<boolean>;
  /** Runs a background task and reports any failure. */
  readonly background: (name: string, work: () => Promise<void>) => void;
  /** Called for each revocation once its row is durable. If the call is missed, the revocation stays pending. */
  readonly onRevoked?: (revocations: readonly Revocation[]) => void;
  /** Sends a contact change to the conversation log, which enforces blocks. */
  readonly propagateContact: (contact: ContactChange) => Promise<void>;
}

/** The values that `open` loads or creates. */
interface IdentitySecrets {
  readonly issuer: AccessTokenIssuer;
  readonly refreshTokens: RefreshTokens;
  readonly nobodysHash: string;
}

const REVOCATIONS_MAX = 1_000;
/** The maximum number of changes of each kind to return. Older changes take effect when the gateways' caches expire. */
const CHANGES_MAX = 5_000;
/** Much longer than any token's lifetime. The session list does not show expired sessions anyway. */
const EXPIRED_KEPT_MS = 24 * 60 * 60_000;

export class Identity implements IdentityService {
  readonly #options: IdentityOptions;
  readonly #sessions: Sessions;
  readonly #devices: Devices;
  readonly #accounts: Accounts;
  readonly #actions: AccountAudit;
  readonly #guests: Guests;
  readonly #throttle: LoginThrottle;
  readonly #boundary: UserBoundary;
  readonly #profiles: Profiles;
  readonly #contacts: Contacts;
  readonly #reports: Reports;
  readonly #serviceTokens: ServiceTokens;
  readonly #bots: Bots;
  readonly #knownUsers: KnownUsers;
  readonly #publicKeys: PublicKeys;
  readonly #vaults: Vaults;
  readonly #tools: SignInTools;
  readonly signIn: SignIn;
  readonly appUsers: AppUsers;
  readonly #eraser: AccountEraser;

  /** Loads or creates the keys. The store's schema must already exist. */
  static async open(options: IdentityOptions): Promise<Identity> {
    const keys = await loadOrCreateKeys(options.stores.keys, options.keyWrap, options.clock);
    const issuer = new AccessTokenIssuer(options.settings.tokenIssuer, keys.signing);
    const nobodysHash = await createDummyHash(options.passwords);
    return new Identity(options, {
      issuer,
      refreshTokens: new RefreshTokens(keys.refresh),
      nobodysHash,
    });
  }

  constructor(options: IdentityOptions, made: IdentitySecrets) {
    const { nobodysHash } = made;
    const { stores, clock, settings, passwords, propagateContact } = options;
    const throttle = new LoginThrottle(clock, settings);
    this.#options = options;
    this.#throttle = throttle;
    this.#actions = new AccountAudit({ audit: options.audit, accounts: stores.accounts, clock });
    this.#sessions = this.#createSessions(made);
    this.#devices = new Devices(stores.devices, this.#sessions, clock);
    // 2FA failures are counted separately, and a password reset does not clear them.
    const factorThrottle = new LoginThrottle(clock, settings);
    this.#tools = createSignInTools({ ...options, throttle: factorThrottle, rules: settings });
    this.#accounts = new Accounts({
      store: stores.accounts,
      passwords,
      throttle,
      clock,
      sessions: this.#sessions,
      devices: this.#devices,
      settings,
      keyStores: stores,
      passwordsAre: settings.passwords,
      newcomers: this.#tools.newcomers,
      approvals: this.#tools.approvals,
      factors: this.#tools.factors,
      acts: this.#actions,
      onClaimed: async (userId, codeHash) => {
        // Using an emailed link proves that the user can read that mailbox.
        const email = await stores.claims.finish(userId, codeHash);
        if (email !== undefined) await stores.signIn.setEmail(userId, email);
      },
      nobodysHash,
    });
    this.signIn = new SignIn({
      ...this.#tools,
      accounts: this.#accounts,
      sessions: this.#sessions,
      acts: this.#actions,
      stores,
      provider: options.provider,
      syncGroups: options.syncGroups,
      rules: settings,
    });
    this.#guests = new Guests({
      policy: this.#tools.newcomers,
      store: stores.accounts,
      sessions: this.#sessions,
      devices: this.#devices,
      clock,
    });
    const { accounts, contacts, reports } = stores;
    this.#boundary = new UserBoundary(accounts, options.applications);
    const { filterVisible } = this.#boundary;
    const shared = { accounts, clock, filterVisible };
    this.#contacts = new Contacts({ ...shared, store: contacts, propagateContact });
    this.#publicKeys = new PublicKeys(stores.publicKeys, clock, filterVisible);
    this.#reports = new Reports({ ...shared, store: reports, keys: this.#publicKeys });
    this.#profiles = new Profiles(accounts, clock, filterVisible, (viewer, userIds) =>
      this.#contacts.getRelations(viewer, userIds),
    );
    this.#serviceTokens = new ServiceTokens(stores.serviceTokens, clock);
    this.#bots = new Bots({ stores, clock, revoke: (match) => this.#sessions.revoke(match) });
    this.#knownUsers = new KnownUsers(stores.accounts);
    const { vaults, devices } = stores;
    this.#vaults = new Vaults({ store: vaults, devices, limits: settings });
    this.#eraser = new AccountEraser({
      store: stores.erasures,
      clock,
      revoke: (match) => this.#sessions.revoke(match),
      erasedMs: settings.erasedMs,
    });
    this.appUsers = new AppUsers({ ...options, sessions: this.#sessions, eraser: this.#eraser });
  }

  #createSessions({ issuer, refreshTokens }: IdentitySecrets): Sessions {
    const { stores, clock, settings } = this.#options;
    const onRevoked = this.#options.onRevoked ?? ((): void => undefined);
    return new Sessions({
      store: stores.sessions,
      clock,
      issuer,
      refreshTokens,
      onRevoked,
      onTokenReuse: (session) => this.#actions.recordTokenReuse(session),
      limits: settings,
    });
  }

  signUp(
    request: SignUpRequest,
    origin: Origin,
  ): Promise<SignInResult & { readonly created: boolean }> {
    return this.#actions.recordSignIn(
      request.username,
      origin,
      this.#accounts.signUp(request, origin),
    );
  }

  getSignupPolicy(): Promise<SignupTerms> {
    return this.#accounts.getSignupPolicy();
  }

  logIn(request: LogInRequest, origin: Origin): Promise<SignInResult> {
    return this.#actions.recordSignIn(
      request.username,
      origin,
      this.#accounts.logIn(request, origin),
    );
  }

  async createGuest(request: GuestRequest, origin: Origin): Promise<SignInResult> {
    const signedIn = await this.#guests.create(request, origin);
    this.#actions.recordGuestSignUp(signedIn);
    return signedIn;
  }

  revokeGuestSessions(userIds: readonly UserId[]): Promise<void> {
    return this.#guests.end(userIds);
  }

  async refresh(refreshToken: string): Promise<SignInResult> {
    const result = await this.#accounts.refresh(refreshToken);
    const { userId, externalId } = result.user;
    if (
      externalId !== undefined &&
      (await this.#options.applications.find(getApplicationOfId(userId))) === undefined
    )
      throw new ParleyError('SESSION_REVOKED', 'the application was deleted: contact its operator');
    return result;
  }

  checkSession(request: Parameters<typeof checkSession>[1]): ReturnType<typeof checkSession> {
    return checkSession(this.#options.stores, request);
  }

  exchangeToken(request: ExchangeRequest, origin: Origin): Promise<Tokens> {
    const dependencies = {
      verifiers: this.#options.appJwts,
      users: this.appUsers,
      store: this.#options.stores.appUsers,
      sessions: this.#sessions,
      audit: this.#actions,
    };
    return exchangeToken(dependencies, request, origin);
  }

  async getExternalId({ userId }: Caller): Promise<string | undefined> {
    return (await this.#accounts.getAccount(userId)).external?.id;
  }

  changePassword(
    caller: Caller,
    request: { readonly oldPassword: string; readonly newPassword: string },
  ): Promise<SignInResult> {
    return this.#actions.recordPasswordChange(
      caller,
      this.#accounts.changePassword(caller, request),
    );
  }

  async deleteMe(
    caller: Caller,
    { password, messages }: { readonly password: string; readonly messages: string },
  ): Promise<void> {
    const deletes = shouldDeleteMessages(messages);
    await this.#accounts.reauthenticate(caller, password);
    await this.#eraser.begin(caller.userId, { by: 'self', messages: deletes });
    this.#actions.recordAccountDeletion(caller, deletes);
  }

  /** Lets a user who was locked out by failed attempts try again immediately. */
  clearFailures(userId: UserId): void {
    this.#throttle.clearFailures(userId);
  }

  listSessions(caller: Caller, after?: TimePosition): Promise<readonly Session[]> {
    return this.#sessions.list(caller, after);
  }

  async revokeSession(caller: Caller, sessionId: string): Promise<void> {
    await this.#sessions.revokeOne(caller, sessionId);
    this.#actions.recordSessionEnd(caller, sessionId);
  }

  listPendingRevocations(limit: number): Promise<readonly Revocation[]> {
    return this.#options.stores.sessions.listPendingRevocations(Math.min(limit, REVOCATIONS_MAX));
  }

  markAnnounced(sessionIds: readonly SessionId[]): Promise<void> {
    return this.#options.stores.sessions.markAnnounced(sessionIds, this.#options.clock.nowMs());
  }

  listRevokedSince(timeMs: number, horizon?: number): Promise<readonly Revocation[]> {
    return this.#options.stores.sessions.listRevokedSince(timeMs, horizon);
  }

  listDevices(caller: Caller, after?: TimePosition): Promise<readonly Device[]> {
    return this.#devices.list(caller, after);
  }

  updateDevice(
    caller: Caller,
    deviceId: string,
    patch: DevicePatch,
    ifMatch?: string,
  ): Promise<Device> {
    return this.#devices.update(caller, deviceId, patch, ifMatch);
  }

  async removeDevice(caller: Caller, deviceId: string): Promise<void> {
    await this.#devices.remove(caller, deviceId);
    this.#actions.recordDeviceRemoval(caller, deviceId);
  }

  putKeys(caller: Caller, request: PutKeysRequest): Promise<{ readonly packages: number }> {
    return this.#publicKeys.put(caller, request);
  }

  findKeys(caller: Caller, userIds: readonly string[]): Promise<readonly AccountKeys[]> {
    return this.#publicKeys.find(caller, userIds);
  }

  claimKeys(caller: Caller, userIds: readonly string[]): Promise<readonly ClaimedPackage[]> {
    return this.#publicKeys.claim(caller, userIds);
  }

  putVault(caller: Caller, entry: VaultEntry): Promise<{ readonly version: number }> {
    return this.#vaults.put(caller, entry);
  }

  getVault(caller: Caller, request: GetVaultRequest): Promise<VaultPage> {
    return this.#vaults.get(caller, request);
  }

  getUser(caller: Caller, userId: string): Promise<User> {
    return this.#profiles.get(caller, userId);
  }

  getUsers(caller: Caller, userIds: readonly string[]): Promise<readonly User[]> {
    return this.#profiles.getMany(caller, userIds);
  }

  filterVisibleUsers(viewer: UserId, userIds: readonly UserId[]): Promise<readonly UserId[]> {
    return this.#boundary.filterVisible(viewer, userIds);
  }

  searchUsers(caller: Caller, request: SearchUsersRequest): Promise<readonly User[]> {
    return this.#profiles.search(caller, request);
  }

  updateMe(caller: Caller, patch: UserPatch, ifMatch?: string): Promise<User> {
    return this.#profiles.updateMe(caller, patch, ifMatch);
  }

  getStatus(caller: Caller, userId: string): Promise<Status> {
    return this.#profiles.getStatus(caller, userId);
  }

  setStatus(
    caller: Caller,
    request: { readonly status?: string; readonly statusText?: string },
  ): Promise<Status> {
    return this.#profiles.setStatus(caller, request);
  }

  findUnknownUsers(userIds: readonly UserId[]): Promise<readonly UserId[]> {
    return this.#knownUsers.findUnknown(userIds);
  }

  async findAppUsers(userIds: readonly UserId[]): Promise<readonly UserId[]> {
    const accounts = await this.#options.stores.accounts.findAccounts(userIds);
    return accounts.filter(isOrWasAppUser).map(({ userId }) => userId);
  }

  async findAppRoles(userIds: readonly UserId[]): ReturnType<IdentityService['findAppRoles']> {
    const accounts = await this.#options.stores.accounts.findAccounts(userIds);
    return accounts
      .filter(isAppUser)
      .map((user) => ({ userId: user.userId, role: getAppRole(user) }));
  }

  findDisabledUsers(filter: DisabledFilter): Promise<readonly UserId[]> {
    return this.#options.stores.accounts.listDisabledUsers(filter);
  }

  findHidingReads(userIds: readonly UserId[]): Promise<readonly UserId[]> {
    return this.#profiles.filterHidingReads(userIds);
  }

  getPresenceSettings(userIds: readonly UserId[]): Promise<readonly UserPresence[]> {
    return this.#profiles.getPresences(userIds);
  }

  setContact(caller: Caller, userId: string, state: string): Promise<Contact> {
    return this.#contacts.set(caller, userId, state);
  }

  listContacts(caller: Caller, request: ListContactsRequest): Promise<ContactsPage> {
    return this.#contacts.list(caller, request);
  }

  getRelations(viewer: UserId, userIds: readonly UserId[]): Promise<readonly Relation[]> {
    return this.#contacts.getRelations(viewer, userIds);
  }

  async listEventsSince(timeMs: number, horizon?: number): Promise<UserEvents> {
    const { contacts, accounts } = this.#options.stores;
    const [changed, profiles] = await Promise.all([
      contacts.listChangedContacts(timeMs, CHANGES_MAX, horizon),
      accounts.listChangedProfiles(timeMs, CHANGES_MAX, horizon),
    ]);
    return { contacts: changed, profiles };
  }

  reconcileContacts(): Promise<void> {
    return this.#contacts.reconcile();
  }

  findReport(reportId: string): Promise<ReportRow | undefined> {
    return this.#reports.find(reportId);
  }

  report(caller: Caller, request: ReportRequest): Promise<CreatedReport> {
    return this.#reports.create(caller, request);
  }

  recordLastSeen(seen: readonly Seen[]): Promise<void> {
    return this.#options.stores.accounts.recordSeen(seen);
  }

  async getVerificationKeys(): Promise<VerificationKeys> {
    const keys = await loadVerificationKeys(this.#options.stores.keys);
    return { issuer: this.#options.settings.tokenIssuer, audience: ACCESS_TOKEN_AUDIENCE, keys };
  }

  createServiceToken(request: {
    readonly name: string;
    readonly scopes: readonly string[];
  }): Promise<{ readonly token: string; readonly serviceToken: ServiceToken }> {
    return this.#serviceTokens.create(request);
  }

  listServiceTokens(): Promise<readonly ServiceToken[]> {
    return this.#serviceTokens.list();
  }

  revokeServiceToken(tokenId: string): Promise<ServiceToken> {
    return this.#serviceTokens.revoke(tokenId);
  }

  verifyServiceToken(token: string): Promise<ServiceToken> {
    return this.#serviceTokens.verify(token);
  }

  getBotSession(token: string): Promise<BotSession> {
    return this.#bots.getSession(token);
  }

  setCommands(caller: Caller, commands: readonly BotCommand[]): Promise<User> {
    return this.#bots.setCommands(caller, commands);
  }

  createHook(
    caller: Caller,
    request: { readonly conversationId: string; readonly name: string },
  ): Promise<Hook> {
    return this.#bots.createHook(caller, request);
  }

  listHooks(conversationId: string): Promise<readonly Hook[]> {
    return this.#bots.listHooks(conversationId);
  }

  revokeHook(conversationId: string, hookId: string): Promise<void> {
    return this.#bots.revokeHook(conversationId, hookId);
  }

  listHookTargets(): Promise<readonly HookTarget[]> {
    return this.#bots.listHookTargets();
  }

  listBotUrls(): Promise<readonly BotUrl[]> {
    return this.#bots.listUrls();
  }

  createSignupCode(uses: number): Promise<string> {
    return createSignupCode(this.#options.stores.accounts, this.#options.clock, uses);
  }

  async maintain(): Promise<void> {
    const expiredMs = this.#options.clock.nowMs() - EXPIRED_KEPT_MS;
    await this.#options.stores.sessions.prune(expiredMs);
    await this.#options.stores.appUsers.pruneJwtRevocations(expiredMs - JWT_AGE_MS_MAX);
    await this.#tools.steps.maintain();
    await this.#options.stores.signupRequests.prune(this.#options.clock.nowMs());
    await this.#contacts.maintain();
    await this.#reports.maintain();
  }
}
