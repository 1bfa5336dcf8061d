import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { hex } from '../../core/bytes.ts';
import type { Index, ReplicaId, Term } from '../../core/ids.ts';
import { decodeRecord, encodeRecord, classifyRecord, type ChainRecord } from './chain.ts';
import { decodeBackend, encodeBackend, getFirstTerm } from './log-backend.ts';
import type { Entry } from './message.ts';
import { Raft } from './raft.ts';
import { RAFT_LIMITS } from './contract.ts';

const FIRST = getFirstTerm(1) + 1;
const MOVE = encodeBackend({ era: 1, url: 'k://h', position: 7 });

function createEntry(index: number, term: number, payload: Uint8Array = Uint8Array.of(1)): Entry {
  const kind = payload === MOVE ? 'claim' : 'command';
  return { index: index as Index, term: term as Term, kind, payload };
}

function createRecord(after: readonly [number, number], term: number, count = 1): ChainRecord {
  const previous = { index: after[0] as Index, term: after[1] as Term };
  const entries = Array.from({ length: count }, (_, i) => createEntry(after[0] + 1 + i, term));
  return { previous, term: term as Term, writer: 9, entries };
}

/** Returns a single-voter replica whose log has a move at index 2, followed by entries with the given terms. */
function createReplica(terms: readonly number[], commit: number): Raft {
  const id = 1 as ReplicaId;
  const configuration = { voters: [id], outgoing: [], learners: [] };
  const entries = [
    createEntry(1, 1),
    createEntry(2, 1, MOVE),
    ...terms.map((term, i) => createEntry(3 + i, term)),
  ];
  const hard = { term: (terms.at(-1) ?? 1) as Term, vote: id, commit: commit as Index };
  const snapshot = { index: 0 as Index, term: 0 as Term, configuration };
  return new Raft({
    ...{ id, random: () => 0, electionTicks: 10, heartbeatTicks: 2, limits: RAFT_LIMITS },
    claimPayload: Uint8Array.of(0xc1, 0),
    restored: { hard, snapshot, entries, applied: 0 as Index, isSuspect: false },
  });
}

describe('the record chain in a log engine', () => {
  it('is continued only by a record that follows the committed entry', () => {
    const { log } = createReplica([FIRST, FIRST + 1, FIRST + 1], 4);
    assert.equal(classifyRecord(createRecord([4, FIRST + 1], FIRST + 1), log), 'continues');
    assert.equal(classifyRecord(createRecord([4, FIRST + 1], FIRST + 2), log), 'continues');
    // A duplicate, a claim that arrived too late, and a long record from the previous owner.
    assert.equal(classifyRecord(createRecord([3, FIRST], FIRST + 1), log), 'ignored');
    assert.equal(classifyRecord(createRecord([3, FIRST], FIRST + 2), log), 'ignored');
    assert.equal(classifyRecord(createRecord([3, FIRST], FIRST, 5), log), 'ignored');
    assert.equal(classifyRecord(createRecord([5, FIRST + 1], FIRST + 1), log), 'gap');
  });

  it('is continued by a record that a leader has already partly sent', () => {
    assert.equal(
      classifyRecord(createRecord([3, FIRST], FIRST, 3), createReplica([FIRST, FIRST], 4).log),
      'continues',
    );
  });

  it('proves with its first claim that the move is committed, if the move matches the local one', () => {
    assert.equal(
      classifyRecord(createRecord([2, 1], FIRST), createReplica([], 1).log),
      'continues',
    );
    assert.equal(classifyRecord(createRecord([2, 2], FIRST), createReplica([], 1).log), 'gap');
  });

  it('starts right after the move, so a leader elected in the meantime commits nothing further', () => {
    const raft = createReplica([], 1);
    raft.campaign();
    for (let { token } = raft.take(); token !== undefined; { token } = raft.take())
      raft.persisted(token);
    assert.deepEqual([raft.role, raft.lastIndex, raft.commitIndex], ['leader', 3, 2]);
  });

  it('has no elections', () => {
    const raft = createReplica([], 2);
    raft.campaign();
    assert.equal(raft.role, 'follower');
  });

  it('has a stable byte format', () => {
    const claim = createRecord([2, 1], FIRST);
    assert.equal(
      hex(encodeRecord(claim)),
      '010200000000000000010000000000000001ca9a3b00000000090000000000000001000000010100000001',
    );
    assert.deepEqual(decodeRecord(encodeRecord(claim)), claim);
    assert.equal(hex(MOVE), 'c101010000000700000000000000050000006b3a2f2f68');
    assert.deepEqual(decodeBackend(MOVE), { era: 1, url: 'k://h', position: 7 });
  });
});
