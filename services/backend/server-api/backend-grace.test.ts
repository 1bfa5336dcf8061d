import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ParleyError } from '../../../core/errors.ts';
import { decodeUuid, encodeUuid, newRawId, type UserId } from '../../../core/ids.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { BackendGrace } from './backend-grace.ts';
import { GRACE_MS } from '../../accounts/access/token-grace.ts';

const TOKEN = {
  tokenId: encodeUuid(newRawId(1)),
  name: 'shop',
  scopes: [],
  application: 0,
  createTimeMs: 1,
};
const ANA = { userId: 'usr_ana' as UserId, isDisabled: false, isGuest: false, isAppUser: true };
const UNAVAILABLE = { reason: 'BACKEND_UNAVAILABLE' };
const fail = () => Promise.reject(new ParleyError('BACKEND_UNAVAILABLE', 'down'));

/** Lookups fail after the token and the user have been used once. A poll finds both revoked. */
async function createFixture(listRevokedSessions = async (): Promise<Uint8Array[]> => []) {
  const time = new VirtualTime();
  const identity = {
    verifyServiceToken: async () => TOKEN,
    listServiceTokens: async () => [{ ...TOKEN, revokeTimeMs: time.nowMs() }],
    findDisabledUsers: async () => [ANA.userId],
  };
  const grace = new BackendGrace({
    identity: () => identity,
    append: async () => true,
    listRevokedSessions,
    clock: time,
    timers: time,
  });
  await grace.verifyServiceToken('secret');
  grace.remember('ana', ANA);
  identity.verifyServiceToken = fail;
  const assertWorks = async () => {
    assert.equal(await grace.verifyServiceToken('secret'), TOKEN);
    assert.deepEqual(await grace.resolve(['ana'], fail), [ANA]);
  };
  const assertFails = async () => {
    await assert.rejects(grace.verifyServiceToken('secret'), UNAVAILABLE);
    await assert.rejects(grace.resolve(['ana'], fail), UNAVAILABLE);
  };
  return { time, grace, assertWorks, assertFails };
}

describe('the grace period of backends', () => {
  for (const [what, isOutage, limitMs] of [
    ['an hour in an outage', true, GRACE_MS],
    ['30 seconds if no outage is confirmed', false, 30_000],
  ] as const)
    it(`lasts ${what}`, async () => {
      const { time, grace, assertWorks, assertFails } = await createFixture();
      time.skip(2 * GRACE_MS);
      grace.onProbe(NaN);
      grace.setOutage(isOutage);
      time.skip(limitMs - 1);
      await assertWorks();
      await assert.rejects(grace.verifyServiceToken('another'), UNAVAILABLE);
      time.skip(1);
      await assertFails();
    });

  it('excludes tokens and users that another node revoked after their last use', async () => {
    const { time, grace } = await createFixture();
    assert.equal(grace.onProbe(time.nowMs()), true);
    await grace.poll();
    await assert.rejects(grace.verifyServiceToken('secret'), { reason: 'TOKEN_INVALID' });
    await assert.rejects(grace.resolve(['ana'], fail), UNAVAILABLE);
  });

  it('reports a logged revocation to every caller, so that open streams end', async () => {
    const { grace } = await createFixture(async () => [decodeUuid(TOKEN.tokenId) ?? assert.fail()]);
    for (let call = 0; call < 2; call++)
      await assert.rejects(grace.verifyServiceToken('secret'), { reason: 'TOKEN_INVALID' });
  });

  it('excludes a disabled user under every reference', async () => {
    const { grace } = await createFixture();
    grace.remember('parley:usr_ana', { ...ANA, isDisabled: true });
    await assert.rejects(grace.resolve(['ana'], fail), UNAVAILABLE);
  });

  it('excludes a token while its revocation cannot be checked in the log', async () => {
    const { grace } = await createFixture(fail);
    await assert.rejects(grace.verifyServiceToken('secret'), /cannot be checked/);
  });
});
