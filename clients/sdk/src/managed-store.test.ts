import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, it } from 'mocha';
import { ManagedStore } from './managed-store.ts';
import { Cell } from './store.ts';

class ClosableCell extends Cell<number> {
  isClosed = false;
  close(): void {
    this.isClosed = true;
  }
}

describe('a resource opened by a component', () => {
  it('stays open while it has subscribers, closes when it has none, and can reopen', async () => {
    const made: ClosableCell[] = [];
    const store = new ManagedStore<number, ClosableCell>(() => {
      made.push(new ClosableCell(made.length));
      return made.at(-1) ?? assert.fail();
    });
    assert.equal(store.get(), 0);
    const received: number[] = [];
    const listen = (): (() => void) => store.subscribe(() => received.push(store.get()));
    // React does this in strict mode.
    listen()();
    const stop = listen();
    await sleep(1);
    store.source.set(7);
    assert.deepEqual(received, [7]);
    assert.equal(made[0]?.isClosed, false);
    stop();
    await sleep(1);
    assert.equal(made[0]?.isClosed, true);
    assert.equal(store.get(), 1);
    listen()();
    await sleep(1);
  });
});
