import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { prependNodeIds, splitNodeIds } from './node-ids.ts';

describe('a list of node IDs in a record', () => {
  it('has one byte per ID unless an ID needs two', () => {
    const rest = Uint8Array.of(9);
    for (const { ids, flags, bytes } of [
      { ids: [1, 255], flags: 0, bytes: [1, 255, 9] },
      { ids: [1, 256, 65_535], flags: 1, bytes: [1, 0, 0, 1, 255, 255, 9] },
    ]) {
      const record = { flags, count: ids.length, payload: Uint8Array.from(bytes) };
      assert.deepEqual(prependNodeIds(ids, rest), record);
      assert.deepEqual(splitNodeIds(record.payload, record), { ids, rest });
    }
  });
});
