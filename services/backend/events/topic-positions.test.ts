import assert from 'node:assert/strict';
import { deflateRawSync } from 'node:zlib';
import { describe, it } from 'mocha';
import { decodePositions, encodePositions } from './topic-positions.ts';

const SPLIT = { shards: 1024, initialShards: 256 };

describe('topic positions with 1,024 shards', () => {
  it('continue from a position of 256 shards, and round-trip', () => {
    const old = Array.from({ length: 256 }, (_, shard) => [shard, 7, 1000 + shard]);
    const positions = decodePositions(
      Buffer.from(JSON.stringify(old)).toString('base64url'),
      SPLIT,
    );
    assert.equal(positions.length, 1024);
    assert.ok(positions.every(({ shard, position }) => position === 1000 + (shard % 256)));
    assert.deepEqual(decodePositions(encodePositions(positions, SPLIT), SPLIT), positions);
  });

  it('are rejected if they are truncated or too large after decompression', () => {
    const large = `z${deflateRawSync(`[${' '.repeat(100_000)}]`).toString('base64url')}`;
    for (const text of ['z', large.slice(0, 20), large])
      assert.throws(() => decodePositions(text, SPLIT), { reason: 'BAD_FIELD' });
  });
});
