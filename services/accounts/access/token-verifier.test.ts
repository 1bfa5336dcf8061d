import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { describe, it } from 'mocha';
import { ParleyError } from '../../../core/errors.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { AccessTokenVerifier } from '../identity/sessions/access-token-verifier.ts';
import { AccessTokenIssuer } from '../identity/sessions/access-tokens.ts';
import type { BotSession } from '../identity/contract.ts';
import { newDeviceId, newSessionId, newUserId } from '../identity/new-ids.ts';
import { LocalVerifier } from './token-verifier.ts';

const MINUTE_MS = 60_000;

describe('the gateway token verifier', () => {
  const { privateKey, publicKey } = generateKeyPairSync('ed25519');
  const { x = '' } = publicKey.export({ format: 'jwk' });
  const keys = { issuer: 'parley', audience: 'parley', keys: [{ keyId: 'k', publicKey: x }] };
  const issuer = new AccessTokenIssuer('parley', {
    keyId: 'k',
    privateKey: privateKey.export({ format: 'der', type: 'pkcs8' }),
  });

  const bot: BotSession = {
    ...{ userId: newUserId(1), deviceId: newDeviceId(1), sessionId: newSessionId(1) },
    ...{ scope: 'chat', conversationId: '', creatorId: '' },
  };
  let requestCount = 0;
  const botSession = async (token: string): Promise<BotSession> => {
    requestCount++;
    if (token === 'pbt_good') return bot;
    throw new ParleyError('TOKEN_INVALID', 'not known');
  };

  function opened(accessTokenTtlMs: number): { time: VirtualTime; verifier: LocalVerifier } {
    const time = new VirtualTime();
    const verifier = new AccessTokenVerifier({ keys });
    return {
      time,
      verifier: new LocalVerifier({
        ...{ verifier, clock: time, timers: time, accessTokenTtlMs },
        loadKeys: () => Promise.resolve(keys),
        getBotSession: (token) => botSession(token),
        listRevokedSessions: () => Promise.resolve([]),
      }),
    };
  }

  function issueToken(nowMs: number, ttlMs: number): string {
    return issuer.issue({
      userId: newUserId(nowMs),
      deviceId: newDeviceId(nowMs),
      sessionId: newSessionId(nowMs),
      scope: 'chat',
      nowMs,
      ttlMs,
    });
  }

  it('caps a token issued with a longer lifetime at the currently configured lifetime', async () => {
    const { time, verifier } = opened(MINUTE_MS);
    const issuedMs = time.nowMs();
    const token = issueToken(issuedMs, 10 * MINUTE_MS);
    assert.equal((await verifier.verify(token)).expiresAtMs, issuedMs + MINUTE_MS);
    time.advanceSync(MINUTE_MS - 1);
    await verifier.verify(token);
    time.advanceSync(1);
    await assert.rejects(verifier.verify(token), { reason: 'TOKEN_EXPIRED' });
  });

  it('never accepts a token beyond its own expiry', async () => {
    const { time, verifier } = opened(10 * MINUTE_MS);
    const issuedMs = time.nowMs();
    const token = issueToken(issuedMs, MINUTE_MS);
    assert.equal((await verifier.verify(token)).expiresAtMs, issuedMs + MINUTE_MS);
    time.advanceSync(MINUTE_MS);
    await assert.rejects(verifier.verify(token), { reason: 'TOKEN_EXPIRED' });
  });

  it('looks up a bot token once, again after the lifetime of a user token, and rejects it after revocation', async () => {
    requestCount = 0;
    const { time, verifier } = opened(MINUTE_MS);
    const [first] = await Promise.all([verifier.verify('pbt_good'), verifier.verify('pbt_good')]);
    assert.deepEqual([first.userId, first.scopes], [bot.userId, ['chat', 'bot']]);
    assert.equal(requestCount, 1);
    time.advanceSync(MINUTE_MS);
    await verifier.verify('pbt_good');
    assert.equal(requestCount, 2);
    verifier.revoke({ userId: bot.userId, sessionId: bot.sessionId, timeMs: time.nowMs() });
    await assert.rejects(verifier.verify('pbt_good'), { reason: 'SESSION_REVOKED' });
  });

  it('does not cache an unknown token, because it may be created a moment later', async () => {
    requestCount = 0;
    const { verifier } = opened(MINUTE_MS);
    for (let i = 0; i < 2; i++)
      await assert.rejects(verifier.verify('pbt_bad'), { reason: 'TOKEN_INVALID' });
    assert.equal(requestCount, 2);
  });

  it('limits concurrent lookups of invalid tokens, and serves bots again afterward', async () => {
    requestCount = 0;
    const { verifier } = opened(MINUTE_MS);
    const tries = Array.from({ length: 1000 }, (_, i) => verifier.verify(`pbt_${i}`));
    const reasons = (await Promise.allSettled(tries)).map((one) =>
      one.status === 'rejected' ? (one.reason as ParleyError).reason : '',
    );
    assert.deepEqual(new Set(reasons), new Set(['TOKEN_INVALID', 'OVERLOADED']));
    assert.equal(requestCount, reasons.filter((reason) => reason === 'TOKEN_INVALID').length);
    assert.equal((await verifier.verify('pbt_good')).userId, bot.userId);
  });
});
