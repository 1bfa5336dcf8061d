/** Tests that two devices' keys for a conversation can be merged in any order without losing any keys. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { KeyRing, type CommitStep } from './key-ring.ts';

const bytes = (byte: number): Uint8Array<ArrayBuffer> => new Uint8Array(32).fill(byte);

function step(commit: number, anasKey = 1, chain = 'first'): CommitStep {
  const people = new Map([['usr_ana', bytes(anasKey)]]);
  const [group, secret] = [bytes(commit), bytes(commit)];
  return { chain, commit, timeMs: commit, group, secret, people };
}

function made(clientMessageId: string, base: number, chain = 'first') {
  return { clientMessageId, base, chain, group: '' };
}

describe('the keys of a conversation', () => {
  it('are the same regardless of the order in which commits are discovered, and show when a key changed', () => {
    const steps = [step(2), step(5), step(7, 2), step(9, 2)];
    for (const order of [steps, [...steps].reverse(), [steps[2], steps[0], steps[3], steps[1]]]) {
      const ring = new KeyRing();
      for (const each of order) if (each !== undefined) ring.addCommit(each);
      assert.deepEqual(ring.getAccountKey('usr_ana', 6), bytes(1));
      assert.deepEqual(ring.getAccountKey('usr_ana', 100), bytes(2));
      assert.deepEqual(
        [2, 5, 7, 9].map((commit) => ring.getChanged(commit).length),
        [0, 0, 1, 0],
      );
      assert.equal(ring.newest?.commit, 9);
    }
  });

  it('merge two rings into one with the secrets of both and the latest state of each group', () => {
    const [one, other] = [new KeyRing(), new KeyRing()];
    one.addCommit(step(2));
    one.addCommit(step(4));
    other.addCommit(step(3, 1, 'anew'));
    other.addCommit(step(2));
    other.propose(made('m', 6));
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
    ring.addCommit(step(2));
    ring.propose(made('lost', 2));
    const older = ring.serialize();
    ring.addCommit(step(3));
    assert.equal(ring.findOwnCommit('lost'), undefined);
    ring.join(older);
    assert.equal(ring.findOwnCommit('lost'), undefined);
    ring.propose(made('next', 3));
    assert.ok(ring.findOwnCommit('next') !== undefined);
  });

  it('fit into a vault entry by dropping the oldest secrets first', () => {
    const ring = new KeyRing();
    for (let commit = 1; commit <= 6_000; commit++) ring.addCommit(step(commit));
    const { secrets } = ring.serialize();
    assert.ok(JSON.stringify(ring.serialize()).length <= 186 * 1024);
    assert.ok(secrets.length > 2_500 && secrets.at(-1)?.[0] === 6_000);
  });
});
