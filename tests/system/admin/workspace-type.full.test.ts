// @covers admin/setup-service services/accounts/identity/users/accounts services/team/notifications
/** The layout and notification level that the workspace type gives to new users. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { FakeWebPush } from '../../../services/push/testing/fake-web-push.ts';
import { type Json, RestUser } from '../../harness/users/rest-user.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

const PASSWORD = 'a long password';
const SETTINGS = '/v1/notification-settings';
const TEAM = ['mentions', 'workspace'];
const FRIENDS = ['all', undefined];

describe('the workspace type', function () {
  this.bail(true);
  const server = new ServerUnderTest({ env: { PARLEY_PUSH_PRIVATE: 'on' } });
  const push = new FakeWebPush();
  let admin: RestUser;
  let early: RestUser;
  let member: RestUser;

  const signUp = (name: string): Promise<RestUser> => new RestUser(server.url, name).signUp();
  async function signIn(username: string, path = 'login', fields: Json = {}): Promise<RestUser> {
    const user = new RestUser(server.url, username);
    const body = { username, password: PASSWORD, ...fields };
    const response = await user.request('POST', `/v1/auth/${path}`, body);
    assert.ok('tokens' in response, JSON.stringify(response));
    user.token = String((response['tokens'] as Json)['accessToken']);
    return user;
  }
  async function callAdmin(method: string, body: Json): Promise<Json> {
    const response = await admin.request('POST', `/parley.admin.v1.AdminService/${method}`, body);
    assert.equal(response['status'], 200, JSON.stringify(response));
    return response;
  }
  const setType = (type: string): Promise<Json> =>
    callAdmin('SetSettings', { set: [`PARLEY_WORKSPACE_TYPE=${type}`] });
  async function readChoices(user: RestUser): Promise<unknown[]> {
    const { level, layout } = await user.request('GET', SETTINGS);
    return [level, layout];
  }

  before(() => Promise.all([server.start(), push.start()]));
  after(() => Promise.all([server.remove(), push.stop()]));

  it('is chosen in setup, and applies to the admin and to new users only', async () => {
    early = await signUp('early');
    const code = await waitFor(() => /\/setup#(\S+)/.exec(server.log)?.[1], 'the setup link');
    const form = { code, username: 'ana', password: PASSWORD, name: 'Acme', signup: 'open' };
    const setUp = (workspaceType: string): Promise<Json> =>
      early.request(
        'POST',
        '/v1/setup',
        { ...form, workspaceType, keptUserIds: [early.userId] },
        '',
      );
    assert.equal((await setUp('club'))['reason'], 'UNKNOWN_FIELD');
    assert.equal((await setUp('team'))['status'], 200);
    admin = await signIn('ana');
    member = await signUp('member');
    assert.deepEqual(await readChoices(admin), TEAM);
    assert.deepEqual(await readChoices(member), TEAM);
    assert.deepEqual(await readChoices(await signIn('early')), FRIENDS);
  });

  it('sends a team member a push for a DM, but not for chatter in a group', async () => {
    await member.registerPush(push.subscribe());
    const group = { requestId: randomUUID(), name: 'crew', members: [member.userId] };
    const { conversationId } = await early.request('POST', '/v1/conversations', group);
    await early.sendText(String(conversationId), 'chatter');
    await early.sendText(`direct:${member.userId}`, 'for you');
    const entities = [{ type: 'mention', offset: 0, length: 7, userId: member.userId }];
    await early.request('POST', `/v1/conversations/${String(conversationId)}/messages`, {
      clientMessageId: randomUUID(),
      body: { message: { text: { body: '@member look', entities } } },
    });
    const readPushes = (): string => JSON.stringify(push.taken.map(({ payload }) => payload));
    await waitFor(() => /for you/.test(readPushes()) && /look/.test(readPushes()), readPushes);
    assert.doesNotMatch(readPushes(), /chatter/);
  });

  it('keeps what a user has chosen, and rejects an unknown layout', async () => {
    const chooser = await signUp('chooser');
    await chooser.request('POST', SETTINGS, { layout: 'messenger' });
    await chooser.request('POST', SETTINGS, { level: 'all' });
    assert.equal(
      (await chooser.request('POST', SETTINGS, { layout: 'grid' }))['reason'],
      'UNKNOWN_FIELD',
    );
    assert.deepEqual(await readChoices(await signIn('chooser')), ['all', 'messenger']);
  });

  it('changes nothing for active users, and gives an imported account the type at its claim', async () => {
    const people = ['ida', 'ivo'].map((username) => ({ key: username, username }));
    await setType('friends');
    const { accounts } = await callAdmin('ImportPeople', {
      source: 'slack',
      people,
      existing: 'new',
    });
    const userIds = (accounts as Json[]).map(({ userId }) => userId);
    const [first, second] = (await callAdmin('CreateClaims', { userIds }))['codes'] as string[];
    const ida = await signIn('ida', 'signup', { inviteCode: first });
    assert.deepEqual(await readChoices(ida), FRIENDS);
    assert.deepEqual(await readChoices(await signIn('member')), TEAM);
    await setType('team');
    assert.deepEqual(
      await readChoices(await signIn('ivo', 'signup', { inviteCode: second })),
      TEAM,
    );
    assert.deepEqual(await readChoices(await signIn('ida')), FRIENDS);
  });
});
