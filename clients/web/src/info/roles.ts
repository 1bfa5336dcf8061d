/**
 * Determines which roles one member may assign to another, and whether they may remove that member. The server enforces
 * these rules. The client only hides actions that the server would reject.
 */
import type { Role } from '@parley/sdk';

export interface RoleChoices {
  readonly roles: readonly Role[];
  readonly canRemove: boolean;
}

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
