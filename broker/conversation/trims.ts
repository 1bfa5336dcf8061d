/**
 * Removes expired messages. The leader finds them and proposes a trim, and this module decides the outcome
 * deterministically on every replica. Messages that are still unread by at least one member are deleted one by one, so
 * that unread counts stay accurate. Rows that all members have read can be removed in bulk, and subsequent reads start
 * after the removed range.
 */
import { NO_ID, type TrimCommand } from '../../core/commands/command.ts';
import { isMessage, RowView } from '../../core/commands/row.ts';
import { reportDeletion } from './access-report.ts';
import {
  appendFacts,
  commitResult,
  reject,
  noopResult,
  unknownConversationError,
  type ApplyContext,
} from './apply-context.ts';
import type { ApplyResult } from './contract.ts';
import { recordDeleted } from './deleted-unread.ts';
import { getVisibleMarkers } from './frozen-markers.ts';
import { trimHistories } from './marker-history.ts';
import { decodeOverlay, encodeOverlay, withDelete } from './overlay.ts';
import { dropPin, listPins } from './pins.ts';
import { removeReply } from './threads.ts';
import { eraseNextRows, isErasing } from './deletion.ts';

export function applyTrim(context: ApplyContext, command: TrimCommand): ApplyResult {
  if (!context.live.isCreated) return reject(context, unknownConversationError());
  const { header } = context.live;
  if (isErasing(header)) return eraseNextRows(context);
  const { from: sequence, dueMs } = command;
  if (!command.deletes) {
    if (header.isDeleted) return noopResult(context);
    if (command.through > 0 || dueMs === 0) return trimThrough(context, command.through);
    const trimmed = { through: sequence, sentByMs: dueMs, firstKept: header.firstKept };
    return { ...noopResult(context), access: [{ kind: 'history.trimmed', trimmed }] };
  }
  const deleted = deleteOne(context, sequence);
  const isReported = command.through === 0 && deleted.overlay !== undefined;
  const applied = isReported ? reportDeletion(context, deleted) : deleted;
  return dueMs === 0 ? applied : { ...applied, notDue: { sequence, dueMs } };
}

export function deleteOne(context: ApplyContext, sequence: number): ApplyResult {
  const { live, targets, nowMs, conversation } = context;
  const target =
    sequence < live.header.firstKept ? undefined : targets.get(live.resident, sequence);
  if (target === undefined) return noopResult(context);
  const row = new RowView(target.row);
  const overlay = decodeOverlay(target.overlay);
  if (overlay.deleted || !isMessage(row)) return noopResult(context);
  const facts = { is: 'trim', from: sequence, through: sequence, deleted: true } as const;
  const trim = appendFacts(context, NO_ID, facts);
  const value = encodeOverlay(withDelete(overlay, trim.sequence, nowMs));
  targets.setOverlay(live.resident, sequence, value);
  if (overlay.changeSequence === 0) live.header.overlayCount += 1;
  recordDeleted(context, row, overlay);
  live.markHeaderDirty();
  return {
    ...removeReply(context, row),
    ...(dropPin(live, sequence) ? { resourceChanged: true } : {}),
    conversation,
    answer: commitResult(context, trim.sequence),
    row: trim.row,
    overlay: { sequence, value, erased: true, editSequences: overlay.editSequences },
  };
}

/** Removes rows only if all members have read them. */
function trimThrough(context: ApplyContext, last: number): ApplyResult {
  const { live, conversation } = context;
  const from = Math.max(live.header.firstKept, 1);
  const through = Math.min(last, live.header.head);
  if (through < from || !isReadByAll(context, through)) return noopResult(context);
  const trim = appendFacts(context, NO_ID, { is: 'trim', from, through, deleted: false });
  live.extendHeader();
  live.header.firstKept = through + 1;
  for (const pin of listPins(live.header)) if (pin <= through) dropPin(live, pin);
  for (let slot = 0; slot < live.header.slotCount; slot++) {
    live.seekMember(slot);
    trimHistories(live, getVisibleMarkers(live.header, live.member));
  }
  live.markHeaderDirty();
  return {
    conversation,
    answer: commitResult(context, trim.sequence),
    row: trim.row,
    trimmed: { from, through },
    resourceChanged: true,
  };
}

function isReadByAll({ live }: ApplyContext, through: number): boolean {
  for (let slot = 0; slot < live.header.slotCount; slot++) {
    live.seekMember(slot);
    if (live.member.isPresent && live.member.readThrough < through) return false;
  }
  return true;
}
