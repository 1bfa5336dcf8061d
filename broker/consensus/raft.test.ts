import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { Index, ReplicaId, Term } from '../../core/ids.ts';
import { RAFT_LIMITS, type RaftLimits, type RestoredReplica } from './contract.ts';
import { createInitialState } from './proof/simulated-replica.ts';
import { Raft } from './raft.ts';

const ONE = 1 as ReplicaId;

function createRaft(restored: RestoredReplica, limits: Partial<RaftLimits> = {}): Raft {
  return new Raft({
    id: ONE,
    random: () => 0,
    electionTicks: 10,
    heartbeatTicks: 2,
    limits: { ...RAFT_LIMITS, ...limits },
    claimPayload: Uint8Array.of(7),
    restored,
  });
}

/** Executes all pending effects against a disk that syncs immediately. */
function settle(raft: Raft): number[] {
  const applied: number[] = [];
  while (raft.hasEffects()) {
    const { token, committed } = raft.take();
    if (token !== undefined) raft.persisted(token);
    if (committed === undefined) continue;
    for (let at = committed.from; at <= committed.to; at = (at + 1) as Index) applied.push(at);
    raft.reportApplied(committed.to);
  }
  return applied;
}

function createSoleLeader(limits: Partial<RaftLimits> = {}): Raft {
  const raft = createRaft(createInitialState([ONE]), limits);
  raft.campaign();
  settle(raft);
  return raft;
}

describe('raft with a single voter', () => {
  it('becomes leader after one tick and two syncs, with its claim as the first entry', () => {
    const raft = createRaft(createInitialState([ONE]));
    raft.tick();
    assert.deepEqual(settle(raft), [1]);
    assert.ok(raft.isReady);
    assert.equal(raft.entry(1 as Index).kind, 'claim');
    assert.deepEqual(raft.entry(1 as Index).payload, Uint8Array.of(7));
  });

  it('does not copy payload bytes between proposal and apply', () => {
    const raft = createSoleLeader();
    const payload = Uint8Array.of(1, 2, 3);
    const result = raft.propose([payload]);
    assert.deepEqual(result, { ok: true, term: 1, first: 2, last: 2 });
    const effects = raft.take();
    assert.equal(effects.append[0]?.payload, payload);
    assert.equal(raft.entry(2 as Index).payload, payload);
  });

  it('commits a batch only when its sync completes', () => {
    const raft = createSoleLeader();
    raft.propose([Uint8Array.of(1), Uint8Array.of(2)]);
    const { token, committed } = raft.take();
    assert.equal(committed, undefined);
    assert.equal(raft.commitIndex, 1);
    assert.ok(token !== undefined);
    raft.persisted(token);
    assert.deepEqual(raft.take().committed, { from: 2, to: 3 });
  });

  it('treats the newest of several tokens as covering the earlier ones', () => {
    const raft = createSoleLeader();
    raft.propose([Uint8Array.of(1)]);
    const first = raft.take().token;
    raft.propose([Uint8Array.of(2)]);
    const second = raft.take().token;
    assert.ok(first !== undefined && second !== undefined);
    raft.persisted(second);
    assert.equal(raft.commitIndex, 3);
    assert.throws(() => raft.persisted(first), { rule: 'raft.token-returns-once' });
  });

  it('serves reads immediately without contacting other replicas', () => {
    const raft = createSoleLeader();
    assert.deepEqual(raft.readIndex(5), { ok: true });
    assert.deepEqual(raft.readIndex(6), { ok: true });
    const effects = raft.take();
    assert.deepEqual(effects.reads, [
      { context: 5, index: 1 },
      { context: 6, index: 1 },
    ]);
    assert.equal(effects.token, undefined);
  });

  it('rejects reads over its limit and reads that arrive before its claim is committed', () => {
    const raft = createSoleLeader({ pendingReadsMax: 1 });
    raft.readIndex(1);
    assert.deepEqual(raft.readIndex(2), { ok: false, why: 'overloaded', leader: 1 });
    const young = createRaft(createInitialState([ONE]));
    assert.deepEqual(young.readIndex(1), { ok: false, why: 'not_leader', leader: 0 });
    young.campaign();
    const { token } = young.take();
    assert.ok(token !== undefined);
    young.persisted(token);
    assert.deepEqual(young.readIndex(1), { ok: false, why: 'not_ready', leader: 1 });
  });

  it('rejects a whole batch if it would exceed the uncommitted bytes limit', () => {
    const raft = createSoleLeader({ uncommittedBytesMax: 100 });
    assert.equal(raft.propose([new Uint8Array(200)]).ok, true);
    assert.deepEqual(raft.propose([new Uint8Array(1)]), {
      ok: false,
      why: 'overloaded',
      leader: 1,
    });
    assert.equal(raft.lastIndex, 2);
    settle(raft);
    assert.equal(raft.propose([new Uint8Array(60), new Uint8Array(40)]).ok, true);
  });

  it('throws on an entry that should have been rejected earlier', () => {
    const raft = createSoleLeader({ entryBytesMax: 10 });
    assert.throws(() => raft.propose([new Uint8Array(11)]), { rule: 'raft.entry-bounded' });
    assert.throws(() => raft.propose([]), { rule: 'raft.proposes-something' });
  });

  it('produces no work when idle', () => {
    const raft = createSoleLeader();
    assert.equal(raft.hasEffects(), false);
    for (let i = 0; i < 100; i++) raft.tick();
    assert.equal(raft.hasEffects(), false);
    assert.equal(raft.role, 'leader');
  });

  it('writes the commit index only together with the next entries', () => {
    const raft = createSoleLeader();
    raft.propose([Uint8Array.of(1)]);
    settle(raft);
    assert.equal(raft.hasEffects(), false);
    raft.propose([Uint8Array.of(2)]);
    assert.deepEqual(raft.take().hard, { term: 1, vote: 1, commit: 2 });
  });

  it('resumes from a flushed state after a restart and replays the missing entries', () => {
    const raft = createSoleLeader();
    raft.propose([Uint8Array.of(1), Uint8Array.of(2), Uint8Array.of(3)]);
    settle(raft);
    const blank = createInitialState([ONE]);
    const restarted = createRaft({
      ...blank,
      hard: { term: 1 as Term, vote: ONE, commit: 1 as Index },
      snapshot: { ...blank.snapshot, index: 2 as Index, term: 1 as Term },
      entries: [raft.entry(3 as Index), raft.entry(4 as Index)],
      applied: 2 as Index,
    });
    restarted.tick();
    assert.deepEqual(settle(restarted), [3, 4, 5]);
    assert.equal(restarted.term, 2);
    assert.equal(restarted.status().first, 3);
  });

  it('does not campaign while suspect', () => {
    const raft = createRaft({ ...createInitialState([ONE]), isSuspect: true });
    for (let i = 0; i < 50; i++) raft.tick();
    raft.campaign();
    assert.equal(raft.hasEffects(), false);
  });

  it('waits for a slow first sync without starting a new term', () => {
    const raft = createRaft(createInitialState([ONE]));
    raft.tick();
    const { token } = raft.take();
    for (let i = 0; i < 50; i++) raft.tick();
    assert.equal(raft.term, 1);
    assert.ok(token !== undefined);
    raft.persisted(token);
    assert.equal(raft.role, 'leader');
  });

  it('ignores a stale applied index', () => {
    const raft = createSoleLeader();
    raft.propose([Uint8Array.of(1)]);
    settle(raft);
    raft.reportApplied(1 as Index);
    assert.equal(raft.status().applied, 2);
  });

  it('applies 60,000 entries in batches of 6 while the log is compacted', () => {
    const raft = createSoleLeader();
    const batch = Array.from({ length: 6 }, () => new Uint8Array(100));
    const before = raft.status().applied;
    const count = 60_000;
    for (let i = 0; i < count / 6; i++) {
      raft.propose(batch);
      settle(raft);
      if (i % 500 === 0) raft.compact(raft.status().applied);
    }
    assert.equal(raft.status().applied - before, count);
  });
});

describe('raft options', () => {
  it('are rejected if they contradict each other', () => {
    const options = {
      id: ONE,
      random: () => 0,
      electionTicks: 10,
      heartbeatTicks: 2,
      limits: RAFT_LIMITS,
      claimPayload: new Uint8Array(0),
      restored: createInitialState([ONE]),
    };
    assert.throws(() => new Raft({ ...options, id: 0 as ReplicaId }), {
      rule: 'replica.id-positive',
    });
    assert.throws(() => new Raft({ ...options, heartbeatTicks: 10 }), {
      rule: 'replica.heartbeats-before-elections',
    });
  });
});
