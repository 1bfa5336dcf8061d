import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { ReplicaId, Term } from '../../../core/ids.ts';
import { type LogFields, type Logger, NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { TestCluster } from '../testing/test-cluster.ts';
import { TestNode } from '../testing/test-node.ts';
import { TransitionLog } from './transition-log.ts';

/** A logger that records the election log lines visible to an operator, as `message` plus fields. */
function createRecordingLogger(): {
  readonly log: Logger;
  readonly lines: (LogFields & { message: string })[];
} {
  const lines: (LogFields & { message: string })[] = [];
  const keep = (message: string, fields: LogFields = {}): void => {
    if (/leader|becomes/.test(message)) lines.push({ message, ...fields });
  };
  return { lines, log: { ...NOOP_LOGGER, info: keep, warn: keep } };
}

describe('election logging', () => {
  it('writes one line at startup, regardless of the number of shards', async () => {
    const { log, lines } = createRecordingLogger();
    const node = await TestNode.create({ limits: { shards: 64 }, log });
    await node.restart();
    const message = 'every shard has a leader';
    assert.deepEqual(lines, [
      { message, leads: 64, follows: 0, term: 1 },
      { message, leads: 64, follows: 0, term: 2 },
    ]);
  });

  it('counts only the shards placed on the store', async () => {
    const { log, lines } = createRecordingLogger();
    const cluster = await TestCluster.create(5, { limits: { shards: 8 }, log });
    await cluster.advance(6000);
    const first = lines.filter(({ message }) => /shard/.test(message));
    assert.deepEqual(
      new Set(first.map(({ message }) => message)),
      new Set(['every shard has a leader']),
    );
    assert.equal(first.length, 5);
  });

  it('writes a line for each later change, with its term and cause', async () => {
    const { log, lines } = createRecordingLogger();
    const cluster = await TestCluster.create(3, { limits: { shards: 1 }, log });
    await cluster.advance(100);
    const [first] = cluster.getLeaders();
    assert.ok(first !== undefined);
    assert.equal(lines.length, 3);
    const { term } = cluster.node(first).store.units[0]?.log.status ?? { term: 0 };
    lines.length = 0;

    cluster.away.add(first);
    await cluster.advance(1500);
    const [second] = cluster.getLeaders();
    const lost = lines.find(({ message }) => message === 'becomes follower');
    assert.deepEqual([lost?.['term'], lost?.['cause']], [term, 'quorum-lost']);
    const [won, ...others] = lines.filter(({ message }) => message === 'becomes leader');
    assert.deepEqual([won?.['leader'], won?.['cause'], others], [second, 'election-won', []]);
    const stood = lines.findLast(({ message }) => message === 'becomes candidate');
    assert.deepEqual([stood?.['term'], stood?.['cause']], [won?.['term'], 'election-timeout']);

    lines.length = 0;
    cluster.away.delete(first);
    await cluster.advance(500);
    const message = 'becomes follower';
    const newer = { term: won?.['term'], cause: 'newer-term', from: second, leader: second };
    assert.deepEqual(lines, [{ message, shard: 0, ...newer }]);
  });

  it('warns about shards that have no leader because most of their replicas are unavailable', async () => {
    const { log, lines } = createRecordingLogger();
    const cluster = new TestCluster(3, { limits: { shards: 4 }, log });
    const node = cluster.node(1);
    await node.until(node.store.recover());
    await cluster.advance(6000);
    assert.deepEqual(lines, [
      { message: 'some shards have no leader', leads: 0, follows: 0, term: 0, leaderless: 4 },
    ]);
  });

  it('writes no summary while a wiped store has no shards', () => {
    const { log, lines } = createRecordingLogger();
    const timers = new VirtualTime();
    new TransitionLog({ timers, log }).start(0);
    timers.advanceSync(6000);
    assert.deepEqual(lines, []);
  });

  it('does not warn when a wiped store has received shards since it started', () => {
    const { log, lines } = createRecordingLogger();
    const timers = new VirtualTime();
    const transitions = new TransitionLog({ timers, log });
    transitions.start(0);
    const leader = 2 as ReplicaId;
    transitions.onTransition(7, {
      role: 'follower',
      term: 3 as Term,
      leader,
      cause: 'leader-found',
      from: leader,
    });
    timers.advanceSync(6000);
    assert.deepEqual(lines, [
      { message: 'every shard has a leader', leads: 0, follows: 1, term: 3 },
    ]);
  });
});
