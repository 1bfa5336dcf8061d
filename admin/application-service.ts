/** The admin.v1 handlers for applications. */
import { badField } from '../api/validation/field-errors.ts';
import { BUILT_IN, getApplicationOfId, type ApplicationId } from '../core/rules/application.ts';
import type { UserId } from '../core/ids.ts';
import type { Fields, Plain } from '../proto/codec.ts';
import type * as pb from '../proto/gen/parley/admin/v1/applications_pb.ts';
import type { AdminHandlers } from '../platform/service/admin-calls.ts';
import type { ApplicationRecord } from '../services/accounts/applications/application-table.ts';
import type {
  ApplicationRegistry,
  ChangeResult,
} from '../services/accounts/applications/registry.ts';
import { formatApplication } from '../services/backend/server-api/application-handlers.ts';
import type { Administration } from '../services/accounts/identity/users/administration.ts';
import { parseQuota } from '../services/accounts/identity/users/account-admin.ts';

const PAGE_MAX = 500;

export function applicationHandlers(
  registry: () => ApplicationRegistry,
  administration: () => Promise<Administration>,
  sumFileBytes: ((application: ApplicationId) => Promise<number>) | undefined,
) {
  const respond = async (result: ChangeResult): Promise<Fields<pb.ApplicationResponse>> => {
    const { application, changed, cleanup } = result;
    const names = await (await administration()).getNames(application.staff);
    return {
      application: formatApplication(application),
      changed,
      staff: application.staff.map((userId) => ({ userId, username: names.get(userId) })),
      removingStaff: cleanup !== undefined,
      storageUsedBytes: await sumFileBytes?.(application.id),
      storageBytesMax: application.storageBytesMax,
    };
  };
  /** An erased account can no longer be looked up, but it can be dismissed by its ID. */
  const findStaff = async (name: string, user: string): Promise<UserId> =>
    (await registry().get(name)).application.staff.find((userId) => userId === user) ??
    (await (await administration()).user(user)).userId;
  return {
    createApplication: async ({ name }) => respond(await registry().create(name)),
    listApplications: async ({ after, limit, search }) => {
      const max = limit > 0 ? Math.min(limit, PAGE_MAX) : PAGE_MAX;
      const text = search.toLowerCase();
      const found = (await registry().list())
        .map(toSummary)
        .filter(({ key, name }) => key > after && name.includes(text))
        .sort((a, b) => (a.key < b.key ? -1 : 1));
      return { applications: found.slice(0, max), hasMore: found.length > max };
    },
    getApplication: async ({ name }) =>
      respond({ ...(await registry().get(name)), changed: false }),
    updateApplication: async ({ name, settings, requestsPerMinute, storage }) => {
      const bytesMax = storage === undefined ? undefined : (parseQuota(storage, 'storage') ?? 0);
      return respond(await registry().update(name, settings ?? {}, requestsPerMinute, bytesMax));
    },
    admitStaff: async ({ name, user }) => {
      const applications = registry();
      const accounts = await administration();
      const { userId, externalId } = await accounts.user(user);
      if (externalId !== undefined || (await accounts.isGuest(userId)))
        throw badField(
          'user',
          'is a guest or the user of an application: admit a member of the workspace or a bot',
        );
      return respond(await applications.admit(name, userId));
    },
    dismissStaff: async ({ name, user }) =>
      respond(await registry().dismiss(name, await findStaff(name, user))),
    tightenApplication: async () => respond(await registry().tighten()),
    deleteApplication: async ({ name }) => ({ changed: await registry().delete(name) }),
  } satisfies Partial<AdminHandlers>;
}

/** `registry` is undefined if no server is running. */
export async function addApplicationNames<T extends { readonly userId: string }>(
  users: readonly T[],
  registry: (() => ApplicationRegistry) | undefined,
): Promise<readonly (T & { readonly application?: string })[]> {
  if (!registry || users.every(({ userId }) => getApplicationOfId(userId) === BUILT_IN))
    return users;
  const names = new Map(
    (await registry().list()).map(({ application: { id, name } }) => [id, name]),
  );
  names.delete(BUILT_IN);
  return users.map((user) => ({
    ...user,
    application: names.get(getApplicationOfId(user.userId)) ?? '',
  }));
}

function toSummary({ application, isDeleted }: ApplicationRecord): Plain<pb.ApplicationSummary> {
  const { id, name, isConfined, staff, createTimeMs } = application;
  const state = isDeleted ? 'deleting' : isConfined ? 'confined' : 'unconfined';
  // A new application can have the name of one that is being deleted.
  return { key: `${name}+${id}`, name, state, staffCount: staff.length, createTimeMs };
}
