/** The interface of the stored user groups, for the admin API, SSO, and import and export. */
import type { JobKind } from '../../../platform/jobs/job.ts';

export interface UserGroupProfile {
  readonly handle: string;
  readonly name: string;
  /** A value of the identity provider's groups claim, or ''. */
  readonly ssoGroup: string;
}

export interface UserGroup extends UserGroupProfile {
  readonly userGroupId: string;
  /** Includes disabled accounts, but not erased ones. */
  readonly userIds: readonly string[];
  readonly enabledUserIds: readonly string[];
}

export interface NewUserGroup extends UserGroupProfile {
  readonly userIds: readonly string[];
  /** Overwrites the group that has this handle, if there is one, and keeps its ID. */
  readonly replace: boolean;
}

export interface UserGroupChange {
  readonly userGroupId: string;
  readonly handle?: string | undefined;
  readonly name?: string | undefined;
  readonly ssoGroup?: string | undefined;
  readonly addUserIds: readonly string[];
  readonly removeUserIds: readonly string[];
  /** Removes every member who is not in `addUserIds`. */
  readonly removeOthers: boolean;
}

export interface UserGroupStore {
  /** Returns the given groups, or all groups, ordered by handle. */
  list(userGroupIds?: readonly string[]): Promise<readonly UserGroup[]>;
  /**
   * Returns the group's ID. Rejects with BAD_FIELD, BAD_TEXT, USERNAME_TAKEN, USER_UNKNOWN (including guests, bots and
   * application users) or QUOTA_EXCEEDED.
   */
  create(group: NewUserGroup): Promise<string>;
  update(change: UserGroupChange): Promise<void>;
  /** Does nothing if the group does not exist. */
  delete(userGroupId: string): Promise<void>;
}

export const USER_GROUPS_JOB: JobKind = { name: 'loading user groups', table: 'user_groups' };
