import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { Sessions } from './sessions.ts';

describe('a refresh that accepts only the current token', () => {
  /** The session is at token 5. Each token is its own number. */
  function createSessions(writes: string[]): Sessions {
    const row = { refreshCount: 5, rotateTimeMs: 0, refreshExpireTimeMs: 1e9, expireTimeMs: 1e9 };
    const store = {
      rotate: async ({ refreshCount }: typeof row) => (refreshCount === 5 ? row : undefined),
      findSession: async () => row,
      countReuse: async () => writes.push('count'),
      revoke: async () => {
        writes.push('revoke');
        return [];
      },
    };
    return new Sessions({
      ...{ store, clock: { nowMs: () => 60_000 }, limits: {}, onTokenReuse: () => undefined },
      refreshTokens: { parse: (token: string) => ({ count: Number(token), keyGeneration: 0 }) },
    } as unknown as ConstructorParameters<typeof Sessions>[0]);
  }

  it('gets nothing for a replaced token, and does not count as reuse', async () => {
    const writes: string[] = [];
    const sessions = createSessions(writes);
    for (const token of ['3', '4'])
      await assert.rejects(sessions.rotate(token, true), { reason: 'TOKEN_INVALID' });
    await sessions.rotate('5', true);
    assert.equal(writes.length, 0);
    await sessions.rotate('4');
    await assert.rejects(sessions.rotate('3'), { reason: 'REFRESH_REUSED' });
    assert.deepEqual(writes, ['count', 'revoke']);
  });
});
