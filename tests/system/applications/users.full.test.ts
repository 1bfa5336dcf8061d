// @covers services/accounts/identity services/backend/server-api server/accounts services/accounts/access
import assert from 'node:assert/strict';
import { generateKeyPairSync, randomBytes, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { decodeJwt, SignJWT } from 'jose';
import { after, before, describe, it } from 'mocha';
import { BUILT_IN, getApplicationOfId } from '../../../core/rules/application.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { toUuid } from '../../../platform/database/rows.ts';
import type { Tokens } from '../../../services/accounts/identity/contract.ts';
import { newUserId } from '../../../services/accounts/identity/new-ids.ts';
import { APP_JWT_SETTINGS, signAppJwt } from '../server-api/app-jwt.ts';
import { ApplicationsFixture, type TestApplication, type TestUser } from './fixture.ts';

type Outcome = Partial<Tokens> & { reason?: string; message?: string; tokens?: Tokens };
interface Page {
  readonly users?: readonly { id: string; userId: string }[];
  readonly nextPageToken?: string;
}

const JWT = { issuer: 'shop', secret: APP_JWT_SETTINGS['PARLEY_APP_JWT_SECRET'] ?? '' };

let fixture: ApplicationsFixture;
let shop: TestApplication;
let forum: TestApplication;
let builtIn: TestApplication;

async function postAuth(path: string, body: object): Promise<Outcome> {
  const response = await fetch(`${fixture.server.url}/v1/auth/${path}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  });
  return (await response.json()) as Outcome;
}

async function exchange(application: string, sub: string, claims: object = {}): Promise<Outcome> {
  return postAuth('exchange', {
    application,
    token: await signAppJwt(sub, { aud: application, ...claims }),
  });
}

async function listIds(
  { backend }: TestApplication,
  filter: object,
  onPage?: () => Promise<unknown>,
): Promise<string[]> {
  const ids: string[] = [];
  let pageToken = '';
  do {
    const page = await backend.call<Page>('POST users:query', { ...filter, pageToken });
    ids.push(...(page.users ?? []).map(({ id }) => id));
    pageToken = page.nextPageToken ?? '';
    await onPage?.();
  } while (pageToken !== '');
  return ids.sort();
}

/** Returns what each call about a user reveals, without the ID itself. */
async function probe(viewer: TestUser, userId: string): Promise<string[]> {
  const responses = await Promise.all([
    viewer.request(`GET /v1/users/${userId}`),
    viewer.request(`GET /v1/users?ids=${userId}`),
    viewer.request(`GET /v1/keys?userIds=${userId}`),
    viewer.request('POST /v1/keys:claim', { userIds: [userId] }),
    viewer.request(`PUT /v1/contacts/${userId}`, { state: 'none' }),
    viewer.request('POST /v1/reports', { userId, text: 'Spam', requestId: randomUUID() }),
  ]);
  return responses.map(({ status, json }) =>
    `${status} ${json.message ?? JSON.stringify(json)}`.replaceAll(userId, 'ID'),
  );
}

async function assertHidden(viewer: TestUser, { userId }: TestUser): Promise<void> {
  assert.deepEqual(
    await probe(viewer, userId),
    await probe(viewer, newUserId(1, getApplicationOfId(userId))),
  );
}

async function assertVisible(viewer: TestUser, { userId }: TestUser): Promise<void> {
  const responses = await probe(viewer, userId);
  for (const response of responses) assert.match(response, /^20/);
  for (const response of responses.slice(0, 4)) assert.match(response, /"ID"/);
}

async function addKeys(signingIn: Promise<TestUser>): Promise<TestUser> {
  const user = await signingIn;
  await user.call('POST /v1/keys', {
    accountKey: randomBytes(32).toString('base64'),
    lastPackage: 'AAAA',
  });
  return user;
}

describe("an application's users", function () {
  this.timeout(180_000);
  before(async () => {
    fixture = await ApplicationsFixture.start(APP_JWT_SETTINGS);
    shop = await fixture.createApplication('shop', { jwt: { ...JWT, audience: 'shop' } });
    forum = await fixture.createApplication('forum', { jwt: { ...JWT, audience: 'forum' } });
    builtIn = await fixture.openBuiltIn();
    for (const application of [shop, forum, builtIn]) await application.grant('view_profiles');
  });
  after(() => fixture.stop());

  it('have separate IDs in each application, which admins can look up', async () => {
    for (const application of [shop, forum, builtIn]) {
      const user = await application.signIn('a:b');
      assert.equal(getApplicationOfId(user.userId), application.id);
      assert.equal(
        (await fixture.admin.getUser({ user: `app/${application.name}:a:b` })).userId,
        user.userId,
      );
      assert.equal(
        (await user.call('GET /v1/users/me'))['externalId'],
        application.id === BUILT_IN ? undefined : 'a:b',
      );
    }
    await assert.rejects(fixture.admin.getUser({ user: 'app/none:a:b' }), /no user/);
  });

  it('are updated by Parley ID only in their own application, and never duplicated', async () => {
    const { userId } = await shop.signIn('target');
    assert.equal((await shop.backend.request(`PUT users/${userId}`, {})).json.reason, 'BAD_FIELD');
    assert.equal((await exchange('shop', userId)).reason, 'TOKEN_INVALID');
    for (const { backend } of [forum, builtIn])
      for (const route of [
        'GET users/parley:ID',
        'PUT users/parley:ID',
        'POST users/parley:ID/tokens',
        'DELETE users/parley:ID',
        'DELETE users/ID',
        'PUT users/ID',
      ]) {
        const call = async (id: string): Promise<unknown> => {
          const { status, json } = await backend.request(
            route.replace('ID', id),
            route.startsWith('P') ? {} : undefined,
          );
          return [status, json.message];
        };
        assert.deepEqual(await call(userId), await call(newUserId(1, shop.id)), route);
      }
    const updated = await shop.backend.call(`PUT users/parley:${userId}`, { disabled: true });
    assert.deepEqual([updated['id'], updated['disabled']], ['target', true]);
  });

  it('keep their role until the backend changes it', async () => {
    const { accessToken, refreshToken } = await shop.signIn('seller');
    assert.equal(decodeJwt(accessToken)['rol'], 'user');
    await shop.backend.call('PUT users/seller', { role: 'seller' });
    assert.equal((await shop.backend.call('PUT users/seller', { name: 'Sue' }))['role'], 'seller');
    const { tokens } = await postAuth('refresh', { refreshToken });
    assert.equal(decodeJwt(tokens?.accessToken ?? '')['rol'], 'seller');
    assert.match(
      (await shop.backend.request('PUT users/seller', { role: '*' })).json.message ?? '',
      /^role/,
    );
  });

  it('lose no concurrent patch, and reject an oversized result without failing the batch', async () => {
    const { backend } = shop;
    await Promise.all(
      ['a', 'b', 'c', 'd'].map((name) =>
        backend.call('PUT users/patched', { customPatch: { flags: { [name]: 1 } } }),
      ),
    );
    const { custom } = await backend.call('PUT users/patched', {
      customPatch: { flags: { a: null } },
    });
    assert.deepEqual(custom, { flags: { b: 1, c: 1, d: 1 } });
    const large = 'x'.repeat(3000);
    const { etag } = await backend.call('PUT users/patched', { custom: { large } });
    const { results } = await backend.call<{ results: { error?: Outcome }[] }>(
      'POST users:batchUpsert',
      {
        users: [
          { id: 'patched', disabled: true, customPatch: { more: large } },
          { id: 'both', custom: {}, customPatch: {} },
          { id: 'valid' },
        ],
      },
    );
    assert.deepEqual(
      results.map(({ error }) => error?.reason),
      ['BAD_FIELD', 'BAD_FIELD', undefined],
    );
    assert.equal((await backend.call('GET users/patched'))['etag'], etag);
  });

  it('are listed by name, role and custom field, also if another version wrote them', async () => {
    const tags = Array.from({ length: 200 }, (_, i) => i);
    const users = [
      { id: 'zoe', name: 'Zoë Müller', role: 'agent', custom: { plan: 'pro', seats: 5 } },
      { id: 'max', name: 'Max Mulder', custom: { plan: 'pro', seats: '5' } },
      { id: 'many', name: '山田太郎', custom: { tags } },
    ];
    const check = async (application: TestApplication): Promise<void> => {
      for (const [filter, ids] of [
        [{ name: 'mul' }, ['max', 'zoe']],
        [{ name: 'MULL zoe' }, ['zoe']],
        [{ name: '太郎' }, ['many']],
        [{ role: 'agent' }, ['zoe']],
        [{ role: 'user', custom: { plan: 'pro' } }, ['max']],
        [{ custom: { seats: 5 } }, ['zoe']],
        [{ custom: { tags: 199 } }, ['many']],
        [{ custom: { "it's": '%' } }, []],
      ] as const)
        assert.deepEqual(await listIds(application, { ...filter, pageSize: 1 }), ids);
    };
    for (const { backend } of [shop, builtIn])
      await backend.call('POST users:batchUpsert', { users });
    await check(shop);
    await fixture.runSql(
      `update users set terms = '{}', terms_nonce = null where external_key is not null and user_id::text < 'a'`,
    );
    await check(builtIn);
    assert.deepEqual(await fixture.runSql(`select from users where terms = '{}'`), []);
    const { userId } = await shop.backend.call<Tokens>('PUT users/max', {
      customPatch: { plan: 'free' },
    });
    assert.deepEqual(await listIds(shop, { custom: { plan: 'free' } }), ['max']);
    await shop.backend.call('DELETE users/max');
    assert.deepEqual(await listIds(shop, { name: 'max' }), []);
    const erased = `select from users where terms is null and user_id = '${toUuid('usr', userId)}'`;
    await waitFor(
      async () => (await fixture.runSql(erased)).length === 1,
      'the erasure of the terms',
    );
  });

  it('appear once in a list that changes between pages', async () => {
    const paged = await fixture.createApplication('paged');
    const ids = Array.from({ length: 30 }, (_, i) => `old${i}`).sort();
    const write = (): Promise<unknown> =>
      paged.backend.call('POST users:batchUpsert', {
        users: [...ids, randomUUID()].map((id) => ({ id, name: randomUUID() })),
      });
    await write();
    assert.deepEqual(
      (await listIds(paged, { pageSize: 7 }, write)).filter((id) => id.startsWith('old')),
      ids,
    );
    const { nextPageToken: pageToken } = await paged.backend.call<Page>('POST users:query', {
      pageSize: 1,
    });
    for (const [body, reason] of [
      [{ pageToken }, 'BAD_PAGE_TOKEN'],
      [{ name: '%' }, 'BAD_FIELD'],
      [{ custom: { a: { $gt: 1 } } }, 'BAD_FIELD'],
      [{ nmae: 'a' }, 'UNKNOWN_FIELD'],
    ] as const)
      assert.equal((await shop.backend.request('POST users:query', body)).json.reason, reason);
  });

  it("sign in only with their application's JWTs, which are revoked separately", async () => {
    assert.equal(getApplicationOfId((await exchange('shop', 'jo')).userId ?? ''), shop.id);
    for (const name of ['forum', '', 'none'])
      assert.equal((await exchange(name, 'jo', { aud: 'shop' })).reason, 'TOKEN_INVALID');
    const iat = Math.floor(Date.now() / 1000) - 5;
    await shop.backend.call('DELETE users/jo/tokens');
    assert.equal((await exchange('shop', 'jo', { iat })).reason, 'SESSION_REVOKED');
    assert.ok((await exchange('forum', 'jo', { iat })).accessToken);
    assert.ok((await exchange('', 'jo', { iat, aud: 'chat' })).accessToken);
    for (const audience of ['shop', 'chat'])
      await assert.rejects(forum.update({ jwt: { ...JWT, audience } }), /accepts the same JWTs/);
  });

  it('must satisfy the current claim, anonymity and existence rules', async () => {
    assert.match(
      (await exchange('shop', 'visitor', { is_anonymous: true })).message ?? '',
      /jwt.allowAnonymous/,
    );
    await shop.update({
      jwt: {
        ...JWT,
        audience: 'shop',
        claims: 'aal=aal2',
        allowAnonymous: true,
        existingUsersOnly: true,
      },
    });
    const claims = { aal: 'aal2', is_anonymous: true };
    assert.match((await exchange('shop', 'visitor', claims)).message ?? '', /existingUsersOnly/);
    await shop.backend.call('PUT users/visitor', {});
    assert.match((await exchange('shop', 'visitor', { aal: 'aal1' })).message ?? '', /jwt.claims/);
    assert.ok((await exchange('shop', 'visitor', claims)).accessToken);
  });

  it('sign in with a JWKS, which is fetched on first use', async () => {
    const { publicKey, privateKey } = generateKeyPairSync('ed25519');
    let requests = 0;
    const host = createServer((_, response) => {
      requests++;
      response.end(JSON.stringify({ keys: [publicKey.export({ format: 'jwk' })] }));
    });
    await once(host.listen(0, '127.0.0.1'), 'listening');
    try {
      const jwksUrl = `http://127.0.0.1:${(host.address() as AddressInfo).port}/`;
      await fixture.createApplication('keyed', { jwt: { issuer: 'i', audience: 'a', jwksUrl } });
      assert.equal(requests, 0);
      for (const sub of ['one', 'two']) {
        const token = await new SignJWT({ iss: 'i', aud: 'a', sub })
          .setProtectedHeader({ alg: 'EdDSA' })
          .setIssuedAt()
          .setExpirationTime('1h')
          .sign(privateKey);
        assert.ok((await postAuth('exchange', { application: 'keyed', token })).accessToken);
      }
      assert.equal(requests, 1);
    } finally {
      host.close();
    }
  });

  it('are hidden from everyone else but admitted staff, even once their profiles are cached', async () => {
    const [ann, bob, poster, agent, clerk] = await Promise.all([
      addKeys(shop.signIn('ann', { name: 'Ann' })),
      addKeys(shop.signIn('bob')),
      addKeys(forum.signIn('poster')),
      addKeys(fixture.createStaff('agent')),
      addKeys(fixture.createStaff('clerk')),
    ]);
    await shop.admit(agent);
    await shop.backend.call('POST conversations:direct', {
      users: ['ann', `parley:${agent.userId}`],
    });
    await assertVisible(ann, agent);
    await assertVisible(bob, ann);
    await assertVisible(agent, ann);
    await assertVisible(agent, clerk);
    for (const outsider of [poster, clerk]) {
      await assertHidden(outsider, ann);
      await assertHidden(ann, outsider);
    }
    await assertHidden(agent, poster);
    for (const query of ['ann', ann.userId.replace('usr_', 'user.')])
      assert.deepEqual((await clerk.call<Page>(`GET /v1/users?query=${query}`)).users ?? [], []);
    assert.equal((await shop.backend.request(`GET users/parley:${clerk.userId}`)).status, 404);
    await shop.backend.call(`GET users/parley:${agent.userId}`);
    assert.equal(
      (await shop.backend.request(`POST users/parley:${agent.userId}/tokens`, {})).status,
      403,
    );
  });

  it('are separated from the workspace once the built-in application is tightened', async () => {
    const [old, peer, staff] = await Promise.all([
      addKeys(builtIn.signIn('old')),
      builtIn.signIn('peer'),
      addKeys(fixture.createStaff('staff')),
    ]);
    await assertVisible(staff, old);
    await assertVisible(old, staff);
    await fixture.tighten();
    await assertHidden(staff, old);
    await assertHidden(old, staff);
    await assertVisible(peer, old);
    assert.equal((await builtIn.backend.request(`GET users/parley:${staff.userId}`)).status, 404);
    await builtIn.admit(staff);
    await assertVisible(staff, old);
  });

  it('cannot sign in or refresh after the application is deleted', async () => {
    const { refreshToken } = await forum.signIn('last');
    await fixture.admin.deleteApplication({ name: 'forum' });
    assert.equal((await postAuth('refresh', { refreshToken })).reason, 'SESSION_REVOKED');
    assert.equal((await exchange('forum', 'last')).reason, 'TOKEN_INVALID');
  });
});
