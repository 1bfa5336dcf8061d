import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { setImmediate } from 'node:timers/promises';
import { sameBytes } from '../../../core/bytes.ts';
import { encodeBlock, packBlocks } from '../../../storage-engine/block.ts';
import type { StateEntry, StateStore } from '../../../storage-engine/contract.ts';
import { blockKey } from '../../../storage-engine/keys.ts';
import { testId } from '../../conversation/test-kit.ts';
import { BlockCache } from './block-cache.ts';
import { BlockReads, type Extent } from './block-reads.ts';
import { HotTail } from './hot-tail.ts';
import { encodeStoredOverlay, storedOverlayKey } from './overlays.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { ArchiveReader } from '../archive/archive-reader.ts';

const CONVERSATION = testId(1, 4);
const EXTENT: Extent = {
  conversation: CONVERSATION,
  head: 1,
  buckets: [{ bucket: 0, firstSequence: 1, firstTimeMs: 0 }],
  overlayCount: 1,
};

function createBlockEntry(text: string): StateEntry {
  const value = encodeBlock(1, [Buffer.from(text)]);
  return { key: blockKey(0, CONVERSATION, 1), value };
}

function createOverlayEntry(text: string): StateEntry {
  const value = encodeStoredOverlay({ changeSequence: 1, value: Buffer.from(text) });
  return { key: storedOverlayKey(CONVERSATION, 1), value };
}

/** Sets up reads against a state store that lets the test control what it returns and when. */
function createFixture(state?: Pick<StateStore, 'range'>): {
  readonly reads: BlockReads;
  readonly cache: BlockCache;
  answer(...entries: StateEntry[]): Promise<void>;
} {
  const waiting: ((entries: StateEntry[]) => void)[] = [];
  const range = (): Promise<StateEntry[]> => new Promise((resolve) => waiting.push(resolve));
  const getMany = async (keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> => {
    const entries = await range();
    return keys.map((wanted) => entries.find(({ key }) => sameBytes(key, wanted))?.value);
  };
  const cache = new BlockCache(1e6);
  const reads = new BlockReads({
    state: (state ?? { range, getMany }) as unknown as StateStore,
    hotTail: new HotTail({ shards: 1, bytesMax: 1 }),
    cache,
    archive: new ArchiveReader(undefined, new VirtualTime()),
    requestMerge: () => undefined,
  });
  const answer = async (...entries: StateEntry[]): Promise<void> => {
    await setImmediate();
    (waiting.shift() ?? assert.fail())(entries);
  };
  return { reads, cache, answer };
}

describe('reads of removed rows', () => {
  it('report a missing block immediately instead of waiting for it or skipping it', async () => {
    const { reads, answer } = createFixture();
    const none = reads.readRows({ ...EXTENT, head: 9 }, 1, 9);
    await answer();
    await assert.rejects(none, { reason: 'CORRUPT_ENTRY' });
    const hole = reads.readRows({ ...EXTENT, head: 2 }, 2, 2);
    await answer(createBlockEntry('the one before it'));
    await assert.rejects(hole, { reason: 'CORRUPT_ENTRY' });
  });
});

describe('reads of stored rows', () => {
  it('seek once, and read only the full blocks that contain the rows', async () => {
    const rows = Array.from({ length: 256 }, (_, i) => Uint8Array.of(i));
    const stored = [...packBlocks(1, rows)]
      .map(({ first, value }) => ({ key: blockKey(0, CONVERSATION, first), value }))
      .reverse();
    for (const [from, through, blocks] of [
      [128, 128, 1],
      [128, 129, 2],
      [129, 192, 1],
      [120, 200, 3],
    ] as const) {
      let seeks = 0;
      const { reads } = createFixture({
        range: ({ gte, lt, limit }) => {
          seeks++;
          const found = stored.filter(
            ({ key }) => Buffer.compare(key, gte) >= 0 && Buffer.compare(key, lt) < 0,
          );
          return Promise.resolve(found.slice(0, limit));
        },
      });
      const read = await reads.readRows({ ...EXTENT, head: 256 }, from, through);
      assert.deepEqual(read, rows.slice(from - 1, through));
      assert.deepEqual([seeks, reads.blocksRead], [1, blocks]);
    }
  });
});

describe('reads of in-memory rows', () => {
  it('return the newest rows even if older rows are absent, as after a restart', async () => {
    const { reads, answer } = createFixture();
    const extent = { ...EXTENT, head: 2 };
    const newest = reads.readRows(extent, 2, 2);
    const value = encodeBlock(2, [Buffer.from('new')]);
    await answer({ key: blockKey(0, CONVERSATION, 2), value });
    await newest;
    assert.equal(reads.peekRows(extent, 1, 2), undefined);
    assert.deepEqual(reads.peekLatest(extent, 1, 2), await newest);
  });
});

describe('reads that race with a flush', () => {
  it('do not cache data that was read before a body was erased', async () => {
    const { reads, cache, answer } = createFixture();
    const early = reads.readRows(EXTENT, 1, 1);
    // The flush that rewrote the block completes first.
    cache.invalidate(CONVERSATION);
    await answer(createBlockEntry('secret'));
    await early;
    assert.equal(reads.peekRows(EXTENT, 1, 1), undefined);
    const late = reads.readRows(EXTENT, 1, 1);
    await answer(createBlockEntry('gone'));
    assert.deepEqual(await late, [new Uint8Array(Buffer.from('gone'))]);
    assert.equal(reads.peekRows(EXTENT, 1, 1)?.length, 1);
  });

  it('do not cache overlays that were read before newer overlays were stored', async () => {
    const { reads, cache, answer } = createFixture();
    const early = reads.readOverlays(EXTENT, 1, 1);
    cache.generation++;
    await answer(createOverlayEntry('old'));
    await early;
    const late = reads.readOverlays(EXTENT, 1, 1);
    await answer(createOverlayEntry('new'));
    const kept = await late;
    assert.equal(await reads.readOverlays(EXTENT, 1, 1), kept);
    assert.equal(Buffer.from(kept.get(1)?.value ?? []).toString(), 'new');
  });
});
