/** Implements Messages.List, .ListRows and .ListReceipts, which return pages of a conversation as seen by a given member. */
import { compareBytes } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { BODY_KIND, isKeyMaterial, ROW_FLAG, RowView } from '../../core/commands/row.ts';
import { getCodec, type Plain, type Sparse } from '../../proto/codec.ts';
import {
  ListMessagesResponseSchema,
  type ListMessagesRequest,
  type ListMessagesResponse,
  type ListReceiptsRequest,
  type ListReceiptsResponse,
  type ListRowsRequest,
  type ListRowsResponse,
  type Sample,
} from '../../proto/gen/parley/client/v1/messages_pb.ts';
import type { Receipt } from '../../proto/gen/parley/v1/types_pb.ts';
import { ArchiveError } from '../runtime/archive/archive-error.ts';
import { getRowBytes, type CurrentRow } from '../runtime/contract.ts';
import type { StoreReads } from '../runtime/store-reads.ts';
import { unknownConversationError, openReadable, type ReadableConversation } from './access.ts';
import type { ReadContext, ReadResult, Reads } from './read-context.ts';
import { MainTimelineFilter, type Coverage } from './main-timeline.ts';
import { encodeMessages } from './message-writer.ts';
import { isErased, renderReceipt, renderRow, isTimelineRow } from './render.ts';

const PAGE_DEFAULT = 50;
export const PAGE_MAX = 200;
/**
 * The maximum total size of the rows in a page. Without this limit, 200 maximum-size messages would take 12 MiB.
 * Encoded as JSON, a page can be three times this size, which still fits in a connection's send queue.
 */
export const PAGE_BYTES_MAX: number = 512 * 1024;
/**
 * The number of rows to read per batch. If the messages are large, some of them may not fit in the page, and those
 * reads are wasted.
 */
export const ROWS_AT_ONCE = 50;
/** A page ends after this many skipped rows, unless it is still empty. The replies of one full thread stay below it. */
export const SKIPPED_ROWS_MAX = 6000;
const SAMPLES_MAX = 64;
const MESSAGES_FIELD = 1;
const listResponseCodec = getCodec(ListMessagesResponseSchema);

export interface PageLimits {
  readonly limit: number;
  readonly bytesMax: number;
  /** Set if the response reports its range, so that the client can continue after an empty page. */
  readonly mayBeEmpty?: boolean;
}

export interface Page {
  /** Oldest first. */
  readonly rows: readonly CurrentRow[];
  /** True if there are more rows, but they would have made the page too large or too slow, or are in an unavailable archive. */
  readonly isCut: boolean;
}

export const MESSAGE_READS = {
  'Messages.List': listMessages,
  'Messages.ListRows': listRows,
  'Messages.ListReceipts': listReceipts,
} satisfies Partial<Reads>;

export function clampPageSize(request: number): number {
  return request <= 0 ? PAGE_DEFAULT : Math.min(request, PAGE_MAX);
}

async function listMessages(
  context: ReadContext,
  request: Plain<ListMessagesRequest>,
): Promise<ReadResult<ListMessagesResponse>> {
  const { before, after, around, atTimeMs, sequence } = request;
  const modes = Object.entries({ before, after, around, atTimeMs, sequence }).filter(
    ([, n]) => n !== undefined,
  );
  const negative = modes.find(([, n = 0]) => n < 0);
  if (negative !== undefined)
    throw new ParleyError('BAD_FIELD', `${negative[0]} must not be negative`, {
      field: negative[0],
    });
  if (modes.length > 1)
    throw new ParleyError(
      'BAD_FIELD',
      'set at most one of before, after, around, atTimeMs, sequence',
      { field: 'before' },
    );
  const readable = await openReadable(context, request.conversationId);
  if (readable === undefined) return { response: { first: 1 }, index: 0 };
  const { rows, isCut, coverage } = await readPage(context.reads, readable, request);
  const samples = await sampleTimeline(
    context.reads,
    readable,
    Math.min(request.samples, SAMPLES_MAX),
  );
  const { head, first, index } = readable;
  // Protobuf messages can be concatenated, so write `messages` first and then all other fields.
  const rest = listResponseCodec.encode({
    asOf: head,
    first,
    head,
    samples,
    cut: isCut,
    ...coverage,
  });
  return { response: () => encodeMessages(MESSAGES_FIELD, readable, rows, rest), index };
}

async function readPage(
  reads: StoreReads,
  at: ReadableConversation,
  request: Plain<ListMessagesRequest>,
): Promise<Page & { readonly coverage?: Coverage | undefined }> {
  const { before, after, around, atTimeMs, sequence } = request;
  if (sequence !== undefined) {
    const row =
      (await readEarlierKeys(reads, at, sequence)) ?? (await readMessage(reads, at, sequence));
    return { rows: [row], isCut: false };
  }
  const isShown = (row: CurrentRow): boolean => isVisible(at, row);
  const filter = request.omitThreadReplies ? new MainTimelineFilter(at, isShown) : undefined;
  const limit = clampPageSize(request.limit);
  const want = {
    limit,
    bytesMax: PAGE_BYTES_MAX,
    isWanted: filter?.isWanted ?? isShown,
    mayBeEmpty: request.omitThreadReplies,
  };
  const middle = atTimeMs === undefined ? around : await reads.findSequenceAt(at.raw, atTimeMs);
  const scope = filter ? { ...at, first: Math.max(at.first, request.notBefore) } : at;
  const position = after ?? middle ?? (before ?? Infinity) - 1;
  const split = Math.min(Math.max(position, scope.first - 1), at.head);
  let page: Page;
  if (after !== undefined) page = await readRowsAfter(reads, scope, split + 1, want);
  else if (middle === undefined) page = await readMessagesBefore(reads, scope, split, want);
  else page = await readMessagesAround(reads, scope, split, want);
  return { ...page, coverage: filter?.getCoverage(page.rows, split) };
}

/** Returns half a page up to and including `middle`, and fills the page with the messages after it. */
async function readMessagesAround(
  reads: StoreReads,
  at: ReadableConversation,
  middle: number,
  want: PageLimits & { readonly isWanted: (row: CurrentRow) => boolean },
): Promise<Page> {
  const { limit, bytesMax } = want;
  const older = await readMessagesBefore(reads, at, middle, {
    ...want,
    limit: Math.ceil(limit / 2),
    bytesMax: bytesMax / 2,
  });
  const newer = await readRowsAfter(reads, at, middle + 1, {
    ...want,
    limit: limit - older.rows.length,
    bytesMax: bytesMax - older.rows.reduce((sum, row) => sum + getRowBytes(row), 0),
  });
  return { rows: [...older.rows, ...newer.rows], isCut: older.isCut || newer.isCut };
}

/** A read can cost a disk lookup, so pass the rows that the request has already `loaded`. */
export async function readRow(
  reads: StoreReads,
  raw: Uint8Array,
  sequence: number,
  loaded: readonly CurrentRow[] = [],
): Promise<CurrentRow | undefined> {
  const known = loaded.find((row) => row.sequence === sequence);
  if (known !== undefined) return known;
  const [row] = await reads.readRows(raw, {
    from: sequence,
    through: sequence,
    limit: 1,
    newest: true,
  });
  return row;
}

/** Returns the row if it is key material that the caller lost from view by clearing the history or through retention. */
async function readEarlierKeys(
  reads: StoreReads,
  { raw, first, keysFrom = first }: ReadableConversation,
  sequence: number,
): Promise<CurrentRow | undefined> {
  if (sequence < Math.max(keysFrom, 1) || sequence >= first) return undefined;
  const found = await readRow(reads, raw, sequence);
  return found && isKeyMaterial(new RowView(found.row)) ? found : undefined;
}

/** Returns the message with the given sequence number. Control rows do not count as messages. */
export async function readMessage(
  reads: StoreReads,
  at: ReadableConversation,
  sequence: number,
  loaded: readonly CurrentRow[] = [],
): Promise<CurrentRow> {
  const isReadable = sequence >= at.first && sequence <= at.head && !at.hidden.has(sequence);
  const row = isReadable ? await readRow(reads, at.raw, sequence, loaded) : undefined;
  if (row === undefined || !isTimelineRow(new RowView(row.row)))
    throw new ParleyError('MESSAGE_UNKNOWN', 'message not found', {
      sequence,
    });
  return row;
}

/** Returns true if the row appears in the caller's timeline. */
export function isVisible(
  { hidden }: ReadableConversation,
  { sequence, row }: CurrentRow,
): boolean {
  return !hidden.has(sequence) && isTimelineRow(new RowView(row));
}

/** Returns the newest countable message that the caller has not hidden, or undefined if there is none. */
export async function findNewestVisible(
  reads: StoreReads,
  at: Pick<ReadableConversation, 'raw' | 'first' | 'hidden'>,
  newest: number,
): Promise<CurrentRow | undefined> {
  if (newest < at.first) return undefined;
  if (!at.hidden.has(newest)) return readRow(reads, at.raw, newest);
  let through = newest - 1;
  while (through >= at.first) {
    const range = { from: at.first, through, limit: ROWS_AT_ONCE, newest: true };
    const rows = await reads.readRows(at.raw, range);
    const found = rows.findLast(
      ({ sequence, row }) => !at.hidden.has(sequence) && new RowView(row).has(ROW_FLAG.countable),
    );
    const oldest = rows[0];
    if (found !== undefined || oldest === undefined) return found;
    through = oldest.sequence - 1;
  }
  return undefined;
}

/**
 * Returns the newest messages up to and including `through`, oldest first. Always returns at least one message if there
 * are any.
 */
export async function readMessagesBefore(
  reads: StoreReads,
  at: ReadableConversation,
  through: number,
  want: PageLimits & { readonly isWanted?: (row: CurrentRow) => boolean },
): Promise<Page> {
  const found = new PageBuilder(want);
  const { isWanted = (row: CurrentRow): boolean => isVisible(at, row) } = want;
  let upTo = through;
  let batchMax = Infinity;
  while (found.space > 0 && upTo >= at.first) {
    const limit = Math.min(found.batchSize, batchMax);
    let rows: readonly CurrentRow[];
    try {
      rows = await reads.readRows(at.raw, { from: at.first, through: upTo, limit, newest: true });
    } catch (error) {
      if (!(error instanceof ArchiveError) || (limit === 1 && found.rows.length === 0)) throw error;
      if (limit === 1) return { rows: found.rows.reverse(), isCut: true };
      // The newer rows of this batch may not be archived.
      batchMax = 1;
      continue;
    }
    const oldest = rows[0];
    if (oldest === undefined) break;
    found.addBatch(rows.toReversed(), isWanted);
    upTo = oldest.sequence - 1;
  }
  return { rows: found.rows.reverse(), isCut: found.isCut };
}

/** Returns the oldest wanted rows starting at `from`. */
export async function readRowsAfter(
  reads: StoreReads,
  at: ReadableConversation,
  from: number,
  want: PageLimits & { readonly isWanted: (row: CurrentRow) => boolean },
): Promise<Page> {
  const found = new PageBuilder(want);
  let start = Math.max(from, at.first);
  while (found.space > 0 && start <= at.head) {
    const limit = found.batchSize;
    const rows = await reads.readRows(at.raw, {
      from: start,
      through: at.head,
      limit,
      newest: false,
    });
    const newest = rows.at(-1);
    if (newest === undefined) break;
    found.addBatch(rows, want.isWanted);
    start = newest.sequence + 1;
  }
  return { rows: found.rows, isCut: found.isCut };
}

/**
 * Collects the rows for a page in the order they are read, up to the page limits. The first row is always included,
 * regardless of size.
 */
class PageBuilder {
  readonly rows: CurrentRow[] = [];
  isCut = false;
  readonly #limits: PageLimits;
  #bytes = 0;
  #skipped = 0;

  constructor(want: PageLimits) {
    this.#limits = want;
  }

  /** The maximum number of rows that can still be added. */
  get space(): number {
    return this.isCut ? 0 : this.#limits.limit - this.rows.length;
  }

  /** The number of rows to read next. It grows with the skipped rows, because more are likely to follow. */
  get batchSize(): number {
    return Math.min(Math.min(this.space, ROWS_AT_ONCE) + this.#skipped, PAGE_MAX);
  }

  /** Calls `isWanted` for each row in turn, until the page is complete. */
  addBatch(rows: readonly CurrentRow[], isWanted: (row: CurrentRow) => boolean): void {
    for (const row of rows) {
      // Clients continue from a page's last message, so an empty page would end the history.
      const mayEnd = this.rows.length > 0 || this.#limits.mayBeEmpty === true;
      if (this.space > 0 && this.#skipped >= SKIPPED_ROWS_MAX && mayEnd) this.isCut = true;
      if (this.space <= 0) return;
      if (isWanted(row)) this.#add(row);
      else this.#skipped++;
    }
  }

  #add(row: CurrentRow): void {
    this.#bytes += getRowBytes(row);
    this.isCut = this.rows.length > 0 && this.#bytes > this.#limits.bytesMax;
    if (!this.isCut) this.rows.push(row);
  }
}

/** Returns (sequence number, time) pairs spaced evenly across the readable range. Clients use them to draw the scrollbar. */
async function sampleTimeline(
  reads: StoreReads,
  at: ReadableConversation,
  wanted: number,
): Promise<Sparse<Sample>[]> {
  const span = at.head - at.first + 1;
  const count = Math.min(wanted, span);
  const picks = Array.from(
    { length: count },
    (_, i) => at.first + Math.floor((i * (span - 1)) / Math.max(count - 1, 1)),
  );
  const rows = await Promise.all(picks.map((sequence) => readRow(reads, at.raw, sequence)));
  return rows
    .filter((row) => row !== undefined)
    .map((row) => ({ sequence: row.sequence, timeMs: new RowView(row.row).timeMs }));
}

async function listRows(
  context: ReadContext,
  request: Plain<ListRowsRequest>,
): Promise<ReadResult<ListRowsResponse>> {
  const readable = await openReadable(context, request.conversationId);
  const epoch = context.reads.epoch;
  if (readable === undefined) return { response: { cursor: { epoch, sequence: 0 } }, index: 0 };
  const after = resolveCursor(readable, epoch, request.cursor);
  const { rows } = await readRowsAfter(context.reads, readable, after + 1, {
    limit: clampPageSize(request.limit),
    bytesMax: PAGE_BYTES_MAX,
    isWanted: () => true,
  });
  const rendered = await renderRows(context.reads, readable, rows);
  const sequence = rows.at(-1)?.sequence ?? after;
  return {
    response: { rows: rendered, cursor: { epoch, sequence }, head: readable.head },
    index: readable.index,
  };
}

/**
 * Renders rows as they were appended. A row's body is omitted if the caller hid the row, or if it edits a message that
 * the caller cannot read.
 */
export async function renderRows(
  reads: StoreReads,
  at: ReadableConversation,
  rows: readonly CurrentRow[],
): Promise<ReturnType<typeof renderRow>[]> {
  const shown: ReturnType<typeof renderRow>[] = [];
  for (const row of rows) {
    const { bodyKind, target } = new RowView(row.row);
    const isGone =
      at.hidden.has(row.sequence) ||
      (bodyKind === BODY_KIND.edit && !(await hasReadableBody(reads, at, target)));
    shown.push(isGone ? { ...renderRow(row), body: undefined } : renderRow(row));
  }
  return shown;
}

async function hasReadableBody(
  reads: StoreReads,
  at: ReadableConversation,
  sequence: number,
): Promise<boolean> {
  if (sequence < at.first || at.hidden.has(sequence)) return false;
  const row = await readRow(reads, at.raw, sequence);
  return row !== undefined && !isErased(row);
}

/**
 * Returns a cursor's sequence number. Reading starts at the first row if the cursor is missing or has neither an epoch
 * nor a sequence number (protobuf clients send empty cursors like this). If the cursor has been invalidated, the error
 * includes the position to restart from.
 */
export function resolveCursor(
  at: ReadableConversation,
  epoch: number,
  cursor: { readonly epoch: number; readonly sequence: number } | undefined,
): number {
  const before = at.first - 1;
  if (cursor === undefined || (cursor.epoch === 0 && cursor.sequence === 0)) return before;
  if (cursor.epoch !== epoch || cursor.sequence < before)
    throw new ParleyError(
      'CURSOR_TRUNCATED',
      'the cursor is no longer valid: retry without a cursor',
      {
        epoch,
        first: at.first,
      },
    );
  return Math.min(cursor.sequence, at.head);
}

async function listReceipts(
  context: ReadContext,
  request: Plain<ListReceiptsRequest>,
): Promise<ReadResult<ListReceiptsResponse>> {
  const readable = await openReadable(context, request.conversationId);
  if (readable === undefined)
    throw new ParleyError('MESSAGE_UNKNOWN', 'the conversation has no messages yet');
  const current = await readMessage(context.reads, readable, request.sequence);
  const sender = new RowView(current.row).sender;
  // Fetch the view again, because the await above invalidated it.
  const view = await context.reads.loadConversation(readable.raw);
  if (view === undefined) throw unknownConversationError();
  const { sequence } = request;
  const { user: viewer } = context.caller;
  const counter = view.computeReceipts({ from: sequence, through: sequence });
  const counts = counter.counts(sequence, sender, viewer);
  const receipts: Sparse<Receipt>[] = [];
  view.forEachMember((user) => {
    const member = view.member(user, viewer);
    if (member === undefined || compareBytes(user, sender) === 0 || member.joinSequence >= sequence)
      return true;
    receipts.push({ ...renderReceipt(member), ...view.getReceiptTimes(member, sequence) });
    return true;
  });
  const queued = Math.min(context.reads.countQueued(view, sender), counts.of - counts.delivered);
  return {
    response: { counts: { sequence, ...counts, queued }, receipts },
    index: readable.index,
  };
}
