import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { Index, ReplicaId, Term } from '../../core/ids.ts';
import type { Entry } from './message.ts';
import { createInitialState } from './proof/simulated-replica.ts';
import { RaftLog } from './raft-log.ts';

const toIndex = (index: number): Index => index as Index;
const createEntry = (index: number, term: number, bytes = 1): Entry => ({
  index: toIndex(index),
  term: term as Term,
  kind: 'command',
  payload: new Uint8Array(bytes),
});
const blank = createInitialState([1 as ReplicaId]);

/** Returns a log of durable entries with the given terms. */
function createLog(...terms: number[]): RaftLog {
  const entries = terms.map((term, i) => createEntry(i + 1, term));
  return new RaftLog({ ...blank, hard: { ...blank.hard, term: 99 as Term }, entries });
}

describe('raft log', () => {
  it('passes each entry to the disk once, in order', () => {
    const log = createLog();
    log.append(createEntry(1, 1));
    log.append(createEntry(2, 1));
    assert.deepEqual(
      log.takeWrites().append.map(({ index }) => index),
      [1, 2],
    );
    assert.equal(log.hasWork(), false);
    log.append(createEntry(3, 1));
    assert.deepEqual(
      log.takeWrites().append.map(({ index }) => index),
      [3],
    );
  });

  it('truncates on disk only entries that were passed to the disk', () => {
    const log = createLog(1);
    log.merge([createEntry(2, 1), createEntry(3, 1)]);
    log.merge([createEntry(2, 2)]);
    const writes = log.takeWrites();
    assert.equal(writes.truncateTo, undefined);
    assert.deepEqual(
      writes.append.map(({ index, term }) => [index, term]),
      [[2, 2]],
    );
  });

  it('truncates once, at the lowest index, for two conflicts in one turn', () => {
    const log = createLog(1, 1, 1, 1);
    log.merge([createEntry(4, 2)]);
    log.merge([createEntry(2, 3)]);
    const writes = log.takeWrites();
    assert.deepEqual(writes.truncateTo, { term: 1, index: 1 });
    assert.deepEqual(
      writes.append.map(({ index, term }) => [index, term]),
      [[2, 3]],
    );
    assert.equal(log.persisted, 1);
  });

  it('does not treat replacement entries as durable when an older write completes', () => {
    const log = createLog(1);
    log.merge([createEntry(2, 1)]);
    log.takeWrites();
    const older = log.generation;
    log.merge([createEntry(2, 2)]);
    log.takeWrites();
    log.persistedTo(toIndex(2), older);
    assert.equal(log.persisted, 1);
    log.persistedTo(toIndex(2), log.generation);
    assert.equal(log.persisted, 2);
  });

  it('never truncates a committed entry', () => {
    const log = createLog(1, 1);
    log.commitTo(toIndex(2));
    assert.throws(() => log.merge([createEntry(2, 2)]), { rule: 'log.committed-never-truncated' });
  });

  it('never moves its commit index backwards or past the end of the log', () => {
    const log = createLog(1, 1);
    log.commitTo(toIndex(2));
    assert.throws(() => log.commitTo(toIndex(1)), { rule: 'log.committed-never-regresses' });
    assert.throws(() => log.commitTo(toIndex(3)), { rule: 'log.committed-within-log' });
  });

  it('returns each committed and durable entry for applying exactly once', () => {
    const log = createLog(1);
    log.append(createEntry(2, 1));
    log.append(createEntry(3, 1));
    log.commitTo(toIndex(3));
    assert.deepEqual(log.takeCommitted(), { from: 1, to: 1 });
    log.takeWrites();
    log.persistedTo(toIndex(2), log.generation);
    assert.deepEqual(log.takeCommitted(), { from: 2, to: 2 });
    assert.equal(log.takeCommitted(), undefined);
    assert.throws(() => log.appliedTo(toIndex(3)), { rule: 'log.applied-was-handed' });
  });

  it('compacts only applied and durable entries, and keeps the term before its first entry', () => {
    const log = createLog(1, 2, 2);
    log.commitTo(toIndex(2));
    log.takeCommitted();
    assert.throws(() => log.compact(toIndex(1)), { rule: 'log.compacts-only-applied' });
    log.appliedTo(toIndex(2));
    log.compact(toIndex(2));
    assert.equal(log.first, 3);
    assert.equal(log.termAt(toIndex(2)), 2);
    assert.equal(log.termAt(toIndex(1)), undefined);
    assert.throws(() => log.entry(toIndex(2)), { rule: 'log.entry-in-log' });
  });

  it('counts uncommitted payload bytes', () => {
    const log = createLog(1);
    log.commitTo(toIndex(1));
    log.append(createEntry(2, 1, 10));
    log.append(createEntry(3, 1, 20));
    assert.equal(log.uncommittedBytes, 30);
    log.commitTo(toIndex(2));
    assert.equal(log.uncommittedBytes, 20);
    log.merge([createEntry(3, 2, 7)]);
    assert.equal(log.uncommittedBytes, 7);
  });

  it('returns entries up to a size limit, but always at least one', () => {
    const log = createLog();
    for (let i = 1; i <= 4; i++) log.append(createEntry(i, 1, 10));
    assert.equal(log.slice(toIndex(1), 25).length, 2);
    assert.equal(log.slice(toIndex(3), 5).length, 1);
    assert.equal(log.slice(toIndex(5), 100).length, 0);
  });

  it('compares another log by last term first, then by length', () => {
    const log = createLog(1, 2, 2);
    assert.ok(log.isUpToDate(toIndex(3), 2 as Term));
    assert.ok(log.isUpToDate(toIndex(1), 3 as Term));
    assert.ok(!log.isUpToDate(toIndex(2), 2 as Term));
    assert.ok(!log.isUpToDate(toIndex(9), 1 as Term));
  });

  it('finds the last index that could match a log that ends earlier or in an older term', () => {
    const log = createLog(1, 1, 3, 3, 5);
    assert.deepEqual(log.findLastMatch(toIndex(5), 4 as Term), { index: 4, term: 3 });
    assert.deepEqual(log.findLastMatch(toIndex(4), 2 as Term), { index: 2, term: 1 });
    assert.deepEqual(log.findLastMatch(toIndex(9), 9 as Term), { index: 5, term: 5 });
    assert.deepEqual(log.findLastMatch(toIndex(3), 0 as Term), { index: 0, term: 0 });
  });

  it('rejects a restore with a gap, a decreasing term or fewer entries than are committed', () => {
    const hard = { ...blank.hard, term: 9 as Term };
    const open = (entries: Entry[], commit = 0): RaftLog =>
      new RaftLog({ ...blank, hard: { ...hard, commit: toIndex(commit) }, entries });
    assert.throws(() => open([createEntry(2, 1)]), { rule: 'log.restored-dense' });
    assert.throws(() => open([createEntry(1, 2), createEntry(2, 1)]), {
      rule: 'log.restored-terms-rise',
    });
    assert.throws(() => open([createEntry(1, 10)]), { rule: 'log.restored-within-term' });
    assert.throws(() => open([createEntry(1, 1)], 2), { rule: 'log.restored-holds-committed' });
  });
});
