/**
 * Finds messages that are past their retention period, either because they are older than the operator's settings or
 * the conversation allows, or because they have been undelivered for too long. It scans the conversations that have
 * sufficiently old rows, which costs one header load per conversation per day. Conversations with their own retention
 * period are indexed (expiry-index.ts).
 */
import { isMessage, ROW_FLAG, RowView } from '../../../core/commands/row.ts';
import { getRetentionMs } from '../../../core/rules/retention.ts';
import type { StateStore } from '../../../storage-engine/contract.ts';
import { getBucket } from '../../../storage-engine/keys.ts';
import type { ConversationView } from '../../conversation/contract.ts';
import { decodeOverlay } from '../../conversation/overlay.ts';
import type { CurrentRow } from '../contract.ts';
import { scanConversations } from '../peers/shard-content.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';
import type { StoreLimits } from '../store-options.ts';
import { ignoreArchiveError } from '../archive/archive-error.ts';
import { ParleyError, TRANSIENT_REASONS } from '../../../core/errors.ts';
import { isApplicationRecord } from '../../../core/rules/conversation-owner.ts';
import { getCodec } from '../../../proto/codec.ts';
import { ContentSchema } from '../../../proto/gen/parley/v1/content_pb.ts';
import type { StoreReads } from '../store-reads.ts';

/** The number of rows to scan or trim at a time. */
const ROWS_AT_ONCE = 256;

const EVERYWHERE = { keepMs: 0, byOperator: false };

/** A trim to propose to the log. See TrimCommand. */
export interface Trim {
  readonly conversation: Uint8Array;
  readonly deletes: boolean;
  readonly from: number;
  readonly through: number;
  readonly dueMs: number;
}

interface RetentionScannerOptions {
  readonly state: StateStore;
  readonly reads: StoreReads;
  /** The retention periods may change while the store is running. */
  readonly limits: Pick<StoreLimits, 'historyMs' | 'undeliveredMs'>;
}

export class RetentionScanner {
  readonly #options: RetentionScannerOptions;

  constructor(options: RetentionScannerOptions) {
    this.#options = options;
  }

  /** Yields the trims for a conversation that has, or used to have, its own retention period. */
  scanConversation(raw: Uint8Array, nowMs: number): AsyncGenerator<readonly Trim[]> {
    return skipIfUnavailable(this.#scanHistory(raw, nowMs));
  }

  get isAsked(): boolean {
    const { historyMs, undeliveredMs } = this.#options.limits;
    return historyMs > 0 || undeliveredMs > 0;
  }

  /** Yields the trims for a shard that this node leads, in the order in which they must be proposed. */
  async *scanShard({ shard, modulus }: ShardUnit, nowMs: number): AsyncGenerator<readonly Trim[]> {
    const { state, limits } = this.#options;
    const { historyMs, undeliveredMs } = limits;
    const ages = [historyMs, undeliveredMs].filter((ms) => ms > 0);
    const newestMs = nowMs - Math.min(...ages);
    if (newestMs < 0 || !shard.isServing) return;
    const place = { shard: shard.shard, shards: modulus };
    for await (const raw of scanConversations(state, place, getBucket(newestMs))) {
      if (!shard.isServing) return;
      if (historyMs > 0) yield* this.scanConversation(raw, nowMs);
      if (undeliveredMs > 0)
        yield* skipIfUnavailable(this.#scanUndelivered(raw, nowMs - undeliveredMs));
    }
  }

  /** Ends with one entry in the revocation log, because the period may be longer by the time of a restore. */
  async *#scanHistory(raw: Uint8Array, nowMs: number): AsyncGenerator<readonly Trim[]> {
    const { reads } = this.#options;
    const keeping = (await reads.loadConversation(raw))?.keeping ?? EVERYWHERE;
    const keptMs = getRetentionMs(keeping, this.#options.limits.historyMs);
    if (keptMs === 0 || keptMs > nowMs) return;
    const sentByMs = nowMs - keptMs;
    const last = await reads.findSequenceAt(raw, sentByMs);
    let first: number | undefined;
    for await (const trims of this.#scanThrough(raw, last)) {
      first ??= trims[0]?.from;
      yield trims;
    }
    if (first === undefined) return;
    const gone = (await this.#findStoredMessage(raw, first, last)) - 1;
    if (gone >= first)
      yield [{ conversation: raw, deletes: false, from: gone, through: 0, dueMs: sentByMs }];
  }

  /** Returns the first message in the range whose trim was rejected or lost, or `last + 1` if there is none. */
  async #findStoredMessage(raw: Uint8Array, first: number, last: number): Promise<number> {
    const { firstKept = 0 } = (await this.#options.reads.loadConversation(raw)) ?? {};
    for await (const [stored] of this.#scanRows(raw, Math.max(first, firstKept), last, () => true))
      if (stored !== undefined) return stored.from;
    return last + 1;
  }

  /** Rows that all members have read are trimmed in bulk. The rest are deleted one message at a time. */
  async *#scanThrough(raw: Uint8Array, last: number): AsyncGenerator<readonly Trim[]> {
    const view = await this.#options.reads.loadConversation(raw);
    if (view === undefined) return;
    const readByAll = Math.min(last, ...listMarkers(view).map(({ read }) => read));
    const { firstKept } = view;
    for (let from = firstKept; from <= readByAll; from += ROWS_AT_ONCE) {
      const through = Math.min(readByAll, from + ROWS_AT_ONCE - 1);
      yield [{ conversation: raw, deletes: false, from, through, dueMs: 0 }];
    }
    yield* this.#scanRows(raw, Math.max(firstKept, readByAll + 1), last, () => true);
  }

  async *#scanUndelivered(raw: Uint8Array, beforeMs: number): AsyncGenerator<readonly Trim[]> {
    const { reads } = this.#options;
    const last = await reads.findSequenceAt(raw, beforeMs);
    const view = await reads.loadConversation(raw);
    if (view === undefined || isReadByBackend(view)) return;
    // Use the second-highest delivery marker. If two members have received a message, at least one of them is not the
    // sender.
    const [, second = 0] = listMarkers(view)
      .map(({ delivered }) => delivered)
      .sort((a, b) => b - a);
    const from = Math.max(view.firstKept, second + 1);
    const scan = this.#scanRows(raw, from, last, ({ sequence, row }, now) => {
      const { sender } = new RowView(row);
      const counter = now.computeReceipts({ from: sequence, through: sequence });
      const { of, delivered } = counter.counts(sequence, sender, sender);
      return of > 0 && delivered === 0 && !isImported(new RowView(row));
    });
    // These deletions are logged, because after a restore a recipient could receive the message before the next scan.
    for await (const trims of scan) yield trims.map((trim) => ({ ...trim, through: 0 }));
  }

  async *#scanRows(
    raw: Uint8Array,
    first: number,
    last: number,
    isOver: (row: CurrentRow, view: ConversationView) => boolean,
  ): AsyncGenerator<readonly Trim[]> {
    const { reads } = this.#options;
    for (let from = first; from <= last; from += ROWS_AT_ONCE) {
      const through = Math.min(last, from + ROWS_AT_ONCE - 1);
      const rows = await reads.readRows(raw, { from, through, limit: ROWS_AT_ONCE, newest: false });
      const view = await reads.loadConversation(raw);
      if (view === undefined) return;
      const over = rows.filter((row) => isLiveMessage(row) && isOver(row, view));
      yield over.map(({ sequence, row }) => ({
        conversation: raw,
        deletes: true,
        from: sequence,
        through: sequence,
        dueMs: new RowView(row).dueMs,
      }));
    }
  }
}

/** Leaves a conversation to the next scan if its archived rows cannot be read, or if this replica stops serving. */
async function* skipIfUnavailable<T>(scan: AsyncGenerator<T>): AsyncGenerator<T> {
  try {
    yield* scan;
  } catch (error) {
    if (!(error instanceof ParleyError && TRANSIENT_REASONS.has(error.reason)))
      ignoreArchiveError(error);
  }
}

/** The log cannot tell the built-in application's users from workspace accounts, so only its keyed groups count. */
function isReadByBackend({ applicationId, application: { key } }: ConversationView): boolean {
  return isApplicationRecord({ application: applicationId, key, founderUserIds: [] }, () => false);
}

/** The previous chat service delivered an imported message. An imported message never counts as unread. */
function isImported(row: RowView): boolean {
  return (
    !row.has(ROW_FLAG.countable) &&
    getCodec(ContentSchema).decodeResponse(row.body).message?.origin !== undefined
  );
}

function listMarkers(
  view: ConversationView,
): { readonly read: number; readonly delivered: number }[] {
  const users: Uint8Array[] = [];
  view.forEachMember((user) => {
    users.push(user.slice());
    return undefined;
  });
  return users.map((user) => {
    const { readThrough: read = 0, deliveredThrough: delivered = 0 } = view.me(user) ?? {};
    return { read, delivered };
  });
}

/** Returns true if the row is a message that still has its content. */
function isLiveMessage({ row, overlay }: CurrentRow): boolean {
  const read = new RowView(row);
  const isGone =
    read.has(ROW_FLAG.redacted) || (overlay.length > 0 && decodeOverlay(overlay).deleted);
  return isMessage(read) && !isGone;
}
