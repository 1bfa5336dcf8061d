import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { FakeHost, settle } from '../../test/fake-host.ts';
import {
  REPLY_TIMEOUT_MS,
  POLL_INTERVAL_MS,
  type ChannelConstructor,
  type ChannelLike,
  createChannelLocks,
} from './channel-locks.ts';
import type { LockPort } from './locks.ts';

/**
 * A minimal fake BroadcastChannel for the lock tests. Messages are delivered one tick later to all other channels with
 * the same name.
 */
function createFakeChannels(): { readonly Channel: ChannelConstructor; crash(): void } {
  const open = new Set<ChannelLike>();
  const Channel = class implements ChannelLike {
    onmessage: ((event: never) => void) | null = null;
    readonly name: string;
    constructor(name: string) {
      this.name = name;
      open.add(this);
    }
    postMessage(data: unknown): void {
      if (!open.has(this)) throw new DOMException('the channel is closed', 'InvalidStateError');
      for (const each of open)
        if (each !== this && (each as unknown as { name: string }).name === this.name)
          queueMicrotask(() => open.has(each) && each.onmessage?.({ data } as never));
    }
    close(): void {
      open.delete(this);
    }
  };
  return { Channel, crash: () => open.clear() };
}

describe('tab locks on a page served over plain HTTP', () => {
  const never = new AbortController().signal;

  async function heldBy(locks: LockPort): Promise<string[]> {
    const lost: string[] = [];
    for (const name of ['first', 'second'])
      (await locks.take('data')).lost.then(() => lost.push(name)).catch(() => undefined);
    await settle();
    return lost;
  }

  it('grant the lock to a tab that takes it and notify the former holder', async () => {
    const { Channel } = createFakeChannels();
    assert.deepEqual(await heldBy(createChannelLocks(Channel, new FakeHost())), ['first']);
  });

  it('grant the lock to a waiting tab only when the holder leaves', async () => {
    const { Channel } = createFakeChannels();
    const host = new FakeHost();
    const locks = createChannelLocks(Channel, host);
    const held = await locks.take('data');
    let has = false;
    const waiting = locks.wait?.('data', never).then(() => (has = true));
    await host.advance(3 * POLL_INTERVAL_MS);
    assert.equal(has, false);
    held.release();
    held.release();
    await host.advance(2 * REPLY_TIMEOUT_MS);
    await waiting;
    assert.equal(has, true);
  });

  it('let another tab take over the lock of a tab that crashed silently', async () => {
    const { Channel, crash } = createFakeChannels();
    const host = new FakeHost();
    const locks = createChannelLocks(Channel, host);
    await locks.take('data');
    crash();
    const waiting = locks.wait?.('data', never);
    await host.advance(2 * REPLY_TIMEOUT_MS);
    await waiting;
  });

  it('grant the lock to one of two waiting tabs, and leave no timer when a tab gives up', async () => {
    const { Channel } = createFakeChannels();
    const host = new FakeHost(3);
    const locks = createChannelLocks(Channel, host);
    const held = await locks.take('data');
    const had: string[] = [];
    const end = new AbortController();
    const lines = ['a', 'b'].map(async (name) => {
      await locks.wait?.('data', end.signal);
      had.push(name);
    });
    await host.advance(500);
    held.release();
    await host.advance(POLL_INTERVAL_MS / 2);
    assert.equal(had.length, 1);
    end.abort();
    assert.deepEqual((await Promise.allSettled(lines)).map((each) => each.status).sort(), [
      'fulfilled',
      'rejected',
    ]);
    assert.equal(host.timerCount, 0);
  });
});
