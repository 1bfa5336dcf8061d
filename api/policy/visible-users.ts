/** Decides whose profiles and keys a caller can read, if the caller is confined or the user is in another application. */
import { BUILT_IN, getApplication } from '../../core/rules/application.ts';
import { ParleyError } from '../../core/errors.ts';
import { USER_IDS_MAX } from '../../core/rules/field-limits.ts';
import { decodeId, directConversationRaw, encodeId, SEQUENCE_MAX } from '../../core/ids.ts';
import type { Permission } from '../../core/rules/permissions.ts';
import { SYSTEM_USER_ID } from '../../core/rules/system-user.ts';
import type { Caller } from '../methods/caller.ts';
import type { GatewayContext } from '../methods/contract.ts';
import { repeatAfterSplit } from '../routines/repeat-after-split.ts';
import { queryAll, type Routine } from '../routines/routine.ts';
import { groupByShard, listUnavailableShards } from '../sync/availability.ts';
import { joinIds, splitIds } from '../sync/changes.ts';
import { readDirectory } from '../sync/directory.ts';
import { isConfined, isForeign } from '../roles/confinement.ts';
import { findGrantedUsers } from './grants.ts';

type VisibilityContext = Pick<
  GatewayContext,
  'getPolicy' | 'policyCache' | 'shardCount' | 'isShardUnavailable'
>;

/** The users who are not known to be visible yet, by ID. */
type Strangers = Map<string, Uint8Array>;

const CONVERSATIONS_AT_ONCE = 256;

/** Any of `permissions` reveals all users of the caller's application. Invalid IDs remain, for the handler to reject. */
export function* filterVisibleUsers(
  userIds: readonly string[],
  permissions: readonly Permission[],
  caller: Caller,
  context: VisibilityContext,
): Routine<string[]> {
  const strangers: Strangers = new Map();
  const unreachable = new Set<string>();
  const isRestricted = isConfined(caller, context);
  for (const userId of userIds) {
    const user = decodeId('usr', userId);
    if (user === undefined || userId === caller.userId || userId === SYSTEM_USER_ID) continue;
    if (!canShareConversation(user, caller, context)) unreachable.add(userId);
    else if (isRestricted || isForeign(user, caller)) strangers.set(userId, user);
  }
  if (strangers.size + unreachable.size === 0) return [...userIds];
  if (userIds.length > USER_IDS_MAX)
    throw new ParleyError('BAD_FIELD', `at most ${USER_IDS_MAX} ids are allowed per request`);
  yield* removeShared(strangers, listRemembered(strangers, caller, context), caller, context);
  for (const user of yield* findGrantedUsers([...strangers.values()], permissions, caller, context))
    strangers.delete(encodeId('usr', user));
  if (strangers.size > 0) {
    const options = { allowPartial: true, skipShards: listUnavailableShards(context) };
    const { open } = yield* readDirectory(caller, SEQUENCE_MAX, options);
    yield* removeShared(strangers, splitIds(open), caller, context);
  }
  return userIds.filter((id) => !strangers.has(id) && !unreachable.has(id));
}

/** Throws the identity service's error for an ID that does not exist. */
export function* requireVisibleUser(
  userId: string,
  caller: Caller,
  context: VisibilityContext,
): Routine<void> {
  if ((yield* filterVisibleUsers([userId], ['view_profiles'], caller, context)).length === 0)
    throw new ParleyError('USER_UNKNOWN', 'there is no user with this id');
}

/** Returns the users who have a DM that the caller is still a member of. A backend can delete a DM. */
export function* filterDirectPeers(
  users: readonly Uint8Array[],
  caller: Caller,
  context: VisibilityContext,
): Routine<readonly Uint8Array[]> {
  const strangers: Strangers = new Map(users.map((user) => [encodeId('usr', user), user]));
  const directs = users.map((user) => directConversationRaw(caller.user, user));
  yield* removeShared(strangers, directs, caller, context);
  return users.filter((user) => !strangers.has(encodeId('usr', user)));
}

function canShareConversation(
  user: Uint8Array,
  caller: Caller,
  context: VisibilityContext,
): boolean {
  const application = getApplication(user);
  if (application === BUILT_IN || !isForeign(user, caller)) return true;
  return context.getPolicy(application)?.staff.includes(caller.userId) === true;
}

/** Clients poll the same profiles, so checking these conversations first usually avoids a scan of all of them. */
function listRemembered(
  strangers: Strangers,
  caller: Caller,
  { policyCache }: VisibilityContext,
): Uint8Array[] {
  const ids = [...strangers.keys()].flatMap(
    (id) => policyCache.shared.get(caller.userId + id) ?? [],
  );
  return [...new Set(ids)].flatMap((id) => decodeId('cnv', id) ?? []);
}

function* removeShared(
  strangers: Strangers,
  conversations: readonly Uint8Array[],
  caller: Caller,
  context: VisibilityContext,
): Routine<void> {
  for (let at = 0; at < conversations.length && strangers.size > 0; at += CONVERSATIONS_AT_ONCE) {
    const some = conversations.slice(at, at + CONVERSATIONS_AT_ONCE);
    const users = joinIds([...strangers.values()]);
    const answers = yield* repeatAfterSplit(context, () =>
      queryAll(
        [...groupByShard(some, context)]
          .filter(([shard]) => !context.isShardUnavailable(shard))
          .map(([shard, raws]) => ({
            method: 'Link.Shared' as const,
            key: raws[0],
            caller,
            request: { shard, conversations: joinIds(raws), users },
          })),
      ),
    );
    for (const { user, conversation } of answers.flatMap(({ shared }) => shared)) {
      const userId = encodeId('usr', user);
      strangers.delete(userId);
      context.policyCache.shared.set(caller.userId + userId, encodeId('cnv', conversation));
    }
  }
}
