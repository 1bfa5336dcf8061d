import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { MapFetcher } from './map-fetcher.ts';

/** Four stores announce version 2. Returns the stores that receive a request. */
function fetchFrom(working: readonly number[], disconnected: readonly number[] = []): number[] {
  const time = new VirtualTime();
  const requested: number[] = [];
  let version = 1;
  const fetcher = new MapFetcher({
    clock: time,
    timers: time,
    getVersion: () => version,
    request: (store) => {
      requested.push(store);
      if (working.includes(store)) version = 2;
    },
  });
  for (const store of [0, 1, 2, 3]) fetcher.onVersion(store, 2);
  for (const store of disconnected) fetcher.onDisconnect(store);
  time.advanceSync(60_000);
  return requested;
}

describe('fetching the cluster map', () => {
  it('requests one copy', () => assert.equal(fetchFrom([0, 1, 2, 3]).length, 1));

  it('tries other stores until one responds', () => {
    for (const store of [0, 1, 2, 3]) assert.equal(fetchFrom([store]).at(-1), store);
  });

  it('skips the stores that have disconnected', () =>
    assert.deepEqual(fetchFrom([], [0, 1, 3]), [2]));
});
