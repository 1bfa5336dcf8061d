/** Collects the users and user groups that a webhook's payload names, and looks them up as the webhook's bot. */
import { ParleyError } from '../../../core/errors.ts';
import { USER_IDS_MAX } from '../../../core/rules/field-limits.ts';
import type { Caller } from '../../../api/methods/caller.ts';
import { callIdentity, type Routine } from '../../../api/routines/routine.ts';

interface UserGroup {
  readonly userGroupId: string;
  readonly handle: string;
}

/** Limitation: further usernames stay text, because each one costs a query. */
const USERNAMES_MAX = 10;

export class MentionedNames {
  readonly #userIds = new Map<string, string | undefined>();
  /** Keyed by user ID. Limitation: users beyond the limit of one query keep their label or ID. */
  readonly #names = new Map<string, string>();
  /** Keyed by both ID and handle. */
  readonly #groups = new Map<string, UserGroup>();
  #needsGroups = false;

  get needsLookup(): boolean {
    return this.#needsGroups || this.#userIds.size > 0 || this.#names.size > 0;
  }

  findUserId(username: string): string | undefined {
    if (!this.#userIds.has(username) && this.#userIds.size < USERNAMES_MAX)
      this.#userIds.set(username, undefined);
    return this.#userIds.get(username);
  }

  /** Returns an empty string until the lookup has found the user. */
  findUserName(userId: string): string {
    if (!this.#names.has(userId) && this.#names.size < USER_IDS_MAX) this.#names.set(userId, '');
    return this.#names.get(userId) ?? '';
  }

  findUserGroup(key: string): UserGroup | undefined {
    this.#needsGroups = true;
    return this.#groups.get(key);
  }

  /** If the lookup fails, the names stay text. An alert must still arrive while the database is unavailable. */
  *lookUp(caller: Caller): Routine<void> {
    try {
      if (this.#names.size > 0) yield* this.#lookUpNames(caller);
      if (!this.#needsGroups && this.#userIds.size === 0) return;
      const { userGroups = [] } = yield* callIdentity(
        'UserGroups.List',
        { userGroupIds: [] },
        caller,
      );
      for (const group of userGroups)
        this.#groups.set(group.userGroupId, group).set(group.handle, group);
      for (const query of this.#userIds.keys()) {
        if (this.#groups.has(query)) continue;
        const { users = [] } = yield* callIdentity(
          'Users.Search',
          { query, ids: [], pageSize: 0 },
          caller,
        );
        this.#userIds.set(query, users.find(({ username }) => username === query)?.userId);
      }
    } catch (error) {
      if (!(error instanceof ParleyError)) throw error;
    }
  }

  *#lookUpNames(caller: Caller): Routine<void> {
    const request = { query: '', ids: [...this.#names.keys()], pageSize: 0 };
    const { users = [] } = yield* callIdentity('Users.Search', request, caller);
    for (const { userId = '', username = '', displayName = '' } of users) {
      // A generated username, such as a guest's, contains the ID.
      const isGenerated = username.endsWith(userId.slice('usr_'.length));
      this.#names.set(userId, (isGenerated ? displayName : username) || displayName);
    }
  }
}
