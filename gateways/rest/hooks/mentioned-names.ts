/** Collects the users and user groups that a webhook's payload names, and looks them up as the webhook's bot. */
import { ParleyError } from '../../../core/errors.ts';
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
  /** Keyed by both ID and handle. */
  readonly #groups = new Map<string, UserGroup>();
  #needsGroups = false;

  get needsLookup(): boolean {
    return this.#needsGroups || this.#userIds.size > 0;
  }

  findUserId(username: string): string | undefined {
    if (!this.#userIds.has(username) && this.#userIds.size < USERNAMES_MAX)
      this.#userIds.set(username, undefined);
    return this.#userIds.get(username);
  }

  findUserGroup(key: string): UserGroup | undefined {
    this.#needsGroups = true;
    return this.#groups.get(key);
  }

  /** If the lookup fails, the names stay text. An alert must still arrive while the database is unavailable. */
  *lookUp(caller: Caller): Routine<void> {
    try {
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
}
