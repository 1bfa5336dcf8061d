/**
 * Brings a live connection up to date. It runs after a hello with a sync token, after a gap in a shard's feed, and
 * in the checks of sync-progress.ts. It skips unavailable shards and reports them in its result.
 */
import { sameBytes } from '../../../core/bytes.ts';
import { encodeId } from '../../../core/ids.ts';
import { parseAddress } from '../../../api/methods/address.ts';
import { affectsShard, getShard, type Unavailable } from '../../../api/sync/availability.ts';
import {
  getAvailableChangesSince,
  filterStillLeft,
  fetchViews,
  splitIds,
  type ChangedConversation,
} from '../../../api/sync/changes.ts';
import {
  CONVERSATIONS_PER_FRAME,
  RESUME_BYTES_MAX,
  RESUME_CURSORS_MAX,
  RESUME_ROWS_MAX,
} from '../../../api/validation/limits.ts';
import { badField } from '../../../api/validation/field-errors.ts';
import { query, waitForSpace, type Routine } from '../../../api/routines/routine.ts';
import type { Caller } from '../../../api/methods/caller.ts';
import type { ClientFrame, ServerFrame, GatewayContext } from '../../../api/methods/contract.ts';
import type { SyncPosition } from '../../../api/sync/sync-token.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { CatchUpAnswer } from '../../../proto/gen/parley/broker/v1/link_pb.ts';
import {
  buildCatchUpQuery,
  countBytes,
  fitToBudget,
  prefetch,
  type Budget,
  type ResumeCursor,
} from './catch-up-prefetch.ts';

/** Receives the output of a resume. */
export interface ResumeSink {
  push(frame: ServerFrame): void;
  /** Returns the highest sequence number that has been held back for this conversation since its catch-up began, or 0 if none. */
  heldThrough(conversationId: string): number;
  /** Resumes pushing this conversation's rows. */
  release(conversationId: string): void;
}

export interface SyncResult {
  readonly position: SyncPosition;
  readonly unavailable: Unavailable | undefined;
}

type HelloResume = NonNullable<NonNullable<ClientFrame['hello']>['resume']>;

/** If a conversation is still growing faster than it can be read after this many rounds, it is reported as a gap. */
const ROUNDS_MAX = 4;

export function parseCursors(resume: HelloResume, caller: Caller): ResumeCursor[] {
  if (resume.cursors.length > RESUME_CURSORS_MAX)
    throw badField('hello.resume.cursors', `has more than ${RESUME_CURSORS_MAX} items`);
  return resume.cursors.map((cursor, i) => {
    const field = `hello.resume.cursors[${i}]`;
    const address = parseAddress(cursor.conversationId, caller.user, `${field}.conversationId`);
    if (cursor.sequence < 0) throw badField(`${field}.sequence`, 'must not be negative');
    const { conversation, conversationId } = address;
    return { conversation, conversationId, epoch: cursor.epoch, sequence: cursor.sequence };
  });
}

/** Pushes all changes since the given position and returns the device's new position. Skipped cursors are not released. */
export function* resume(
  sink: ResumeSink,
  caller: Caller,
  context: GatewayContext,
  from: { readonly since: SyncPosition; readonly cursors: readonly ResumeCursor[] },
): Routine<SyncResult> {
  const changes = yield* getAvailableChangesSince(caller, context, from.since, { isLive: true });
  yield* pushDepartures(sink, caller, changes.left);
  yield* pushViews(sink, caller, changes.changed);
  const changed = new Set(changes.changed.map((entry) => encodeId('cnv', entry.conversation)));
  // The client may know of a conversation whose join has not reached the directory yet.
  if (from.cursors.length > 0 && context.checks.deliversLateJoins(caller.user)) {
    const open = splitIds(changes.open);
    for (const { conversation, conversationId } of from.cursors)
      if (!open.some((raw) => sameBytes(raw, conversation))) changed.add(conversationId);
  }
  const budget = { rows: RESUME_ROWS_MAX, bytes: RESUME_BYTES_MAX };
  const { position, unavailable } = changes;
  // Without the account log, the changes are unknown, but the cursors still name conversations in other shards.
  const isUnknown = unavailable?.isAll === true;
  const isSkipped = ({ conversation }: ResumeCursor): boolean => {
    const shard = getShard(conversation, context);
    return isUnknown ? context.isShardUnavailable(shard) : affectsShard(unavailable, shard);
  };
  const isBehind = ({ conversationId }: ResumeCursor): boolean =>
    isUnknown || changed.has(conversationId) || sink.heldThrough(conversationId) > 0;
  const behind = from.cursors.filter((cursor) => !isSkipped(cursor) && isBehind(cursor));
  const heldBefore = behind.map(({ conversationId }) => sink.heldThrough(conversationId));
  const answers = yield* prefetch(caller, context, behind);
  for (const cursor of from.cursors) {
    const { conversationId } = cursor;
    if (isSkipped(cursor)) continue;
    if (isBehind(cursor)) {
      if (budget.bytes < RESUME_BYTES_MAX) yield* waitForSpace();
      const at = behind.indexOf(cursor);
      // A newer row may have deleted a prefetched message or removed the user.
      const answer = heldBefore[at] === sink.heldThrough(conversationId) ? answers[at] : undefined;
      const prefetched = answer && fitToBudget(answer, context, { cursor, budget });
      yield* catchUp(sink, caller, context, { cursor, budget, prefetched });
    }
    sink.release(conversationId);
  }
  return { position, unavailable };
}

/**
 * Finds conversation changes that this connection was not notified of. If `isTrusted` is set, no pushes have been lost
 * so far, so only changes after the latest push can be missing. Otherwise, every change is reported. The same applies to
 * the shards that the previous run `skipped`.
 */
export function* verify(
  sink: ResumeSink,
  caller: Caller,
  context: GatewayContext,
  from: {
    readonly since: SyncPosition;
    readonly isTrusted: boolean;
    readonly skipped: Unavailable | undefined;
    /** The wall clock time at which `since` was current. */
    readonly sinceMs: number;
    readonly isAudit: boolean;
  },
): Routine<SyncResult> {
  const changes = yield* getAvailableChangesSince(caller, context, from.since, { isLive: true });
  const isMissed = ({ conversation, timeMs }: ChangedConversation): boolean =>
    !from.isTrusted ||
    affectsShard(from.skipped, getShard(conversation, context)) ||
    timeMs > context.lastSeenMs(conversation);
  const toPush = changes.changed.filter((entry) => entry.isJoined || isMissed(entry));
  const missed = toPush.filter(isMissed);
  if (from.isTrusted && from.skipped === undefined) {
    // A join or a marker also changes a conversation whose last row was never addressed to this gateway.
    const lost = missed.filter(
      ({ conversation, timeMs, isJoined }) =>
        !isJoined &&
        timeMs > from.sinceMs &&
        !context.checks.mayHaveForgotten(conversation, timeMs),
    );
    context.quality.onMissedPushes(lost.length);
    if (from.isAudit && lost.length > 0) context.checks.checkAll();
  }
  // Resend joins and leaves, because a lagging dispatcher may have delivered a join after the device listed its
  // conversations.
  yield* pushDepartures(sink, caller, changes.left);
  yield* pushViews(sink, caller, toPush);
  for (const entry of missed)
    sink.push({
      gap: {
        scope: 'conversation',
        conversationId: encodeId('cnv', entry.conversation),
        reason: 'RESYNC',
        epoch: context.epoch(),
      },
    });
  return { position: changes.position, unavailable: changes.unavailable };
}

export function* pushDepartures(
  sink: ResumeSink,
  caller: Caller,
  left: readonly Uint8Array[],
): Routine<void> {
  const removed = yield* filterStillLeft(caller, left);
  if (removed.length > 0) sink.push({ conversations: { removed } });
}

function* pushViews(
  sink: ResumeSink,
  caller: Caller,
  changed: readonly ChangedConversation[],
): Routine<void> {
  for (let at = 0; at < changed.length;) {
    if (at > 0) yield* waitForSpace();
    const page = changed.slice(at, at + CONVERSATIONS_PER_FRAME);
    const views = yield* fetchViews(caller, page, { each: 0, of: 0 });
    sink.push({ conversations: { items: views.conversations } });
    at += views.answered;
  }
}

/** Pushes one conversation's missing rows, or reports a gap. The conversation's live rows are held back in the meantime. */
export function* catchUp(
  sink: ResumeSink,
  caller: Caller,
  context: GatewayContext,
  at: {
    readonly cursor: ResumeCursor;
    readonly budget: Budget;
    readonly prefetched: Plain<CatchUpAnswer> | undefined;
  },
): Routine<void> {
  const { cursor, budget } = at;
  const { conversationId } = cursor;
  let through = cursor.sequence;
  let epoch = cursor.epoch;
  for (let round = 0; round < ROUNDS_MAX; round++) {
    const heldBeforeQuery = sink.heldThrough(conversationId);
    const answer: Plain<CatchUpAnswer> =
      (round === 0 ? at.prefetched : undefined) ??
      (yield* query(buildCatchUpQuery(caller, { ...cursor, epoch, sequence: through }, budget)));
    const isLast = round === ROUNDS_MAX - 1;
    const isLost = answer.epoch === epoch && answer.head < through;
    if (isLost && !answer.notReadable) context.quality.onLostMessages(through - answer.head);
    if (answer.notReadable) {
      const head = sink.heldThrough(conversationId);
      if (head <= heldBeforeQuery) return;
      // A row arrived after the query was sent. It may be the row that re-added the user.
      if (isLast) pushGap(sink, { conversationId, from: through + 1, head, epoch: answer.epoch });
      continue;
    }
    budget.rows -= answer.rows.length;
    budget.bytes -= countBytes(answer, context);
    if (answer.rows.length > 0)
      sink.push({
        rows: {
          items: [{ conversationId, epoch: answer.epoch, head: answer.head, rows: answer.rows }],
        },
      });
    if (answer.gapFrom > 0 || budget.rows <= 0 || budget.bytes <= 0 || isLast) {
      const from =
        answer.gapFrom > 0 ? answer.gapFrom : (answer.rows.at(-1)?.sequence ?? through) + 1;
      const head = Math.max(answer.head, sink.heldThrough(conversationId));
      if (head >= from) pushGap(sink, { conversationId, from, head, epoch: answer.epoch });
      return;
    }
    through = answer.head;
    epoch = answer.epoch;
    if (sink.heldThrough(conversationId) <= through) return;
  }
}

function pushGap(
  sink: ResumeSink,
  gap: { conversationId: string; from: number; head: number; epoch: number },
): void {
  sink.push({ gap: { scope: 'conversation', reason: 'BACKLOG', ...gap } });
}
