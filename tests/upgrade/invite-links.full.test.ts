// @requires git-history
// @no-rerun
// @covers api/conversations/invite-calls api/conversations/guest-access broker/conversation/invit
/** Links that version 0.4.0 stored do not record whether they admit guests. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, describe, it } from 'mocha';
import { type Json, RestUser } from '../harness/users/rest-user.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { startVersion } from './upgrade-steps.ts';
import { CURRENT_VERSION, extractRelease } from './versions.ts';

describe('invitation links in an upgrade from 0.4.0', () => {
  const server = new ServerUnderTest({ env: { PARLEY_RATE_LIMITS: 'off' } });
  after(() => server.remove());

  const call = (token: string, method: string, path: string, body?: Json): Promise<Json> =>
    new RestUser(server.url, '').request(method, path, body, token);

  it('keep their access and report it, and a new link can exclude guests', async () => {
    const released = await extractRelease('7215239b');
    await startVersion(server, released);
    const owner = await new RestUser(server.url, 'ann').signUp();
    const member = await new RestUser(server.url, 'bob').signUp();
    const channel = {
      requestId: randomUUID(),
      name: 'deck',
      channel: true,
      members: [member.userId],
    };
    const { conversationId } = await call(owner.token, 'POST', '/v1/conversations', channel);
    const path = `/v1/conversations/${String(conversationId)}/invites`;
    await call(owner.token, 'POST', path, {});
    await call(member.token, 'POST', path, {});

    await server.stop();
    await startVersion(server, CURRENT_VERSION);
    await call(owner.token, 'POST', path, { accountsOnly: true });

    const access = [];
    for (const { code, accountsOnly } of (await call(owner.token, 'GET', path))[
      'invites'
    ] as Json[]) {
      const preview = await call('', 'GET', `/v1/invites/${String(code)}`);
      const guest = await call('', 'POST', '/v1/auth/guest', {
        inviteCode: code,
        displayName: 'Gus',
      });
      access.unshift([accountsOnly, preview['accountsOnly'], guest['reason']]);
    }
    const admits = [undefined, undefined, undefined];
    const rejects = [true, true, 'ROLE_REQUIRED'];
    assert.deepEqual(access, [admits, rejects, rejects]);
  });
});
