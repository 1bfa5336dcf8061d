/** Serves user groups to clients and to the send path, and keeps SSO-linked groups in sync. */
import { BUILT_IN } from '../../../core/rules/application.ts';
import { sameBytes } from '../../../core/bytes.ts';
import { toParleyError } from '../../../core/errors.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import { getSystemUser } from '../../../core/rules/system-user.ts';
import { Job } from '../../../platform/jobs/job.ts';
import { REAL_TIMERS } from '../../../platform/system/real-time.ts';
import type { Caller } from '../../../api/methods/caller.ts';
import { checkFields } from '../../../api/validation/field-rule.ts';
import { isGuest } from '../../../api/roles/guests.ts';
import { REQUEST_RULES } from '../../../api/validation/request-rules.ts';
import { getCallerApplication } from '../../../api/roles/confinement.ts';
import type { Plain } from '../../../proto/codec.ts';
import type * as pb from '../../../proto/gen/parley/client/v1/user_groups_pb.ts';
import type { AuditLog } from '../../accounts/audit/contract.ts';
import {
  type NewUserGroup,
  type UserGroup,
  type UserGroupChange,
  type UserGroupStore,
  USER_GROUPS_JOB,
} from './contract.ts';
import type { UserGroupTable } from './user-group-table.ts';

interface UserGroupsDependencies {
  readonly table: UserGroupTable;
  readonly isEnabled: () => boolean;
  readonly audit: Pick<AuditLog, 'enqueue'>;
  readonly log: Logger;
}

const SNAPSHOT_INTERVAL_MS = 60_000;

export class UserGroups implements UserGroupStore {
  readonly #deps: UserGroupsDependencies;
  /** All groups as last read, so that `@oncall` still notifies during a database outage. */
  #snapshot: readonly UserGroup[] | undefined;
  #snapshotsStarted = 0;
  readonly #job: Job;

  constructor(deps: UserGroupsDependencies) {
    this.#deps = deps;
    this.#job = new Job({
      ...USER_GROUPS_JOB,
      timers: REAL_TIMERS,
      log: deps.log,
      firstWait: SNAPSHOT_INTERVAL_MS,
      run: (): Promise<number> => this.#takeSnapshot().then(() => SNAPSHOT_INTERVAL_MS),
    });
  }

  async start(): Promise<void> {
    this.#job.start();
    await this.#takeSnapshot().catch(() => this.#job.wake());
  }

  stop(): void {
    void this.#job.stop();
  }

  list(userGroupIds?: readonly string[]): Promise<readonly UserGroup[]> {
    return this.#deps.table.list(userGroupIds);
  }

  async create(group: NewUserGroup): Promise<string> {
    const userGroupId = await this.#deps.table.create(group);
    await this.#refreshSnapshot([userGroupId]);
    return userGroupId;
  }

  async update(change: UserGroupChange): Promise<void> {
    await this.#deps.table.update(change);
    await this.#refreshSnapshot([change.userGroupId]);
  }

  async delete(userGroupId: string): Promise<void> {
    await this.#deps.table.delete(userGroupId);
    await this.#refreshSnapshot([userGroupId]);
  }

  /** Implements UserGroups.List. The send path also calls it, so it checks the caller and the feature itself. */
  async listVisible(
    request: Plain<pb.ListUserGroupsRequest>,
    caller: Caller,
  ): Promise<Plain<pb.ListUserGroupsResponse>> {
    checkFields(request, REQUEST_RULES.ListUserGroupsRequest);
    if (!this.#deps.isEnabled() || isGuest(caller) || getCallerApplication(caller) !== undefined)
      return { userGroups: [] };
    const ids = request.userGroupIds.length > 0 ? request.userGroupIds : undefined;
    const groups = await this.#readGroups(ids, caller);
    return {
      userGroups: groups.map(({ userGroupId, handle, name, enabledUserIds }) => ({
        ...{ userGroupId, handle, name, memberCount: enabledUserIds.length },
        userIds: ids === undefined ? [] : [...enabledUserIds],
      })),
    };
  }

  async exportUser(userId: string): Promise<object> {
    const own = (await this.list()).filter(({ userIds }) => userIds.includes(userId));
    return own.length === 0 ? {} : { userGroups: own.map(({ handle }) => handle) };
  }

  /** `ssoGroups` lists all groups that the provider reports. Never rejects, because the next sign-in tries again. */
  async syncSsoGroups(
    userId: string,
    ssoGroups: readonly string[],
    isRepeat = false,
  ): Promise<void> {
    const { table, audit, log } = this.#deps;
    try {
      const all = await table.syncSsoGroups(userId, ssoGroups);
      // A periodic check would report a full group every few minutes.
      const changes = all.filter(({ isFull }) => !(isRepeat && isFull));
      for (const { userGroupId, isAdded, isFull } of changes) {
        const act = isAdded ? 'user.user-group.added' : 'user.user-group.removed';
        const outcome = isFull ? 'QUOTA_EXCEEDED' : 'done';
        const details = { userGroupId };
        audit.enqueue({ act, by: '', from: 'provider', about: userId, outcome, details });
        if (isFull)
          log.warn('cannot add an SSO user to a full user group', { userId, userGroupId });
      }
      if (changes.length > 0)
        await this.#refreshSnapshot(changes.map(({ userGroupId }) => userGroupId));
    } catch (thrown) {
      const { reason, message: cause } = toParleyError(thrown);
      log.warn('cannot sync user groups with the identity provider', { userId, reason, cause });
    }
  }

  async #readGroups(
    ids: readonly string[] | undefined,
    caller: Caller,
  ): Promise<readonly UserGroup[]> {
    const { table } = this.#deps;
    // A token shows whether its user is a guest or an application's user. A service that sends as a user has no such token.
    const isKnownReader =
      caller.sessionId !== '' || sameBytes(caller.user, getSystemUser(BUILT_IN));
    if (!isKnownReader && !(await table.isReader(caller.userId))) return [];
    try {
      return await table.list(ids);
    } catch (thrown) {
      if (this.#snapshot === undefined || toParleyError(thrown).reason !== 'BACKEND_UNAVAILABLE')
        throw thrown;
      return this.#snapshot.filter(({ userGroupId }) => ids?.includes(userGroupId) ?? true);
    }
  }

  /** Keeps the previous snapshot if the database is unavailable. */
  async #takeSnapshot(): Promise<void> {
    const number = ++this.#snapshotsStarted;
    const groups = await this.list();
    if (number === this.#snapshotsStarted) this.#snapshot = groups;
  }

  async #refreshSnapshot(ids: readonly string[]): Promise<void> {
    if (this.#snapshot === undefined) return this.#takeSnapshot().catch(() => this.#job.wake());
    // A snapshot that is in progress may have missed this change.
    this.#snapshotsStarted++;
    const changed = await this.list(ids).catch(() => undefined);
    if (changed === undefined) return;
    const others = this.#snapshot.filter(({ userGroupId }) => !ids.includes(userGroupId));
    this.#snapshot = [...others, ...changed].toSorted((a, b) => (a.handle < b.handle ? -1 : 1));
  }
}
