import assert from 'node:assert/strict';
import { deflateRawSync } from 'node:zlib';
import { describe, it } from 'mocha';
import { seededRandom } from '../../../core/testing/seeded-random.ts';
import { TEST_SEED } from '../../../core/testing/test-seed.ts';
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

describe('topic positions with 4,096 shards', () => {
  const source = { shards: 4096, initialShards: 1 };

  it('round-trip for any subset of shards and any index, and are rejected if truncated', () => {
    const random = seededRandom(TEST_SEED);
    const draw = (): number => Math.floor(2 ** (53 * random.unit())) - 1;
    for (const share of [0.3, 0.7, 1]) {
      const all = Array.from({ length: 4096 }, (_, shard) => ({
        shard,
        epoch: draw(),
        position: draw(),
      }));
      const positions = all.filter(() => random.unit() < share);
      const text = encodePositions(positions.toReversed(), source);
      assert.deepEqual(decodePositions(text, source), positions);
      const truncated = text.slice(0, (text.length - 4) * random.unit());
      assert.throws(() => decodePositions(truncated, source), { reason: 'BAD_FIELD' });
    }
  });

  it('are rejected if they hold partial, invalid, overlapping or too many items', () => {
    const planes = [
      Buffer.alloc(29),
      Buffer.alloc(28),
      Buffer.alloc(28, 255),
      Buffer.alloc(28 * 4097),
    ];
    const overlapping = Buffer.from('[[0,1,1],[0,1,2]]').toString('base64url');
    for (const text of [
      overlapping,
      ...planes.map((one) => `y${deflateRawSync(one).toString('base64url')}`),
    ])
      assert.throws(() => decodePositions(text, source), { reason: 'BAD_FIELD' });
  });
});
