/**
 * A webhook stops when its creator loses access, because the creator still knows its URL. The group gets a notice in
 * place of the rejected post, so that a stopped webhook is never mistaken for a quiet one.
 */
import { utf8 } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { USER_IDS_MAX } from '../../core/rules/field-limits.ts';
import { encodeUuid, hashTo16Bytes, parseId, splitRawIds } from '../../core/ids.ts';
import { canCreatorManage } from '../conversations/delegated-access.ts';
import { listMutedMembers } from '../conversations/muted-members.ts';
import { toUserIds } from '../methods/address.ts';
import type { VerifiedHook } from '../routines/ports.ts';
import { callIdentity, query, type Routine } from '../routines/routine.ts';
import { fetchHooks } from './hook-calls.ts';

export interface StoppedHook extends VerifiedHook {
  /** Completes the sentence "This webhook has stopped because". */
  readonly cause: string;
}

interface Notice {
  readonly clientMessageId: string;
  readonly text: { readonly body: string; readonly entities: readonly object[] };
}

/** A notice is repeated once it is this old, or this many messages back. */
const REPEAT_MS = 24 * 3_600_000;
const RECENT_MESSAGES = 50;
const MENTIONS_MAX = 5;
/** The first three groups of a UUID. */
const ID_PREFIX_LENGTH = 18;

/** Returns undefined if the webhook's creator has an active account, manages the group, and is not muted. */
export function* findStop(cached: VerifiedHook, nowMs: number): Routine<StoppedHook | undefined> {
  const stopped = yield* checkCreator(cached, nowMs);
  if (stopped === undefined) return undefined;
  // Another admin may have taken the webhook over since this gateway cached it.
  const hooks = yield* fetchHooks(cached.conversationId, cached.caller);
  const creatorId = hooks.find(({ hookId }) => hookId === cached.caller.userId)?.creatorUserId;
  if (creatorId === undefined || creatorId === cached.creatorId) return stopped;
  return yield* checkCreator({ ...cached, creatorId }, nowMs);
}

/**
 * Returns undefined if the webhook's latest message is already a recent notice of this stop. The start of a notice's ID
 * identifies the stop. The rest is the same on every gateway, so the log deduplicates concurrent notices.
 */
export function* buildStopNotice(hook: StoppedHook, nowMs: number): Routine<Notice | undefined> {
  const { caller, conversationId, creatorId, cause } = hook;
  const key = parseId('cnv', conversationId, 'conversationId');
  const request = { conversationId, limit: RECENT_MESSAGES };
  const { messages } = yield* query({ method: 'Messages.List', key, caller, request });
  const latest = messages.findLast(({ senderUserId }) => senderUserId === caller.userId);
  // The session ID keeps the sender from choosing an Idempotency-Key that passes for a notice.
  const prefix = hashToUuid(caller.sessionId, creatorId, cause).slice(0, ID_PREFIX_LENGTH);
  if (latest?.clientMessageId.startsWith(prefix) && nowMs - latest.timeMs < REPEAT_MS)
    return undefined;

  let body = `This webhook has stopped because ${cause}. Its messages are not being delivered. To resume it with the same URL, an owner or admin can open Webhooks in this conversation’s details and choose Take over.`;
  const entities = [];
  for (const { userId, username } of yield* listManagers(hook, key)) {
    body += entities.length === 0 ? '\n' : ' ';
    entities.push({ type: 'mention', userId, offset: body.length, length: username.length + 1 });
    body += `@${username}`;
  }
  if (entities.length === 0)
    body += ' If this conversation has no active owner, ask a server admin to assign one.';
  const rest = hashToUuid(latest?.sequence ?? 0, Math.floor(nowMs / REPEAT_MS));
  return { clientMessageId: prefix + rest.slice(ID_PREFIX_LENGTH), text: { body, entities } };
}

function* checkCreator(hook: VerifiedHook, nowMs: number): Routine<StoppedHook | undefined> {
  if (!(yield* canCreatorManage(hook)))
    return { ...hook, cause: 'its creator is no longer an active owner or admin here' };
  const muted = yield* listMutedMembers(hook.conversationId, hook.caller, nowMs);
  return muted.includes(hook.creatorId) ? { ...hook, cause: 'its creator is muted' } : undefined;
}

/** Returns the people who can resume the webhook, owners first. If the lookup fails, the notice mentions nobody. */
function* listManagers(
  { caller, conversationId, creatorId }: VerifiedHook,
  key: Uint8Array,
): Routine<readonly { userId: string; username: string }[]> {
  try {
    const roster = yield* query({
      method: 'Link.Roster',
      key,
      caller,
      request: { conversationId },
    });
    const members = splitRawIds(roster.users);
    const managers = [ROLE.owner, ROLE.admin].flatMap((role) =>
      members.filter((_, index) => roster.roles[index] === role),
    );
    const ids = toUserIds(managers.slice(0, USER_IDS_MAX)).filter((id) => id !== creatorId);
    if (ids.length === 0) return [];
    const request = { query: '', ids, pageSize: 0 };
    const { users = [] } = yield* callIdentity('Users.Search', request, caller);
    return ids
      .flatMap((id) => users.find(({ userId }) => userId === id) ?? [])
      .filter(({ kind, disabled }) => kind === 'person' && !disabled)
      .slice(0, MENTIONS_MAX);
  } catch (error) {
    if (error instanceof ParleyError) return [];
    throw error;
  }
}

function hashToUuid(...parts: readonly (string | number)[]): string {
  return encodeUuid(hashTo16Bytes(utf8(parts.join('\n'))));
}
