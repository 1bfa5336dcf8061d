/** Looks up users by reference, which is an application's own ID or `parley:usr_…`. */
import { getApplicationOfId } from '../../../core/rules/application.ts';
import { ParleyError, toParleyError } from '../../../core/errors.ts';
import { decodeId, type UserId } from '../../../core/ids.ts';
import {
  checkExternalId,
  isAppUser,
  isInScope,
  parseParleyReference,
  type ApplicationScope,
} from '../../accounts/identity/app-users/app-user-rules.ts';
import type { AppUsers } from '../../accounts/identity/app-users/app-users.ts';
import type { AccountRow } from '../../accounts/identity/ports.ts';
import type { BackendGrace } from './backend-grace.ts';
import type { ResolvedUser } from './contract.ts';
import { PARLEY_PREFIX } from './request-rules.ts';
import { mapChunks, mapInSlices } from '../../../platform/system/time-slices.ts';

/** Remembers users, so that sends can resolve them while the accounts database is unavailable. */
type UserFallback = Pick<BackendGrace, 'remember' | 'forgetUser' | 'resolve'>;

/** Translates user references, which are an application's own IDs or `parley:usr_…`. Results are in request order. */
export class UserDirectory {
  readonly #appUsers: AppUsers;
  readonly fallback: UserFallback;

  constructor(appUsers: AppUsers, fallback: UserFallback) {
    this.fallback = fallback;
    this.#appUsers = appUsers;
  }

  /** Like `resolve`, but returns whole accounts. */
  async find(
    references: readonly string[],
    application: ApplicationScope,
  ): Promise<readonly (AccountRow | ParleyError)[]> {
    const found = new Map<string, AccountRow | ParleyError>();
    const userIds: UserId[] = [];
    const externalIds: string[] = [];
    for (const reference of new Set(references)) {
      const userId = parseParleyReference(reference);
      try {
        if (userId === undefined) externalIds.push(checkExternalId(reference, 'user'));
        else userIds.push(userId);
      } catch (error) {
        found.set(reference, toParleyError(error));
      }
    }
    for (const user of await mapChunks(externalIds, (ids) =>
      this.#appUsers.find(application.id, ids),
    ))
      found.set(user.external.id, user);
    for (const account of await mapChunks(userIds, (ids) => this.#appUsers.findAccounts(ids)))
      if (isInScope(application, account.userId, isAppUser(account)))
        found.set(PARLEY_PREFIX + account.userId, account);
    return mapInSlices(references, (reference) => {
      const user = found.get(reference) ?? unknownUserError(reference);
      this.remember(reference, application, user instanceof ParleyError ? undefined : user);
      return user;
    });
  }

  /** Returns USER_UNKNOWN or BAD_FIELD in place of a user who cannot be resolved or is outside the application. */
  async resolve(
    references: readonly string[],
    application: ApplicationScope,
  ): Promise<readonly (ResolvedUser | ParleyError)[]> {
    return (await this.find(references, application)).map((found) =>
      found instanceof ParleyError ? found : toResolved(found),
    );
  }

  /** Like `resolve`, but uses remembered users during a database outage. */
  async resolveForSend(
    references: readonly string[],
    application: ApplicationScope,
  ): Promise<readonly (ResolvedUser | ParleyError)[]> {
    const keys = references.map((reference) => toFallbackKey(reference, application));
    const users = await this.fallback.resolve(keys, () => this.resolve(references, application));
    // A remembered staff member may no longer be admitted.
    return users.map((user, i) =>
      user instanceof ParleyError || isInScope(application, user.userId, user.isAppUser)
        ? user
        : unknownUserError(references[i] ?? ''),
    );
  }

  /** Records what a reference names, for sends during a database outage. */
  remember(
    reference: string,
    application: ApplicationScope,
    account: AccountRow | undefined,
  ): void {
    this.fallback.remember(toFallbackKey(reference, application), account && toResolved(account));
  }

  async format(
    userIds: readonly UserId[],
    application: ApplicationScope,
  ): Promise<readonly string[]> {
    const own = [...new Set(userIds)].filter((id) => getApplicationOfId(id) === application.id);
    const accounts = await mapChunks(own, (ids) => this.#appUsers.findAccounts(ids));
    const externalIds = new Map(accounts.map(({ userId, external }) => [userId, external?.id]));
    return userIds.map((userId) => externalIds.get(userId) ?? PARLEY_PREFIX + userId);
  }
}

function toFallbackKey(reference: string, { id }: ApplicationScope): string {
  return `${id} ${reference}`;
}

function toResolved({ userId, isSuspended, kind, external }: AccountRow): ResolvedUser {
  return {
    userId,
    isDisabled: isSuspended,
    isGuest: kind === 'guest',
    isAppUser: external !== undefined,
  };
}

/** The message omits the reference, which can be an email address. */
function unknownUserError(reference: string): ParleyError {
  if (parseParleyReference(reference) !== undefined)
    return new ParleyError('USER_UNKNOWN', 'this user does not exist or was deleted: check the ID');
  const advice =
    decodeId('usr', reference) === undefined
      ? 'create the user first (PUT /v1/server/users/{id})'
      : `to use Parley's ID, write it as ${PARLEY_PREFIX}usr_…`;
  return new ParleyError('USER_UNKNOWN', `your application has no user with this ID: ${advice}`);
}
