import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { allocateTransient, ByteReader, ByteWriter, freeBytes, hex } from './bytes.ts';

describe('a byte writer', () => {
  it('grows in the middle of any number without corrupting it', () => {
    for (let hint = 1; hint < 40; hint++) {
      const out = new ByteWriter(hint);
      out
        .u8(1)
        .u16(0x0203)
        .u32(0x04050607)
        .u53(2 ** 53 - 1)
        .text('ä')
        .bytes(new Uint8Array(3));
      const input = new ByteReader(out.finish());
      assert.equal(input.u8(), 1);
      assert.equal(input.u16(), 0x0203);
      assert.equal(input.u32(), 0x04050607);
      assert.equal(input.u53(), 2 ** 53 - 1);
      assert.equal(input.text(), 'ä');
      assert.equal(input.bytes().length, 3);
      assert.equal(input.remaining, 0);
    }
  });
});

describe('a byte reader', () => {
  it('rejects a list that is too long for the remaining bytes, before allocating memory', () => {
    const bytes = new ByteWriter(16).u32(2).u53(7).u53(8).finish();
    const listIn = (count: number): number[] => {
      const input = new ByteReader(bytes, 4);
      return input.list(count, 8, () => input.u53());
    };
    assert.deepEqual(listIn(2), [7, 8]);
    assert.throws(() => listIn(2 ** 32 - 1), /bytes\.list-fits/);
  });
});

describe('transient bytes', () => {
  it('start as zeros and never overlap, even if a neighbor is freed', () => {
    const all = [0, 1, 7, 8192, 8191, 8192, 8192, 40_000, 3].map((length, i) => {
      const bytes = allocateTransient(length);
      assert.deepEqual(bytes, new Uint8Array(length));
      return bytes.fill(i);
    });
    for (const bytes of all) freeBytes(bytes);
    assert.deepEqual(
      all.map(({ length }) => length),
      [0, 1, 7, 8192, 8191, 8192, 8192, 0, 3],
    );
    for (const [i, bytes] of all.entries())
      if (bytes.length > 0) assert.ok(bytes.every((byte) => byte === i));
  });
});

describe('hex', () => {
  it('matches Buffer for IDs and for other lengths', () => {
    for (const length of [0, 15, 16, 17])
      for (let first = 0; first < 256; first++) {
        const bytes = Uint8Array.from({ length }, (_, i) => first + 37 * i);
        assert.equal(hex(bytes), Buffer.from(bytes).toString('hex'));
      }
  });
});
