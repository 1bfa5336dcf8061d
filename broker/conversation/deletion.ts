/**
 * Deletes a conversation. The header remains, with the key, the type and the former members, so that sequence numbers
 * are never reused and legal holds still apply. The rows before the deletion are erased in steps, one for each
 * trim. If the deletion's proposer does not send them all, the leader's trimmer does.
 */
import { EMPTY } from '../../core/bytes.ts';
import { SYSTEM_USER } from '../../core/rules/system-user.ts';
import {
  readApplicationData,
  readType,
  writeApplicationData,
  writeControls,
} from './application-data.ts';
import {
  appendFacts,
  createRejection,
  noopResult,
  registerResult,
  type ApplyContext,
  type Rejection,
} from './apply-context.ts';
import type { ApplyResult, MembershipChange } from './contract.ts';
import { FEATURE_LEVEL } from './features.ts';
import { HEADER_FLAG, PROPERTY_BIT, type HeaderCursor } from './header.ts';
import { dropInvitation } from './invitations.ts';
import { dropPin, listPins } from './pins.ts';
import { setProperties } from './properties.ts';
import { clearRestrictions } from './restrictions.ts';
import { setRetention } from './update-conversation.ts';

/** All replicas must use the same number. */
const ROWS_AT_ONCE = 256;
const RETRY_MS = 10_000;

export function deleteConversation(context: ApplyContext): ApplyResult {
  const { live, nowMs } = context;
  const { header } = live;
  const listingChanged = header.isChannel;
  const facts = { is: 'update', fields: ['deleted'], name: '', closed: true } as const;
  const { row, sequence } = appendFacts(context, SYSTEM_USER, facts);
  const members: MembershipChange[] = [];
  for (let slot = 0; slot < header.slotCount; slot++) {
    live.seekMember(slot);
    if (!live.member.isPresent) continue;
    members.push({ user: live.member.user.slice(), joined: false, sequence });
    live.member.clearPrivateState();
    live.leave(sequence);
  }
  clearFields(context);
  header.flags |= HEADER_FLAG.closed;
  header.propertyBits |= PROPERTY_BIT.deleted;
  header.etag += 1;
  const erased = eraseNextRows(context);
  return {
    ...erased,
    answer: registerResult(context),
    row,
    members,
    listingChanged,
    keeps: header.keepMs > 0,
    ...(isErasing(header) ? { due: { sequence, dueMs: nowMs } } : {}),
  };
}

/** A deleted conversation accepts no rows, so its head is the row that deleted it. */
export function isErasing(header: HeaderCursor): boolean {
  return header.isDeleted && header.firstKept < header.head;
}

export function eraseNextRows(context: ApplyContext): ApplyResult {
  const { live, conversation, index } = context;
  const { header } = live;
  if (!isErasing(header)) return noopResult(context);
  const from = Math.max(header.firstKept, 1);
  const through = Math.min(from + ROWS_AT_ONCE, header.head) - 1;
  live.extendHeader();
  header.firstKept = through + 1;
  header.lastIndex = index;
  live.markHeaderDirty();
  return {
    conversation,
    answer: registerResult(context),
    trimmed: { from, through },
    resourceChanged: true,
  };
}

/** Starts an empty conversation in place of a deleted one. The caller must append its first row. */
export function clearDeletion({ live: { header }, nowMs }: ApplyContext): void {
  header.flags &= ~HEADER_FLAG.closed;
  header.propertyBits &= ~PROPERTY_BIT.deleted;
  header.firstKept = header.head + 1;
  header.createTimeMs = nowMs;
}

/**
 * Whether the member at the cursor queued a send before a deletion: they have joined since, and every row that they knew
 * is gone. The row before `firstKept` is the deletion itself, and a sender who saw it means the new conversation.
 */
export function isForEarlierConversation(
  { live, settings }: ApplyContext,
  knownSequence: number,
): boolean {
  return (
    knownSequence > 0 &&
    knownSequence < live.member.joinSequence &&
    knownSequence < live.header.firstKept - 1 &&
    settings.featureLevel >= FEATURE_LEVEL.knownSequence
  );
}

export function earlierConversationError(): Rejection {
  return createRejection(
    'CONVERSATION_UNKNOWN',
    'the conversation was deleted after this message was written: check its members, and send a new message',
  );
}

export function erasingError(): Rejection {
  const message = 'the messages of the deleted conversation are still being erased: retry later';
  return createRejection('OVERLOADED', message, { retryAfterMs: RETRY_MS });
}

function clearFields(context: ApplyContext): void {
  const { live } = context;
  const { header } = live;
  live.setName(EMPTY);
  live.setImage(EMPTY);
  live.setDescription(EMPTY);
  while (header.invitationCount > 0) dropInvitation(live, 0);
  for (const pin of listPins(header)) dropPin(live, pin);
  if (!header.isKeptByOperator) setRetention(context, { caller: SYSTEM_USER, keepMs: 0 });
  writeApplicationData(live, { key: readApplicationData(header).key, custom: '' });
  clearRestrictions(context);
  setProperties(live, { channel: false, archived: false, topic: '', messageTimerMs: 0 });
  writeControls(live, readType(header), 0);
  header.lastMessageSequence = 0;
}
