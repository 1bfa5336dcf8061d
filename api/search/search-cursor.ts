/**
 * A search's page token. It holds a position among messages, so it stays valid when the index changes. Earlier versions
 * stored a position among indexed parts in the same layout, and each version accepts the tokens of the other.
 */
import { ByteReader, ByteWriter, sameBytes } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { ID_BYTES } from '../../core/ids.ts';
import { fromBase64Url, toBase64Url } from '../sync/sync-token.ts';
import type { SearchPosition } from '../routines/search-parts.ts';

/** The search continues with the messages before this position. */
export interface SearchCursor extends SearchPosition {
  /** An earlier version has searched the conversation's rows from `sequence` through this one, whatever their times. */
  readonly searchedThrough: number;
}

/** Binds a token to its search. */
export interface TokenOwner {
  readonly user: Uint8Array;
  readonly argumentsHash: number;
}

// Layout: version (u8), caller (8 bytes), arguments hash (u32), a part's conversation (16 bytes), its first row, last row
// and time (u53 each), and the row before which the part continues (u53), or 0 if the part is finished.
const VERSION = 1;
const HALF_ID = ID_BYTES / 2;
const TOKEN_BYTES = 1 + HALF_ID + 4 + ID_BYTES + 4 * 8;

export function encodeSearchToken(
  { timeMs, conversation, sequence }: SearchPosition,
  owner: TokenOwner,
): string {
  const previous = Math.max(0, sequence - 1);
  const out = new ByteWriter();
  out.u8(VERSION).raw(owner.user.subarray(HALF_ID)).u32(owner.argumentsHash);
  out.raw(conversation).u53(previous).u53(previous).u53(timeMs).u53(sequence);
  return toBase64Url(out.finish());
}

export function decodeSearchToken(token: string, owner: TokenOwner): SearchCursor {
  const bytes = fromBase64Url(token);
  if (bytes?.length !== TOKEN_BYTES || bytes[0] !== VERSION) throw badTokenError();
  const input = new ByteReader(bytes, 1);
  const isOwn = sameBytes(input.raw(HALF_ID), owner.user.subarray(HALF_ID));
  if (!isOwn || input.u32() !== owner.argumentsHash) throw badTokenError();
  const conversation = input.raw(ID_BYTES).slice();
  const [first, last, timeMs, before] = [input.u53(), input.u53(), input.u53(), input.u53()];
  if (![first, last, timeMs, before].every(Number.isSafeInteger) || first > last)
    throw badTokenError();
  return { timeMs, conversation, sequence: before || first, searchedThrough: last };
}

function badTokenError(): ParleyError {
  return new ParleyError('BAD_PAGE_TOKEN', 'the page token does not belong to this search', {
    field: 'pageToken',
  });
}
