/** The tests that every UnreadStore passes. Each adapter tests the recovery of in-flight lists with its own clock. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { it } from 'mocha';
import type { Notified, UnreadState, UnreadStore } from '../unread-store.ts';

const SHOWN: Notified = { through: 7, read: 2, shown: { [randomUUID()]: [6, 7] } };
const NOT_SHOWN: Notified = { through: 7, read: 7, shown: {} };
const REPLY: Notified = {
  ...NOT_SHOWN,
  extras: [{ sequence: 3, timeMs: 1_800_000_000_123, root: 1, isThreadOnly: true }],
};

export function createUnreadState(fields: Partial<UnreadState> = {}): UnreadState {
  const counts = { unread: 1, mentions: 0, notify: 'all', muteUntilMs: 0, epoch: 2, position: 10 };
  return { user: randomUUID(), conversation: randomUUID(), ...counts, ...fields };
}

export function testUnreadStore(getStore: () => UnreadStore): void {
  const base = createUnreadState();
  const large = {
    mentions: 1,
    notify: 'mentions',
    muteUntilMs: 4_102_444_800_123,
    position: 2 ** 52 + 1,
  };
  type Fields = Partial<UnreadState>;
  const merges: readonly (readonly [string, Fields[], Fields | undefined])[] = [
    ['stores every field', [{ ...large, notified: SHOWN }], { ...large, notified: SHOWN }],
    ['stores a count without notifications', [{ notified: NOT_SHOWN }], { notified: NOT_SHOWN }],
    ['replaces a count of the same position', [{}, { unread: 2 }], { unread: 2 }],
    ['ignores an older count', [{}, { unread: 0, position: 9 }], {}],
    [
      'takes the notifications of an older count',
      [{}, { unread: 5, position: 9, notified: SHOWN }],
      { notified: SHOWN },
    ],
    [
      'keeps the notifications in a recount',
      [{ notified: SHOWN }, { unread: 0 }],
      { unread: 0, notified: SHOWN },
    ],
    [
      'keeps an unread reply in a recount',
      [{ notified: REPLY }, { unread: 0 }],
      { unread: 0, notified: REPLY },
    ],
    [
      'deletes a state whose reply was read',
      [
        { unread: 0, notified: REPLY },
        { unread: 0, notified: NOT_SHOWN },
      ],
      undefined,
    ],
    ['ignores an older epoch', [{}, { epoch: 1, position: 99, notified: SHOWN }], {}],
    [
      'replaces everything in a newer epoch',
      [{ notified: SHOWN }, { epoch: 3, position: 1 }],
      { epoch: 3, position: 1 },
    ],
    [
      'deletes a state that was read',
      [{ notified: SHOWN }, { unread: 0, notified: NOT_SHOWN }],
      undefined,
    ],
    ['deletes a state that a recount finds read', [{}, { unread: 0 }], undefined],
    [
      'deletes a state whose retraction follows a recount',
      [
        { unread: 0, notified: SHOWN },
        { unread: 0, position: 9, notified: NOT_SHOWN },
      ],
      undefined,
    ],
    ['does not create an empty state', [{ unread: 0 }], undefined],
  ];
  for (const [name, writes, result] of merges)
    it(name, async () => {
      const state = createUnreadState();
      for (const fields of writes) await getStore().save([{ ...state, ...fields }]);
      assert.deepEqual(
        await getStore().load([state, base]),
        result ? [{ ...state, ...result }] : [],
      );
    });

  it('keeps the newest of concurrent counts', async () => {
    const states = Array.from({ length: 20 }, () => createUnreadState());
    const save = (n: number): Promise<void> =>
      getStore().save(
        (n % 2 ? states : states.toReversed()).map((one) => ({ ...one, unread: n, position: n })),
      );
    await Promise.all([3, 6, 1, 5, 2, 4].map(save));
    assert.deepEqual(
      (await getStore().load(states)).map(({ unread }) => unread),
      states.map(() => 6),
    );
  });

  it('lists states by user and by conversation', async () => {
    const [store, one] = [getStore(), createUnreadState()];
    const [sameUser, peer] = [
      { ...one, conversation: randomUUID() },
      { ...one, user: randomUUID() },
    ];
    await store.save([one, sameUser, peer]);
    const found = await store.loadUsers([one.user, base.user], 2);
    assert.deepEqual(new Set(found.get(one.user)?.states), new Set([one, sameUser]));
    assert.deepEqual(found.get(base.user), { isCounted: false, states: [] });
    if (store.listUsers === undefined) return;
    assert.deepEqual(
      new Set(await store.listUsers(one.conversation)),
      new Set([one.user, peer.user]),
    );
  });

  it('reports a user as counted from a recount until the counts are marked stale', async () => {
    const [store, a, b] = [getStore(), createUnreadState(), createUnreadState()];
    const users = [a.user, b.user];
    const listCounted = async (): Promise<unknown> => {
      const found = await store.loadUsers(users, 2);
      return users.filter((user) => found.get(user)?.isCounted);
    };
    await store.beginRecount?.(users);
    await store.save([a, b]);
    assert.deepEqual(await listCounted(), []);
    await store.finishRecount(users, 2);
    await store.save([{ ...b, unread: 0 }]);
    await store.markStale([]);
    assert.deepEqual(await listCounted(), users);
    await store.markStale([a.user]);
    assert.deepEqual(await listCounted(), [b.user]);
    await store.markStale();
    assert.deepEqual(await listCounted(), []);
    assert.deepEqual(await store.load([a]), [a]);
  });
}
