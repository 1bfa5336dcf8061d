/** Implements Sync.SyncConversation and the store's part of Resume: the directory, changed conversations and missing rows. */
import { ByteReader, ByteWriter, sameBytes } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { SEQUENCE_MAX } from '../../core/ids.ts';
import { ROW_FLAG, RowView } from '../../core/commands/row.ts';
import type { Fields, Plain, Sparse } from '../../proto/codec.ts';
import type {
  CatchUpAnswer,
  CatchUpQuery,
  ChangedAnswer,
  ChangedQuery,
  DirectoryAnswer,
  DirectoryQuery,
  ShardAnswer,
} from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type {
  SyncConversationRequest,
  SyncConversationResponse,
} from '../../proto/gen/parley/client/v1/sync_pb.ts';
import type { Receipt, ReceiptCounts } from '../../proto/gen/parley/v1/types_pb.ts';
import type { ConversationView } from '../conversation/contract.ts';
import type { CurrentRow } from '../runtime/contract.ts';
import { unknownConversationError, openReadable, type ReadableConversation } from './access.ts';
import { listMemberIds, renderMembers } from './conversation-reads.ts';
import { MainTimelineFilter } from './main-timeline.ts';
import {
  resolveCursor,
  isVisible,
  PAGE_BYTES_MAX,
  clampPageSize,
  renderRows,
  readMessagesBefore,
} from './message-reads.ts';
import { decodePageToken, encodePageToken, type TokenScope } from '../../core/paging/page-token.ts';
import { addKeptMemberships } from './quarantine-reads.ts';
import type { ReadContext, ReadResult, Reads } from './read-context.ts';
import { toConversationFields, renderMessage, renderReceipt } from './render.ts';
import { ArchiveError, ignoreArchiveError } from '../runtime/archive/archive-error.ts';

const CHANGED_PAGE = 256;
const ROW_OVERHEAD_BYTES = 64;

export const SYNC_READS = {
  'Sync.SyncConversation': syncConversation,
  'Link.Directory': readDirectory,
  'Link.Changed': readChanged,
  'Link.CatchUp': catchUp,
} satisfies Partial<Reads>;

export async function syncConversation(
  context: ReadContext,
  request: Plain<SyncConversationRequest>,
): Promise<ReadResult<SyncConversationResponse>> {
  const readable = await openReadable(context, request.conversationId);
  const epoch = context.reads.epoch;
  if (readable === undefined) return { response: { cursor: { epoch, sequence: 0 } }, index: 0 };
  const after = resolveCursor(readable, epoch, request.cursor);
  const question = ['changed', context.caller.user, readable.raw, after] as const;
  const page = parseChangeToken(request.pageToken, question, after);
  const found = await context.reads
    .changed(readable.raw, {
      above: page.above,
      through: after,
      limit: CHANGED_PAGE,
      withThreadRoots: true,
      bytesMax: PAGE_BYTES_MAX,
    })
    .catch((error: unknown) => {
      if (!page.first || !(error instanceof ArchiveError)) throw error;
      // Return the new messages now. The next page retries the changes.
      return { rows: [], through: page.above, isWhole: false };
    });
  const visibleRows = found.rows.filter(
    (row) => row.sequence >= readable.first && isVisible(readable, row),
  );
  const shared = {
    changed: visibleRows.map((row) => renderMessage(readable, row)),
    nextPageToken: found.isWhole ? '' : encodePageToken(question, encodePosition(found.through)),
  };
  if (!page.first) return { response: shared, index: readable.index };
  return {
    response: { ...shared, ...(await readFirstPage(context, readable, after, request)) },
    index: readable.index,
  };
}

const PLACE_BYTES = 8;

function parseChangeToken(
  token: string,
  question: TokenScope,
  after: number,
): { readonly above: number; readonly first: boolean } {
  if (token === '') return { above: after, first: true };
  const above = new ByteReader(decodePageToken(token, question, PLACE_BYTES)).u53();
  return { above: Math.min(above, SEQUENCE_MAX), first: false };
}

function encodePosition(lastChange: number): Uint8Array {
  return new ByteWriter(PLACE_BYTES).u53(lastChange).finish();
}

/** Returns all fields except `changed`: the newest messages, the gap before them, the conversation and the receipts. */
async function readFirstPage(
  context: ReadContext,
  at: ReadableConversation,
  after: number,
  { limit, omitMembers, omitThreadReplies }: Plain<SyncConversationRequest>,
): Promise<Fields<SyncConversationResponse>> {
  const { reads, caller } = context;
  const above = { ...at, first: after + 1 };
  const isShown = (row: CurrentRow): boolean => isVisible(at, row);
  const filter = omitThreadReplies ? new MainTimelineFilter(at, isShown) : undefined;
  const { rows, isCut } = await readMessagesBefore(reads, above, at.head, {
    limit: clampPageSize(limit),
    bytesMax: PAGE_BYTES_MAX,
    isWanted: filter?.isWanted ?? isShown,
    mayBeEmpty: omitThreadReplies,
  });
  const view = await reads.loadConversation(at.raw);
  if (view === undefined) throw unknownConversationError();
  const coverage = filter?.getCoverage(rows, at.head);
  const isShort = rows.length < clampPageSize(limit) && !isCut;
  const before = coverage?.coveredFrom ?? rows[0]?.sequence ?? at.head + 1;
  const last = rows.findLast(({ row }) => new RowView(row).has(ROW_FLAG.countable));
  return {
    messages: rows.map((row) => renderMessage(at, row)),
    hole: isShort || before <= after + 1 ? undefined : { after, before },
    oldestOmittedRoot: coverage?.oldestOmittedRoot ?? 0,
    conversation: toConversationFields(view, caller.user, last, context.reads.historyMs),
    members: view.kind === 'group' && !omitMembers ? renderMembers(view, listMemberIds(view)) : [],
    receipts: getPeerReceipts(view, caller.user),
    counts: view.kind === 'group' ? countOwnReceipts(context, view, rows) : [],
    cursor: { epoch: reads.epoch, sequence: at.head },
  };
}

function getPeerReceipts(view: ConversationView, user: Uint8Array): Sparse<Receipt>[] {
  const peer = view.kind === 'direct' ? view.peer(user) : undefined;
  const member = peer === undefined ? undefined : view.member(peer, user);
  return member === undefined ? [] : [renderReceipt(member)];
}

function countOwnReceipts(
  context: ReadContext,
  view: ConversationView,
  rows: readonly CurrentRow[],
): Sparse<ReceiptCounts>[] {
  const user = context.caller.user;
  const own = rows.filter((row) => sameBytes(new RowView(row.row).sender, user));
  const [from, through] = [own[0]?.sequence, own.at(-1)?.sequence];
  if (from === undefined || through === undefined) return [];
  const unreachable = context.reads.countQueued(view, user);
  const receipts = view.computeReceipts({ from, through });
  return own.map((row) => {
    const counts = receipts.counts(row.sequence, user, user);
    return {
      sequence: row.sequence,
      ...counts,
      queued: Math.min(unreachable, counts.of - counts.delivered),
    };
  });
}

async function readDirectory(
  context: ReadContext,
  request: Plain<DirectoryQuery>,
): Promise<ReadResult<DirectoryAnswer>> {
  const { reads, caller } = context;
  let unconfirmedShards: number[] = [];
  if (request.allowPartial)
    unconfirmedShards = await reads.waitForAvailableDelivery(caller.user, request.skipShards);
  else if (!request.skipDeliveryWait) await reads.waitForDelivery(caller.user);
  const index = await reads.readIndex(reads.getShard(caller.user));
  const view = await reads.loadDirectory(caller.user, request.allowQuarantined);
  const since = request.sinceAccountSequence;
  const response = {
    open: view?.open().slice() ?? new Uint8Array(0),
    left: view?.leftSince(since).slice() ?? new Uint8Array(0),
    joined: view?.joinedSince(since).slice() ?? new Uint8Array(0),
    accountSequence: view?.accountSequence ?? 0,
    epoch: reads.epoch,
    revokedSessions: view?.revokedSessions().slice() ?? new Uint8Array(0),
    unconfirmedShards,
  };
  if (request.allowQuarantined)
    return { response: { ...response, left: addKeptMemberships(context, response) }, index };
  return { response, index };
}

async function readChanged(
  context: ReadContext,
  request: Plain<ChangedQuery>,
): Promise<ReadResult<ChangedAnswer>> {
  const { reads, caller } = context;
  const shards: Sparse<ShardAnswer>[] = await Promise.all(
    request.shards.map(async ({ shard, sinceIndex, conversations }) => {
      const answer = await reads.findChangedConversations({
        shard,
        sinceIndex,
        conversations,
        user: caller.user,
      });
      return {
        shard,
        askedAtIndex: answer.askedAtIndex,
        changed: answer.changed,
        changeTimeMs: [...answer.timesMs],
      };
    }),
  );
  return { response: { shards }, index: 0 };
}

/** Returns the rows that a resuming client is missing or, if there are too many, the position where the gap starts. */
async function catchUp(
  context: ReadContext,
  request: Plain<CatchUpQuery>,
): Promise<ReadResult<CatchUpAnswer>> {
  const epoch = context.reads.epoch;
  const readable = await openReadable(context, request.conversationId, true).catch(
    (error: unknown) => {
      if (
        error instanceof ParleyError &&
        (error.reason === 'NOT_A_MEMBER' || error.reason === 'CONVERSATION_UNKNOWN')
      )
        return 'hidden' as const;
      throw error;
    },
  );
  if (readable === 'hidden') return { response: { notReadable: true, epoch }, index: 0 };
  if (readable === undefined) return { response: { epoch }, index: 0 };
  const { head, first, index } = readable;
  const cursor = request.cursor;
  const after = cursor?.sequence ?? 0;
  if (cursor === undefined || cursor.epoch !== epoch || after < first - 1)
    return { response: { head, epoch, gapFrom: first }, index };
  // The device may already have rows whose commands are now quarantined. They are not lost.
  if (context.reads.isQuarantined(readable.raw))
    return { response: { head: Math.max(head, after), epoch, gapFrom: after + 1 }, index };
  if (after >= head) return { response: { head, epoch }, index };
  if (head - after > request.rowsMax)
    return { response: { head, epoch, gapFrom: after + 1 }, index };
  const rows = await context.reads
    .readRows(readable.raw, {
      from: after + 1,
      through: head,
      limit: request.rowsMax,
      newest: false,
    })
    .catch(ignoreArchiveError);
  // A gap lets the device resume its other conversations while the archive is unavailable.
  const gap = { response: { head, epoch, gapFrom: after + 1 }, index };
  if (rows === undefined) return gap;
  const bytes = rows.reduce((sum, row) => sum + row.row.length + ROW_OVERHEAD_BYTES, 0);
  if (bytes > request.bytesMax) return gap;
  const rendered = await renderRows(context.reads, readable, rows).catch(ignoreArchiveError);
  return rendered === undefined ? gap : { response: { rows: rendered, head, epoch }, index };
}
