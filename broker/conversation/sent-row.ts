/** Appends the row for a send and records its client sequence number. */
import {
  COMMAND_OFFSET,
  NO_ID,
  SEND_OFFSET,
  SEND_FLAG,
  type SendView,
} from '../../core/commands/command.ts';
import { writeU53 } from '../../core/bytes.ts';
import {
  BODY_KIND,
  ROW_AT,
  ROW_FIXED_BYTES,
  ROW_FLAG,
  ROW_VERSION,
} from '../../core/commands/row.ts';
import { advanceHead, type ApplyContext } from './apply-context.ts';
import { freezeNewSlot } from './frozen-markers.ts';
import { isSameIdAt } from './packed.ts';
import { findPollShape } from './polls.ts';
import { toRecentId, type RecentId } from './recent-ids.ts';
import { recordNumber, recordKey, type KeyQuery, type WindowQuery } from './send-window.ts';

/** A send together with its cached lookup results. */
export interface SendContext {
  readonly send: SendView;
  readonly question: WindowQuery;
  readonly hasOutbox: boolean;
  /** Undefined if the send uses an outbox or does not have an ID, or if the shard does not track recent IDs yet. */
  readonly recentId: RecentId | undefined;
}

/** Records the client sequence number of an accepted send. The sender record must already be open. */
export function accept(
  context: ApplyContext,
  sending: SendContext,
  accepted: { readonly sequence: number; readonly timeMs: number },
): void {
  const { live } = context;
  if (live.member.slot < 0) {
    // The system user gets a slot with its first send to a group. In a direct conversation, it gets the third slot with
    // its first message, because deleting and pinning are idempotent without a record.
    if (live.header.isDirect && sending.send.bodyKind !== BODY_KIND.message) return;
    live.markMemberDirty(live.addSlot(sending.send.caller));
    if (live.header.hasFrozen) freezeNewSlot(live);
  }
  if (live.sender.ref === 0) live.createSender(live.member.slot, live.member.user.slice());
  if (sending.hasOutbox) recordNumber(live, sending.question, accepted);
  else if (hasId(sending.send)) recordKey(live, toKeyQuery(sending.send), accepted);
  if (sending.recentId !== undefined) context.recentIds?.add(sending.recentId, accepted);
  live.markSenderDirty();
}

/** Appends the row for a send. `target` is a row sequence number. */
export function appendSent(
  context: ApplyContext,
  sending: SendContext,
  target: number,
): { readonly row: Uint8Array; readonly sequence: number; readonly countable: boolean } {
  const { live, nowMs } = context;
  const { send, hasOutbox } = sending;
  const { flags, bodyKind } = send;
  const isSealed = bodyKind === BODY_KIND.sealed;
  const isReply = send.threadRoot > 0;
  const isThreadOnly = isReply && (flags & SEND_FLAG.threadBroadcast) === 0;
  const silent = (flags & SEND_FLAG.silent) !== 0 || (isReply && context.isImported);
  const countable =
    (flags & SEND_FLAG.countable) !== 0 &&
    !silent &&
    !isThreadOnly &&
    !context.isImported &&
    (bodyKind === BODY_KIND.message || isSealed);
  const mentionAll = countable && (flags & SEND_FLAG.mentionAll) !== 0;
  const sequence = advanceHead(context, countable, mentionAll);
  // An imported message counts as read, but conversation lists still show it as the last message.
  if (context.isImported && bodyKind === BODY_KIND.message && !isThreadOnly)
    live.header.lastMessageSequence = sequence;
  // Reactions carry data in the mentions field that only `apply` needs, so that field is not copied to the row.
  const isReaction = bodyKind === BODY_KIND.reaction;
  const restAt = isReaction ? send.bodyAt : SEND_OFFSET.mentions;
  const length = ROW_FIXED_BYTES + send.bodyEnd - restAt;
  context.rowSpace.allocate(length);
  const { at, chunk } = context.rowSpace;
  const { bytes, view } = chunk;
  view.setUint32(at + ROW_AT.length, length, true);
  bytes[at + ROW_AT.version] = ROW_VERSION;
  bytes[at + ROW_AT.bodyKind] = bodyKind;
  view.setUint16(
    at + ROW_AT.flags,
    (countable ? ROW_FLAG.countable : 0) |
      (silent ? ROW_FLAG.silent : 0) |
      (isThreadOnly ? ROW_FLAG.threadOnly : 0) |
      (mentionAll ? ROW_FLAG.mentionAll : 0) |
      (hasOutbox ? ROW_FLAG.outbox : 0) |
      (isSealed && (flags & SEND_FLAG.mlsCommit) !== 0 ? ROW_FLAG.mlsCommit : 0),
    true,
  );
  writeU53(view, at + ROW_AT.sequence, sequence);
  writeU53(view, at + ROW_AT.timeMs, nowMs);
  writeU53(view, at + ROW_AT.ordinal, live.header.ordinal);
  writeU53(view, at + ROW_AT.mentionAllOrdinal, live.header.mentionAllOrdinal);
  writeU53(view, at + ROW_AT.clientSeq, hasOutbox ? sending.question.clientSeq : 0);
  writeU53(view, at + ROW_AT.target, target);
  bytes.set(
    send.bytes.subarray(COMMAND_OFFSET.caller, COMMAND_OFFSET.caller + 16),
    at + ROW_AT.sender,
  );
  // device, outbox, clientMessageId and payloadHash have the same layout in a send as in a row.
  bytes.set(send.bytes.subarray(SEND_OFFSET.device, SEND_OFFSET.peer), at + ROW_AT.device);
  if (!hasOutbox) bytes.fill(0, at + ROW_AT.outbox, at + ROW_AT.clientMessageId);
  view.setUint16(at + ROW_AT.mentionCount, isReaction ? 0 : send.mentionCount, true);
  if (bodyKind === BODY_KIND.message || isSealed)
    view.setUint32(at + ROW_AT.expireAfterS, send.expireAfterS, true);
  if (bodyKind === BODY_KIND.message) bytes[at + ROW_AT.pollShape] = findPollShape(context, send);
  bytes.set(send.bytes.subarray(restAt, send.bodyEnd), at + ROW_FIXED_BYTES);
  const row = bytes.subarray(at, at + length);
  context.targets.retain(live.resident, sequence, row);
  return { row, sequence, countable };
}

export function toKeyQuery(send: SendView): KeyQuery {
  return {
    command: send.bytes,
    idAt: SEND_OFFSET.clientMessageId,
    hashAt: SEND_OFFSET.payloadHash,
  };
}

/** Returns the recent ID for a send that does not use an outbox. */
export function getRecentId(context: ApplyContext, send: SendView): RecentId | undefined {
  return context.recentIds !== undefined && hasId(send)
    ? toRecentId(context.settings.hashKey, toKeyQuery(send))
    : undefined;
}

function hasId(send: SendView): boolean {
  return !isSameIdAt(send.bytes, SEND_OFFSET.clientMessageId, NO_ID, 0);
}
