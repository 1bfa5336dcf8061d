/** Tests that two devices' keys for a conversation can be merged in any order without losing any keys. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { KeyRing, type CommitStep } from './key-ring.ts';

const createBytes = (byte: number): Uint8Array<ArrayBuffer> => new Uint8Array(32).fill(byte);

function createStep(commit: number, anasKey = 1, chain = 'first'): CommitStep {
  const users = new Map([['usr_ana', createBytes(anasKey)]]);
  const [group, secret] = [createBytes(commit), createBytes(commit)];
  return { chain, commit, timeMs: commit, group, secret, people: users };
}

function createOwnCommit(clientMessageId: string, base: number, chain = 'first') {
  return { clientMessageId, base, chain, group: '' };
}

describe('the keys of a conversation', () => {
  it('are the same regardless of the order in which commits are discovered, and show when a key changed', () => {
    const steps = [createStep(2), createStep(5), createStep(7, 2), createStep(9, 2)];
    for (const order of [steps, [...steps].reverse(), [steps[2], steps[0], steps[3], steps[1]]]) {
      const ring = new KeyRing();
      for (const each of order) if (each !== undefined) ring.addCommit(each);
      assert.deepEqual(ring.getAccountKey('usr_ana', 6), createBytes(1));
      assert.deepEqual(ring.getAccountKey('usr_ana', 100), createBytes(2));
      assert.deepEqual(
        [2, 5, 7, 9].map((commit) => ring.getChanged(commit).length),
        [0, 0, 1, 0],
      );
      assert.equal(ring.newest?.commit, 9);
    }
  });

  it('merge two rings into one with the secrets of both and the latest state of each group', () => {
    const [one, other] = [new KeyRing(), new KeyRing()];
    one.addCommit(createStep(2));
    one.addCommit(createStep(4));
    other.addCommit(createStep(3, 1, 'anew'));
    other.addCommit(createStep(2));
    other.propose(createOwnCommit('m', 6));
    one.join(other.serialize());
    assert.deepEqual(
      [2, 3, 4].map((commit) => one.has(commit)),
      [true, true, true],
    );
    assert.ok(one.findHead(4) !== undefined && one.findHead(3) !== undefined);
    assert.ok(one.findOwnCommit('m') !== undefined);
  });

  it('keep an own commit until its place is taken, and do not restore it from an older ring', () => {
    const ring = new KeyRing();
    ring.addCommit(createStep(2));
    ring.propose(createOwnCommit('lost', 2));
    const older = ring.serialize();
    ring.addCommit(createStep(3));
    assert.equal(ring.findOwnCommit('lost'), undefined);
    ring.join(older);
    assert.equal(ring.findOwnCommit('lost'), undefined);
    ring.propose(createOwnCommit('next', 3));
    assert.ok(ring.findOwnCommit('next') !== undefined);
  });

  it('fit into a vault entry by dropping the oldest secrets first', () => {
    const ring = new KeyRing();
    for (let commit = 1; commit <= 6_000; commit++) ring.addCommit(createStep(commit));
    const { secrets } = ring.serialize();
    assert.ok(JSON.stringify(ring.serialize()).length <= 186 * 1024);
    assert.ok(secrets.length > 2_500 && secrets.at(-1)?.[0] === 6_000);
  });
});
