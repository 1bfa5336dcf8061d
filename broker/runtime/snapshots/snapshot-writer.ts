/** Writes a snapshot. It reads from a view of the state store, so that flushes can continue even if media storage is slow. */
import type { StateEntry, StateView } from '../../../storage-engine/contract.ts';
import { readShardKey, shardKey } from '../../../storage-engine/keys.ts';
import { SHARD_PART } from '../flush/shard-meta.ts';
import { scanEntries, type ShardPartition } from '../peers/shard-content.ts';
import { encodeEntries } from '../peers/state-parts.ts';
import type { Snapshot } from './contract.ts';
import { decodePosition, type SnapshotStore } from './snapshot-store.ts';

export interface WriteSnapshotOptions extends ShardPartition {
  readonly view: StateView;
  readonly shelf: SnapshotStore;
  readonly partBytes: number;
  readonly timeMs: number;
  readonly chance: Uint8Array;
  readonly era: number;
  /** Called with the number of bytes written so far. The callback can throttle the write, or reject to abort it. */
  readonly throttle: (bytes: number) => Promise<void>;
}

/** The number of parts to write concurrently. */
const WINDOW = 4;
/** These keys are either specific to one store's files or stored separately. */
const OWN_MARKS: ReadonlySet<number> = new Set([
  SHARD_PART.applied,
  SHARD_PART.erased,
  SHARD_PART.replaced,
  SHARD_PART.configured,
]);

/** When this resolves, the snapshot is complete and durable. Returns undefined if the stored state is from a different era. */
export async function writeSnapshot(writing: WriteSnapshotOptions): Promise<Snapshot | undefined> {
  const { shard, view, shelf: store, timeMs, chance: nonce, throttle } = writing;
  const stored = await view.range({ gte: shardKey(shard, 0), lt: shardKey(shard + 1, 0) });
  const applied = stored.find(({ key }) => readShardKey(key).part === SHARD_PART.applied);
  const place = applied && decodePosition(applied.value);
  if (place?.keeper.era !== writing.era) return undefined;
  const name = store.createName(await store.list(shard), place.at.index, nonce);
  const included = stored.filter(({ key }) => !OWN_MARKS.has(readShardKey(key).part));
  const writes: Promise<void>[] = [];
  let [parts, bytes] = [0, 0];
  try {
    for await (const part of encodeParts(writing, included)) {
      const written = store.writePart({ shard, name }, ++parts, part);
      // Errors are thrown later, when this write is awaited.
      written.catch(() => undefined);
      writes.push(written);
      bytes += part.length;
      if (writes.length === WINDOW) await writes.shift();
      await throttle(bytes);
    }
    await Promise.all(writes);
  } catch (error) {
    // Clean up so that repeated failures do not fill up media storage. Anything left over is removed when the next
    // snapshot is taken.
    await Promise.allSettled(writes);
    await store.remove(shard, (other) => other === name).catch(() => undefined);
    throw error;
  }
  const snapshot = { ...place, shard, name, timeMs, parts, bytes };
  await store.finish(snapshot);
  return snapshot;
}

async function* encodeParts(
  writing: WriteSnapshotOptions,
  first: readonly StateEntry[],
): AsyncGenerator<Uint8Array> {
  let waiting = [...first];
  let bytes = 0;
  for await (const entries of scanEntries(writing.view, writing))
    for (const entry of entries) {
      waiting.push(entry);
      bytes += entry.key.length + entry.value.length;
      if (bytes < writing.partBytes) continue;
      yield encodeEntries(waiting);
      waiting = [];
      bytes = 0;
    }
  if (waiting.length > 0) yield encodeEntries(waiting);
}
