import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ParleyError } from '../../../../core/errors.ts';
import type { UserId } from '../../../../core/ids.ts';
import { KnownUsers } from './known-users.ts';
import { newUserId } from '../new-ids.ts';

function newIds(count: number): UserId[] {
  return Array.from({ length: count }, () => newUserId(1));
}

/** Returns a store that contains the given ids and counts the queries it receives. */
function createStore(known: readonly UserId[]): {
  requests: number[];
  filterExisting: (ids: readonly UserId[]) => Promise<readonly UserId[]>;
} {
  const requests: number[] = [];
  return {
    requests,
    filterExisting: async (ids) => {
      requests.push(ids.length);
      return ids.filter((id) => known.includes(id));
    },
  };
}

describe('known users', () => {
  it('share one query for concurrent lookups, and are not queried again once found', async () => {
    const [a, b, c, stranger] = newIds(4);
    assert.ok(a && b && c && stranger);
    const store = createStore([a, b, c]);
    const users = new KnownUsers(store);
    const answers = await Promise.all([
      users.findUnknown([a, b]),
      users.findUnknown([b, stranger]),
      users.findUnknown([c, c]),
      users.findUnknown([]),
    ]);
    assert.deepEqual(answers, [[], [stranger], [], []]);
    assert.deepEqual(store.requests, [4]);
    assert.deepEqual(await users.findUnknown([a, b, c]), []);
    assert.deepEqual(store.requests, [4]);
    assert.deepEqual(await users.findUnknown([stranger]), [stranger]);
    assert.deepEqual(store.requests, [4, 1], 'a stranger may sign up meanwhile');
  });

  it('keep each query within its size limit, no matter how many are requested', async () => {
    const ids = newIds(2_500);
    const store = createStore([]);
    assert.equal((await new KnownUsers(store).findUnknown(ids)).length, 2_500);
    assert.deepEqual(store.requests, [1_000, 1_000, 500]);
  });

  it('fail only the current callers when a query fails', async () => {
    let isUnavailable = true;
    const users = new KnownUsers({
      filterExisting: async (ids) => {
        if (isUnavailable) throw new ParleyError('BACKEND_UNAVAILABLE', 'away');
        return ids;
      },
    });
    const ids = newIds(1);
    await assert.rejects(users.findUnknown(ids), ParleyError);
    isUnavailable = false;
    assert.deepEqual(await users.findUnknown(ids), []);
  });
});
