/** The SQL fragments that scope and order a search, shared by the current and the legacy index. */
import { decodeUuid, encodeUuid, ID_BYTES, splitRawIds } from '../../../core/ids.ts';
import type { Row, Value } from '../../../platform/database/database.ts';
import type { PartMatch, SearchScope } from './contract.ts';

export const IN_TIME_RANGE = 'last_at >= $2 and first_at <= $3';
export const IN_SCOPE: string = `conversation_id = any($1::uuid[]) and ${IN_TIME_RANGE}
  and (first_at, conversation_id, first_sequence) < ($4, $5, $6)`;
/** Parsing a number is much faster than parsing a timestamp. */
export const LAST_TIME_MS = "date_part('epoch', last_at) * 1000 as last_ms";
export const NEWEST_FIRST =
  'order by last_at desc, conversation_id desc, first_sequence desc limit $7';

const LAST_TIME = new Date(8_640_000_000_000_000);
const LAST_ID = 'ffffffff-ffff-ffff-ffff-ffffffffffff';

/** The parameters $1 to $7. */
export function toScopeValues(scope: SearchScope): readonly Value[] {
  const { conversations, fromTimeMs, untilTimeMs, before, limit } = scope;
  return [
    splitRawIds(conversations).map(encodeUuid),
    toDate(fromTimeMs),
    untilTimeMs === 0 ? LAST_TIME : toDate(untilTimeMs),
    before === undefined ? LAST_TIME : toDate(before.timeMs),
    before === undefined ? LAST_ID : encodeUuid(before.conversation),
    before?.sequence ?? 0,
    limit,
  ];
}

/** The same order as NEWEST_FIRST. */
export function compareNewestFirst(a: PartMatch, b: PartMatch): number {
  return (
    b.lastTimeMs - a.lastTimeMs ||
    Buffer.compare(b.conversation, a.conversation) ||
    b.first - a.first
  );
}

/** The IDs share one buffer, because copying a buffer for each part to a gateway's thread is slow. */
export function toPartMatches(rows: readonly Row[]): readonly PartMatch[] {
  const bytes = new Uint8Array(rows.length * ID_BYTES);
  const ids = new Map<unknown, Uint8Array>();
  return rows.map((row) => {
    let conversation = ids.get(row['conversation_id']);
    if (conversation === undefined) {
      conversation = bytes.subarray(ids.size * ID_BYTES, (ids.size + 1) * ID_BYTES);
      conversation.set(readConversationId(row));
      ids.set(row['conversation_id'], conversation);
    }
    return {
      conversation,
      first: Number(row['first_sequence']),
      last: Number(row['last_sequence']),
      lastTimeMs: Math.round(Number(row['last_ms'])),
    };
  });
}

export function readConversationId(row: Row): Uint8Array {
  return decodeUuid(String(row['conversation_id'])) ?? new Uint8Array(ID_BYTES);
}

/** A request can contain a time beyond the range of `Date`. */
function toDate(timeMs: number): Date {
  return new Date(Math.min(timeMs, LAST_TIME.getTime()));
}
