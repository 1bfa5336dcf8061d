/** The admin.v1 handlers for user groups. */
import type { Fields } from '../proto/codec.ts';
import type * as pb from '../proto/gen/parley/admin/v1/user_groups_pb.ts';
import type { AdminHandlers } from '../platform/service/admin-calls.ts';
import { parseUserId } from '../services/accounts/identity/new-ids.ts';
import type { UserGroup } from '../services/team/user-groups/contract.ts';
import { unknownGroupError } from '../services/team/user-groups/group-rules.ts';
import type { AdminAccounts } from './contract.ts';

export type UserGroupAccounts = Pick<AdminAccounts, 'userGroups' | 'accountStore'>;

export function createUserGroupHandlers(
  accounts: () => UserGroupAccounts,
): Pick<AdminHandlers, 'listUserGroups' | `${'get' | 'create' | 'update' | 'delete'}UserGroup`> {
  const readDetails = async (userGroupId: string): Promise<Fields<pb.UserGroupDetails>> => {
    const [group] = await accounts().userGroups.list([userGroupId]);
    if (group === undefined) throw unknownGroupError();
    const users = await accounts().accountStore.findAccounts(
      group.userIds.map((id) => parseUserId(id, 'userIds')),
    );
    const members = users.map(({ userId, username, displayName }) => ({
      ...{ userId, username, displayName },
      disabled: !group.enabledUserIds.includes(userId),
    }));
    return {
      userGroup: toSummary(group),
      members: members.toSorted((a, b) => (a.username < b.username ? -1 : 1)),
    };
  };
  return {
    listUserGroups: async () => ({
      userGroups: (await accounts().userGroups.list()).map(toSummary),
    }),
    getUserGroup: ({ userGroupId }) => readDetails(userGroupId),
    createUserGroup: async (request) => {
      const [group] = await accounts().userGroups.list([
        await accounts().userGroups.create(request),
      ]);
      if (group === undefined) throw unknownGroupError();
      return toSummary(group);
    },
    updateUserGroup: async (request) => {
      await accounts().userGroups.update(request);
      return readDetails(request.userGroupId);
    },
    deleteUserGroup: async ({ userGroupId }) => {
      await accounts().userGroups.delete(userGroupId);
      return {};
    },
  };
}

function toSummary(group: UserGroup): Fields<pb.UserGroup> {
  const { userGroupId, handle, name, ssoGroup, userIds } = group;
  return { userGroupId, handle, name, ssoGroup, memberCount: userIds.length };
}
