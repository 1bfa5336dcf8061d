// @covers services/accounts/identity/users/guests services/accounts/identity/sign-in/signup-policy
/** Guests and the hourly sign-up limit. The test acts as a proxy, because private addresses are exempt. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, describe, it } from 'mocha';
import { type Json, RestUser } from '../../harness/users/rest-user.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

describe('guests from one address', () => {
  const server = new ServerUnderTest({
    env: {
      PARLEY_SIGNUP: 'open',
      PARLEY_SIGNUPS_PER_HOUR: '2',
      PARLEY_TRUSTED_PROXIES: '127.0.0.1',
    },
  });
  after(() => server.remove());

  async function authenticate(
    route: string,
    body: Json,
    address = '93.184.216.34',
  ): Promise<number> {
    const response = await fetch(`${server.url}/v1/auth/${route}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', 'x-forwarded-for': address },
      body: JSON.stringify(body),
    });
    await response.arrayBuffer();
    return response.ok ? 200 : response.status;
  }

  it('share the hourly sign-up limit only while spam protection is on, and can always retry', async () => {
    await server.start();
    const ann = await new RestUser(server.url, 'ann').signUp();
    const { conversationId } = await ann.request('POST', '/v1/conversations', {
      requestId: randomUUID(),
      name: 'Crew',
    });
    const { code } = await ann.request(
      'POST',
      `/v1/conversations/${String(conversationId)}/invites`,
      { accountsOnly: false },
    );
    const newGuest = (): Json => ({
      inviteCode: code,
      displayName: 'Gus',
      requestId: randomUUID(),
    });
    for (let i = 0; i < 3; i++) assert.equal(await authenticate('guest', newGuest()), 200);

    await server.stop();
    await server.start({ PARLEY_SPAM_PROTECTION: 'on' });
    const admitted = newGuest();
    assert.equal(
      await authenticate('signup', { username: 'bob', password: 'a long password' }),
      200,
    );
    assert.equal(await authenticate('guest', admitted), 200);
    assert.equal(await authenticate('guest', newGuest()), 429);
    assert.equal(await authenticate('guest', admitted), 200);
    assert.equal(await authenticate('guest', newGuest(), '93.184.216.35'), 200);
  });
});
