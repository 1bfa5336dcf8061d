/**
 * Determines what a member may do in a conversation, and to other members. The server enforces
 * these rules. The client only hides actions that the server would reject.
 */
import type { Info, Role, User } from '../../index.ts';

export interface RoleChoices {
  readonly roles: readonly Role[];
  readonly canRemove: boolean;
}

type Standing = Pick<
  Info,
  'role' | 'channel' | 'settings' | 'membersCanPin' | 'membersCanSetTopic'
>;
type Me = Pick<User, 'role'>;

const ALL: readonly Role[] = ['owner', 'admin', 'member'];

/**
 * Returns undefined if the user is not allowed to take any action. Owners can do everything, and admins can manage
 * members and guests.
 */
export function getRoleChoices(mine: Role | undefined, theirs: Role): RoleChoices | undefined {
  if (mine === 'owner') return { roles: ALL.filter((role) => role !== theirs), canRemove: true };
  if (mine === 'admin' && (theirs === 'member' || theirs === 'guest'))
    return { roles: [], canRemove: true };
  return undefined;
}

/** A server admin acts as an admin of every channel that they have joined. */
export function getActingRole({ role, channel }: Standing, me: Me): Role | undefined {
  return role && role !== 'owner' && channel && me.role === 'admin' ? 'admin' : role;
}

export function canManage(info: Standing, me: Me): boolean {
  const role = getActingRole(info, me);
  return role === 'owner' || role === 'admin';
}

export function canAddMembers(info: Info, me: Me): boolean {
  return (
    info.canAdd || (info.channel && !info.closed && !info.archivedForAll && canManage(info, me))
  );
}

export function hasRight(
  info: Standing,
  me: Me,
  right: 'membersCanPin' | 'membersCanSetTopic',
): boolean {
  const canPost = info.role === 'member' && info.settings.send !== 'admins';
  return canManage(info, me) || (canPost && info[right] === true);
}

export function canSetTimer(info: Info, me: Me): boolean {
  return info.canSend && (info.kind !== 'group' || info.groupDm === true || canManage(info, me));
}
