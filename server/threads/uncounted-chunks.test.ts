import assert from 'node:assert/strict';
import v8 from 'node:v8';
import vm from 'node:vm';
import { describe, it } from 'mocha';
import { createUncountedAllocator, watchCollections } from './uncounted-chunks.ts';

const MIB: number = 1 << 20;
const isCounted = (chunk: Uint8Array): boolean => chunk.buffer instanceof ArrayBuffer;

/** Returns the external memory that V8 tracks. */
function getExternalBytes(): number {
  return v8.getHeapStatistics().external_memory;
}

function collectGarbage(): void {
  v8.setFlagsFromString('--expose-gc');
  vm.runInNewContext('gc()');
}

describe('chunks that V8 does not count', () => {
  it('are separate zero-filled buffers, limited to 64 MiB between full collections, after which V8 counts them', () => {
    let collected = (): void => undefined;
    const newChunk = createUncountedAllocator((listen) => {
      collected = listen;
    });
    for (let round = 0; round < 3; round++) {
      const before = getExternalBytes();
      const chunks = Array.from({ length: 64 }, () => newChunk(MIB));
      assert.ok(chunks.every((chunk) => !isCounted(chunk)));
      assert.ok(chunks.every((chunk) => chunk.length === MIB && chunk[0] === 0));
      assert.equal(new Set(chunks.map((chunk) => chunk.buffer)).size, 64);
      assert.ok(getExternalBytes() - before < 8 * MIB, 'V8 does not count them');
      const later = newChunk(MIB);
      assert.ok(isCounted(later));
      assert.equal(later.length, MIB);
      assert.equal(chunks.length, 64);
      collected();
    }
  });

  it('are available again after a full collection in this thread', async () => {
    const newChunk = createUncountedAllocator(watchCollections);
    const chunks: Uint8Array[] = [];
    do chunks.push(newChunk(MIB));
    while (chunks.length < 300 && !isCounted(newChunk(MIB)));
    assert.ok(chunks.length < 300, 'they end');
    assert.ok(isCounted(newChunk(1)));
    // This watcher is notified after the one above, which was registered first.
    await new Promise<void>((resolve) => {
      watchCollections(resolve);
      collectGarbage();
    });
    assert.ok(!isCounted(newChunk(MIB)));
  });
});
