/** Handles the calls that manage an application's users and their tokens. A single call runs as a batch of one. */
import { hash } from 'node:crypto';
import { matchesEtag } from '../../../api/validation/etags.ts';
import { badField } from '../../../api/validation/field-errors.ts';
import type { Clock } from '../../../core/clock.ts';
import { ParleyError, toParleyError } from '../../../core/errors.ts';
import type { UserId } from '../../../core/ids.ts';
import { invariant } from '../../../core/invariant.ts';
import type { Fields, Plain } from '../../../proto/codec.ts';
import type * as pb from '../../../proto/gen/parley/server/v1/server_pb.ts';
import {
  checkAppRole,
  checkExternalId,
  checkExternalName,
  getAppRole,
  isAppUser,
  parseParleyReference,
} from '../../accounts/identity/app-users/app-user-rules.ts';
import type { AppUser } from '../../accounts/identity/app-users/app-user-store.ts';
import type { AppUserPatch, AppUsers } from '../../accounts/identity/app-users/app-users.ts';
import type { Tokens } from '../../accounts/identity/contract.ts';
import type { AccountRow } from '../../accounts/identity/ports.ts';
import { dropExpiredStatus } from '../../accounts/identity/profiles/profile-details.ts';
import { getCustomField } from '../../accounts/identity/profiles/profiles.ts';
import { checkName, checkStatusText, checkUrl } from '../../accounts/identity/text-rules.ts';
import type { ServerCallContext, ServerHandlers } from './contract.ts';
import { readCustomChange } from './custom-patch.ts';
import { checkBatch, PARLEY_PREFIX, toFailedItem, versionConflictError } from './request-rules.ts';
import type { UserDirectory } from './user-directory.ts';
import { readUserPage } from './user-query.ts';
import { mapChunks, mapInSlices, pauseAfter } from '../../../platform/system/time-slices.ts';

type Outcomes<T> = readonly (T | ParleyError)[];

/** Half of the default connection pool, so that a batch does not delay other users' sign-ins. */
const CONCURRENCY = 2;
const ITEMS_PER_PAUSE = 4;
const PAUSE_COST = 64 * 1024;

export function createUserHandlers(appUsers: AppUsers, directory: UserDirectory, clock: Clock) {
  const toApiUser = (account: AccountRow): Fields<pb.User> => renderUser(account, clock.nowMs());
  const batches = new UserBatches(appUsers, directory);
  const deleteUsers = (
    users: readonly string[],
    messages: boolean,
    call: ServerCallContext,
  ): Promise<Outcomes<object>> => {
    if (messages) call.requireScope('moderate');
    return batches.endAccess(users, call, async (userId) => {
      await appUsers.delete(userId, { messages });
      directory.fallback.forgetUser(userId);
    });
  };
  return {
    upsertUser: async (request, call) => toApiUser(unwrap(await batches.upsert([request], call))),
    // With custom data, a full batch could exceed the 4 MiB that gRPC clients accept by default.
    batchUpsertUsers: async ({ users }, call) =>
      toResults(await batches.upsert(users, call), (user) => ({
        user: { ...toApiUser(user), custom: undefined },
      })),
    getUser: async ({ user }, call) => toApiUser(unwrap(await batches.find([user], call))),
    batchGetUsers: async ({ users }, call) =>
      toResults(await batches.find(users, call), (user) => ({ user: toApiUser(user) })),
    listUsers: async (request, { application }) => {
      const { users, nextPageToken } = await readUserPage(appUsers, application.id, request);
      return { users: await mapInSlices(users, toApiUser), nextPageToken };
    },
    deleteUser: async ({ user, deleteMessages, ifMatch }, call) => {
      if (deleteMessages) call.requireScope('moderate');
      if (ifMatch !== '') await batches.disableIfMatch(user, ifMatch, call);
      return unwrap(await deleteUsers([user], deleteMessages, call));
    },
    batchDeleteUsers: async ({ users, deleteMessages }, call) =>
      toResults(await deleteUsers(users, deleteMessages, call), () => ({})),
    issueTokens: async (request, call) => unwrap(await batches.issueTokens([request], call)),
    batchIssueTokens: async ({ requests }, call) =>
      toResults(await batches.issueTokens(requests, call), (tokens) => ({ tokens })),
    revokeTokens: async ({ user, device }, call) => {
      checkExternalName(device, 'device');
      const revoke = (userId: UserId): Promise<void> => appUsers.revokeSessions(userId, device);
      return unwrap(await batches.endAccess([user], call, revoke));
    },
  } satisfies Partial<ServerHandlers>;
}

class UserBatches {
  readonly #appUsers: AppUsers;
  readonly #directory: UserDirectory;

  constructor(appUsers: AppUsers, directory: UserDirectory) {
    this.#appUsers = appUsers;
    this.#directory = directory;
  }

  async find(users: readonly string[], call: ServerCallContext): Promise<Outcomes<AccountRow>> {
    checkBatch(users, 'users');
    const found = await this.#directory.find(users, call.application);
    for (const each of found) if (!(each instanceof ParleyError)) call.addTarget(each.userId);
    return found;
  }

  /** Items with the same ID are merged in order, and each returns the final state. */
  async upsert(
    requests: readonly Plain<pb.UpsertUserRequest>[],
    call: ServerCallContext,
  ): Promise<Outcomes<AccountRow>> {
    checkBatch(requests, 'users');
    const patches = new Map<string, AppUserPatch>();
    const conditional = new Map<string, AppUserPatch>();
    const conditions = new Map<string, string>();
    const toExternalId = await this.#resolveUpsertIds(
      requests.map(({ id }) => id),
      call,
    );
    const ids = await mapInSlices(requests, (request) => {
      try {
        const id = toExternalId(request.id);
        // An upsert by Parley's ID must not recreate a user who is deleted in the meantime.
        const ifMatch = request.ifMatch || (id === request.id ? '' : '*');
        if (
          conditional.has(id) ||
          ((ifMatch !== '' || request.customPatch !== undefined) && patches.has(id))
        )
          throw badField(
            'id',
            "is repeated in the batch: list a user only once if you set ifMatch or customPatch, or use Parley's ID",
          );
        if (ifMatch === '') patches.set(id, { ...patches.get(id), ...toPatch(request) });
        else conditional.set(id, toPatch(request));
        conditions.set(id, ifMatch);
        return id;
      } catch (error) {
        return toParleyError(error);
      }
    });
    const { id: application } = call.application;
    const users = new Map(
      await mapChunks([...patches], (chunk) => this.#appUsers.upsert(application, new Map(chunk)), {
        isLastStep: true,
      }),
    );
    const matches = (user: AppUser): boolean =>
      matchesEtag(conditions.get(user.external.id) ?? '', computeEtag(user));
    const matched = new Map(
      await mapChunks(
        [...conditional],
        (chunk) => this.#appUsers.updateIf(application, new Map(chunk), matches),
        { isLastStep: true },
      ),
    );
    return ids.map((id) => {
      if (id instanceof ParleyError) return id;
      const user = users.get(id) ?? matched.get(id);
      if (user === undefined) return versionConflictError('user');
      if (user instanceof ParleyError) return user;
      this.#directory.remember(id, call.application, user);
      call.addTarget(user.userId);
      return user;
    });
  }

  async disableIfMatch(reference: string, ifMatch: string, call: ServerCallContext): Promise<void> {
    const found = await this.find([reference], call);
    if (found.some(isUnknown)) throw versionConflictError('user');
    const account = requireAppUser(unwrap(found));
    const matches = (user: AccountRow): boolean => matchesEtag(ifMatch, computeEtag(user));
    if (!(await this.#appUsers.disableIf(call.application.id, account.external.id, matches)))
      throw versionConflictError('user');
  }

  async issueTokens(
    requests: readonly Plain<pb.IssueTokensRequest>[],
    call: ServerCallContext,
  ): Promise<Outcomes<Tokens>> {
    checkBatch(requests, 'requests');
    const references = requests.map(({ user }) => user);
    return settleEach(await this.find(references, call), (found, i) =>
      this.#appUsers.issueTokens(
        requireAppUser(found),
        requests[i]?.device ?? '',
        requests[i]?.refreshable,
      ),
    );
  }

  /** Revokes the users' application JWTs, even if Parley has not seen the user yet, and runs `end` for existing users. */
  async endAccess(
    references: readonly string[],
    call: ServerCallContext,
    end: (userId: UserId) => Promise<void>,
  ): Promise<Outcomes<object>> {
    const externalIds = (await this.find(references, call)).flatMap((found, i) => {
      if (!(found instanceof ParleyError)) return found.external?.id ?? [];
      return isUnknown(found) ? (references[i] ?? []) : [];
    });
    await this.#appUsers.revokeJwts(call.application.id, externalIds);
    // Look the users up again, because a JWT may have created one just before the revocation.
    return settleEach(await this.find(references, call), async (found, i) => {
      if (!isUnknown(found) || (await this.#lacksPrefix(references[i] ?? '', call)))
        await end(requireAppUser(found).userId);
      return {};
    });
  }

  /** Returns a function that converts each ID to an external ID, or throws if the upsert would miss its target. */
  async #resolveUpsertIds(
    ids: readonly string[],
    { application }: ServerCallContext,
  ): Promise<(id: string) => string> {
    const mistaken = await this.#appUsers.findMistakenIds(application, ids);
    const references = ids.filter((id) => parseParleyReference(id) !== undefined);
    const found =
      references.length === 0 ? [] : await this.#directory.find(references, application);
    const accounts = new Map(references.map((id, i) => [id, found[i]]));
    return (id) => {
      if (mistaken.has(id))
        throw badField(
          'id',
          `is Parley's ID for an existing user: write it as ${PARLEY_PREFIX}usr_…`,
        );
      const account = accounts.get(id);
      if (account === undefined) return checkExternalId(id, 'id');
      if (account instanceof ParleyError || !isAppUser(account))
        throw badField(
          'id',
          'names no user of your application: to create a user, pass your own ID',
        );
      return account.external.id;
    };
  }

  /** Reporting success for an existing user's bare `usr_…` would hide that the user still has access. */
  async #lacksPrefix(reference: string, { application }: ServerCallContext): Promise<boolean> {
    if (parseParleyReference(PARLEY_PREFIX + reference) === undefined) return false;
    const [found] = await this.#directory.find([PARLEY_PREFIX + reference], application);
    return !(found instanceof ParleyError);
  }
}

function isUnknown(found: AccountRow | ParleyError): boolean {
  return found instanceof ParleyError && found.reason === 'USER_UNKNOWN';
}

function requireAppUser(found: AccountRow | ParleyError): AppUser {
  if (found instanceof ParleyError) throw found;
  if (isAppUser(found)) return found;
  throw new ParleyError(
    'SCOPE_REQUIRED',
    'your application did not create this account: manage it through the admin API',
  );
}

function toPatch(request: Plain<pb.UpsertUserRequest>): AppUserPatch {
  const { name, avatarUrl, statusText, role, disabled } = request;
  const changeCustom = readCustomChange(request);
  return {
    ...(name !== undefined && { displayName: checkName(name, 'name') }),
    ...(avatarUrl !== undefined && { pictureUrl: checkUrl(avatarUrl, 'avatarUrl') }),
    ...(statusText !== undefined && { statusText: checkStatusText(statusText, 'statusText') }),
    ...(changeCustom !== undefined && { changeCustom }),
    ...(role !== undefined && { appRole: checkAppRole(role) }),
    ...(disabled !== undefined && { isSuspended: disabled }),
  };
}

function renderUser(account: AccountRow, nowMs: number): Fields<pb.User> {
  return {
    id: account.external?.id ?? PARLEY_PREFIX + account.userId,
    userId: account.userId,
    name: account.displayName || (account.external === undefined ? account.username : ''),
    avatarUrl: account.pictureUrl,
    statusText: isAppUser(account) ? dropExpiredStatus(account, nowMs).statusText : '',
    ...getCustomField(account),
    role: isAppUser(account) ? getAppRole(account) : '',
    disabled: account.isSuspended,
    createTimeMs: account.createTimeMs,
    updateTimeMs: account.updateTimeMs,
    etag: computeEtag(account),
  };
}

/** The version alone starts over when an ID is reused, and stays the same when an admin disables the user. */
function computeEtag({ userId, version, isSuspended }: AccountRow): string {
  return hash('sha256', `${userId} ${version} ${isSuspended}`).slice(0, 16);
}

function unwrap<T>([outcome]: Outcomes<T>): T {
  invariant(outcome !== undefined, 'user-handlers.one-outcome');
  if (outcome instanceof ParleyError) throw outcome;
  return outcome;
}

async function toResults<T, R>(
  outcomes: Outcomes<T>,
  toResult: (value: T) => R,
): Promise<{ results: (R | ReturnType<typeof toFailedItem>)[] }> {
  return {
    results: await mapInSlices(outcomes, (each) =>
      each instanceof ParleyError ? toFailedItem(each) : toResult(each),
    ),
  };
}

/** After a database failure, the remaining items fail immediately instead of each waiting for a timeout. */
async function settleEach<T, R>(
  items: readonly T[],
  run: (item: T, index: number) => Promise<R>,
): Promise<Outcomes<R>> {
  const outcomes: (R | ParleyError)[] = [];
  const pending = items.entries();
  let outage: ParleyError | undefined;
  let pause: Promise<void> | undefined;
  const work = async (): Promise<void> => {
    for (const [i, item] of pending) {
      if (i % ITEMS_PER_PAUSE === ITEMS_PER_PAUSE - 1)
        pause = pauseAfter(PAUSE_COST, (items.length - i) / ITEMS_PER_PAUSE + 1);
      // If only one worker waited, the others would keep the database busy.
      await pause;
      try {
        outcomes[i] = outage ?? (await run(item, i));
      } catch (thrown) {
        const error = toParleyError(thrown);
        if (error.reason === 'BACKEND_UNAVAILABLE') outage = error;
        outcomes[i] = error;
      }
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, work));
  return outcomes;
}
