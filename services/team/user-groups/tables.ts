/** Declares the tables of user groups. */
import { durable } from '../../../platform/service/tables.ts';

export const USER_GROUP_TABLES = {
  user_groups: durable('custom', 'exported', 'noUserIds'),
  user_group_members: durable('custom', 'exported', 'cascade'),
};
