/**
 * The interface between a store and broker/service. The service handles queries (QueryHandler) using the store's reads
 * (store-reads.ts). Both run in the store's thread.
 */
import type { ErrorFields } from '../../core/wire/link-payload.ts';
import { RowView } from '../../core/commands/row.ts';
import { decodeOverlay } from '../conversation/overlay.ts';
import type { LogFilter } from './journal/log-page.ts';
import { countElements, ELEMENT_BYTES } from '../../proto/count-elements.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';

/** A shorter row has too few elements to matter, so an ordinary page is not scanned. */
const SCANNED_BYTES_MIN = 512;

/** The current state of a row. `overlay` is empty if the row has not changed since it was appended. */
export interface CurrentRow {
  readonly sequence: number;
  readonly row: Uint8Array;
  readonly overlay: Uint8Array;
}

/**
 * Returns the number of bytes that the row takes up in a page: its original content plus any replacement content. A
 * heavily formatted row counts as larger than it is, because its readers pay for each element.
 */
export function getRowBytes({ row, overlay }: CurrentRow): number {
  const bytes = row.length + overlay.length;
  if (bytes < SCANNED_BYTES_MIN) return bytes;
  const elements =
    countElements(ContentSchema, new RowView(row).body) +
    countElements(ContentSchema, decodeOverlay(overlay).body);
  return Math.max(bytes, elements * ELEMENT_BYTES);
}

/** A page of rows that were modified after they were appended, in the order they were modified. */
export interface ChangedRows {
  readonly rows: readonly CurrentRow[];
  /**
   * The last changeSequence that was scanned. The next page starts after it. A row that was modified again during the
   * read may have a higher changeSequence, but that does not mean the changes in between were scanned.
   */
  readonly through: number;
  /** True if there are no more changes. */
  readonly isWhole: boolean;
}

/** Selects at most `limit` rows in [from, through]. If `newest` is set, selects the newest rows. */
export interface RowRange {
  readonly from: number;
  readonly through: number;
  readonly limit: number;
  readonly newest: boolean;
}

/** Selects the entries that a shard appended after `after`, the reader's current position. */
export interface LogRange extends LogFilter {
  readonly after: number;
  /**
   * The epoch of the reader's position, or 0 for any epoch. If entries were replaced in a later epoch, the replacements
   * are also returned.
   */
  readonly epoch: number;
}

export interface Query {
  /** A QueryNumber from core/wire/query.ts, or an unknown number from a newer gateway. */
  readonly method: number;
  readonly caller: Uint8Array;
  readonly device: Uint8Array;
  /** The protobuf-encoded request. The handler may retain it. */
  readonly request: Uint8Array;
  /** Each Link has one such function, once it has sent its routes. */
  readonly notifyPresence?: PresenceNotifier | undefined;
}

/**
 * Sends a gateway an encoded `PresenceAnswer` with the changes after `since`, and returns true. Without a change, or if
 * the Link cannot carry it, the function makes the gateway poll and returns false.
 */
export type PresenceNotifier = (change?: {
  readonly since: number;
  readonly answer: Uint8Array;
}) => boolean;

/** Must be called exactly once, in any later event loop iteration. */
export interface QueryReply {
  /**
   * `position` is the shard's log index at the time of the read, or 0 if the response spans several shards. `costUs`
   * comes from the query's meter (read-meter.ts).
   */
  result(payload: Uint8Array, position: number, costUs?: number): void;
  error(error: ErrorFields): void;
}

export interface QueryHandler {
  query(query: Query, reply: QueryReply): void;
  /** Called at least once a second, so that in-memory state expires even if there are no queries. */
  expire?(): void;
  /** Called when the store becomes the shard's leader, before the gateways are notified. */
  onLeading?(shard: number): void;
}
