import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { toDataView } from '../../../core/bytes.ts';
import { createBlankRow } from '../testing/blank-row.ts';
import { RowArena } from './row-arena.ts';

/** Creates consecutive 100-byte rows in one chunk. */
function createChunkRows(rows: number, offset = 0): Uint8Array[] {
  const chunk = new Uint8Array(offset + rows * 100);
  return Array.from({ length: rows }, (_, n) => {
    const row = chunk.subarray(offset + n * 100, offset + (n + 1) * 100);
    row.set(createBlankRow(100, n + 1));
    return row;
  });
}

describe('kept rows', () => {
  it('are returned unchanged from any chunk, and a chunk is released with its last row', () => {
    const kept = new RowArena();
    const rows = [...createChunkRows(3), ...createChunkRows(2), createBlankRow(70_000, 9)];
    const places = rows.map((row) => kept.add(row));
    assert.equal(new Set(places).size, rows.length);
    for (const [i, place] of places.entries()) {
      assert.deepEqual(kept.get(place), rows[i]);
      assert.equal(kept.getLength(place), rows[i]?.length);
    }
    assert.equal(kept.chunks, 3);
    const [first = 0, second = 0, third = 0, ...others] = places;
    kept.release(second);
    kept.release(first);
    assert.deepEqual(kept.get(third), rows[2]);
    assert.equal(kept.chunks, 3);
    const seen = kept.get(third);
    kept.release(third);
    assert.equal(kept.chunks, 2);
    // The chunk's number is reused for another chunk. Rows returned earlier are unchanged.
    const again = kept.add(createBlankRow(50, 7));
    assert.deepEqual(seen, rows[2]);
    assert.equal(kept.get(again).length, 50);
    for (const [i, place] of others.entries()) assert.deepEqual(kept.get(place), rows[i + 3]);
  });

  it('can use a chunk again after it was released', () => {
    const kept = new RowArena();
    const [one, two] = createChunkRows(2);
    assert.ok(one !== undefined && two !== undefined);
    kept.release(kept.add(one));
    assert.equal(kept.chunks, 0);
    const place = kept.add(two);
    assert.deepEqual(kept.get(place), two);
    assert.equal(kept.chunks, 1);
  });

  it('are copied if their offset in the chunk is too large to encode', () => {
    const kept = new RowArena();
    const [far] = createChunkRows(1, 1_000_000);
    assert.ok(far !== undefined);
    const place = kept.add(far);
    assert.deepEqual(kept.get(place), far);
    assert.equal(kept.get(place).buffer.byteLength, 100);
  });

  it('treat a row without its length, or a row dropped twice, as a fault', () => {
    const kept = new RowArena();
    const row = createBlankRow(100);
    toDataView(row).setUint32(0, 99, true);
    assert.throws(() => kept.add(row), /row-arena.length-matches/);
    const place = kept.add(createBlankRow(100));
    kept.release(place);
    assert.throws(() => kept.release(place), /row-arena/);
    assert.throws(() => kept.get(place), /row-arena.chunk-exists/);
  });
});
