/** Applies the `applications` column of the method table, and the policy rules that depend on a request's fields. */
import { encodeId } from '../../core/ids.ts';
import type { Permission } from '../../core/rules/permissions.ts';
import { parseAddress, parseUsers, unknownUserError } from '../methods/address.ts';
import type { Caller } from '../methods/caller.ts';
import type { GatewayContext } from '../methods/contract.ts';
import type { Routine } from '../routines/routine.ts';
import type { MethodName, RequestOf } from '../methods/method-names.ts';
import { METHOD_RULES } from '../methods/method-table.ts';
import { getCallerApplication, isConfined } from '../roles/confinement.ts';
import { canReachPeer, isExistingDirect, isRestrictedPeer } from './direct-access.ts';
import { requirePermission } from './grants.ts';
import { filterVisibleUsers, requireVisibleUser } from './visible-users.ts';
import {
  findUnreachableUser,
  requireWorkspaceGroup,
  requireWorkspaceUsers,
} from './built-in-boundary.ts';
import { requireChatFeature } from './disabled-features.ts';

/** Returns the request to run, or undefined for an empty response. */
type Guard<R> = (request: R, caller: Caller, context: GatewayContext) => Routine<R | undefined>;

/** A client needs a stranger's keys before it can start an encrypted conversation with them. */
const KEY_PERMISSIONS: readonly Permission[] = ['view_profiles', 'encrypt', 'add_members'];

const SETTING_EXPIRY = 'setting a message timer or a retention period';

/** These run for workspace accounts too, which must not see an application's users. */
const GUARDS: { readonly [M in MethodName]?: Guard<RequestOf<M>> } = {
  *'Users.Get'(request, caller, context) {
    yield* requireVisibleUser(request.userId, caller, context);
    return request;
  },
  *'Users.Search'(request, caller, context) {
    if (request.ids.length === 0) return request;
    const ids = yield* filterVisibleUsers(request.ids, ['view_profiles'], caller, context);
    return ids.length === 0 ? undefined : { ...request, ids };
  },
  *'Users.SetContact'(request, caller, context) {
    // A user can remove a contact whom they can no longer see.
    if (request.state !== '' && request.state !== 'none')
      yield* requireVisibleUser(request.userId, caller, context);
    return request;
  },
  *'Reports.Create'(request, caller, context) {
    if (request.conversationId === '') yield* requireVisibleUser(request.userId, caller, context);
    return request;
  },
  *'Schedule.Create'(request, caller, context) {
    const address = parseAddress(request.conversationId, caller.user, 'conversationId');
    const { conversationId, peer } = address;
    if (!isRestrictedPeer(peer, caller, context)) return request;
    if (request.message === undefined || (yield* isExistingDirect(address, caller, context)))
      return { ...request, conversationId };
    yield* requirePermission('start_dms', 'direct', caller, context);
    if (yield* canReachPeer(peer, caller, context)) return request;
    throw unknownUserError(encodeId('usr', peer));
  },
  *'Users.DeleteMe'(request, caller, context) {
    if (request.messages === 'delete')
      yield* requireChatFeature(
        { feature: 'delete', action: 'erasing your messages' },
        undefined,
        caller,
        context,
      );
    return request;
  },
  *'Media.Delete'(request, caller, context) {
    yield* requireChatFeature(
      { feature: 'delete', action: 'deleting files' },
      undefined,
      caller,
      context,
    );
    return request;
  },
  'Keys.Get': filterKeyOwners,
  'Keys.Claim': filterKeyOwners,
  'Conversations.CreateInvite': requireWorkspaceGroup,
  'Bots.CreateHook': requireWorkspaceGroup,
  *'Conversations.Create'(request, caller, context) {
    if (request.encryption === 'mls') yield* requirePermission('encrypt', 'group', caller, context);
    if (request.messageTimerMs > 0)
      yield* requireChatFeature(
        { feature: 'delete', action: SETTING_EXPIRY },
        'group',
        caller,
        context,
      );
    yield* requireWorkspaceUsers(request.members, 'members', caller, context);
    yield* requireReachableUsers(request.members, 'members', caller, context);
    return request;
  },
  *'Conversations.OpenGroupDm'(request, caller, context) {
    // The request names no conversation, so the method's own rule accepts a grant for any type.
    yield* requirePermission('start_dms', 'direct', caller, context);
    yield* requireWorkspaceUsers(request.userIds, 'userIds', caller, context);
    // This applies to an existing group DM too, because opening it brings back the users who left.
    yield* requireReachableUsers(request.userIds, 'userIds', caller, context);
    return request;
  },
  *'Conversations.AddMembers'(request, caller, context) {
    yield* requireWorkspaceGroup(request, caller, context);
    yield* requireWorkspaceUsers(request.userIds, 'userIds', caller, context);
    if (getCallerApplication(caller) === undefined) return request;
    const address = parseAddress(request.conversationId, caller.user, 'conversationId');
    if (request.role === 'admin' || request.role === 'owner')
      yield* requirePermission('manage_members', address, caller, context);
    yield* requireReachableUsers(request.userIds, 'userIds', caller, context);
    return request;
  },
  *'Conversations.Update'(request, caller, context) {
    if (request.conversation?.channel === true)
      yield* requireWorkspaceGroup(request, caller, context);
    const address = parseAddress(request.conversationId, caller.user, 'conversationId');
    if (request.updateMask.includes('encryption'))
      yield* requirePermission('encrypt', address, caller, context);
    if (isConfined(caller, context) && setsExpiry(request)) {
      const target = yield* findTarget(request, caller, context);
      yield* requireChatFeature(
        { feature: 'delete', action: SETTING_EXPIRY },
        target,
        caller,
        context,
      );
    }
    const { conversationId, peer } = address;
    if (!isRestrictedPeer(peer, caller, context)) return request;
    if (yield* isExistingDirect(address, caller, context)) return { ...request, conversationId };
    yield* requirePermission('start_dms', 'direct', caller, context);
    if (yield* canReachPeer(peer, caller, context)) return request;
    // Only a message timer creates the DM. Other updates fail as they do for a user who does not exist.
    const { updateMask, conversation } = request;
    const setsTimer =
      updateMask.length === 0
        ? Boolean(conversation?.messageTimerMs)
        : updateMask.includes('messageTimerMs');
    if (setsTimer) throw unknownUserError(encodeId('usr', peer));
    return { ...request, conversationId };
  },
};

export function needsPolicy(method: MethodName, caller: Caller, context: GatewayContext): boolean {
  return (
    method in GUARDS ||
    (METHOD_RULES[method].applications !== 'allowed' && isConfined(caller, context))
  );
}

/** Returns the request to run, or undefined for an empty response. Call `authorizeCall` first. */
export function* applyPolicy<M extends MethodName>(
  method: M,
  request: RequestOf<M> & object,
  caller: Caller,
  context: GatewayContext,
): Routine<RequestOf<M> | undefined> {
  const rule = isConfined(caller, context) ? METHOD_RULES[method].applications : 'allowed';
  if (rule === 'empty' || rule === 'denied') return undefined;
  if (rule !== 'allowed' && !isLeaving(method, request, caller)) {
    const target = rule === 'create_groups' ? 'group' : yield* findTarget(request, caller, context);
    yield* requirePermission(rule, target, caller, context);
  }
  const guard: Guard<RequestOf<M>> | undefined = GUARDS[method];
  return guard === undefined ? request : yield* guard(request, caller, context);
}

/** A retention period of 0 selects the server's default, which can be shorter than the current period. */
function setsExpiry({ conversation, updateMask }: RequestOf<'Conversations.Update'>): boolean {
  const hasTimer = Boolean(conversation?.messageTimerMs);
  if (updateMask.length === 0) return hasTimer || Boolean(conversation?.keepMs);
  return updateMask.includes('keepMs') || (hasTimer && updateMask.includes('messageTimerMs'));
}

function isLeaving(method: MethodName, request: object, caller: Caller): boolean {
  if (method !== 'Conversations.RemoveMember' || !('userId' in request)) return false;
  return request.userId === 'me' || request.userId === caller.userId;
}

function* findTarget(
  request: object,
  caller: Caller,
  context: GatewayContext,
): Routine<Parameters<typeof requirePermission>[1]> {
  if (!('conversationId' in request)) return undefined;
  const address = parseAddress(String(request.conversationId), caller.user, 'conversationId');
  const isNew = address.peer !== undefined && !(yield* isExistingDirect(address, caller, context));
  return isNew ? 'direct' : address;
}

function* filterKeyOwners<R extends { readonly userIds: readonly string[] }>(
  request: R,
  caller: Caller,
  context: GatewayContext,
): Routine<R> {
  const userIds = yield* filterVisibleUsers(request.userIds, KEY_PERMISSIONS, caller, context);
  return { ...request, userIds };
}

function* requireReachableUsers(
  userIds: readonly string[],
  field: string,
  caller: Caller,
  context: GatewayContext,
): Routine<void> {
  if (getCallerApplication(caller) === undefined) return;
  const outsider = yield* findUnreachableUser(parseUsers(userIds, field), caller, context);
  if (outsider !== undefined) throw unknownUserError(encodeId('usr', outsider));
}
