/**
 * The position that a topic's reader receives: one [shard, epoch, index] per shard, as base64url JSON. Once the cluster has
 * been split, each item ends with the shard count, so that later splits can pass the index on to the new shards.
 * A list of more than 256 items is compressed, so that it still fits into a URL.
 */
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { ParleyError, fieldError } from '../../../core/errors.ts';
import { SLOT_COUNT } from '../../../core/ids.ts';
import { BYTE_SHARDS_MAX, SHARDS_MAX } from '../../../core/shard-count.ts';
import type { EventSource, GroupPosition } from './contract.ts';

type Shards = Pick<EventSource, 'shards' | 'initialShards'>;
type Item = readonly [shard: number, epoch: number, position: number, shards?: number];

/** An uncompressed position starts with W, which encodes the opening bracket. */
const COMPRESSED_PREFIX = 'z';
const JSON_BYTES_MAX = 64 * SHARDS_MAX;

export function encodePositions(
  positions: readonly GroupPosition[],
  { shards, initialShards = shards }: Shards,
): string {
  const count = shards === initialShards ? [] : [shards];
  const items = positions.map(({ shard, epoch, position }) => [shard, epoch, position, ...count]);
  const json = Buffer.from(JSON.stringify(items));
  if (items.length <= BYTE_SHARDS_MAX) return json.toString('base64url');
  return COMPRESSED_PREFIX + deflateRawSync(json).toString('base64url');
}

/** Returns the positions under the current shard count. */
export function decodePositions(
  text: string,
  { shards, initialShards = shards }: Shards,
): readonly GroupPosition[] {
  const positions = new Map<number, GroupPosition>();
  for (const [first, epoch, position, count = initialShards] of parseItems(text)) {
    if (count > shards) throw unknownSplitError();
    for (let shard = first; shard < shards; shard += count)
      positions.set(shard, { shard, epoch, position });
  }
  return [...positions.values()];
}

/** Returns the position of the nearest shard that this shard was split from, if the group has one. */
export function inheritPosition(
  shard: number,
  known: ReadonlyMap<number, GroupPosition>,
  { shards, initialShards = shards }: Shards,
): GroupPosition | undefined {
  for (let count = shards / 2; count >= initialShards; count /= 2) {
    const parent = known.get(shard % count);
    if (parent !== undefined) return { ...parent, shard };
  }
  return undefined;
}

export function unknownSplitError(): ParleyError {
  return new ParleyError(
    'SHARD_UNAVAILABLE',
    'this position is from after a shard split that this node does not know of: retry. If you restored an older backup, read again without this position, or repeat the split (parley shard split)',
  );
}

function parseItems(text: string): readonly Item[] {
  try {
    const json = text.startsWith(COMPRESSED_PREFIX)
      ? inflateRawSync(Buffer.from(text.slice(1), 'base64url'), { maxOutputLength: JSON_BYTES_MAX })
      : Buffer.from(text, 'base64url');
    const read: unknown = JSON.parse(json.toString('utf8'));
    if (Array.isArray(read) && read.every(isItem)) return read;
  } catch {
    // Fall through and treat this like any other invalid position.
  }
  throw fieldError('position', 'position must come from an earlier response');
}

function isItem(given: unknown): given is Item {
  return (
    Array.isArray(given) &&
    (given.length === 3 || (given.length === 4 && SLOT_COUNT % Number(given[3]) === 0)) &&
    given.every((one) => Number.isSafeInteger(one) && Number(one) >= 0)
  );
}
