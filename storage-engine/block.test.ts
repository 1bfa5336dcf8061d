import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import * as fc from 'fast-check';
import { hex } from '../core/bytes.ts';
import { InvariantViolation } from '../core/invariant.ts';
import {
  BLOCK_BYTES_MAX,
  BLOCK_ROWS_MAX,
  decodeBlock,
  encodeBlock,
  mergeBlocks,
  packBlocks,
  createReusingAllocator,
} from './block.ts';

/** Builds rows with the given lengths, each filled with a different byte. */
const buildRows = (lengths: readonly number[]): Uint8Array[] =>
  lengths.map((length, i) => new Uint8Array(length).fill(7 + i));

const buildBlock = (first: number, lengths: readonly number[]): Uint8Array =>
  encodeBlock(first, buildRows(lengths));

describe('blocks', () => {
  it('match the golden bytes', () => {
    const value = encodeBlock(258, [Uint8Array.of(1, 2, 3), Uint8Array.of(), Uint8Array.of(9)]);
    assert.equal(
      hex(value),
      '01000300' +
        '04000000' +
        '0201000000000000' +
        '03000000' +
        '00000000' +
        '01000000' +
        '010203' +
        '09',
    );
  });

  it('return their rows by index and by sequence', () => {
    const block = decodeBlock(buildBlock(7, [3, 0, 5]));
    assert.deepEqual([block.first, block.last, block.rows], [7, 9, 3]);
    assert.equal(hex(block.row(0)), '070707');
    assert.equal(hex(block.rowAt(9) ?? new Uint8Array()), '0909090909');
    assert.equal(block.rowAt(6), undefined);
    assert.equal(block.rowAt(10), undefined);
    assert.throws(() => block.row(3), InvariantViolation);
  });

  it('are packed with every row in order, within 64 rows and 64 KiB per block', async () => {
    const lengths = fc.array(fc.oneof(fc.nat(2000), fc.nat(70_000)), {
      minLength: 1,
      maxLength: 150,
    });
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 2 ** 39 }), lengths, (first, sizes) => {
        const rows = buildRows(sizes);
        const blocks = [...packBlocks(first, rows)];
        let next = first;
        for (const packed of blocks) {
          const block = decodeBlock(packed.value);
          assert.equal(packed.first, next);
          assert.equal(block.first, next);
          assert.equal(packed.rows, block.rows);
          assert.ok(block.rows <= BLOCK_ROWS_MAX);
          assert.ok(block.rows === 1 || packed.value.length <= BLOCK_BYTES_MAX);
          for (let i = 0; i < block.rows; i++)
            assert.deepEqual(block.row(i), rows[next + i - first]);
          next += block.rows;
        }
        assert.equal(next, first + sizes.length);
        const total = sizes.reduce((sum, size) => sum + size + 4, 16);
        if (total <= BLOCK_BYTES_MAX && sizes.length <= BLOCK_ROWS_MAX)
          assert.equal(blocks.length, 1);
      }),
      { numRuns: 50 },
    );
  });

  it('are identical in a shared buffer and in separate buffers, each valid until the next', async () => {
    const space = createReusingAllocator();
    await fc.assert(
      fc.property(fc.array(fc.nat(70_000), { minLength: 1, maxLength: 40 }), (sizes) => {
        const rows = buildRows(sizes);
        const own = [...packBlocks(7, rows)];
        let i = 0;
        for (const { first, value } of packBlocks(7, rows, space)) {
          assert.equal(first, own[i]?.first);
          assert.deepEqual(value, own[i++]?.value);
        }
        assert.equal(i, own.length);
      }),
      { numRuns: 30 },
    );
  });

  it('are merged with their neighbors into fewer blocks with the same rows', () => {
    const values = [buildBlock(1, [10]), buildBlock(2, [10, 10]), buildBlock(4, [10])];
    const merged = mergeBlocks(values);
    assert.equal(merged.length, 1);
    assert.deepEqual([merged[0]?.first, merged[0]?.rows], [1, 4]);
    const full = mergeBlocks([
      buildBlock(1, Array<number>(60).fill(1)),
      buildBlock(61, Array<number>(10).fill(1)),
    ]);
    assert.deepEqual(
      full.map(({ first, rows }) => [first, rows]),
      [
        [1, 64],
        [65, 6],
      ],
    );
  });

  it('violate an invariant if there is a gap between them or the row count is out of range', () => {
    assert.throws(() => encodeBlock(1, []), InvariantViolation);
    assert.throws(() => mergeBlocks([buildBlock(1, [1]), buildBlock(3, [1])]), InvariantViolation);
    assert.throws(() => buildBlock(1, Array<number>(65).fill(1)), InvariantViolation);
  });

  it('violate an invariant when decoded from any invalid bytes', () => {
    const value = buildBlock(5, [4, 4]);
    for (const at of [0, 1, 2, 4, 16]) {
      const wrong = value.slice();
      wrong[at] = (wrong[at] ?? 0) + 90;
      assert.throws(() => decodeBlock(wrong), InvariantViolation, `byte ${at}`);
    }
    assert.throws(() => decodeBlock(value.subarray(0, 10)), InvariantViolation);
    assert.throws(() => decodeBlock(value.subarray(0, value.length - 1)), InvariantViolation);
  });
});
