/** Uses an UnreadStore as the push worker does. Each state belongs to a different user. */
import assert from 'node:assert/strict';
import type { UnreadState, UnreadStore } from '../../services/push/unread-store.ts';

/** Returns undefined for a user whose badge would be omitted. */
export async function readBadges(
  store: UnreadStore,
  states: readonly UnreadState[],
): Promise<(number | undefined)[]> {
  const users = states.map(({ user }) => user);
  const found = await store.loadUsers(users, states[0]?.epoch ?? 0);
  return users.map((user) => {
    const own = found.get(user) ?? assert.fail();
    return own.isCounted ? own.states.reduce((sum, { unread }) => sum + unread, 0) : undefined;
  });
}

/** Asserts that the users then have the `expected` badges. */
export async function recount(
  store: UnreadStore,
  states: readonly UnreadState[],
  expected: readonly (number | undefined)[] = states.map(({ unread }) => unread),
): Promise<void> {
  const users = states.map(({ user }) => user);
  await store.beginRecount?.(users);
  await store.save(states);
  await store.finishRecount(users, states[0]?.epoch ?? 0);
  assert.deepEqual(await readBadges(store, states), expected);
}
