import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { Index, ReplicaId } from '../../core/ids.ts';
import { RAFT_LIMITS } from './contract.ts';
import { FollowerProgress } from './follower-progress.ts';

const toIndex = (index: number): Index => index as Index;
const limits = { ...RAFT_LIMITS, inflightMessagesMax: 3, inflightBytesMax: 100 };
const createProbing = (next: number): FollowerProgress =>
  new FollowerProgress(2 as ReplicaId, toIndex(next), { limits, isActive: true });

function createReplicating(match: number): FollowerProgress {
  const follower = createProbing(match + 1);
  follower.acknowledged(toIndex(match), toIndex(1));
  return follower;
}

describe('follower progress', () => {
  it('probes with one append at a time until the follower responds', () => {
    const follower = createProbing(5);
    assert.equal(follower.isPaused, false);
    follower.recordAppend(toIndex(9), 10);
    assert.equal(follower.isPaused, true);
    assert.equal(follower.next, 5);
    follower.acknowledged(toIndex(9), toIndex(1));
    assert.equal(follower.state, 'replicate');
    assert.equal(follower.next, 10);
  });

  it('pipelines appends up to a count or byte limit', () => {
    const byCount = createReplicating(4);
    for (const last of [5, 6, 7]) byCount.recordAppend(toIndex(last), 1);
    assert.ok(byCount.isFull && byCount.isPaused);
    byCount.acknowledged(toIndex(6), toIndex(1));
    assert.ok(!byCount.isFull && !byCount.isPaused);
    const byBytes = createReplicating(4);
    byBytes.recordAppend(toIndex(5), 100);
    assert.ok(byBytes.isFull && byBytes.isPaused);
  });

  it('allows one more append after a heartbeat response when the window is full', () => {
    const follower = createReplicating(4);
    for (const last of [5, 6, 7]) follower.recordAppend(toIndex(last), 1);
    follower.resume();
    assert.ok(follower.isFull && !follower.isPaused);
  });

  it('falls back to the acknowledged index after a rejection, and ignores a stale rejection', () => {
    const follower = createReplicating(4);
    follower.recordAppend(toIndex(9), 1);
    assert.equal(follower.rejected(toIndex(4), toIndex(2)), false);
    assert.equal(follower.rejected(toIndex(9), toIndex(4)), true);
    assert.deepEqual([follower.state, follower.next, follower.match], ['probe', 5, 4]);
  });

  it('jumps to the hint while probing, but never below the acknowledged index', () => {
    const follower = createProbing(20);
    assert.equal(follower.rejected(toIndex(19), toIndex(7)), true);
    assert.equal(follower.next, 8);
    assert.equal(follower.rejected(toIndex(19), toIndex(3)), false);
    assert.equal(follower.rejected(toIndex(7), toIndex(0)), true);
    assert.equal(follower.next, 1);
  });

  it('sends nothing during a snapshot, then resumes after it or from the previous position', () => {
    const sent = createReplicating(4);
    sent.beginSnapshot(toIndex(30));
    assert.ok(sent.isPaused);
    sent.endSnapshot(true);
    assert.deepEqual([sent.state, sent.next, sent.isPaused], ['probe', 31, true]);
    const failed = createReplicating(4);
    failed.beginSnapshot(toIndex(30));
    failed.endSnapshot(false);
    assert.deepEqual([failed.state, failed.next], ['probe', 5]);
  });

  it('abandons the snapshot as soon as the follower reaches entries that are still in the log', () => {
    const follower = createReplicating(4);
    follower.beginSnapshot(toIndex(30));
    follower.acknowledged(toIndex(10), toIndex(20));
    assert.equal(follower.state, 'snapshot');
    follower.acknowledged(toIndex(19), toIndex(20));
    assert.deepEqual([follower.state, follower.next], ['replicate', 20]);
  });

  it('never moves back on a stale acknowledgement', () => {
    const follower = createReplicating(9);
    assert.equal(follower.acknowledged(toIndex(5), toIndex(1)), false);
    assert.deepEqual([follower.match, follower.next], [9, 10]);
  });
});
