// @requires git-history
// @no-rerun
// @covers services/accounts/identity/invitation services/accounts/identity/invitations/pg-invite-queue services/accounts/identity/invitations/pg-claims
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { after, describe, it } from 'mocha';
import { Inbox } from '../harness/peers/inbox.ts';
import { type Json, RestUser } from '../harness/users/rest-user.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { startVersion, WAIT_MS } from './upgrade-steps.ts';
import { CURRENT_VERSION, extractRelease } from './versions.ts';

const PARLEY = fileURLToPath(new URL('../../tools/parley.ts', import.meta.url));

describe('sign-up links in an upgrade from 0.5.0', () => {
  const inbox = new Inbox();
  const server = new ServerUnderTest({ env: { PARLEY_RATE_LIMITS: 'off' } });
  let adminToken = '';
  after(() => server.remove().then(() => inbox.stop()));

  const post = (path: string, body: Json, token = ''): Promise<Json> =>
    new RestUser(server.url, '').request('POST', path, body, token);
  async function callAdmin(method: string, body: Json): Promise<Json> {
    const response = await post(`/parley.admin.v1.AdminService/${method}`, body, adminToken);
    assert.equal(response['reason'], undefined, JSON.stringify(response));
    return response;
  }
  async function queue(newcomer: string, imported: string): Promise<void> {
    const people = [{ key: imported, username: imported, email: `${imported}@example.org` }];
    await callAdmin('ImportPeople', { source: 'slack', existing: 'new', people });
    const claims = (await callAdmin('ListClaims', {}))['claims'] as Json[];
    await callAdmin('QueueClaims', { userIds: claims.map(({ userId }) => userId) });
    await callAdmin('MailInvites', { emails: [`${newcomer}@example.org`], queue: true });
  }
  const readCode = (name: string) =>
    inbox.waitForMail(`${name}@example.org`, /invite=([\w-]+)/, WAIT_MS);
  const canSignUp = async (username: string, inviteCode: unknown): Promise<boolean> =>
    'tokens' in
    (await post('/v1/auth/signup', { username, inviteCode, password: 'correct horse battery' }));

  it('are sent and accepted after the upgrade', async () => {
    await inbox.start();
    const env = {
      ...inbox.settings,
      PARLEY_PUBLIC_URL: 'https://chat.example',
      PARLEY_SIGNUP: 'invite',
    };
    const released = await extractRelease('311129c1');
    await startVersion(server, released, env);
    const args = [
      PARLEY,
      '--data-dir',
      server.dataDir,
      'token',
      'create',
      '--name',
      'test',
      '--scope',
      'admin',
    ];
    adminToken = (await promisify(execFile)(process.execPath, args)).stdout.trim();
    await queue('ann', 'bob');
    const sent = { ann: await readCode('ann'), bob: await readCode('bob') };
    inbox.senderError = 'Try again later';
    await queue('cyd', 'dee');
    await server.stop();

    inbox.senderError = undefined;
    await startVersion(server, CURRENT_VERSION, env);
    for (const [name, code] of Object.entries(sent)) assert.ok(await canSignUp(name, code), name);
    for (const name of ['cyd', 'dee']) assert.ok(await canSignUp(name, await readCode(name)), name);
  });
});
