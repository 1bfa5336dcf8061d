/** The context for applying one command, and helpers that build its results. */
import type { Reason } from '../../core/errors.ts';
import { CLOCK_CORRECTION_MS_MIN } from '../../core/clock.ts';
import { NO_ID } from '../../core/commands/command.ts';
import { encodeFacts, type Facts } from '../../core/commands/facts.ts';
import { invariant } from '../../core/invariant.ts';
import { hashPayload } from '../../core/commands/payload-hash.ts';
import { encodeRow, ROW_FLAG } from '../../core/commands/row.ts';
import { SEQUENCE_MAX } from '../../core/ids.ts';
import type { CommandResult, ApplyResult } from './contract.ts';
import type { LiveConversation } from './live-conversation.ts';
import type { RecentIds } from './recent-ids.ts';
import type { RowAllocator } from './row-allocator.ts';
import type { ShardSettings } from './shard-settings.ts';
import type { TargetCache } from './target-cache.ts';
import { isSystemUser } from '../../core/rules/system-user.ts';
import { FEATURE_LEVEL } from './features.ts';
import { BUILT_IN, getApplication } from '../../core/rules/application.ts';

export interface ApplyContext {
  readonly live: LiveConversation;
  readonly targets: TargetCache;
  readonly rowSpace: RowAllocator;
  /** Undefined while an old log is replayed below the feature's level (features.ts). */
  readonly recentIds: RecentIds | undefined;
  readonly settings: ShardSettings;
  /** The index of the log entry being applied. */
  readonly index: number;
  /** Log time: see `computeLogTime`. */
  readonly nowMs: number;
  /** The leader's clock, which may be behind the timestamps that the leader assigns. Used for anything that depends on elapsed time. */
  readonly clockMs: number;
  /** True if the command imports history from another system. Imported messages count as read, and roles are not checked. */
  readonly isImported: boolean;
  /** See `CHANNEL_FLAG.serverAdmin`. */
  readonly isServerAdmin: boolean;
  /** A copy of the conversation ID. */
  readonly conversation: Uint8Array;
}

/**
 * Returns the log time, which is the later of the command's timestamp and the conversation's last timestamp. If the
 * last timestamp is far ahead, it came from a clock that has since been corrected, so the command's timestamp is used
 * instead. Otherwise users would see wrong times until real time caught up.
 */
export function computeLogTime(lastMs: number, stampMs: number): number {
  return lastMs - stampMs > CLOCK_CORRECTION_MS_MIN ? stampMs : Math.max(lastMs, stampMs);
}

/**
 * Returns the log time of an imported event, clamped between the timestamps of the conversation's last row and of the
 * command.
 */
export function computeImportTime(lastMs: number, originMs: number, stampMs: number): number {
  return Math.max(lastMs, Math.min(originMs, stampMs));
}

/** In logs from below these levels, the system user had no more rights than any other non-member. */
export function isSystemCaller({ settings }: ApplyContext, caller: Uint8Array): boolean {
  if (!isSystemUser(caller)) return false;
  const isBuiltIn = getApplication(caller) === BUILT_IN;
  return (
    settings.featureLevel >= (isBuiltIn ? FEATURE_LEVEL.hardening : FEATURE_LEVEL.applications)
  );
}

export function supportsApplications({ settings }: Pick<ApplyContext, 'settings'>): boolean {
  return settings.featureLevel >= FEATURE_LEVEL.applications;
}

export type Rejection = Extract<CommandResult, { readonly is: 'refused' }>;

export function createRejection(
  reason: Reason,
  message: string,
  details: Readonly<Record<string, string | number>> = {},
): Rejection {
  return { is: 'refused', reason, message, details };
}

export function reject(context: ApplyContext, answer: Rejection): ApplyResult {
  return { conversation: context.conversation, answer };
}

/** The error returned when the response must not reveal whether the conversation exists. */
export function unknownConversationError(): Rejection {
  return createRejection('CONVERSATION_UNKNOWN', 'conversation not found');
}

/** Succeeds without appending a row, because the conversation is already in the requested state. */
export function noopResult(context: ApplyContext): ApplyResult {
  const { header } = context.live;
  return {
    conversation: context.conversation,
    answer: { is: 'commit', sequence: header.head, timeMs: header.lastTimeMs, replayed: true },
  };
}

/** The success result for a command that changes registers without appending a row. */
export function registerResult(context: ApplyContext): CommandResult {
  const { live, nowMs } = context;
  return { is: 'commit', sequence: live.header.head, timeMs: nowMs, replayed: false };
}

/**
 * Assigns the next row's sequence number. This is the only place where sequence numbers are assigned. They have no
 * gaps, and timestamps only go backward after a clock correction. Each countable row increments the ordinal, so that
 * counts can be computed by subtraction.
 */
export function advanceHead(
  context: ApplyContext,
  countable: boolean,
  mentionAll: boolean,
): number {
  const { live, nowMs, index } = context;
  const header = live.header;
  const sequence = header.head + 1;
  invariant(sequence <= SEQUENCE_MAX, 'conversation.sequence-within', () => ({ sequence }));
  invariant(
    nowMs === computeLogTime(header.lastTimeMs, nowMs),
    'conversation.time-falls-with-its-clock-alone',
    () => ({ sequence }),
  );
  live.recordBucket(sequence, nowMs);
  header.head = sequence;
  header.lastTimeMs = nowMs;
  header.lastIndex = index;
  if (countable) {
    header.ordinal += 1;
    header.lastMessageSequence = sequence;
    if (mentionAll) header.mentionAllOrdinal += 1;
  }
  live.markHeaderDirty();
  return sequence;
}

/** Appends a row generated by the broker. */
export function appendFacts(
  context: ApplyContext,
  by: Uint8Array,
  facts: Facts,
): { readonly row: Uint8Array; readonly sequence: number } {
  const sequence = advanceHead(context, false, false);
  const { bodyKind, body } = encodeFacts(facts);
  const { header } = context.live;
  const row = encodeRow({
    bodyKind,
    flags: ROW_FLAG.server,
    sequence,
    timeMs: context.nowMs,
    ordinal: header.ordinal,
    mentionAllOrdinal: header.mentionAllOrdinal,
    clientSeq: 0,
    target: 0,
    sender: by,
    device: NO_ID,
    outbox: NO_ID,
    clientMessageId: NO_ID,
    payloadHash: hashPayload(context.settings.hashKey, NO_ID, body),
    mentions: new Uint8Array(0),
    body,
  });
  context.targets.retain(context.live.resident, sequence, row);
  return { row, sequence };
}

export function commitResult(context: ApplyContext, sequence: number): CommandResult {
  return { is: 'commit', sequence, timeMs: context.nowMs, replayed: false };
}
