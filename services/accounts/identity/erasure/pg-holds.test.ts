import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { encodeUuid, newRawId } from '../../../../core/ids.ts';
import { toHeldIds, encodeDigest } from './pg-holds.ts';

describe('notifying shards of legal holds', () => {
  const raw = newRawId(1);
  const ids = [{ held_id: encodeUuid(raw) }];
  const createReport = (shard: number, held: Uint8Array, epoch: number) => ({
    shard,
    digest: encodeDigest(held, epoch),
  });

  it('happens once, and again when the list changes', () => {
    const log = { shards: 2, epoch: 5 };
    assert.deepEqual(toHeldIds([], [], log).behind, []);
    assert.deepEqual(toHeldIds(ids, [], log).behind, [0, 1]);
    assert.deepEqual(toHeldIds(ids, [createReport(0, raw, 5)], log), { held: raw, behind: [1] });
    assert.deepEqual(toHeldIds([], [createReport(0, raw, 5)], log).behind, [0]);
  });

  it('happens again after a restore, because the restored log may be older than the list', () => {
    const before = [createReport(0, raw, 5)];
    assert.deepEqual(toHeldIds(ids, before, { shards: 1, epoch: 6 }).behind, [0]);
    const isLate = { shards: 1, epoch: 4 };
    assert.deepEqual(
      toHeldIds(ids, before, isLate).behind,
      [],
      'a node that has yet to hear of it',
    );
    const old = [{ shard: 0, digest: encodeDigest(raw, 5).subarray(0, 32) }];
    assert.deepEqual(toHeldIds(ids, old, { shards: 1, epoch: 5 }).behind, [0]);
  });
});
