import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { encodeId } from '../../core/ids.ts';
import { HttpFixture, type Reply } from '../../gateways/testing/http-fixture.ts';
import type { TestUser } from '../../gateways/testing/fake-identity.ts';

describe('invitations and guests', () => {
  const fixture = new HttpFixture();
  let ann: TestUser;
  let bob: TestUser;
  let group = '';

  before(async () => {
    [ann, bob] = (await fixture.createUsers(2)) as [TestUser, TestUser];
    group = encodeId('cnv', await fixture.running.broker.addGroup([ann.user]));
  });
  after(() => fixture.end());

  const invite = async (body: object = {}): Promise<{ inviteId: string; code: string }> => {
    const { json } = await fixture.request(`POST /v1/conversations/${group}/invites`, {
      token: ann.token,
      body: { accountsOnly: false, ...body },
    });
    return json as { inviteId: string; code: string };
  };
  const revoke = (inviteId: string): Promise<Reply> =>
    fixture.request(`DELETE /v1/conversations/${group}/invites/${inviteId}`, { token: ann.token });
  const guest = async (inviteCode: string): Promise<{ userId: string; accessToken: string }> => {
    const { json } = await fixture.request('POST /v1/auth/guest', {
      body: { inviteCode, displayName: 'Gus', requestId: crypto.randomUUID() },
    });
    return json['tokens'] as { userId: string; accessToken: string };
  };

  it('show the name and member count on a link’s page, up to 20 times a minute per address', async () => {
    const { code } = await invite();
    const fetchInvite = (address: string): Promise<Reply> =>
      fixture.request(`GET /v1/invites/${code}`, { headers: { 'x-forwarded-for': address } });
    assert.deepEqual((await fetchInvite('198.51.100.1')).json, { name: 'group', memberCount: 1 });
    for (let i = 1; i < 20; i++) assert.equal((await fetchInvite('198.51.100.1')).status, 200);
    assert.equal((await fetchInvite('198.51.100.1')).json['reason'], 'RATE_LIMITED');
    assert.equal((await fetchInvite('198.51.100.2')).status, 200);
  });

  it('let a guest read and send there, and reject anything that needs an account', async () => {
    const { code } = await invite();
    const { accessToken: token } = await guest(code);
    const request = async (line: string, body?: object): Promise<unknown> => {
      const { json } = await fixture.request(line, {
        token,
        ...(body === undefined ? {} : { body }),
      });
      return json['reason'];
    };
    const message = { body: { message: { text: { body: 'hello' } } } };
    assert.equal(await request(`POST /v1/conversations/${group}/messages`, message), undefined);
    assert.equal(await request(`GET /v1/conversations/${group}/messages`), undefined);
    const refused = [
      await request(`POST /v1/conversations/direct:${bob.userId}/messages`, message),
      await request('POST /v1/conversations', { name: 'mine', requestId: crypto.randomUUID() }),
      await request(`POST /v1/conversations/${group}/invites`, {}),
      await request('GET /v1/users?query=user'),
    ];
    assert.deepEqual(new Set(refused), new Set(['SCOPE_REQUIRED']));
  });

  it('remove guests when their invitation ends, when they are removed, or when they fail to join', async () => {
    const { ended } = fixture.running.identity;
    const [first, second] = [await invite(), await invite({ usesMax: 1 })];
    const { userId } = await guest(first.code);
    const removed = await guest(second.code);
    assert.deepEqual(ended, []);
    await revoke(first.inviteId);
    assert.deepEqual(ended, [userId]);
    await fixture.request(`DELETE /v1/conversations/${group}/members/${removed.userId}`, ann);
    assert.deepEqual(ended, [userId, removed.userId]);
    await revoke(second.inviteId);
    const { json } = await fixture.request('POST /v1/auth/guest', {
      body: { inviteCode: second.code, displayName: 'Late', requestId: crypto.randomUUID() },
    });
    assert.equal(json['reason'], 'INVITE_UNKNOWN');
    assert.equal(ended.length, 2, 'nobody was made');
  });

  it('admit accounts but no new or existing guest through a link that was created with {}', async () => {
    const other = encodeId('cnv', await fixture.running.broker.addGroup([ann.user]));
    const path = `/v1/conversations/${other}/invites`;
    const body = { accountsOnly: true };
    const { json: link } = await fixture.request(`POST ${path}`, { token: ann.token, body: {} });
    const code = String(link['code']);
    const join = async (inviteCode: string, requestId: string): Promise<Reply['json']> => {
      const entry = { inviteCode, requestId, displayName: 'Gus' };
      return (await fixture.request('POST /v1/auth/guest', { body: entry })).json;
    };
    const accept = async (token: string): Promise<unknown> =>
      (await fixture.request(`POST /v1/invites/${code}:accept`, { token, body: {} })).json[
        'reason'
      ];
    assert.equal((await join(code, crypto.randomUUID()))['reason'], 'ROLE_REQUIRED');
    const requestId = crypto.randomUUID();
    const { tokens } = await join((await invite()).code, requestId);
    assert.equal((await join(code, requestId))['reason'], 'ROLE_REQUIRED');
    assert.equal(await accept((tokens as { accessToken: string }).accessToken), 'SCOPE_REQUIRED');
    assert.equal(await accept(bob.token), undefined);
    assert.partialDeepStrictEqual(link, body);
    assert.partialDeepStrictEqual((await fixture.request(`GET /v1/invites/${code}`)).json, body);
    assert.partialDeepStrictEqual((await fixture.request(`GET ${path}`, ann)).json, {
      invites: [{ ...body, uses: 1 }],
    });
  });

  it('give each caller their own link for the same idempotency key', async () => {
    const { json: created } = await fixture.request('POST /v1/conversations', {
      token: ann.token,
      body: { requestId: crypto.randomUUID(), name: 'crew', members: [bob.userId] },
    });
    const path = `/v1/conversations/${String(created['conversationId'])}`;
    const promotion = { token: ann.token, body: { role: 'admin' } };
    await fixture.request(`PATCH ${path}/members/${bob.userId}`, promotion);
    const headers = { 'idempotency-key': 'link-1' };
    const create = async ({ token }: TestUser, body: object): Promise<Reply['json']> =>
      (await fixture.request(`POST ${path}/invites`, { token, body, headers })).json;
    const unlimited = await create(ann, {});
    const single = await create(bob, { usesMax: 1 });
    assert.partialDeepStrictEqual(single, { usesMax: 1, creatorUserId: bob.userId });
    assert.deepEqual(
      [await create(ann, {}), await create(bob, { usesMax: 1 })],
      [unlimited, single],
    );
    assert.equal((await create(ann, { accountsOnly: false }))['reason'], 'IDEMPOTENCY_CONFLICT');
  });

  for (const state of ['disabled', 'locked'] as const)
    it(`a ${state} user's invitation admits nobody new, and a member can still repeat the request`, async () => {
      const { accountStates } = fixture.running.identity;
      const { code } = await invite();
      const accept = async ({ token }: TestUser): Promise<unknown> =>
        (await fixture.request(`POST /v1/invites/${code}:accept`, { token, body: {} })).json[
          'reason'
        ];
      assert.equal(await accept(bob), undefined);
      accountStates.set(ann.userId, state);
      const newcomer = fixture.running.identity.person(`newcomer-${state}`);
      assert.deepEqual([await accept(bob), await accept(newcomer)], [undefined, 'INVITE_UNKNOWN']);
      accountStates.clear();
      assert.equal(await accept(newcomer), undefined);
    });
});
