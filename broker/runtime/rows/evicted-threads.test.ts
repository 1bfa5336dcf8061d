import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { EMPTY, hex } from '../../../core/bytes.ts';
import type { StateBatch, StateStore } from '../../../storage-engine/contract.ts';
import { testId } from '../../conversation/test-kit.ts';
import { updateThreadIndex } from '../../conversation/thread-index.ts';
import { FOLLOW, type ThreadState } from '../../conversation/thread-state.ts';
import type { TimeSlicer } from '../flush/time-slicer.ts';
import { putEvictedThreads } from './evicted-threads.ts';

const CONVERSATION = testId(1);

/** Slot 0 has replied, and the first `readers` of the other followers have read the reply. */
function createThread(root: number, followers: number, readers = 0): ThreadState {
  const members = Array.from({ length: followers }, (_, slot) => {
    const readThrough = slot <= readers ? root + 1 : 0;
    return [slot, { user: EMPTY, follow: FOLLOW.on, readThrough }] as const;
  });
  const replies = [{ sequence: root + 1, timeMs: root, slot: 0, isSilent: false }];
  return { changeSequence: root + 1, replies, members: new Map(members) };
}

function createStore() {
  const stored = new Map<string, Uint8Array>();
  let index: Uint8Array = EMPTY;
  let writes = 0;
  const batch = {
    put: (key: Uint8Array, value: Uint8Array) => void (writes++, stored.set(hex(key), value)),
    del: (key: Uint8Array) => void (writes++, stored.delete(hex(key))),
  } as unknown as StateBatch;
  const state = {
    getMany: (keys: Uint8Array[]) => Promise.resolve(keys.map((key) => stored.get(hex(key)))),
  } as unknown as StateStore;
  /** Returns the number of keys that the change writes. */
  const update = async (root: number, thread: ThreadState, keepsUnread = true): Promise<number> => {
    const result = updateThreadIndex(index, { root, state: thread }, { firstKept: 0, keepsUnread });
    index = result.index;
    writes = 0;
    const evicted = result.evicted.map((entry) => ({ ...entry, conversation: CONVERSATION }));
    await putEvictedThreads(evicted, batch, state, { isOver: false } as TimeSlicer);
    return writes;
  };
  return { stored, update, getVersion: () => index[0] };
}

describe('evicted threads', () => {
  it('cost one key per unread follower beyond 20,000 followers, and then two writes per read', async () => {
    const { update } = createStore();
    const writes = [];
    for (const root of [10, 20, 30]) writes.push(await update(root, createThread(root, 10_000)));
    writes.push(await update(30, createThread(30, 10_000)));
    writes.push(await update(10, createThread(10, 10_000, 1)));
    assert.deepEqual(writes, [0, 0, 9_999 + 1, 0, 2]);
  });

  it('are dropped below their feature level, as the replicas of 0.7.0 do', async () => {
    const { stored, update, getVersion } = createStore();
    for (const root of [10, 20, 30]) await update(root, createThread(root, 10_000), false);
    assert.deepEqual([stored.size, getVersion()], [0, 1]);
  });

  it('have a stable disk format', async () => {
    const { stored, update, getVersion } = createStore();
    const thread = createThread(10, 3);
    Object.assign(thread.members.get(2) ?? {}, { lastMention: 11 });
    await update(10, thread);
    await update(20, createThread(20, 20_000));
    const suffixes = [...stored].map(([key, value]) => `${key.slice(2 * 19)} ${hex(value)}`);
    assert.deepEqual(
      [getVersion(), ...suffixes],
      [
        2,
        '010000000100000000000a 0a00000000000000',
        '020000000200000000000a 0a00000000000000',
        '0000000000000a 0a000000000000000300000005000080',
      ],
    );
  });
});
