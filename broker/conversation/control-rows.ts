/**
 * Edits, deletes and reactions are separate rows that modify an earlier row through its overlay. A delete erases the
 * content, edits and reactions, but leaves a tombstone that retains the row's fixed-size fields and hash.
 */
import { COMMAND_OFFSET, SEND_FLAG } from '../../core/commands/command.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { invariant } from '../../core/invariant.ts';
import { BODY_KIND, isMessage, ROW_AT, RowView } from '../../core/commands/row.ts';
import { PINS_MAX } from '../../core/portable/limits.ts';
import {
  commitResult,
  createRejection,
  isSystemCaller,
  reject,
  type ApplyContext,
  type Rejection,
} from './apply-context.ts';
import type { ApplyResult } from './contract.ts';
import { recordDeleted } from './deleted-unread.ts';
import { findMentionChange, recountMentions } from './edited-mentions.ts';
import { FEATURE_LEVEL } from './features.ts';
import {
  decodeOverlay,
  encodeOverlay,
  withDelete,
  withEdit,
  withReactions,
  type Overlay,
} from './overlay.ts';
import { isSameIdAt } from './packed.ts';
import { addPin, dropPin, findPinOrigin } from './pins.ts';
import { checkPollEdit, checkVote, findPollShape } from './polls.ts';
import { changeReactions, REACTION_KINDS_MAX, unpadEmoji } from './reactions.ts';
import { accept, appendSent, type SendContext } from './sent-row.ts';
import { findSequence } from './send-window.ts';
import { followEditedMentions, removeReply } from './threads.ts';
import { checkLock } from './locks.ts';
import { getActingRole, hasMemberRight } from './channel-rules.ts';
import { MEMBER_RIGHT } from './header.ts';

interface Target {
  readonly sequence: number;
  readonly row: RowView;
  readonly overlay: Overlay;
  readonly isOwn: boolean;
}

type ControlHandler = (context: ApplyContext, sending: SendContext) => ApplyResult;

const CONTROLS: Partial<
  Record<number, { readonly apply: ControlHandler; readonly level: number }>
> = {
  [BODY_KIND.edit]: { apply: applyEdit, level: FEATURE_LEVEL.first },
  [BODY_KIND.delete]: { apply: applyDelete, level: FEATURE_LEVEL.first },
  [BODY_KIND.reaction]: { apply: applyReaction, level: FEATURE_LEVEL.rows },
  [BODY_KIND.pin]: { apply: applyPin, level: FEATURE_LEVEL.rows },
};

/** Whether a send of this kind changes an earlier row. */
export function isControlKind(bodyKind: number): boolean {
  return CONTROLS[bodyKind] !== undefined;
}

/** Returns the handler for a control row, or undefined if there is no handler at the level of the log that is being replayed. */
export function findControlHandler(
  { settings }: ApplyContext,
  bodyKind: number,
): ControlHandler | undefined {
  const control = CONTROLS[bodyKind];
  // The level is 0 until the shard's first settings entry.
  const level = Math.max(settings.featureLevel, FEATURE_LEVEL.first);
  return control !== undefined && control.level <= level ? control.apply : undefined;
}

function applyEdit(context: ApplyContext, sending: SendContext): ApplyResult {
  const target = resolveTarget(context, sending);
  if ('is' in target) return reject(context, target);
  const forbidden =
    checkEdit(context, sending, target) ?? checkPollEdit(context, sending.send, target.row);
  if (forbidden !== undefined) return reject(context, forbidden);
  const { row, sequence } = appendSent(context, sending, target.sequence);
  const edit = { sequence, timeMs: context.nowMs, body: sending.send.body };
  const change = findMentionChange(context, sending.send, target);
  const mentions = change?.after ?? target.overlay.mentions;
  const value = encodeOverlay({ ...withEdit(target.overlay, edit), mentions });
  commitOverlay(context, sending, target, { sequence, value });
  if (change !== undefined) recountMentions(context, target.row, change);
  return {
    ...(change && { changesMentions: true, ...followEditedMentions(context, target.row, change) }),
    conversation: context.conversation,
    answer: commitResult(context, sequence),
    row,
    overlay: { sequence: target.sequence, value, erased: false },
  };
}

function applyDelete(context: ApplyContext, sending: SendContext): ApplyResult {
  const target = resolveTarget(context, sending);
  if ('is' in target) return reject(context, target);
  if (!target.isOwn && !canModerate(context, sending))
    return reject(
      context,
      createRejection('ROLE_REQUIRED', 'only the sender or an admin can delete this message'),
    );
  // Deleting an already deleted message succeeds without appending a row.
  if (target.overlay.deleted)
    return acceptUnchanged(context, sending, getLastChange(target.overlay));
  const { row, sequence } = appendSent(context, sending, target.sequence);
  const value = encodeOverlay(withDelete(target.overlay, sequence, context.nowMs));
  commitOverlay(context, sending, target, { sequence, value });
  recordDeleted(context, target.row, target.overlay);
  const { dueMs } = target.row;
  return {
    ...removeReply(context, target.row),
    ...(dueMs === 0 ? {} : { notDue: { sequence: target.sequence, dueMs } }),
    ...(dropPin(context.live, target.sequence) ? { resourceChanged: true } : {}),
    conversation: context.conversation,
    answer: commitResult(context, sequence),
    row,
    overlay: {
      sequence: target.sequence,
      value,
      erased: true,
      editSequences: target.overlay.editSequences,
    },
  };
}

/** Adding a reaction that already exists, or removing one that does not, succeeds without appending a row. */
function applyReaction(context: ApplyContext, sending: SendContext): ApplyResult {
  const target = resolveTarget(context, sending);
  if ('is' in target) return reject(context, target);
  const { overlay, row: of } = target;
  if (overlay.deleted) return reject(context, targetDeletedError());
  const isRemoved = sending.send.has(SEND_FLAG.remove);
  const { slot } = context.live.member;
  const emoji = unpadEmoji(sending.send.mentions);
  const shape = findPollShape(context, sending.send, of);
  const reactions = changeReactions(overlay.rest, { emoji, slot, isRemoved, isPoll: shape !== 0 });
  if (reactions === 'same')
    return isRemoved
      ? acceptUnchanged(context, sending, { sequence: of.sequence, timeMs: of.timeMs })
      : acceptUnchanged(context, sending, getLastChange(overlay));
  if (reactions === 'full') return reject(context, reactionKindsError());
  const invalid = isRemoved ? undefined : checkVote(context, shape, emoji, overlay.rest);
  if (invalid !== undefined) return reject(context, invalid);
  const { row, sequence } = appendSent(context, sending, target.sequence);
  const change = { sequence, timeMs: context.nowMs, reactions };
  const value = encodeOverlay(withReactions(overlay, change));
  commitOverlay(context, sending, target, { sequence, value });
  return {
    conversation: context.conversation,
    answer: commitResult(context, sequence),
    row,
    overlay: { sequence: target.sequence, value, erased: false },
  };
}

/** Validates an imported reaction before a slot is allocated for its sender, because a rejected command must not change any state. */
export function checkFirstReaction(
  context: ApplyContext,
  { send }: SendContext,
): Rejection | undefined {
  const { live, targets } = context;
  const isPlain = !send.has(SEND_FLAG.remove) && !send.has(SEND_FLAG.targetIsClientSeq);
  const isStored = isPlain && send.target >= Math.max(1, live.header.firstKept);
  const target = isStored ? targets.get(live.resident, send.target) : undefined;
  if (target === undefined || !isMessage(new RowView(target.row)))
    return createRejection('MESSAGE_UNKNOWN', 'message not found');
  const overlay = decodeOverlay(target.overlay);
  if (overlay.deleted) return targetDeletedError();
  const change = {
    emoji: unpadEmoji(send.mentions),
    slot: live.header.slotCount,
    isRemoved: false,
    isPoll: findPollShape(context, send, new RowView(target.row)) !== 0,
  };
  return changeReactions(overlay.rest, change) === 'full' ? reactionKindsError() : undefined;
}

function reactionKindsError(): Rejection {
  return createRejection(
    'QUOTA_EXCEEDED',
    `the message has reached the limit of ${REACTION_KINDS_MAX} distinct reactions: use one of them`,
    {
      kindsMax: REACTION_KINDS_MAX,
    },
  );
}

/** Pins are stored on the conversation, so the message itself is not modified. */
function applyPin(context: ApplyContext, sending: SendContext): ApplyResult {
  const target = resolveTarget(context, sending);
  if ('is' in target) return reject(context, target);
  const { live, conversation } = context;
  const isDm = live.header.isDirect || live.header.isGroupDm;
  if (!isDm && !canPin(context, sending) && !context.isImported)
    return reject(
      context,
      createRejection('ROLE_REQUIRED', 'only owners and admins can pin messages here'),
    );
  const locked = checkLock(context, sending.send.caller, 'pins');
  if (locked !== undefined) return reject(context, locked);
  if (target.overlay.deleted) return reject(context, targetDeletedError());
  const isRemoved = sending.send.has(SEND_FLAG.remove);
  const by = findPinOrigin(live.header, target.sequence);
  if ((by !== undefined) !== isRemoved) {
    const { sequence, timeMs } = by ?? target.row;
    return acceptUnchanged(context, sending, { sequence, timeMs });
  }
  if (!isRemoved && live.header.pinCount >= PINS_MAX)
    return reject(
      context,
      createRejection(
        'QUOTA_EXCEEDED',
        `the limit of ${PINS_MAX} pinned messages has been reached: unpin one first`,
        {
          pinsMax: PINS_MAX,
        },
      ),
    );
  const { row, sequence } = appendSent(context, sending, target.sequence);
  const { nowMs: timeMs } = context;
  if (isRemoved) dropPin(live, target.sequence);
  else addPin(live, target.sequence, { sequence, timeMs });
  accept(context, sending, { sequence, timeMs });
  return { conversation, answer: commitResult(context, sequence), row, resourceChanged: true };
}

function canPin(context: ApplyContext, sending: SendContext): boolean {
  return (
    canModerate(context, sending) ||
    getActingRole(context) === ROLE.admin ||
    hasMemberRight(context, MEMBER_RIGHT.pin)
  );
}

function canModerate(context: ApplyContext, { send }: SendContext): boolean {
  if (isSystemCaller(context, send.caller)) return true;
  const { role } = context.live.member;
  return role === ROLE.owner || role === ROLE.admin;
}

function commitOverlay(
  context: ApplyContext,
  sending: SendContext,
  target: Target,
  change: { readonly sequence: number; readonly value: Uint8Array },
): void {
  const { live, targets, nowMs } = context;
  targets.setOverlay(live.resident, target.sequence, change.value);
  if (target.overlay.changeSequence === 0) live.header.overlayCount += 1;
  accept(context, sending, { sequence: change.sequence, timeMs: nowMs });
}

/**
 * Succeeds without appending a row, because the message is already in the requested state. The send's sequence number
 * counts as accepted.
 */
function acceptUnchanged(
  context: ApplyContext,
  sending: SendContext,
  old: { readonly sequence: number; readonly timeMs: number },
): ApplyResult {
  accept(context, sending, old);
  const { conversation } = context;
  return { conversation, answer: { is: 'commit', ...old, replayed: false } };
}

function getLastChange({ changeSequence: sequence, changeTimeMs: timeMs }: Overlay): {
  readonly sequence: number;
  readonly timeMs: number;
} {
  return { sequence, timeMs };
}

function targetDeletedError(): Rejection {
  return createRejection('TARGET_DELETED', 'the message was deleted');
}

/** Returns the message that the control row targets, if it exists and is visible to the caller. */
function resolveTarget(context: ApplyContext, sending: SendContext): Target | Rejection {
  const { live, targets } = context;
  const { send } = sending;
  const unknown = createRejection('MESSAGE_UNKNOWN', 'message not found');
  let sequence = send.target;
  if (send.has(SEND_FLAG.targetIsClientSeq))
    sequence =
      sending.hasOutbox && live.sender.ref !== 0
        ? findSequence(live.sender, sending.question, send.target)
        : 0;
  if (sequence < 1 || sequence > live.header.head || sequence < live.firstReadable) return unknown;
  const target = targets.get(live.resident, sequence);
  // A send that changed nothing is recorded under some earlier row. If that send was still in flight when this command
  // was proposed, the leader has loaded neither that row nor its thread.
  const isHardened = context.settings.featureLevel >= FEATURE_LEVEL.hardening;
  if (isHardened && send.has(SEND_FLAG.targetIsClientSeq) && !isTargetSend(target?.row, send))
    return unknown;
  // The target row must be in memory: either Needs.target was satisfied before the command was proposed, or the row was
  // appended while the command was pending.
  invariant(target !== undefined, 'control-rows.target-resident', { sequence });
  const row = new RowView(target.row);
  invariant(row.sequence === sequence, 'control-rows.target-is-the-row', { sequence });
  if (!isMessage(row)) return unknown;
  const isOwn = isSameIdAt(row.bytes, ROW_AT.sender, send.bytes, COMMAND_OFFSET.caller);
  return { sequence, row, overlay: decodeOverlay(target.overlay), isOwn };
}

/** Whether the row was appended by the send that the control row names by its clientSeq. */
function isTargetSend(row: Uint8Array | undefined, send: SendContext['send']): boolean {
  return (
    row !== undefined &&
    new RowView(row).clientSeq === send.target &&
    isSameIdAt(row, ROW_AT.sender, send.caller, 0) &&
    isSameIdAt(row, ROW_AT.outbox, send.outbox, 0)
  );
}

function checkEdit(
  context: ApplyContext,
  { send }: SendContext,
  target: Target,
): Rejection | undefined {
  const { editWindowMs, editsMax } = context.settings;
  if (!target.isOwn) return createRejection('ROLE_REQUIRED', 'only the sender can edit a message');
  if (target.overlay.deleted) return targetDeletedError();
  if (context.nowMs - target.row.timeMs > editWindowMs && !context.isImported)
    return createRejection('EDIT_WINDOW_PASSED', 'the message is too old to be edited', {
      editWindowMs,
    });
  const isConditional =
    send.has(SEND_FLAG.ifUnedited) &&
    context.settings.featureLevel >= FEATURE_LEVEL.conditionalEdits;
  if (isConditional && target.overlay.editCount > 0)
    return createRejection('EDIT_WINDOW_PASSED', 'the message has already been edited');
  if (target.overlay.editCount >= editsMax)
    return createRejection(
      'EDIT_WINDOW_PASSED',
      `the message has reached the limit of ${editsMax} edits: send a new message`,
      {
        editsMax,
      },
    );
  return undefined;
}
