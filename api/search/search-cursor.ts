/** A search's page token. The search continues with the messages before its position, so it survives index changes. */
import { ByteReader, ByteWriter, sameBytes } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { ID_BYTES } from '../../core/ids.ts';
import { fromBase64Url, toBase64Url } from '../sync/sync-token.ts';
import type { SearchPosition } from '../routines/search-parts.ts';

/** Binds a token to its search. */
export interface TokenOwner {
  readonly user: Uint8Array;
  readonly argumentsHash: number;
}

// Layout: version (u8), caller (8 bytes), arguments hash (u32), conversation (16 bytes), and four u53: the preceding
// sequence twice, which only 0.7.0 reads, the time and the sequence.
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

export function decodeSearchToken(token: string, owner: TokenOwner): SearchPosition {
  const bytes = fromBase64Url(token);
  if (bytes?.length !== TOKEN_BYTES || bytes[0] !== VERSION) throw badTokenError();
  const input = new ByteReader(bytes, 1);
  const isOwn = sameBytes(input.raw(HALF_ID), owner.user.subarray(HALF_ID));
  if (!isOwn || input.u32() !== owner.argumentsHash) throw badTokenError();
  const conversation = input.raw(ID_BYTES).slice();
  input.raw(2 * 8);
  const [timeMs, sequence] = [input.u53(), input.u53()];
  if (![timeMs, sequence].every(Number.isSafeInteger)) throw badTokenError();
  return { timeMs, conversation, sequence };
}

function badTokenError(): ParleyError {
  return new ParleyError('BAD_PAGE_TOKEN', 'the page token does not belong to this search', {
    field: 'pageToken',
  });
}
