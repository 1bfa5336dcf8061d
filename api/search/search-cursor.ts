/**
 * A search's position and its page token. The token carries the tail that the first page found, so later pages read the
 * same rows even if the indexer has reached them in the meantime.
 */
import { ByteReader, ByteWriter, hex, sameBytes } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { ID_BYTES, splitRawIds } from '../../core/ids.ts';
import { fromBase64Url, toBase64Url } from '../sync/sync-token.ts';
import { TAIL_ROWS_MAX, type SearchPart, type TailRange } from './search-parts.ts';

/** The search continues with the messages in `part` before sequence number `before`, or with the next part if it is 0. */
export interface IndexCursor {
  readonly part: SearchPart;
  readonly before: number;
}

export interface TailCursor extends TailRange {
  /** The number of rows at the start of the range that have not been searched yet. */
  unread: number;
}

export interface SearchCursor {
  /** Undefined until the search reaches the first indexed part. */
  readonly index: IndexCursor | undefined;
  readonly tail: readonly TailCursor[];
  readonly isIncomplete: boolean;
}

/** Binds a token to its search. */
export interface TokenOwner {
  readonly user: Uint8Array;
  readonly argumentsHash: number;
}

/** Keeps a token under 5 kB, which fits in a URL. A page has at most this many hits. */
export const TOKEN_RANGES_MAX = 100;

// Layout: version (u8), caller (8 bytes), arguments hash (u32), the part's conversation (16 bytes), its first, last and
// time (u53 each), and `before` (u53). Version 2 appends flags (u8) and the tail. Each range is the second half of its
// conversation's ID, its first row (u53), its total and unread rows (u16 each), and its two times (u53 each).
const [INDEX_ONLY, WITH_TAIL] = [1, 2];
const [HAS_INDEX, INCOMPLETE] = [1, 2];
const HALF_ID = ID_BYTES / 2;
const HEADER_BYTES = 1 + HALF_ID + 4 + ID_BYTES + 4 * 8;
const RANGE_BYTES = HALF_ID + 2 * 2 + 3 * 8;
const NO_INDEX: IndexCursor = {
  part: { conversation: new Uint8Array(ID_BYTES), first: 0, last: 0, lastTimeMs: 0 },
  before: 0,
};

export function encodeSearchToken(
  { index, tail, isIncomplete }: SearchCursor,
  owner: TokenOwner,
): string {
  const flags = (index === undefined ? 0 : HAS_INDEX) | (isIncomplete ? INCOMPLETE : 0);
  const version = flags === HAS_INDEX && tail.length === 0 ? INDEX_ONLY : WITH_TAIL;
  const { part, before } = index ?? NO_INDEX;
  const out = new ByteWriter();
  out.u8(version).raw(owner.user.subarray(HALF_ID)).u32(owner.argumentsHash);
  out.raw(part.conversation).u53(part.first).u53(part.last).u53(part.lastTimeMs).u53(before);
  if (version === WITH_TAIL) out.u8(flags);
  for (const { conversation, first, last, unread, firstTimeMs, lastTimeMs } of tail) {
    const rows = last - first + 1;
    out.raw(conversation.subarray(HALF_ID)).u53(first).u16(rows).u16(unread);
    out.u53(firstTimeMs).u53(lastTimeMs);
  }
  return toBase64Url(out.finish());
}

/** Omits the ranges that are not in `conversations`, which holds concatenated raw IDs. */
export function decodeSearchToken(
  token: string,
  owner: TokenOwner,
  conversations: Uint8Array,
): SearchCursor {
  const bytes = fromBase64Url(token);
  if (bytes === undefined || !hasValidLength(bytes)) throw badTokenError();
  const input = new ByteReader(bytes, 1);
  const isOwn = sameBytes(input.raw(HALF_ID), owner.user.subarray(HALF_ID));
  if (!isOwn || input.u32() !== owner.argumentsHash) throw badTokenError();
  const conversation = input.raw(ID_BYTES).slice();
  const [first, last, lastTimeMs, before] = [input.u53(), input.u53(), input.u53(), input.u53()];
  if (![first, last, lastTimeMs, before].every(Number.isSafeInteger) || first > last)
    throw badTokenError();
  const flags = bytes[0] === WITH_TAIL ? input.u8() : HAS_INDEX;
  const part = { conversation, first, last, lastTimeMs };
  return {
    index: (flags & HAS_INDEX) === 0 ? undefined : { part, before },
    tail: input.remaining === 0 ? [] : decodeTail(input, conversations),
    isIncomplete: (flags & INCOMPLETE) !== 0,
  };
}

function hasValidLength(bytes: Uint8Array): boolean {
  if (bytes[0] === INDEX_ONLY) return bytes.length === HEADER_BYTES;
  const ranges = (bytes.length - HEADER_BYTES - 1) / RANGE_BYTES;
  return (
    bytes[0] === WITH_TAIL && Number.isInteger(ranges) && ranges >= 0 && ranges <= TOKEN_RANGES_MAX
  );
}

function decodeTail(input: ByteReader, conversations: Uint8Array): readonly TailCursor[] {
  const ids = new Map(splitRawIds(conversations).map((id) => [hex(id.subarray(HALF_ID)), id]));
  const tail: TailCursor[] = [];
  for (let total = 0; input.remaining > 0; ) {
    const conversation = ids.get(hex(input.raw(HALF_ID)));
    const [first, rows, unread] = [input.u53(), input.u16(), input.u16()];
    const range = {
      first,
      last: first + rows - 1,
      firstTimeMs: input.u53(),
      lastTimeMs: input.u53(),
    };
    total += rows;
    const isRange = first > 0 && unread <= rows && Object.values(range).every(Number.isSafeInteger);
    if (!isRange || total > TAIL_ROWS_MAX) throw badTokenError();
    if (conversation !== undefined) tail.push({ ...range, conversation, unread });
  }
  return tail;
}

function badTokenError(): ParleyError {
  return new ParleyError('BAD_PAGE_TOKEN', 'the page token does not belong to this search', {
    field: 'pageToken',
  });
}
