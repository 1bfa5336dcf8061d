/**
 * Determines whose presence a user is allowed to see: users they have a direct conversation with, and the other members
 * of any conversation they have in focus. A friend's presence is visible too, but a confined user needs `view_profiles` instead.
 */
import { hex } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { decodeId, directConversationRaw, encodeId, parseId, getSlot } from '../../core/ids.ts';
import { getShard } from '../sync/availability.ts';
import type { Caller } from '../methods/caller.ts';
import { splitIds, joinIds } from '../sync/changes.ts';
import type { GatewayContext } from '../methods/contract.ts';
import { FOCUS_USERS_MAX } from '../validation/limits.ts';
import { badField } from '../validation/field-errors.ts';
import { repeatAfterSplit } from '../routines/repeat-after-split.ts';
import { perform, query, type Routine } from '../routines/routine.ts';
import { isQuarantinedError } from '../../core/quarantine-error.ts';
import { isConfined, isForeign } from '../roles/confinement.ts';
import { findGrantedUsers } from '../policy/grants.ts';
import { filterDirectPeers } from '../policy/visible-users.ts';

interface PresenceScope {
  readonly users: readonly Uint8Array[];
  /** Conversation IDs. */
  readonly conversations: readonly string[];
  /** Conversations in these shards are not read, so they do not make any user visible. */
  readonly skipShards?: readonly number[];
}

/** Parses and deduplicates user IDs. Throws BAD_ID or BAD_FIELD. */
export function parseUsers(ids: readonly string[], field: string): readonly Uint8Array[] {
  if (ids.length > FOCUS_USERS_MAX) throw badField(field, `has more than ${FOCUS_USERS_MAX} items`);
  const users = new Map<string, Uint8Array>();
  for (const [i, id] of ids.entries()) users.set(id, parseId('usr', id, `${field}[${i}]`));
  return [...users.values()];
}

/** Filters the given users down to those whose presence the caller is allowed to see. */
export function* findVisibleUsers(
  { users, conversations, skipShards = [] }: PresenceScope,
  caller: Caller,
  context: GatewayContext,
): Routine<readonly Uint8Array[]> {
  if (users.length === 0) return [];
  const isReadable = (conversation: Uint8Array): boolean =>
    !skipShards.includes(getShard(conversation, context));
  const peers =
    skipShards.length === 0
      ? users
      : users.filter((user) => isReadable(directConversationRaw(caller.user, user)));
  const known = isConfined(caller, context)
    ? new Set([caller.user, ...(yield* filterDirectPeers(peers, caller, context))].map(hex))
    : yield* repeatAfterSplit(context, () => findDirectPeers(peers, caller, context.shardCount));
  // Staff can be removed from an application's DM, so its existence is not enough.
  const directs = users
    .filter((user) => isForeign(user, caller) && known.delete(hex(user)))
    .map((user) => encodeId('cnv', directConversationRaw(caller.user, user)));
  const others = users.filter((user) => !known.has(hex(user)) && !isForeign(user, caller));
  for (const user of yield* findVisibleStrangers(others, caller, context)) known.add(hex(user));
  for (const conversationId of [...conversations, ...directs]) {
    const strangers = users.filter((user) => !known.has(hex(user)));
    if (strangers.length === 0) break;
    if (!isReadable(parseId('cnv', conversationId, 'conversationId'))) continue;
    for (const member of yield* findMembers(strangers, conversationId, caller)) known.add(member);
  }
  return users.filter((user) => known.has(hex(user)));
}

function* findVisibleStrangers(
  users: readonly Uint8Array[],
  caller: Caller,
  context: GatewayContext,
): Routine<readonly Uint8Array[]> {
  if (users.length === 0) return [];
  if (isConfined(caller, context))
    return yield* findGrantedUsers(users, ['view_profiles'], caller, context);
  return yield* perform({ ask: 'friends', users, caller });
}

/** Returns the caller and the users with whom the caller has a direct conversation. */
function* findDirectPeers(
  users: readonly Uint8Array[],
  caller: Caller,
  shardCount: number,
): Routine<Set<string>> {
  const known = new Set([hex(caller.user)]);
  if (users.length === 0) return known;
  const directs = new Map<string, string>();
  const byShard = new Map<number, Uint8Array[]>();
  for (const user of users) {
    const direct = directConversationRaw(caller.user, user);
    directs.set(hex(direct), hex(user));
    const shard = getSlot(direct) % shardCount;
    byShard.set(shard, [...(byShard.get(shard) ?? []), direct]);
  }
  const shards = [...byShard].map(([shard, ids]) => ({
    shard,
    sinceIndex: 0,
    conversations: joinIds(ids),
  }));
  const [first] = byShard.values();
  const answer = yield* query({
    method: 'Link.Changed',
    key: first?.[0] ?? caller.user,
    caller,
    request: { shards },
  });
  // A conversation that does not exist will not have a change time.
  for (const { changed, changeTimeMs } of answer.shards)
    for (const [i, direct] of splitIds(changed).entries())
      if ((changeTimeMs[i] ?? 0) > 0) known.add(directs.get(hex(direct)) ?? '');
  return known;
}

function* findMembers(
  users: readonly Uint8Array[],
  conversationId: string,
  caller: Caller,
): Routine<readonly string[]> {
  const userIds = users.map((user) => encodeId('usr', user));
  const key = parseId('cnv', conversationId, 'conversationId');
  try {
    const { members } = yield* query({
      method: 'Link.Members',
      key,
      caller,
      request: { conversationId, userIds },
    });
    return members.map(({ userId }) => hex(decodeId('usr', userId) ?? new Uint8Array()));
  } catch (error) {
    if (isQuarantinedError(error)) return [];
    // The caller is not a member, or the conversation does not exist.
    if (error instanceof ParleyError && HIDDEN.has(error.reason)) return [];
    throw error;
  }
}

const HIDDEN: ReadonlySet<string> = new Set(['NOT_A_MEMBER', 'CONVERSATION_UNKNOWN']);
