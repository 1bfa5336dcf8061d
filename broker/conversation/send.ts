/**
 * Applies a send command. The order of the checks is part of the contract. Duplicates are detected first and return
 * their original result, even if the send would no longer be allowed. Ordering, permissions and the gateway's veto are
 * checked next. A row is appended only after all checks pass.
 */
import {
  COMMAND_OFFSET,
  SEND_OFFSET,
  SEND_FLAG,
  type SendView,
} from '../../core/commands/command.ts';
import { isReason, type Reason } from '../../core/errors.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { directConversationRaw } from '../../core/ids.ts';
import { sameBytes, text } from '../../core/bytes.ts';
import { invariant } from '../../core/invariant.ts';
import { BODY_KIND, RowView } from '../../core/commands/row.ts';
import { isSystemUser } from '../../core/rules/system-user.ts';
import {
  commitResult,
  createRejection,
  isSystemCaller,
  reject,
  supportsApplications,
  unknownConversationError,
  type ApplyContext,
  type Rejection,
} from './apply-context.ts';
import type { ApplyResult, MembershipChange } from './contract.ts';
import { findControlHandler, checkFirstReaction } from './control-rows.ts';
import { earlierConversationError, isForEarlierConversation } from './deletion.ts';
import { createDirect } from './direct.ts';
import { FEATURE_LEVEL } from './features.ts';
import { SETTINGS_BIT } from './header.ts';
import { applyMessageTimer, checkOwnExpiry } from './message-timer.ts';
import { isVote } from './polls.ts';
import { checkWritable } from './properties.ts';
import {
  checkEncryption,
  checkFirstEncrypted,
  featureDisabledError,
  encryptionMismatchError,
} from './encrypted-rows.ts';
import { accept, appendSent, toKeyQuery, getRecentId, type SendContext } from './sent-row.ts';
import { lookupKey, lookupWindow, isRingFullSince, type DedupResult } from './send-window.ts';
import { checkMute } from './restrictions.ts';
import { addReply, checkThreadReply } from './threads.ts';
import { checkPeer } from './boundary.ts';
import { isManaged } from './application-data.ts';

type SenderContext = Pick<ApplyContext, 'live' | 'settings' | 'clockMs'>;

/** Senders who fill their key ring within this period are throttled first. */
const BULK_SENDER_MS: number = 10 * 60_000;

export function applySend(context: ApplyContext, send: SendView): ApplyResult {
  const { live, nowMs } = context;
  const hasOutbox = send.has(SEND_FLAG.outbox);
  const sending: SendContext = {
    send,
    hasOutbox,
    recentId: hasOutbox ? undefined : getRecentId(context, send),
    question: {
      command: send.bytes,
      outboxAt: SEND_OFFSET.outbox,
      hashAt: SEND_OFFSET.payloadHash,
      clientSeq: send.clientSeq,
      after: send.after,
      nowMs,
      keepsScheduleOutbox: context.settings.featureLevel >= FEATURE_LEVEL.scheduleOutbox,
    },
  };
  if (!live.isCreated) return applyFirst(context, sending);
  const wasMember = live.seekUser(send.bytes, COMMAND_OFFSET.caller);
  const isSystem = !wasMember && isSystemCaller(context, send.caller);
  if (!wasMember && !isSystem) {
    const rejection = admitAuthor(context, sending);
    if (rejection !== undefined) return reject(context, rejection);
  }
  if (live.member.slot >= 0) live.openSender(live.member.slot);
  const earlier = lookupEarlier(context, sending);
  if (earlier !== undefined) return toDedupResponse(context, earlier);
  const forbidden =
    (isSystem ? (checkVeto(send) ?? authorizeSystem(context, send)) : authorize(context, send)) ??
    checkVeto(send) ??
    checkExpirySupport(context, send) ??
    checkReplyTarget(context, send) ??
    checkEncryption(context, send) ??
    checkThreadReply(context, send) ??
    checkThrottle(context, sending);
  if (forbidden !== undefined) return reject(context, forbidden);
  if (send.bodyKind === BODY_KIND.message) return applyMessage(context, sending, undefined);
  if (send.bodyKind === BODY_KIND.sealed) return applyEncrypted(context, sending, undefined);
  const control = findControlHandler(context, send.bodyKind);
  return control === undefined
    ? reject(context, featureDisabledError())
    : control(context, sending);
}

/**
 * Handles a message or reaction in an imported group from a user who was never a member. Assigns the user a non-member
 * slot and moves the cursor to it.
 */
function admitAuthor(context: ApplyContext, sending: SendContext): Rejection | undefined {
  const { live } = context;
  const { send } = sending;
  if (!context.isImported || live.header.isDirect) return unknownConversationError();
  if (live.header.isSealed) return encryptionMismatchError();
  const known = live.findSlot(send.bytes, COMMAND_OFFSET.caller);
  if (known < 0) {
    const isReaction =
      send.bodyKind === BODY_KIND.reaction &&
      context.settings.featureLevel >= FEATURE_LEVEL.hardening;
    if (send.bodyKind !== BODY_KIND.message && !isReaction) return unknownConversationError();
    const forbidden =
      checkVeto(send) ??
      (send.target > live.header.head ? unknownMessageError() : undefined) ??
      (isReaction ? checkFirstReaction(context, sending) : undefined) ??
      checkThreadReply(context, send) ??
      checkThrottle(context, sending);
    if (forbidden !== undefined) return forbidden;
  }
  const slot = known < 0 ? live.addSlot(send.caller) : known;
  live.seekMember(slot);
  live.markHeaderDirty();
  live.markMemberDirty(slot);
  return undefined;
}

/** The first append to an empty direct conversation creates it, provided that the send identifies the other user. */
function applyFirst(context: ApplyContext, sending: SendContext): ApplyResult {
  const { live } = context;
  const { send, question } = sending;
  const isDirect =
    send.has(SEND_FLAG.direct) &&
    sameBytes(directConversationRaw(send.caller, send.peer), context.conversation);
  if (!isDirect) return reject(context, unknownConversationError());
  if (sending.hasOutbox && (question.after !== 0 || question.clientSeq === 0))
    return reject(context, outOfOrderError(0));
  const outsider = checkPeer(context, send.caller, send.peer);
  if (outsider !== undefined) return reject(context, outsider);
  if (live.isKnown && live.header.isBlocked && !context.isImported)
    return reject(context, blockedError());
  const veto = checkVeto(send);
  if (veto !== undefined) return reject(context, veto);
  // A gateway lets a send through if it cannot look up the recipient.
  if (isSystemCaller(context, send.peer) || isSystemCaller(context, send.caller))
    return reject(context, createRejection('USER_UNKNOWN', 'user not found'));
  const forbidden =
    checkMute(context, send.caller) ??
    checkFirstSend(context, send) ??
    checkThrottle(context, sending);
  if (forbidden !== undefined) return reject(context, forbidden);
  const members = createDirect(context, send.caller, send.peer);
  const isSealed = send.bodyKind === BODY_KIND.sealed;
  if (isSealed) live.markEncrypted();
  live.seekUser(send.bytes, COMMAND_OFFSET.caller);
  return isSealed
    ? applyEncrypted(context, sending, members)
    : applyMessage(context, sending, members);
}

function checkFirstSend(context: ApplyContext, send: SendView): Rejection | undefined {
  if (send.threadRoot > 0) return unknownMessageError();
  if (send.bodyKind === BODY_KIND.sealed) return checkFirstEncrypted(context, send);
  if (send.bodyKind !== BODY_KIND.message)
    return findControlHandler(context, send.bodyKind) === undefined
      ? featureDisabledError()
      : unknownMessageError();
  return (
    checkExpirySupport(context, send) ?? (send.target === 0 ? undefined : unknownMessageError())
  );
}

/** An encrypted send counts as a message if the sender flags it as one. */
function applyEncrypted(
  context: ApplyContext,
  sending: SendContext,
  members: readonly MembershipChange[] | undefined,
): ApplyResult {
  const applied = applyMessage(context, sending, members);
  const { header } = context.live;
  if (sending.send.has(SEND_FLAG.mlsCommit)) {
    header.mlsEpoch = header.head;
    header.mlsCommit = header.head;
  }
  return applied;
}

function applyMessage(
  context: ApplyContext,
  sending: SendContext,
  members: readonly MembershipChange[] | undefined,
): ApplyResult {
  const { live, nowMs } = context;
  const { threadRoot } = sending.send;
  const { row, sequence, countable } = appendSent(
    context,
    applyMessageTimer(context, sending),
    threadRoot,
  );
  accept(context, sending, { sequence, timeMs: nowMs });
  const sender = live.sender;
  const isMessage = countable || threadRoot > 0 || sending.send.bodyKind === BODY_KIND.message;
  if (isMessage && !context.isImported) sender.lastMessageTimeMs = context.clockMs;
  if (countable) {
    sender.own += 1;
    sender.lastOwnSequence = sequence;
    if (sending.send.has(SEND_FLAG.mentionAll)) sender.ownMentionAll += 1;
    else if (sending.send.mentionCount > 0) recordMentions(context, sending.send, sequence);
  }
  const answer = commitResult(context, sequence);
  const { conversation } = context;
  if (threadRoot > 0)
    return { conversation, answer, row, thread: addReply(context, new RowView(row)) };
  return members === undefined
    ? { conversation, answer, row }
    : { conversation, answer, row, members };
}

/**
 * Records a row's mentions. Each user is counted at most once per row, and only if they are a current member other than
 * the sender.
 */
function recordMentions(context: ApplyContext, send: SendView, sequence: number): void {
  const { live } = context;
  const sender = live.member.slot;
  const { mentions } = send;
  const noted = new Set<number>([sender]);
  for (let at = 0; at < mentions.length; at += 16) {
    const slot = live.findSlot(mentions, at);
    if (slot < 0 || noted.has(slot)) continue;
    noted.add(slot);
    live.seekMember(slot);
    if (live.member.isPresent) live.mentions.add(slot, sequence);
  }
  live.seekMember(sender);
}

function lookupEarlier(context: ApplyContext, sending: SendContext): DedupResult | undefined {
  const { sender } = context.live;
  const { send, question, recentId } = sending;
  if (sender.ref !== 0)
    return sending.hasOutbox
      ? lookupWindow(sender, question)
      : // During an import, log time can advance by years between two messages.
        (lookupKey(sender, toKeyQuery(send), context.isImported ? 0 : question.nowMs) ??
          (recentId && context.recentIds?.find(recentId)));
  if (!sending.hasOutbox || (question.after === 0 && question.clientSeq > 0)) return undefined;
  return { is: 'out-of-order', lastAccepted: 0 };
}

function toDedupResponse(context: ApplyContext, earlier: DedupResult): ApplyResult {
  switch (earlier.is) {
    case 'hit': {
      const { sequence, timeMs } = earlier;
      invariant(sequence <= context.live.header.head, 'window.answers-what-exists', { sequence });
      const { conversation } = context;
      return { conversation, answer: { is: 'commit', sequence, timeMs, replayed: true } };
    }
    case 'conflict':
      return reject(
        context,
        createRejection(
          'IDEMPOTENCY_CONFLICT',
          'this idempotency key or clientSeq was already used for a different message',
        ),
      );
    case 'too-old':
      return reject(
        context,
        createRejection('TOO_OLD', 'this clientSeq is older than the send window'),
      );
    case 'out-of-order':
      return reject(context, outOfOrderError(earlier.lastAccepted));
  }
}

/**
 * Rejects a new ID if the shard has no room to record it, because a retry could then duplicate the message. Bulk
 * senders and imports are rejected first, so that they cannot lock out other users.
 */
function checkThrottle(context: ApplyContext, sending: SendContext): Rejection | undefined {
  const { recentIds, live, nowMs, isImported } = context;
  if (sending.recentId === undefined || recentIds?.isNearlyFull !== true) return undefined;
  const isBulk = isImported || isRingFullSince(live.sender, nowMs - BULK_SENDER_MS);
  if (!isBulk && !recentIds.isFull) return undefined;
  return createRejection(
    'OVERLOADED',
    'too many recent message ids to deduplicate; send the same request again after retryAfterMs',
    { limit: 'recentIds', retryAfterMs: recentIds.nextTickInMs },
  );
}

/** Returns an error if the member at the cursor is not allowed to perform this send, or undefined otherwise. */
function authorize(context: ApplyContext, send: SendView): Rejection | undefined {
  const { header, member } = context.live;
  if (context.isImported) return undefined;
  if (!member.isPresent) return createRejection('NOT_A_MEMBER', 'you are no longer a member');
  if (isForEarlierConversation(context, send.knownSequence)) return earlierConversationError();
  // Deletion is always allowed, regardless of what has changed since the message was sent.
  if (send.bodyKind === BODY_KIND.delete) return undefined;
  if (header.isClosed || header.isArchived) return checkWritable(header);
  if (header.isBlocked) return blockedError();
  // MLS commits are exempt because they do not contain message content. Otherwise, a member who lost a device or all
  // their keys would have to wait for an admin to notice.
  if (header.isSealed && send.has(SEND_FLAG.mlsCommit)) return undefined;
  const restricted = checkMute(context) ?? checkOwnExpiry(context, send);
  if (restricted !== undefined) return restricted;
  if (member.role === ROLE.owner || member.role === ROLE.admin) return undefined;
  // Members of an announcement-only group can still vote. In a channel, they can also react.
  if (send.bodyKind === BODY_KIND.reaction && (header.isChannel || isVote(context, send)))
    return undefined;
  if (send.bodyKind === BODY_KIND.pin && context.isServerAdmin && header.isChannel)
    return undefined;
  if ((header.settings & SETTINGS_BIT.sendAdminsOnly) !== 0) return adminsOnlyError();
  const isMessage =
    send.bodyKind === BODY_KIND.message
      ? checkExpirySupport(context, send) === undefined
      : header.isSealed && (send.has(SEND_FLAG.countable) || send.threadRoot > 0);
  return isMessage ? checkSlowMode(context) : undefined;
}

/** The rules of `authorize` that apply to every message, for a live preview. Changes nothing but the cursors. */
export function checkSender(context: SenderContext, user: Uint8Array): Rejection | undefined {
  if (isSystemUser(user)) return authorizeSystem(context, { bodyKind: BODY_KIND.message });
  const { live } = context;
  const { header, member } = live;
  if (!live.seekUser(user) || !member.isPresent) return unknownConversationError();
  const forbidden =
    checkWritable(header) ?? (header.isBlocked ? blockedError() : checkMute(context));
  if (forbidden !== undefined) return forbidden;
  if (member.role === ROLE.owner || member.role === ROLE.admin) return undefined;
  if ((header.settings & SETTINGS_BIT.sendAdminsOnly) !== 0) return adminsOnlyError();
  live.openSender(member.slot);
  return checkSlowMode(context);
}

/** In notes to self, the system user's slot would be mistaken for a peer's, so it can only delete and pin there. */
function authorizeSystem(
  context: SenderContext,
  send: Pick<SendView, 'bodyKind'>,
): Rejection | undefined {
  const { header } = context.live;
  if (send.bodyKind === BODY_KIND.delete) return undefined;
  const allowsDirect =
    supportsApplications(context) && (send.bodyKind === BODY_KIND.pin || header.slotCount > 1);
  if ((header.isDirect && !allowsDirect) || send.bodyKind === BODY_KIND.reaction) {
    const message = `sender is required for reactions and in ${supportsApplications(context) ? 'notes to self' : 'direct conversations'}`;
    return createRejection('BAD_FIELD', message, { field: 'sender' });
  }
  // A member must not be able to lock the backend out by archiving its group.
  const ignoresArchive = supportsApplications(context) && isManaged(header);
  return ignoresArchive && !header.isClosed ? undefined : checkWritable(header);
}

function checkSlowMode(context: SenderContext): Rejection | undefined {
  const { header, sender } = context.live;
  if (header.slowModeMs === 0 || sender.ref === 0 || sender.lastMessageTimeMs === 0)
    return undefined;
  const passedMs = context.clockMs - sender.lastMessageTimeMs;
  // A negative value means that the clock moved backward, so the time since the last message is unknown.
  if (passedMs < 0 || passedMs >= header.slowModeMs) return undefined;
  const retryAfterMs = header.slowModeMs - passedMs;
  return createRejection('SLOW_MODE', 'slow mode is on: wait before you send another message', {
    retryAfterMs,
  });
}

/** Rejects a reply to a row that does not exist or that the sender is not allowed to read. The row's kind is not checked. */
function checkReplyTarget(context: ApplyContext, send: SendView): Rejection | undefined {
  if (send.bodyKind !== BODY_KIND.message || send.target === 0) return undefined;
  const { header, firstReadable } = context.live;
  const isThere = send.target <= header.head && send.target >= firstReadable;
  return isThere ? undefined : unknownMessageError();
}

/**
 * Expiring messages in a log from before expiry were rejected as unrecognized, so their replay must fail with the
 * same reason.
 */
function checkExpirySupport({ settings }: ApplyContext, send: SendView): Rejection | undefined {
  return send.expireAfterS > 0 && settings.featureLevel < FEATURE_LEVEL.rows
    ? featureDisabledError()
    : undefined;
}

function unknownMessageError(): Rejection {
  return createRejection('MESSAGE_UNKNOWN', 'message not found');
}

function checkVeto(send: SendView): Rejection | undefined {
  if (!send.has(SEND_FLAG.veto)) return undefined;
  const reason = text(send.body);
  invariant(isReason(reason), 'send.veto-reason-known', { length: reason.length });
  return createRejection(reason, VETOED[reason] ?? 'the gateway rejected the message');
}

/** The user-facing messages for gateway vetoes. */
const VETOED: Partial<Record<Reason, string>> = {
  USER_UNKNOWN: 'user not found',
  ACCOUNT_SUSPENDED: 'the sender’s account is disabled: an admin can enable it again',
  MESSAGE_UNKNOWN: 'the message to forward was not found',
  TARGET_DELETED: 'the message to forward was deleted',
  MEDIA_UNKNOWN: 'the attached file was not found',
  MEDIA_NOT_READY:
    'an attached file is still being uploaded or processed: finish the upload, or try again shortly',
  FEATURE_DISABLED: 'this type of content is disabled on this server',
  ENCRYPTION_MISMATCH: 'this content does not match the encryption mode of the conversation',
};

function outOfOrderError(lastAccepted: number): Rejection {
  return createRejection('OUT_OF_ORDER', '`after` is not the last accepted clientSeq', {
    lastAccepted,
  });
}

function blockedError(): Rejection {
  return createRejection('BLOCKED', 'one of you has blocked the other');
}

function adminsOnlyError(): Rejection {
  return createRejection('ROLE_REQUIRED', 'only owners and admins can send messages here');
}
