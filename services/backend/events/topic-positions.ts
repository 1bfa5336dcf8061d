/**
 * The position that a topic's reader receives: one [shard, epoch, index] per shard, as base64url JSON. Once the cluster has
 * been split, each item ends with the shard count, so that later splits can pass the index on to the new shards.
 * A list of more than 256 items is compressed, so that it still fits into a URL. Above 1,024 items, JSON would not
 * fit even then, so the list is stored as byte planes: first the lowest byte of each item's first number, and so on.
 */
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { ParleyError, fieldError } from '../../../core/errors.ts';
import { SLOT_COUNT } from '../../../core/ids.ts';
import { BYTE_SHARDS_MAX, NARROW_SHARDS_MAX, SHARDS_MAX } from '../../../core/shard-count.ts';
import type { EventSource, GroupPosition, StreamPage } from './contract.ts';

type Shards = Pick<EventSource, 'shards' | 'initialShards'>;
type Item = readonly [shard: number, epoch: number, position: number, shards?: number];

/** An uncompressed position starts with W, which encodes the opening bracket. */
const COMPRESSED_PREFIX = 'z';
const JSON_BYTES_MAX = 64 * NARROW_SHARDS_MAX;
const PLANES_PREFIX = 'y';
const ITEM_NUMBERS = 4;
const NUMBER_BYTES = 7;
const ITEM_BYTES = ITEM_NUMBERS * NUMBER_BYTES;

export function encodePositions(
  positions: readonly GroupPosition[],
  { shards, initialShards = shards }: Shards,
): string {
  if (positions.length > NARROW_SHARDS_MAX)
    return PLANES_PREFIX + deflateRawSync(writePlanes(positions, shards)).toString('base64url');
  const count = shards === initialShards ? [] : [shards];
  const items = positions.map(({ shard, epoch, position }) => [shard, epoch, position, ...count]);
  const json = Buffer.from(JSON.stringify(items));
  if (items.length <= BYTE_SHARDS_MAX) return json.toString('base64url');
  return COMPRESSED_PREFIX + deflateRawSync(json).toString('base64url');
}

/** Appends the group's number of seeks, so that a later seek invalidates the position. */
export function joinSeeks(list: string, seeks: number): string {
  return seeks === 0 ? list : `${list}=s${seeks}`;
}

/** Appends a place in a member's stream. */
export function joinPosition(list: string, { streamId, page }: StreamPage): string {
  return `${list}=${streamId}.${page}`;
}

export function splitPosition(text: string): {
  readonly list: string;
  readonly seeks: number;
  readonly stream?: StreamPage;
} {
  const match = /(?:=s(\d{1,9}))?(?:=([\da-f-]{36})\.(\d{1,15}))?$/.exec(text);
  const [, seeks = '0', streamId, page] = match ?? [];
  const parts = { list: text.slice(0, match?.index), seeks: Number(seeks) };
  return streamId === undefined ? parts : { ...parts, stream: { streamId, page: Number(page) } };
}

/** Returns the positions under the current shard count. Omits the `skipped` shards and those split from them since. */
export function decodePositions(
  text: string,
  { shards, initialShards = shards }: Shards,
  skipped?: ReadonlySet<number>,
): readonly GroupPosition[] {
  const positions = new Map<number, GroupPosition>();
  for (const [first, epoch, position, count = initialShards] of parseItems(
    splitPosition(text).list,
  )) {
    if (count > shards) throw unknownSplitError();
    if (skipped?.has(first)) continue;
    for (let shard = first; shard < shards; shard += count) {
      // Overlapping items would let a short position cause millions of steps.
      if (positions.has(shard)) throw invalidPositionError();
      positions.set(shard, { shard, epoch, position });
    }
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
    const read = readList(text);
    if (Array.isArray(read) && read.every(isItem)) return read;
  } catch {
    // Fall through and treat this like any other invalid position.
  }
  throw invalidPositionError();
}

function invalidPositionError(): ParleyError {
  return fieldError('position', 'position must come from an earlier response');
}

function readList(text: string): unknown {
  const inflate = (maxOutputLength: number): Buffer =>
    inflateRawSync(Buffer.from(text.slice(1), 'base64url'), { maxOutputLength });
  if (text.startsWith(PLANES_PREFIX)) return readPlanes(inflate(ITEM_BYTES * SHARDS_MAX));
  const json = text.startsWith(COMPRESSED_PREFIX)
    ? inflate(JSON_BYTES_MAX)
    : Buffer.from(text, 'base64url');
  return JSON.parse(json.toString('utf8'));
}

/** Stores each shard as its distance from the previous one. Only the low bytes of the indexes then differ between items. */
function writePlanes(positions: readonly GroupPosition[], shards: number): Uint8Array {
  const sorted = positions.toSorted((a, b) => a.shard - b.shard);
  const planes = new Uint8Array(ITEM_BYTES * sorted.length);
  for (const [i, { shard, epoch, position }] of sorted.entries()) {
    let at = i;
    for (let number of [shard - (sorted[i - 1]?.shard ?? 0), epoch, position, shards])
      for (let byte = 0; byte < NUMBER_BYTES; byte++, at += sorted.length) {
        planes[at] = number % 256;
        number = Math.floor(number / 256);
      }
  }
  return planes;
}

function readPlanes(planes: Uint8Array): readonly Item[] | undefined {
  const length = planes.length / ITEM_BYTES;
  if (!Number.isInteger(length)) return undefined;
  const read = (item: number, field: number): number => {
    let number = 0;
    for (let byte = NUMBER_BYTES - 1; byte >= 0; byte--)
      number = number * 256 + (planes[(field * NUMBER_BYTES + byte) * length + item] ?? 0);
    return number;
  };
  let shard = 0;
  return Array.from(
    { length },
    (_, i): Item => [(shard += read(i, 0)), read(i, 1), read(i, 2), read(i, 3)],
  );
}

function isItem(given: unknown): given is Item {
  return (
    Array.isArray(given) &&
    (given.length === 3 || (given.length === 4 && SLOT_COUNT % Number(given[3]) === 0)) &&
    given.every((one) => Number.isSafeInteger(one) && Number(one) >= 0)
  );
}
