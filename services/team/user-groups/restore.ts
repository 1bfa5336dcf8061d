/** Restores user groups and their members. */
import {
  type MergeRule,
  type MergedTable,
  merge,
  combine,
  insertMissing,
  HAS_ACCOUNT,
} from '../../../platform/database/restore-rules.ts';

export const USER_GROUPS_RULE: MergeRule = merge(mergeUserGroups);

export const USER_GROUP_MEMBERS_RULE: MergeRule = merge(mergeUserGroupMembers);

/** A group does not return, or get its old handle back, if a user or another group now has that handle. */
function mergeUserGroups(merged: MergedTable): string[] {
  const { at, endAt, undoesEdits, same } = merged;
  const isFree = `not exists (select from users where username_key = b.handle_key)
    and not exists (select from user_groups o where o.handle_key = b.handle_key and not (${same('o', 'b')}))`;
  return [
    ...combine(merged, `n.updated_at <= ${at}`),
    `delete from base_user_groups where created_at > ${endAt}`,
    `create temp table rewound_user_groups on commit drop as select user_group_id from base_user_groups b
      where ${undoesEdits} or not exists (select from user_groups t where ${same('t', 'b')})`,
    // The two backups can have different groups with the same handle.
    `update user_groups t set handle_key = b.handle_key, sso_key = b.sso_key, encrypted = b.encrypted, updated_at = now()
      from (select distinct on (handle_key) * from base_user_groups order by handle_key, updated_at desc) b
      where ${same('t', 'b')} and ${undoesEdits} and ${isFree}`,
    insertMissing(merged, isFree),
  ];
}

/** A group gets its members from the backup that supplied its row. A returning account rejoins its groups. */
function mergeUserGroupMembers(merged: MergedTable): string[] {
  const isFromNext = `user_group_id in
    (select user_group_id from base_user_groups join next_user_groups using (user_group_id, updated_at))`;
  const isRewound = 'user_group_id in (table rewound_user_groups)';
  const hasReturned = 'user_id in (select user_id from returned)';
  return [
    `delete from ${merged.base} where ${isFromNext} and not ${hasReturned}`,
    `insert into ${merged.base} select * from ${merged.next} where ${isFromNext} on conflict do nothing`,
    `delete from user_group_members where ${isRewound}`,
    insertMissing(
      merged,
      `(${isRewound} or ${hasReturned}) and ${HAS_ACCOUNT} and user_group_id in (select user_group_id from user_groups)`,
    ),
  ];
}
