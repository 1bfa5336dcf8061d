import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { newId, type UserId } from '../../../core/ids.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import type { Relation } from '../identity/contract.ts';
import { Relations } from './relations.ts';

const [ANN, BOB, CID] = [1, 2, 3].map((n) => newId('usr', n) as UserId) as [UserId, UserId, UserId];

describe('relationships between users who are viewing each other', () => {
  it('are fetched once, and again when either user changes them', async () => {
    const time = new VirtualTime();
    const queries: (readonly UserId[])[] = [];
    let isBlocked = false;
    const relations = new Relations(
      {
        getRelations: async (_viewer, userIds): Promise<readonly Relation[]> => {
          queries.push(userIds);
          await Promise.resolve();
          return isBlocked ? [{ userId: BOB, isBlocked, isFriend: false }] : [];
        },
      },
      time,
    );
    const seen = async (): Promise<number> => (await relations.get(ANN, [BOB, CID])).length;
    assert.deepEqual([await seen(), await seen()], [0, 0]);
    isBlocked = true;
    relations.invalidate({ ownerId: BOB, userId: ANN });
    assert.deepEqual([await seen(), await seen()], [1, 1]);
    assert.deepEqual(queries, [[BOB, CID], [BOB]]);
    // A change happens while the response is in flight. The response may be stale, so it is not cached.
    relations.invalidate({ ownerId: ANN, userId: BOB });
    const late = seen();
    relations.invalidate({ ownerId: BOB, userId: ANN });
    await late;
    await seen();
    assert.equal(queries.length, 4);
  });
});
