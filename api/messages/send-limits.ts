/** Applies spam protection and the `@channel` setting to the sends that notify someone: new DMs, mentions and thread replies. */
import { ParleyError } from '../../core/errors.ts';
import { parseId } from '../../core/ids.ts';
import type { Caller } from '../methods/caller.ts';
import type { Content } from '../methods/contract.ts';
import { query, type Routine } from '../routines/routine.ts';
import { findOwnView, isManager } from '../roles/server-admins.ts';
import { readMessageAt } from '../routines/read-message.ts';
import type { PreparedSend } from '../messages/send.ts';
import { newAccountMentionError, requireChannelMention } from '../spam/channel-restrictions.ts';
import {
  countContacts,
  countDirect,
  isExempt,
  readStanding,
  type SpamContext,
} from '../spam/outreach.ts';
import { listThreadAudience } from '../spam/thread-audience.ts';
import {
  DAILY_MAX,
  dailyLimitError,
  SMALL_GROUP_MEMBERS_MAX,
  type Standing,
} from '../validation/spam-limits.ts';

interface Mentions {
  readonly all: boolean;
  readonly named: readonly string[];
  /** The users who are mentioned through user groups. */
  readonly grouped: readonly string[];
}

/** Bounds the ledger's work for one reply. */
const FOLLOWERS_MAX = 500;

/** Returns false, without a lookup, for a plain send to an existing conversation. */
export function needsSendLimits(send: PreparedSend, caller: Caller, context: SpamContext): boolean {
  const { spamProtection, channelMentions } = context.limits;
  if (spamProtection === 'off' && channelMentions === 'everyone') return false;
  if (isExempt(caller, context)) return false;
  if (send.peer !== undefined)
    return spamProtection === 'on' && !context.policyCache.counted.has(send.conversationId);
  const { all, named } = listMentions(send.content);
  const notifies = send.mentionsGroups || named.length > 0 || getNotifiedThread(send.content) > 0;
  return all || (spamProtection === 'on' && notifies);
}

/**
 * `content` has the resolved user groups. Returns a silent copy if the message must not notify its thread. Pass a
 * rejection through the log, because this send may be a retry.
 */
export function* applySendLimits(
  send: PreparedSend,
  caller: Caller,
  context: SpamContext,
  content: Content | undefined = send.content,
): Routine<Content | undefined> {
  if (!needsSendLimits(send, caller, context)) return undefined;
  const { conversation, peer } = send;
  if (peer !== undefined) {
    yield* countDirect({ conversation, peer }, caller, context);
    return undefined;
  }
  // Without a view, the strictest rules apply, because the caller may join before the log applies the send.
  const view = yield* findOwnView(conversation, caller);
  if (view !== undefined && (view.kind === 'direct' || view.groupDm || isManager(view)))
    return undefined;
  const { spamProtection, channelMentions } = context.limits;
  const isSmall = view !== undefined && view.memberCount <= SMALL_GROUP_MEMBERS_MAX;
  const isCounted = spamProtection === 'on' && (!isSmall || view.channel);
  const { all, named, grouped } = yield* listAddedMentions(send, content, caller);
  if (all && channelMentions !== 'everyone')
    requireChannelMention(channelMentions, yield* findStanding(caller, context));
  if (!isCounted) return undefined;
  const countsAll = all && (yield* findStanding(caller, context)) === 'new';
  if (countsAll && !isSmall) throw newAccountMentionError();
  const mentioned = [...named, ...grouped, ...(countsAll ? yield* listMembers(send, caller) : [])];
  try {
    const followers = yield* listFollowers(send, caller, context);
    yield* countNotified([...mentioned, ...followers], caller, context);
    return undefined;
  } catch (error) {
    // A newcomer can still reply in a busy thread. A mention is rejected instead, so that it is never lost unnoticed.
    const isOverLimit = error instanceof ParleyError && error.reason === 'MESSAGE_REFUSED';
    if (!isOverLimit || all || mentioned.length > 0 || content?.message === undefined) throw error;
    return { ...content, message: { ...content.message, silent: true } };
  }
}

/** Returns the root of the thread whose followers the content notifies, or 0. */
function getNotifiedThread(content: Content | undefined): number {
  return content?.message?.silent ? 0 : ((content?.message ?? content?.sealed)?.threadRoot ?? 0);
}

function* listFollowers(
  send: PreparedSend,
  caller: Caller,
  context: SpamContext,
): Routine<string[]> {
  const root = getNotifiedThread(send.content);
  if (root === 0) return [];
  const followers = yield* listThreadAudience(send, root, caller, (id) =>
    isCached(id, caller, context),
  );
  if (followers.length <= FOLLOWERS_MAX) return followers;
  const standing = yield* findStanding(caller, context);
  if (standing === 'admin') return [];
  throw dailyLimitError('contacts', DAILY_MAX[standing].contacts);
}

function isCached(userId: string, caller: Caller, { policyCache }: SpamContext): boolean {
  return userId === caller.userId || policyCache.counted.has(caller.userId + userId);
}

function* countNotified(
  notified: readonly string[],
  caller: Caller,
  context: SpamContext,
): Routine<void> {
  const userIds = new Set(notified.filter((id) => !isCached(id, caller, context)));
  const users = [...userIds].map((id) => parseId('usr', id, 'userId'));
  try {
    yield* countContacts(users, caller);
    for (const id of userIds) context.policyCache.counted.set(caller.userId + id, true);
  } catch (error) {
    if (!isOutage(error)) throw error;
  }
}

/** An account never becomes new again, so that result is cached unless the setting depends on the admin role. */
function* findStanding(caller: Caller, { limits, policyCache }: SpamContext): Routine<Standing> {
  if (limits.channelMentions !== 'admins' && policyCache.counted.has(caller.userId))
    return 'established';
  try {
    const standing = yield* readStanding(caller);
    if (standing === 'established') policyCache.counted.set(caller.userId, true);
    return standing;
  } catch (error) {
    if (isOutage(error)) return 'established';
    throw error;
  }
}

/** Existing conversations must keep working without the database or the sender's home shard. */
function isOutage(error: unknown): boolean {
  const { reason } = error instanceof ParleyError ? error : {};
  return reason === 'BACKEND_UNAVAILABLE' || reason === 'SHARD_UNAVAILABLE';
}

/** An edit can keep the mentions that its message already has. */
function* listAddedMentions(
  { conversation, changes }: PreparedSend,
  content: Content | undefined,
  caller: Caller,
): Routine<Mentions> {
  const after = listMentions(content);
  if (changes === 0) return after;
  const before = listMentions((yield* readMessageAt(conversation, changes, caller))?.content);
  const kept = new Set([...before.named, ...before.grouped]);
  return {
    all: after.all && !before.all,
    named: after.named.filter((id) => !kept.has(id)),
    grouped: after.grouped.filter((id) => !kept.has(id)),
  };
}

function listMentions(content: Pick<Content, 'message' | 'edit' | 'sealed'> | undefined): Mentions {
  if (content?.sealed !== undefined)
    return { all: content.sealed.mentionAll, named: content.sealed.mentionUserIds, grouped: [] };
  const entities = (content?.message ?? content?.edit?.message)?.text?.entities ?? [];
  const mentions = { all: false, named: [] as string[], grouped: [] as string[] };
  for (const { type, userId, userIds } of entities) {
    if (type === 'mention_all' || type === 'mention_here') mentions.all = true;
    else if (type === 'mention') mentions.named.push(userId);
    else if (type === 'mention_group') mentions.grouped.push(...userIds);
  }
  return mentions;
}

function* listMembers(
  { conversation: key, conversationId }: PreparedSend,
  caller: Caller,
): Routine<string[]> {
  const request = { conversationId, pageSize: SMALL_GROUP_MEMBERS_MAX };
  const { members } = yield* query({ method: 'Conversations.ListMembers', key, caller, request });
  return members.map(({ userId }) => userId);
}
