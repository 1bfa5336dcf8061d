/**
 * Deduplicates group changes. A gateway resends unacknowledged commands after its Link disconnects. If a change with an
 * etag were applied twice, it would conflict with itself. Likewise, a member who was removed between the two attempts
 * would be added back. Changes are recorded like sends that do not use an outbox: in the same ring buffer and in the
 * shard's recent IDs. The system user is not a member, so its conditional upserts use only the recent IDs.
 */
import { findChangeKeyOffset, isConditionalUpsert } from '../../core/commands/change-key.ts';
import { COMMAND_OFFSET } from '../../core/commands/command.ts';
import type { ApplyContext } from './apply-context.ts';
import type { CommandResult, ApplyResult } from './contract.ts';
import { toRecentId } from './recent-ids.ts';
import { lookupKey, recordKey, type KeyQuery } from './send-window.ts';

/**
 * Returns the previous result if a change with this name has already been applied. Returns undefined if the name is new
 * or the caller was never a member.
 */
export function findEarlierChange(
  context: ApplyContext,
  bytes: Uint8Array,
): ApplyResult | undefined {
  const { live, conversation, nowMs, recentIds, settings } = context;
  const question = buildKeyQuery(bytes);
  if (question === undefined) return undefined;
  const usesRing = !isConditionalUpsert(bytes);
  if (usesRing && (!seekCaller(context, bytes) || live.sender.ref === 0)) return undefined;
  const earlier =
    (usesRing ? lookupKey(live.sender, question, nowMs) : undefined) ??
    recentIds?.find(toRecentId(settings.hashKey, question));
  if (earlier?.is !== 'hit') return undefined;
  const { sequence, timeMs } = earlier;
  return { conversation, answer: { is: 'commit', sequence, timeMs, replayed: true } };
}

/** Records only successful changes. A rejected change had no effect and can safely be rejected again. */
export function recordChange(
  context: ApplyContext,
  bytes: Uint8Array,
  answer: CommandResult,
): void {
  const { live, recentIds, settings } = context;
  const question = buildKeyQuery(bytes);
  if (question === undefined || answer.is === 'refused') return;
  if (!isConditionalUpsert(bytes)) {
    if (!seekCaller(context, bytes)) return;
    if (live.sender.ref === 0) live.createSender(live.member.slot, live.member.user.slice());
    recordKey(live, question, answer);
    live.markSenderDirty();
  }
  // Removing a member must still work when the table is full. In that case, only the ring buffer deduplicates the
  // gateway's retries.
  if (recentIds?.isFull === false) recentIds.add(toRecentId(settings.hashKey, question), answer);
}

/** Each name identifies a single change, so it also serves as the content hash. */
function buildKeyQuery(bytes: Uint8Array): KeyQuery | undefined {
  const idAt = findChangeKeyOffset(bytes);
  return idAt < 0 ? undefined : { command: bytes, idAt, hashAt: idAt };
}

/** Returns false if the caller was never a member. */
function seekCaller({ live }: ApplyContext, bytes: Uint8Array): boolean {
  if (!live.isCreated || !live.seekUser(bytes, COMMAND_OFFSET.caller)) return false;
  live.openSender(live.member.slot);
  return true;
}
