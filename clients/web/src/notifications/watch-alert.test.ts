import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { watchAlert } from './watch-alert.ts';

function countCloses(
  threadRoot: number,
  state: { readThrough: number; first?: number; deleted?: boolean; threadMarker?: number },
): number {
  const listeners = new Set<() => void>();
  const store = {
    get: () => state,
    subscribe: (fn: () => void) => {
      listeners.add(fn);
      return () => void listeners.delete(fn);
    },
  };
  let count = 0;
  watchAlert(
    {
      info: store,
      quote: () => store,
      onThreadRead: (fn) => store.subscribe(() => fn(state.threadMarker ?? 0)),
    },
    { sequence: 5, threadRoot },
    () => count++,
  );
  for (let i = 0; i < 2; i++) for (const listener of listeners) listener();
  return count;
}

describe('a shown notification', () => {
  it('closes once when its message is read or deleted', () => {
    assert.equal(countCloses(0, { readThrough: 4 }), 0);
    assert.equal(countCloses(0, { readThrough: 5 }), 1);
    assert.equal(countCloses(2, { readThrough: 4, deleted: true }), 1);
  });

  it('closes for a thread reply when the thread is read', () => {
    assert.equal(countCloses(2, { readThrough: 0, threadMarker: 4 }), 0);
    assert.equal(countCloses(2, { readThrough: 0, threadMarker: 5 }), 1);
  });

  it('closes for a thread reply when the history is cleared', () => {
    assert.equal(countCloses(2, { readThrough: 4, first: 5 }), 0);
    assert.equal(countCloses(2, { readThrough: 4, first: 6 }), 1);
  });

  it('closes for a reply that the timeline displays because its thread predates the history', () => {
    assert.equal(countCloses(2, { readThrough: 5, first: 2 }), 0);
    assert.equal(countCloses(2, { readThrough: 5, first: 3 }), 1);
  });

  it('stays for a thread reply when the channel is read', () => {
    assert.equal(countCloses(2, { readThrough: 9 }), 0);
  });
});
