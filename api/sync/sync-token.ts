/**
 * The sync token contains everything that a device needs in order to resume. It records how much of each shard's feed
 * and of the account log the device had received when the token was issued. It is opaque to clients. It is not signed,
 * because a forged token only affects the user who presents it. A device that resumes from a token may receive some
 * changes twice, but never misses any.
 *
 *   u8 version   u53 epoch   8 bytes user check   u53 timeMs   u53 account sequence number
 *   u16 count, then count × (u16 shard, u53 index); an omitted shard counts as 0
 *   u16 shard count, only if the cluster has been split
 */
import { ByteReader, ByteWriter, sameBytes } from '../../core/bytes.ts';
import { resizeIndexes, SHARDS_MAX } from '../../core/shard-count.ts';
import type { GatewayContext } from '../methods/contract.ts';

const SYNC_TOKEN_VERSION = 1;
export const SYNC_TOKEN_CHARS_MAX = 4096;
/** The number of shards that fit into a sync token or a page token of that length. */
const TOKEN_SHARDS_MAX = 300;

/** How far a device has synced. It names only some shards, because a user has conversations in few of many. */
export interface SyncPosition {
  /** The shard count that `pairs` refers to. Absent if it is the count that the cluster was created with. */
  readonly shardCount?: number;
  readonly accountSequence: number;
  /** Shards in ascending order, each followed by its index. An omitted shard has the index 0. */
  readonly pairs: readonly number[];
}

export const EMPTY_POSITION: SyncPosition = { accountSequence: 0, pairs: [] };

interface SyncToken {
  readonly epoch: number;
  readonly timeMs: number;
  readonly position: SyncPosition;
}

export function encodeSyncToken(token: SyncToken, user: Uint8Array): string {
  const { pairs, accountSequence } = token.position;
  const out = new ByteWriter(64 + Math.min(pairs.length / 2, TOKEN_SHARDS_MAX) * 10);
  out.u8(SYNC_TOKEN_VERSION).u53(token.epoch).raw(getUserSuffix(user));
  out.u53(token.timeMs).u53(accountSequence);
  writeIndexes(out, token.position);
  return toBase64Url(out.finish());
}

/** Returns undefined if the token belongs to another user or is in a format that this version cannot read. */
export function decodeSyncToken(text: string, user: Uint8Array): SyncToken | undefined {
  const bytes = text.length > SYNC_TOKEN_CHARS_MAX ? undefined : fromBase64Url(text);
  if (bytes === undefined || bytes.length < 35 || bytes[0] !== SYNC_TOKEN_VERSION) return undefined;
  const input = new ByteReader(bytes, 1);
  const epoch = input.u53();
  if (!sameBytes(input.raw(8), getUserSuffix(user))) return undefined;
  const timeMs = input.u53();
  const accountSequence = input.u53();
  const shards = readIndexes(input);
  if (shards === undefined) return undefined;
  // Larger numbers are invalid, because all protocol integers are at most 2^53 - 1.
  if (![epoch, timeMs, accountSequence].every(Number.isSafeInteger)) return undefined;
  return { epoch, timeMs, position: { accountSequence, ...shards } };
}

/** Returns the token's position, or undefined if the token is too old or belongs to another user or epoch. */
export function getUsablePosition(
  text: string,
  user: Uint8Array,
  context: GatewayContext,
): SyncPosition | undefined {
  const token = decodeSyncToken(text, user);
  const isUsable =
    token?.epoch === context.epoch() &&
    context.wallMs() - token.timeMs <= context.limits.syncTokenTtlMs;
  return isUsable ? token.position : undefined;
}

/** Converts a position to the current shard count. */
export function resizePosition(
  position: SyncPosition,
  { shardCount, initialShardCount }: Pick<GatewayContext, 'shardCount' | 'initialShardCount'>,
): SyncPosition {
  const from = position.shardCount ?? initialShardCount;
  if (from === shardCount) return position;
  if (position.pairs.length === 0) return { ...position, shardCount };
  const known = unpackIndexes(position.pairs);
  const indexes = Array.from({ length: from }, (_, shard) => known.get(shard) ?? 0);
  const pairs = packIndexes(resizeIndexes(indexes, { from, to: shardCount }).entries());
  return { ...position, shardCount, pairs };
}

/**
 * Advances a position to the feeds' indexes, but only for the shards that it already names. The user joined any
 * conversation in another shard after this position, and a resume sends such conversations regardless of the index.
 */
export function advancePosition(
  base: SyncPosition,
  getFeedIndex: (shard: number) => number,
): SyncPosition {
  const pairs = base.pairs.map((value, at) =>
    at % 2 === 0 ? value : Math.max(value, getFeedIndex(base.pairs[at - 1] ?? 0)),
  );
  return { ...base, pairs };
}

export function packIndexes(indexes: Iterable<readonly [shard: number, index: number]>): number[] {
  const pairs: number[] = [];
  for (const [shard, index] of [...indexes].sort((a, b) => a[0] - b[0]))
    if (index > 0) pairs.push(shard, index);
  // Every connection keeps a position, and a copy has no spare capacity.
  return pairs.slice();
}

export function unpackIndexes(pairs: readonly number[]): ReadonlyMap<number, number> {
  const indexes = new Map<number, number>();
  for (let at = 0; at < pairs.length; at += 2) indexes.set(pairs[at] ?? 0, pairs[at + 1] ?? 0);
  return indexes;
}

/** Writes the last part of a token. Shards that do not fit are omitted, so a resume repeats their conversations. */
export function writeIndexes(out: ByteWriter, { pairs, shardCount }: SyncPosition): void {
  const count = Math.min(pairs.length / 2, TOKEN_SHARDS_MAX);
  out.u16(count);
  for (let at = 0; at < 2 * count; at += 2) out.u16(pairs[at] ?? 0).u53(pairs[at + 1] ?? 0);
  if (shardCount !== undefined) out.u16(shardCount);
}

/** Returns undefined unless the remaining bytes are a valid index list. */
export function readIndexes(input: ByteReader): Omit<SyncPosition, 'accountSequence'> | undefined {
  if (input.remaining < 2) return undefined;
  const count = input.u16();
  if (count > SHARDS_MAX || input.remaining < count * 10) return undefined;
  const indexes = new Map<number, number>();
  for (let i = 0; i < count; i++) {
    const shard = input.u16();
    const index = input.u53();
    if (shard >= SHARDS_MAX || !Number.isSafeInteger(index)) return undefined;
    indexes.set(shard, index);
  }
  const pairs = packIndexes(indexes);
  const rest = input.rest();
  if (rest.length === 0) return { pairs };
  const shardCount = rest.length === 2 ? new ByteReader(rest).u16() : 0;
  return SHARDS_MAX % shardCount === 0 && (pairs.at(-2) ?? 0) < shardCount
    ? { pairs, shardCount }
    : undefined;
}

/** The last 8 bytes of the user's ID, which are enough to detect another user's token. */
function getUserSuffix(user: Uint8Array): Uint8Array {
  return user.subarray(8, 16);
}

export function toBase64Url(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64url');
}

export function fromBase64Url(text: string): Uint8Array | undefined {
  try {
    return Uint8Array.fromBase64(text, { alphabet: 'base64url' });
  } catch {
    return undefined;
  }
}
