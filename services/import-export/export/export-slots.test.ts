import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'mocha';
import { ExportSlots } from './export-slots.ts';

const FULL = { reason: 'OVERLOADED', retryAfterMs: 10_000, message: /limit of 8 exports/ };

describe('export slots', () => {
  let nowMs = 0;
  let slots: ExportSlots;
  let count = 0;
  beforeEach(() => {
    slots = new ExportSlots({ nowMs: () => nowMs, monotonicMs: () => nowMs });
  });

  function start(group: string | undefined, times = 1): string[] {
    return Array.from({ length: times }, () => {
      const userId = `${group} ${count++}`;
      const owner = group === undefined ? undefined : { userId, group };
      slots.release(slots.findDisplaced(owner) ?? '');
      slots.take(userId, owner);
      return userId;
    });
  }

  it('are shared evenly between the groups that want them, apart from those of operators', () => {
    start('guests', 8);
    start(undefined, 8);
    start('workspace', 4);
    assert.throws(() => start('workspace'), FULL);
    start('shop', 2);
    for (const group of ['shop', 'guests', undefined]) assert.throws(() => start(group), FULL);
  });

  it('pass from a slow download to a new one, but not from a download that is fast or waits for the server', () => {
    const [slow = '', waiting = '', ...fast] = start('workspace', 8);
    slots.recordRequest(waiting);
    for (let second = 0; second < 20; second++) {
      for (const id of [slow, ...fast]) {
        slots.recordRequest(id);
        slots.recordChunk(id, id === slow ? 100_000 : 1_000_000);
      }
      nowMs += 1000;
    }
    assert.equal(slots.findDisplaced({ userId: 'new', group: 'workspace' }), slow);
    start('workspace');
    assert.throws(() => start('workspace'), FULL);
  });

  it('never pass to a group that already has more', () => {
    start('workspace');
    nowMs += 30_000;
    start('guests', 7);
    assert.throws(() => start('guests'), FULL);
  });
});
