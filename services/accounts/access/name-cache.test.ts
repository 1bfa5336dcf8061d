import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { newUserId } from '../identity/new-ids.ts';
import { NameCache } from './name-cache.ts';

const userId = newUserId(1);

describe('the name cache', () => {
  it('shares a query, and keeps neither a failure nor a name that changed during its query', async () => {
    const stored = [undefined, 'old', 'new'];
    const cache = new NameCache(
      {
        findNames: async () => [
          { userId, username: stored.shift() ?? assert.fail(), displayName: '', isBot: false },
        ],
      },
      { monotonicMs: () => 0 },
    );
    const read = async (): Promise<unknown> => (await cache.get([userId]))[0]?.username;
    await assert.rejects(read(), /Failed/);
    const early = [read(), read()];
    cache.invalidate(userId);
    assert.deepEqual(await Promise.all(early), ['old', 'old']);
    assert.deepEqual([await read(), await read()], ['new', 'new']);
  });
});
