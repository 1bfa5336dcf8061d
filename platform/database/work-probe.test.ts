import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import type { Row, Statement } from './database.ts';
import { WorkProbe } from './work-probe.ts';

function createProbe(
  respond: (text: string) => Promise<readonly Row[]>,
  cluster = { node: 1, nodeCount: 256 },
) {
  const time = new VirtualTime();
  const counts = { queries: 0, hooks: 0, jobs: 0 };
  const query = ({ text }: Statement): Promise<readonly Row[]> => {
    counts.queries++;
    return respond(text);
  };
  const probe = new WorkProbe(
    () => ({ query }),
    time,
    () => cluster,
  );
  const hooks = probe.whenExists('hooks')(() => counts.hooks++);
  probe.whenTime('select min(due_at) from jobs', (dueMs) => dueMs <= 5)(() => counts.jobs++);
  return { time, counts, probe, hooks };
}

describe('the work probe', () => {
  it('sends one query for all tasks and notifies only those that have work', async () => {
    let row: Row = { c0: null, c1: null };
    const { time, counts, probe, hooks } = createProbe(async () => [row]);
    await time.advance(3_000);
    row = { c0: 1, c1: 6 };
    await time.advance(2_000);
    assert.deepEqual(counts, { queries: 5, hooks: 2, jobs: 0 });
    row = { c0: 1, c1: 5 };
    hooks.cancel();
    await time.advance(1_000);
    probe.stop();
    await time.advance(5_000);
    assert.deepEqual(counts, { queries: 6, hooks: 2, jobs: 1 });
  });

  it('checks shared work in turns in a large cluster, and everything else every second', async () => {
    const listTurns = async (node: number, nodeCount: number): Promise<string> => {
      let turns = '';
      const respond = async (text: string): Promise<Row[]> => {
        assert.match(text, /jobs.* as c1$/);
        turns += text.includes('hooks') ? 'x' : '.';
        return [{ c0: 1, c1: 5 }];
      };
      const { time, counts } = createProbe(respond, { node, nodeCount });
      await time.advance(10_000);
      assert.deepEqual([counts.jobs, counts.hooks], [10, turns.replaceAll('.', '').length]);
      return turns;
    };
    assert.deepEqual(
      [await listTurns(1, 257), await listTurns(2, 257), await listTurns(1, 3072)],
      ['.x.x.x.x.x', 'x.x.x.x.x.', '....x....x'],
    );
  });

  it('notifies every task while its query fails', async () => {
    const { time, counts } = createProbe(() => Promise.reject(new Error('unavailable')));
    await time.advance(2_500);
    assert.deepEqual(counts, { queries: 2, hooks: 2, jobs: 2 });
  });

  it('notifies every task while its query is blocked, but shared work only after two seconds', async () => {
    const { time, counts } = createProbe(() => new Promise(() => undefined));
    await time.advance(2_500);
    assert.deepEqual(counts, { queries: 1, hooks: 0, jobs: 2 });
    await time.advance(1_000);
    assert.deepEqual(counts, { queries: 1, hooks: 1, jobs: 3 });
  });
});
