/** Checks a confined user's grants. Roles and types are not cached, so a change applies to the next request. */
import { BUILT_IN, getApplication } from '../../core/rules/application.ts';
import { hex } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { ANY, DEFAULT_ROLE, isGranted, type Permission } from '../../core/rules/permissions.ts';
import type { Address } from '../methods/address.ts';
import type { Caller } from '../methods/caller.ts';
import type { Reply } from '../routines/handler.ts';
import { perform, type Routine } from '../routines/routine.ts';
import {
  getFeatureRules,
  getGrants,
  isConfined,
  isForeign,
  type PolicyContext,
} from '../roles/confinement.ts';
import { listRestrictions } from '../spam/channel-restrictions.ts';
import type { SpamContext } from '../spam/outreach.ts';
import { readConversation } from '../routines/read-conversation.ts';

/**
 * `target` is a conversation or its type. Without it, a grant for any type is enough. The error reuses a final reason,
 * because clients retry a reason that they do not know.
 */
export function* requirePermission(
  permission: Permission,
  target: string | Pick<Address, 'conversation'> | undefined,
  caller: Caller,
  context: PolicyContext,
): Routine<void> {
  if (!isConfined(caller, context)) return;
  const grants = getGrants(caller, context);
  if (isGranted(grants, permission, ANY, ANY)) return;
  const type = typeof target === 'object' ? yield* readType(target.conversation, caller) : target;
  if (isGranted(grants, permission, ANY, type)) return;
  const role = yield* readRole(caller);
  if (isGranted(grants, permission, role, type)) return;
  const where = type === undefined ? '' : ` in conversations of type ${type}`;
  throw new ParleyError(
    'ROLE_REQUIRED',
    `the role ${role} does not have the ${permission} permission${where}: the application's backend can grant it`,
    { permission, role, ...(type === undefined ? {} : { conversationType: type }) },
  );
}

/** Returns the grants and feature rules that match the caller's role. The names of other roles are not revealed. */
export function* listGrants(
  caller: Caller,
  context: SpamContext,
): Routine<Reply<'Users.GetPermissions'>['response']> {
  if (!isConfined(caller, context)) return yield* listRestrictions(caller, context);
  const all = getGrants(caller, context);
  const rules = getFeatureRules(caller, context);
  const own = [...all, ...rules].every(({ role }) => role === ANY) ? ANY : yield* readRole(caller);
  const grants = all
    .filter(({ role }) => role === ANY || role === own)
    .map(({ conversationType, permissions }) => ({ conversationType, permissions }));
  const disabledFeatures = rules
    .filter(({ role }) => role === ANY || role === own)
    .map(({ conversationType, features }) => ({ conversationType, features }));
  return { confined: true, grants, disabledFeatures };
}

/** Returns the users of the caller's application if the caller has any of the permissions, and otherwise nobody. */
export function* findGrantedUsers(
  users: readonly Uint8Array[],
  permissions: readonly Permission[],
  caller: Caller,
  context: PolicyContext,
): Routine<readonly Uint8Array[]> {
  if (users.length === 0 || !isConfined(caller, context)) return [];
  const roles = getGrants(caller, context)
    .filter((grant) => permissions.some((permission) => grant.permissions.includes(permission)))
    .map(({ role }) => role);
  if (roles.length === 0) return [];
  if (!roles.includes(ANY) && !roles.includes(yield* readRole(caller))) return [];
  return yield* filterOwnApplication(users, caller);
}

/** For a named application, the result can include IDs that do not exist. */
export function* filterOwnApplication(
  users: readonly Uint8Array[],
  caller: Caller,
): Routine<readonly Uint8Array[]> {
  const own = users.filter((user) => !isForeign(user, caller));
  if (own.length === 0 || getApplication(caller.user) !== BUILT_IN) return own;
  const found = new Set((yield* perform({ ask: 'app-users', users: own })).map(hex));
  return own.filter((user) => found.has(hex(user)));
}

export function* readRole({ user }: Caller): Routine<string> {
  return (yield* perform({ ask: 'app-role', user })) ?? DEFAULT_ROLE;
}

export function* readType(conversation: Uint8Array, caller: Caller): Routine<string> {
  const { type, kind } = yield* readConversation(conversation, caller);
  return type || kind;
}
