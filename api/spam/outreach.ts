/** Counts the conversations that a user creates and the people whom they reach. */
import { hex, sameBytes } from '../../core/bytes.ts';
import { IdMap } from '../../core/collections/id-map.ts';
import { directConversationRaw, encodeId, ID_BYTES, SEQUENCE_MAX } from '../../core/ids.ts';
import { isBot } from '../roles/bots.ts';
import type { Caller } from '../methods/caller.ts';
import type { GatewayContext } from '../methods/contract.ts';
import { perform, query, type Routine } from '../routines/routine.ts';
import { findOwnView } from '../roles/server-admins.ts';
import { isConfined } from '../roles/confinement.ts';
import { readDirectory } from '../sync/directory.ts';
import type { Outreach, SpamSettings, Standing } from '../validation/spam-limits.ts';

export interface SpamContext extends Pick<GatewayContext, 'getPolicy' | 'policyCache'> {
  readonly limits: SpamSettings;
}

/**
 * Only admins create bots. A user's incoming webhook posts only in a group that the user manages. An application's policy
 * governs its confined users. The ledger exempts server admins, because tokens do not carry the role.
 */
export function isExempt(caller: Caller, context: SpamContext): boolean {
  return isBot(caller) || isConfined(caller, context);
}

export function isProtectionOn(caller: Caller, context: SpamContext): boolean {
  return context.limits.spamProtection === 'on' && !isExempt(caller, context);
}

export function readStanding(caller: Caller): Routine<Standing> {
  return count(caller, {});
}

export function* countDirect(
  { conversation, peer }: { readonly conversation: Uint8Array; readonly peer: Uint8Array },
  caller: Caller,
  context: SpamContext,
): Routine<void> {
  if (!isProtectionOn(caller, context)) return;
  const { counted } = context.policyCache;
  const conversationId = encodeId('cnv', conversation);
  if (counted.has(conversationId)) return;
  if (sameBytes(peer, caller.user) || (yield* findOwnView(conversation, caller)) !== undefined)
    counted.set(conversationId, true);
  else yield* count(caller, { contacts: [encodeId('usr', peer)] });
}

/** Counts a group, channel or group DM, unless the caller is already in it. */
export function* countGroup(
  key: Uint8Array,
  members: readonly Uint8Array[],
  caller: Caller,
  context: SpamContext,
): Routine<void> {
  if (!isProtectionOn(caller, context) || (yield* findOwnView(key, caller)) !== undefined) return;
  const added = yield* describeAddition(key, members, caller);
  yield* count(caller, { ...added, conversations: [hex(key)] });
}

export function* countMembers(
  key: Uint8Array,
  users: readonly Uint8Array[],
  caller: Caller,
  context: SpamContext,
): Routine<void> {
  if (!isProtectionOn(caller, context)) return;
  const userIds = users.map((user) => encodeId('usr', user));
  const request = { conversationId: encodeId('cnv', key), userIds };
  const { members } = yield* query({ method: 'Link.Members', key, caller, request });
  const present = new Set(members.map(({ userId }) => userId));
  const absent = users.filter((user) => !present.has(encodeId('usr', user)));
  if (absent.length > 0) yield* count(caller, yield* describeAddition(key, absent, caller));
}

export function* countContacts(users: readonly Uint8Array[], caller: Caller): Routine<void> {
  const contacts = yield* findStrangers(users, caller);
  if (contacts.length > 0) yield* count(caller, { contacts });
}

function count({ userId }: Caller, outreach: Outreach): Routine<Standing> {
  return perform({ ask: 'outreach', userId, outreach });
}

function* describeAddition(
  key: Uint8Array,
  users: readonly Uint8Array[],
  caller: Caller,
): Routine<Outreach> {
  const group = hex(key);
  const members = users.map((user) => group + hex(user));
  return { members, contacts: yield* findStrangers(users, caller) };
}

/** Returns the IDs of the users who have no DM with the caller. */
function* findStrangers(users: readonly Uint8Array[], caller: Caller): Routine<string[]> {
  if (users.length === 0) return [];
  const { open } = yield* readDirectory(caller, SEQUENCE_MAX, { skipDeliveryWait: true });
  const joined = new IdMap<true>();
  for (let at = 0; at < open.length; at += ID_BYTES)
    joined.set(open.subarray(at, at + ID_BYTES), true);
  return users
    .filter((user) => !joined.has(directConversationRaw(caller.user, user)))
    .map((user) => encodeId('usr', user));
}
