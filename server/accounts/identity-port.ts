/**
 * Implements the gateways' IdentityPort by adapting the identity service to the public API types. It runs on the
 * gateway's thread. The service itself may be on another thread (cluster/links/rpc.ts).
 */
import type { AccountState } from '../../core/rules/account-state.ts';
import type { Clock } from '../../core/clock.ts';
import { ParleyError } from '../../core/errors.ts';
import { invariant } from '../../core/invariant.ts';
import { USER_FIELDS, DEVICE_FIELDS } from '../../core/rules/field-limits.ts';
import type { Plain, Fields } from '../../proto/codec.ts';
import type * as pb from '../../proto/gen/parley/client/v1/users_pb.ts';
import type * as types from '../../proto/gen/parley/v1/types_pb.ts';
import type {
  Relationship,
  PresenceSettings,
  IdentityPort,
  LastSeenUpdate,
  SignupPolicy,
  UserStatus,
  SignInMethods,
} from '../../api/routines/ports.ts';
import { isHandledBy, type IdentityMethod } from '../../api/methods/method-table.ts';
import type { Caller as SessionCaller, CallerContext } from '../../api/methods/caller.ts';
import type { ReportSubject, SystemButtonPress } from '../../api/routines/routine.ts';
import { decodeId, type UserId } from '../../core/ids.ts';
import type {
  Caller,
  Device,
  DevicePatch,
  UserEvents,
  Seen,
  Session,
  SignUpRequest,
  UserPatch,
  Status,
} from '../../services/accounts/identity/contract.ts';
import type { IdentityService } from '../../services/accounts/identity/identity.ts';
import type { SignInService } from '../../services/accounts/identity/sign-in/sign-in.ts';
import type { WorkspaceCalls } from '../../services/team/contract.ts';
import { readUntilCanceled } from '../../services/backend/events/cancelable-read.ts';
import type { TopicCalls } from '../../services/backend/events/contract.ts';
import type { PushCalls } from '../../services/push/contract.ts';
import {
  toAuthResponse,
  toIdentityCaller,
  toDeviceInput,
  omitEmpty,
  requireCaller,
  toApiUser,
} from '../../services/accounts/access/identity-conversions.ts';
import type { IndexedName } from '../../core/rules/indexed-name.ts';
import { NameCache } from '../../services/accounts/access/name-cache.ts';
import { RecentUsers } from '../../services/accounts/access/recent-users.ts';
import { Relations } from '../../services/accounts/access/relations.ts';
import { createSignInHandlers } from '../../services/accounts/access/sign-in-port.ts';
import type { IdentityHandlers } from '../../services/accounts/access/identity-handlers.ts';
import { readTimePage } from '../../core/paging/time-pages.ts';
import {
  getDeviceList,
  getSessionList,
} from '../../services/accounts/identity/sessions/account-lists.ts';
import { SEARCH_MAX } from '../../services/accounts/identity/profiles/profiles.ts';
import type { ChannelOperations } from '../../api/routines/channel-operations.ts';
import type { Outreach, Standing } from '../../api/validation/spam-limits.ts';
import { toRawIds, toUserIds } from '../../api/methods/address.ts';

/** The services, other than accounts, that users and applications can call. */
type ExtraServices = PushCalls & TopicCalls & SignInService & WorkspaceCalls;

/** A change that a user has just made to their profile or to a contact. */
export interface UserWrite {
  readonly userId: UserId;
  readonly contactId?: UserId;
  /** Set if the privacy settings may have changed. */
  readonly hidesReads?: boolean;
}

/** Resolves once every gateway thread of the node has applied the write to its caches. */
type PublishWrite = (write: UserWrite) => Promise<void>;

export class IdentityGateway implements IdentityPort {
  readonly #identity: IdentityService;
  readonly #extraServices: ExtraServices | undefined;
  readonly #recentUsers: RecentUsers;
  readonly #names: NameCache;
  readonly #relations: Relations;
  readonly #handlers: IdentityHandlers;
  readonly #publish: PublishWrite | undefined;

  /** `more` is omitted if the additional services are not called through this port. */
  constructor(
    identity: IdentityService,
    clock: Clock,
    more?: ExtraServices,
    publish?: PublishWrite,
  ) {
    this.#publish = publish;
    this.#identity = identity;
    this.#relations = new Relations(identity, clock);
    this.#recentUsers = new RecentUsers(identity, clock, this.#relations);
    this.#names = new NameCache(identity, clock);
    this.#extraServices = more;
    this.#handlers = this.#createHandlers();
  }

  call(method: IdentityMethod, request: object, context: CallerContext): Promise<object> {
    if (isHandledBy(method, 'workspace')) {
      invariant(context.caller !== undefined, 'workspace.caller-known');
      return this.#requireExtraServices().handleWorkspaceCall(method, request, context.caller);
    }
    // The request was decoded with this method's descriptor, so the cast is safe.
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    return this.#handlers[method](request as never, context);
  }

  async findUnknownUsers(users: readonly Uint8Array[]): Promise<readonly Uint8Array[]> {
    return toRawIds(await this.#identity.findUnknownUsers(toUserIds(users)));
  }

  async findHidingReads(users: readonly Uint8Array[]): Promise<readonly Uint8Array[]> {
    return toRawIds(await this.#identity.findHidingReads(toUserIds(users)));
  }

  getAccountState(userId: string): Promise<AccountState> {
    return this.#identity.getAccountState(userId);
  }

  isSignupLinkRevoked(groupCode: string): Promise<boolean | undefined> {
    return this.#identity.isSignupLinkRevoked(groupCode);
  }

  async findAppUsers(users: readonly Uint8Array[]): Promise<readonly Uint8Array[]> {
    return toRawIds(await this.#identity.findAppUsers(toUserIds(users)));
  }

  getNames(userIds: readonly UserId[]): Promise<readonly (IndexedName | undefined)[]> {
    return this.#names.get(userIds);
  }

  callChannels(call: keyof ChannelOperations, argument: unknown): Promise<unknown> {
    return this.#requireExtraServices().handleChannelCall(call, argument);
  }

  countOutreach(userId: string, outreach: Outreach): Promise<Standing> {
    return this.#requireExtraServices().countOutreach(userId, outreach);
  }

  async findAppRole(user: Uint8Array): Promise<string | undefined> {
    return (await this.#identity.findAppRoles(toUserIds([user])))[0]?.role;
  }

  revokeGuests(users: readonly Uint8Array[]): Promise<void> {
    return this.#identity.revokeGuestSessions(toUserIds(users));
  }

  async getPresenceSettings(users: readonly Uint8Array[]): Promise<readonly PresenceSettings[]> {
    const found = await this.#identity.getPresenceSettings(toUserIds(users));
    return found.map(({ userId, ...presence }) => ({
      user: decodeId('usr', userId) ?? new Uint8Array(16),
      ...presence,
    }));
  }

  async getRelationships(
    viewer: Uint8Array,
    users: readonly Uint8Array[],
  ): Promise<readonly Relationship[]> {
    const [viewerId] = toUserIds([viewer]);
    const relations =
      viewerId === undefined ? [] : await this.#relations.get(viewerId, toUserIds(users));
    return relations.map(({ userId, isBlocked, blocksViewer, isFriend }) => ({
      user: decodeId('usr', userId) ?? new Uint8Array(16),
      isBlocked,
      blocksViewer,
      isFriend,
    }));
  }

  recordButtonPress(press: SystemButtonPress): Promise<void> {
    return this.#requireExtraServices().recordButtonPress(press);
  }

  async report(caller: SessionCaller, matter: ReportSubject): Promise<object> {
    const report = await this.#identity.report(toIdentityCaller(caller), matter);
    await this.#requireExtraServices().recordReport(report.reportId);
    return report;
  }

  /** Invalidates cached contacts and profiles that changed on any node, so that they are fetched again. */
  invalidate({ contacts, profiles }: UserEvents): void {
    for (const contact of contacts) this.#relations.invalidate(contact);
    for (const profile of profiles) this.#invalidateProfile(profile.userId);
  }

  invalidateWrite({ userId, contactId }: UserWrite): void {
    if (contactId === undefined) this.#invalidateProfile(userId);
    else this.#relations.invalidate({ ownerId: userId, userId: contactId });
  }

  #invalidateProfile(userId: UserId): void {
    this.#recentUsers.invalidate({ userId });
    this.#names.invalidate(userId);
  }

  webPushKey(): Promise<string> {
    return this.#requireExtraServices().webPushKey();
  }

  getSignupPolicy(client: Pick<CallerContext, 'address' | 'isLocal'>): Promise<SignupPolicy> {
    return this.#identity.getSignupPolicy(client);
  }

  getSignInMethods(): Promise<SignInMethods> {
    return this.#requireExtraServices().getSignInMethods();
  }

  async setStatus(
    caller: SessionCaller,
    change: { status?: string; statusText?: string },
  ): Promise<UserStatus> {
    const own = toIdentityCaller(caller);
    return toUserStatus(await this.#invalidateAfter(own, this.#identity.setStatus(own, change)));
  }

  async getStatus(caller: SessionCaller, userId: string): Promise<UserStatus> {
    return toUserStatus(await this.#identity.getStatus(toIdentityCaller(caller), userId));
  }

  recordSeen(seen: readonly LastSeenUpdate[]): Promise<void> {
    // The IDs come from verified tokens, so the cast is safe.
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    return this.#identity.recordLastSeen(seen as readonly Seen[]);
  }

  #createHandlers(): IdentityHandlers {
    const identity = this.#identity;
    return {
      'Auth.SignUp': async (request, { address, isLocal }) =>
        toAuthResponse(await identity.signUp(toSignUpRequest(request), { address, isLocal })),
      'Auth.LogIn': async (request, { address }) => {
        const { username, password, device } = request;
        return toAuthResponse(
          await identity.logIn({ username, password, ...toDeviceInput(device) }, { address }),
        );
      },
      'Auth.CreateGuest': async (request, { address }) => {
        const { displayName, requestId, device } = request;
        return toAuthResponse(
          await identity.createGuest(
            {
              displayName,
              ...omitEmpty({ requestId }),
              ...toDeviceInput(device),
            },
            { address },
          ),
        );
      },
      'Auth.Refresh': async (request) =>
        toAuthResponse(await identity.refresh(request.refreshToken, request.currentOnly)),
      'Auth.ExchangeToken': (request, { address }) => identity.exchangeToken(request, { address }),
      'Auth.CheckSession': (request) => identity.checkSession(request),
      'Auth.ChangePassword': async (request, context) =>
        toAuthResponse(await identity.changePassword(requireCaller(context), request)),
      'Auth.ListSessions': async ({ pageToken }, context) => {
        const page = await readTimePage(
          getSessionList(identity, requireCaller(context)),
          pageToken,
        );
        return { sessions: page.items.map(toApiSession), nextPageToken: page.nextPageToken };
      },
      'Auth.RevokeSession': async (request, context) => {
        await identity.revokeSession(requireCaller(context), request.sessionId);
        return {};
      },
      'Users.Get': async (request, context) =>
        toApiUser(await identity.getUser(requireCaller(context), request.userId)),
      'Users.Search': (request, context) => this.#search(request, requireCaller(context)),
      'Users.UpdateMe': async (request, context) => this.#updateMe(request, requireCaller(context)),
      'Users.DeleteMe': async (request, context) => {
        const caller = requireCaller(context);
        await this.#invalidateAfter(caller, identity.deleteMe(caller, request));
        return {};
      },
      'Users.SetContact': async (request, context) => {
        const caller = requireCaller(context);
        const { userId, state } = request;
        const contact = await identity.setContact(caller, userId, state);
        await this.#onWrite({ userId: caller.userId, contactId: contact.userId });
        return { ...contact };
      },
      'Users.ListContacts': async (request, context) => ({
        ...(await identity.listContacts(requireCaller(context), request)),
      }),
      ...this.#createDeviceHandlers(),
      ...this.#createServiceHandlers(),
      ...this.#createBotHandlers(),
      ...this.#createKeyHandlers(),
      ...createSignInHandlers(() => this.#requireExtraServices()),
    };
  }

  #createKeyHandlers(): IdentityHandlers<'Keys'> {
    const identity = this.#identity;
    return {
      'Keys.Put': async (request, context) => identity.putKeys(requireCaller(context), request),
      'Keys.Get': async (request, context) => ({
        accounts: await identity.findKeys(requireCaller(context), request.userIds),
      }),
      'Keys.Claim': async (request, context) => ({
        packages: await identity.claimKeys(requireCaller(context), request.userIds),
      }),
      'Keys.PutVault': async (request, context) =>
        identity.putVault(requireCaller(context), request),
      'Keys.GetVault': async (request, context) =>
        identity.getVault(requireCaller(context), request),
    };
  }

  #createDeviceHandlers(): IdentityHandlers<'Devices'> {
    const identity = this.#identity;
    return {
      'Devices.List': async ({ pageToken }, context) => {
        const page = await readTimePage(getDeviceList(identity, requireCaller(context)), pageToken);
        return { devices: page.items.map(toApiDevice), nextPageToken: page.nextPageToken };
      },
      'Devices.Update': async (request, context) => {
        const { deviceId, device, updateMask, ifMatch } = request;
        const patch = buildDevicePatch(device, updateMask);
        const caller = requireCaller(context);
        return toApiDevice(
          await identity.updateDevice(caller, deviceId, patch, parseEtag(ifMatch)),
        );
      },
      'Devices.Remove': async (request, context) => {
        await identity.removeDevice(requireCaller(context), request.deviceId);
        return {};
      },
      'Devices.TestPush': async (request, context) =>
        this.#requireExtraServices().testPush(requireCaller(context), request.deviceId),
    };
  }

  /** Methods for other services, which authenticate with service tokens. */
  #createServiceHandlers(): IdentityHandlers<'Notify' | 'Topics'> {
    return {
      'Notify.Send': async (request, context) =>
        this.#requireExtraServices().notify(requireServiceToken(context), request),
      'Topics.List': async (_request, context) => ({
        topics: await this.#requireExtraServices().listTopics(requireServiceToken(context)),
      }),
      'Topics.Read': async (request, context) =>
        readUntilCanceled(
          this.#requireExtraServices(),
          requireServiceToken(context),
          request,
          context.signal,
        ),
      'Topics.Renew': async (request, context) =>
        this.#requireExtraServices().renewTopic(requireServiceToken(context), request),
      'Topics.Commit': async (request, context) => {
        await this.#requireExtraServices().commitTopic(requireServiceToken(context), request);
        return {};
      },
    };
  }

  /** The caller's permission to manage the conversation's webhooks has already been checked against its log. */
  #createBotHandlers(): IdentityHandlers<'Bots'> {
    const identity = this.#identity;
    return {
      'Bots.SetCommands': async (request, context) => {
        const caller = requireCaller(context);
        return toApiUser(
          await this.#invalidateAfter(caller, identity.setCommands(caller, request.commands)),
        );
      },
      'Bots.CreateHook': async (request, context) => ({
        ...(await identity.createHook(requireCaller(context), request)),
      }),
      'Bots.ListHooks': async (request) => ({
        hooks: await identity.listHooks(request.conversationId),
      }),
      'Bots.TakeOverHook': async (request, context) => {
        await identity.takeOverHook(requireCaller(context), request.conversationId, request.hookId);
        return {};
      },
      'Bots.RevokeHook': async (request) => {
        await identity.revokeHook(request.conversationId, request.hookId);
        return {};
      },
    };
  }

  #requireExtraServices(): ExtraServices {
    if (this.#extraServices !== undefined) return this.#extraServices;
    throw new ParleyError('FEATURE_DISABLED', 'this method is not available on this endpoint');
  }

  /** Invalidates the cached profile even on failure, because the change may still have been applied. */
  async #invalidateAfter<T>(caller: Caller, change: Promise<T>): Promise<T> {
    try {
      return await change;
    } finally {
      await this.#onWrite({ userId: caller.userId });
    }
  }

  /** The user's next request may reach another thread, so the response waits for all of them. */
  async #onWrite(write: UserWrite): Promise<void> {
    this.invalidateWrite(write);
    await this.#publish?.(write);
  }

  async #updateMe(request: Plain<pb.UpdateMeRequest>, caller: Caller): Promise<Fields<types.User>> {
    const { user, updateMask, ifMatch } = request;
    const patch = buildUserPatch(user, updateMask);
    const changed = this.#identity.updateMe(caller, patch, parseEtag(ifMatch));
    const updated = await this.#invalidateAfter(caller, changed);
    const hidesReads = updated.privacy?.reads === 'none';
    if ('privacy' in patch) await this.#onWrite({ userId: caller.userId, hidesReads });
    return toApiUser(updated);
  }

  async #search(
    request: Plain<pb.SearchUsersRequest>,
    caller: Caller,
  ): Promise<Fields<pb.SearchUsersResponse>> {
    if (request.ids.length > 0 && request.query !== '')
      throw new ParleyError('BAD_FIELD', 'specify either query or ids, not both', { field: 'ids' });
    const users =
      request.ids.length > 0
        ? await this.#recentUsers.get(caller, request.ids)
        : await this.#identity.searchUsers(caller, {
            query: request.query,
            includeDisabled: request.includeDisabled === true,
            ...(request.pageSize > 0 ? { pageSize: request.pageSize } : {}),
          });
    const limit = request.pageSize > 0 ? Math.min(request.pageSize, SEARCH_MAX) : SEARCH_MAX;
    // A complete list of users would include the caller.
    const isWithheld = request.query.trim() === '' && users.length === 0;
    return {
      users: users.map(toApiUser),
      truncated: request.ids.length === 0 && (isWithheld || users.length >= limit),
    };
  }
}

function toSignUpRequest(request: Plain<pb.SignUpRequest>): SignUpRequest {
  const { username, password, displayName, inviteCode, email, language, device } = request;
  const more = omitEmpty({ displayName, inviteCode, email, language });
  return { username, password, ...more, ...toDeviceInput(device) };
}

/** Returns the service token. Rejects signed-in callers that are not services. */
function requireServiceToken({ serviceToken }: CallerContext): string {
  if (serviceToken !== undefined) return serviceToken;
  throw new ParleyError('SCOPE_REQUIRED', 'this method requires a service token');
}

/** These settings are updated individually. Changing one preserves the other. */
const PRIVACY_FIELDS = ['reads', 'lastSeen'] as const;

/**
 * If there is a mask, returns the fields listed in it, and any that are absent are cleared. Otherwise returns the
 * fields that are set. Throws if the patch is empty.
 */
function buildPatch<R extends object, F extends string & keyof R>(
  resource: R | undefined,
  known: readonly F[],
  mask: readonly string[],
): Record<string, unknown> {
  const patch: Record<string, unknown> = {};
  for (const name of mask)
    if (!known.some((field) => field === name))
      throw new ParleyError('BAD_FIELD', `${name} cannot be changed`, { field: 'updateMask' });
  for (const field of known) {
    const value = resource?.[field];
    const isSet = value !== undefined && value !== '';
    if (mask.length > 0 ? mask.includes(field) : isSet) patch[field] = isSet ? value : null;
  }
  if (Object.keys(patch).length === 0)
    throw new ParleyError('BAD_FIELD', 'no fields to update', { field: 'updateMask' });
  return patch;
}

/**
 * Like `buildPatch`, but the fields of `privacy` are updated individually. If the mask lists `privacy.lastSeen`, an absent
 * value clears that field. If the mask lists only `privacy`, an absent value leaves the field unchanged.
 */
function buildUserPatch(
  user: Plain<types.User> | undefined,
  mask: readonly string[],
): UserPatch & Record<string, unknown> {
  const named = PRIVACY_FIELDS.filter((field) => mask.includes(`privacy.${field}`));
  const outer = mask.filter((name) => !named.some((field) => name === `privacy.${field}`));
  if (named.length > 0) outer.push('privacy');
  const patch = buildPatch(user, USER_FIELDS, outer);
  const given = user?.privacy;
  if (named.length === 0 && given === undefined) return patch;
  const privacy: Record<string, string | null> = {};
  for (const field of PRIVACY_FIELDS) {
    const value = given?.[field] ?? '';
    if (value !== '') privacy[field] = value;
    else if (named.includes(field)) privacy[field] = null;
  }
  return patch['privacy'] === undefined ? patch : { ...patch, privacy };
}

/** The API types represent an absent string as ''. */
function buildDevicePatch(
  device: Plain<types.Device> | undefined,
  mask: readonly string[],
): DevicePatch {
  const patch = buildPatch(device, DEVICE_FIELDS, mask);
  const { push } = device ?? {};
  if (push === undefined || patch['push'] === undefined) return patch;
  const { provider, token, preview } = push;
  return { ...patch, push: omitEmpty({ provider, token, preview }) };
}

/** Returns undefined for "any version", which is also the meaning of `*` (RFC 9110 §13.1.1). */
function parseEtag(etag: string): string | undefined {
  return etag === '' || etag === '*' ? undefined : etag.replace(/^"(.*)"$/, '$1');
}

function toApiDevice(device: Device): Fields<types.Device> {
  return { ...device };
}

function toApiSession(session: Session): Fields<types.Session> {
  return { ...session };
}

function toUserStatus(status: Status): UserStatus {
  return {
    userId: status.userId,
    status: status.status,
    statusText: status.statusText,
    lastSeenTimeMs: status.lastSeenTimeMs ?? 0,
  };
}
