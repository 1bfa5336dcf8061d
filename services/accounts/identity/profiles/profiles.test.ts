import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { newId, type DeviceId, type SessionId, type UserId } from '../../../../core/ids.ts';
import type { PgAccounts } from '../users/pg-accounts.ts';
import type { Caller } from '../contract.ts';
import type { AccountRow } from '../ports.ts';
import { Profiles } from './profiles.ts';

function createCaller(n: number): Caller {
  const [userId, deviceId] = [newId('usr', n) as UserId, newId('dev', n) as DeviceId];
  return { userId, deviceId, sessionId: newId('ses', n) as SessionId };
}

describe('user search', () => {
  it('limits a user with a hundred concurrent searches to one connection, so other users are not blocked', async () => {
    let running = 0;
    let most = 0;
    const searches: string[] = [];
    const searchAccounts = async (query: string): Promise<readonly AccountRow[]> => {
      most = Math.max(most, ++running);
      searches.push(query);
      await new Promise((resolve) => setImmediate(resolve));
      running--;
      if (query === 'q3') throw new TypeError('broken');
      return [];
    };
    const clock = { nowMs: () => 1, monotonicMs: () => 1 };
    const store = { searchAccounts, findAccounts: () => Promise.resolve([]) };
    const profiles = new Profiles(
      store as unknown as PgAccounts,
      clock,
      async (_, ids) => ids,
      () => Promise.resolve([]),
    );
    const [ann, bob] = [createCaller(1), createCaller(2)];
    const queries = Array.from({ length: 100 }, (_, i) => `q${i}`);
    const all = queries.map((query) => profiles.search(ann, { query }));
    await profiles.search(bob, { query: 'bobs' });
    assert.ok(searches.length < 5, 'others do not wait for them');
    const failed = (await Promise.allSettled(all)).filter(({ status }) => status === 'rejected');
    assert.deepEqual([most, failed.length, searches.length], [2, 1, 101]);
  });
});
