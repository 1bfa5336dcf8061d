/**
 * Separates the workspace from the built-in application. Until it is tightened, its users can start contact only with
 * each other and with admitted staff. Afterward, workspace accounts cannot mix their groups with its groups. The log
 * separates named applications, but it cannot distinguish the built-in application's users from workspace accounts.
 */
import { BUILT_IN } from '../../core/rules/application.ts';
import { NO_ID } from '../../core/commands/command.ts';
import { isApplicationOwned } from '../../core/rules/conversation-owner.ts';
import { ParleyError } from '../../core/errors.ts';
import { encodeId, parseId } from '../../core/ids.ts';
import { parseAddress, parseUsers, unknownUserError } from '../methods/address.ts';
import type { Caller } from '../methods/caller.ts';
import { perform, query, type Routine } from '../routines/routine.ts';
import {
  getCallerApplication,
  isConfined,
  isForeign,
  type PolicyContext,
} from '../roles/confinement.ts';
import { filterOwnApplication } from './grants.ts';
import { readConversation } from '../routines/read-conversation.ts';

/** Guards a request that would open a group to more of the workspace. */
export function* requireWorkspaceGroup<R extends { readonly conversationId: string }>(
  request: R,
  caller: Caller,
  context: PolicyContext,
): Routine<R> {
  if (!isOutsideBoundary(caller, context)) return request;
  const { conversation } = parseAddress(request.conversationId, caller.user, 'conversationId');
  // The next query reads as the server, so check the caller's membership first.
  yield* readConversation(conversation, caller);
  const details = yield* query({
    method: 'Link.Details',
    key: conversation,
    caller: { ...caller, user: NO_ID, device: NO_ID },
    request: { conversation },
  });
  const users = details.founderUserIds.map((id) => parseId('usr', id, 'founderUserIds'));
  const appUsers = yield* perform({ ask: 'app-users', users });
  if (!isApplicationOwned(details, () => appUsers.length > 0)) return request;
  throw new ParleyError(
    'ROLE_REQUIRED',
    "this conversation belongs to an application: use the application's backend to add members",
  );
}

export function* requireWorkspaceUsers(
  userIds: readonly string[],
  field: string,
  caller: Caller,
  context: PolicyContext,
): Routine<void> {
  if (!isOutsideBoundary(caller, context)) return;
  const users = parseUsers(userIds, field).filter((user) => !isForeign(user, caller));
  const [first] = yield* perform({ ask: 'app-users', users });
  if (first !== undefined) throw unknownUserError(encodeId('usr', first));
}

/** Returns the first user with whom the caller cannot start contact. A workspace account has no such limit here. */
export function* findUnreachableUser(
  users: readonly Uint8Array[],
  caller: Caller,
  context: PolicyContext,
): Routine<Uint8Array | undefined> {
  if (getCallerApplication(caller) === undefined) return undefined;
  const staff = isConfined(caller, context) ? [] : (context.getPolicy(BUILT_IN)?.staff ?? []);
  const others = users.filter((user) => !staff.includes(encodeId('usr', user)));
  const own = new Set(yield* filterOwnApplication(others, caller));
  return others.find((user) => !own.has(user));
}

/** Whether the caller is a workspace account and the built-in application is tightened. */
export function isOutsideBoundary(caller: Caller, context: PolicyContext): boolean {
  return (
    getCallerApplication(caller) === undefined && context.getPolicy(BUILT_IN)?.isConfined !== false
  );
}
