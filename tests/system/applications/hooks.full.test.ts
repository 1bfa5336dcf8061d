// @no-rerun
// @covers services/backend/webhooks/send-hook api/messages/send- api/messages/visible- gateways/grpc services/backend/server-api/broker-access services/backend/server-api/sender-cache services/push/application-ids services/push/notice-recipient
/** Tests that send hooks, broker.v1 and notifications use an application's IDs and stay within its boundary. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { createServer } from 'node:http';
import { json as readJson } from 'node:stream/consumers';
import { after, before, describe, it } from 'mocha';
import { encodeId, newRawId } from '../../../core/ids.ts';
import { PERMISSIONS } from '../../../core/rules/permissions.ts';
import { deriveKeyedGroup } from '../../../core/rules/system-user.ts';
import { findFreePort } from '../../../core/testing/free-port.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { listen } from '../../../services/push/testing/fake-service.ts';
import { FakeWebPush } from '../../../services/push/testing/fake-web-push.ts';
import type { HookRequest } from '../../../services/backend/webhooks/send-hook.ts';
import { BrokerClient } from './broker-client.ts';
import { ApplicationsFixture, type TestApplication, type TestUser } from './fixture.ts';

interface Tenant {
  readonly app: TestApplication;
  readonly ana: TestUser;
  readonly ben: TestUser;
  /** The ID of the group with the key `order`, whose members are both users and the agent. */
  readonly order: string;
}

const NO_USER = encodeId('usr', newRawId(Date.now()));
const NO_CONVERSATION = encodeId('cnv', deriveKeyedGroup('missing'));
const BY_KEY = { sender: 'ana', conversation: 'order' };

const toText = (body: string): object => ({ message: { text: { body } } });

async function send(user: TestUser, to: string, body: object | string): Promise<string> {
  const request = { body: typeof body === 'string' ? toText(body) : body };
  return (await user.request(`POST /v1/conversations/${to}/messages`, request)).json.reason ?? 'ok';
}

describe('hooks, streams and notifications of applications', () => {
  const seen: (HookRequest & { hook: string })[] = [];
  const receiver = createServer((request, response) => {
    void readJson(request).then((body) => {
      const hook = request.url?.slice(1) ?? '';
      seen.push({ ...(body as HookRequest), hook });
      const isRefused = new RegExp(`forbid|${btoa('forbid')}`).test(JSON.stringify(body));
      const action = (body as HookRequest).text === 'mask' ? 'change' : 'allow';
      if (hook === 'down') return response.destroy();
      return response.end(JSON.stringify({ action: isRefused ? 'refuse' : action, text: '****' }));
    });
  });
  const push = new FakeWebPush();
  let fixture: ApplicationsFixture;
  let hookUrl: string;
  let grpcPort: number;
  let agent: TestUser;
  let boss: TestUser;
  let staffGroup: string;
  let shop: Tenant;
  let other: Tenant;
  let builtIn: Tenant;

  const connect = ({ app }: Tenant): BrokerClient => new BrokerClient(grpcPort, app.token);
  const listHooks = (text: string): string[] =>
    seen.filter((one) => one.text === text).map(({ hook }) => hook);
  const setHook = ({ app }: Tenant, path: string, onFailure = 'reject'): Promise<void> =>
    app.update({
      sendHook: {
        url: hookUrl + path,
        secret: `whsec_${btoa(randomUUID())}`,
        timeoutMs: 5000,
        onFailure,
      },
    });

  async function populate(app: TestApplication): Promise<Tenant> {
    const [ana, ben] = [await app.signIn('ana', { name: 'Ana' }), await app.signIn('ben')];
    await app.admit(agent);
    await app.grant(...PERMISSIONS);
    const members = [
      { user: 'ana', role: 'admin' },
      { user: 'ben' },
      { user: `parley:${agent.userId}` },
    ];
    await app.backend.call('PUT conversations/order', { name: 'Order', type: 'sale', members });
    return { app, ana, ben, order: encodeId('cnv', deriveKeyedGroup('order', app.id)) };
  }

  async function notify({ app }: Tenant, request: object): Promise<string> {
    const response = await fetch(`${fixture.server.url}/v1/notifications`, {
      method: 'POST',
      headers: { authorization: `Bearer ${app.token}`, 'content-type': 'application/json' },
      body: JSON.stringify({ title: app.name, ...request }),
    });
    const { reason, message } = (await response.json()) as Record<string, string>;
    return response.ok ? 'ok' : `${response.status} ${reason}: ${message}`;
  }

  before(async function () {
    this.timeout(300_000);
    hookUrl = `http://127.0.0.1:${await listen(receiver)}/`;
    await push.start();
    grpcPort = await findFreePort();
    fixture = await ApplicationsFixture.start({
      PARLEY_GRPC_PORT: String(grpcPort),
      PARLEY_PUSH_PRIVATE: 'on',
      PARLEY_SEND_HOOK_URL: `${hookUrl}server`,
      PARLEY_SEND_HOOK_SECRET: randomUUID(),
      PARLEY_SEND_HOOK_TIMEOUT_MS: '5000',
    });
    [agent, boss] = [await fixture.createStaff('agent'), await fixture.createStaff('boss')];
    const group = { requestId: randomUUID(), name: 'Staff', members: [agent.userId] };
    staffGroup = String((await boss.call('POST /v1/conversations', group))['conversationId']);
    shop = await populate(await fixture.createApplication('shop'));
    other = await populate(await fixture.createApplication('other'));
    builtIn = await populate(await fixture.openBuiltIn());
    await setHook(shop, 'shop');
  });

  after(async () => {
    receiver.closeAllConnections();
    receiver.close();
    await push.stop();
    await fixture.stop();
  });

  it("gives a hook the application's IDs, and a DM's recipient", async () => {
    assert.equal(await send(shop.ana, shop.order, 'hello'), 'ok');
    assert.partialDeepStrictEqual(seen.at(-1), {
      ...{ application: 'shop', senderExternalId: 'ana', conversationKey: 'order' },
      ...{ conversationKind: 'group', conversationType: 'sale' },
    });
    assert.equal(await send(shop.ana, `direct:${shop.ben.userId}`, 'first'), 'ok');
    assert.partialDeepStrictEqual(seen.at(-1), {
      conversationKind: 'direct',
      receiverExternalId: 'ben',
    });
    assert.equal(await send(shop.ben, seen.at(-1)?.conversationId ?? '', 'reply'), 'ok');
    assert.partialDeepStrictEqual(seen.at(-1), {
      conversationKind: 'direct',
      receiverExternalId: 'ana',
    });
  });

  it('lets a hook reject everything that one user can show another', async () => {
    const { ana, order } = shop;
    const path = `/v1/conversations/${order}`;
    const { sequence } = await ana.call(`POST ${path}/messages`, { body: toText('target') });
    const target = { sequence };
    for (const body of [
      {
        message: {
          custom: { schema: 'com.example.offer/1', data: btoa('forbid') },
          fallback: 'Offer',
        },
      },
      {
        message: {
          text: { body: 'https://a.example' },
          card: { url: 'https://a.example', title: 'forbid' },
        },
      },
      { edit: { target, ...toText('forbid') } },
      ...['forbid', 'mask'].map((emoji) => ({ reaction: { target, emoji, op: 'add' } })),
    ])
      assert.equal(await send(ana, order, body), 'MESSAGE_REFUSED', JSON.stringify(body));
    const file = { requestId: randomUUID(), kind: 'file', mimeType: 'text/plain', sizeBytes: 1 };
    for (const [route, body] of [
      [`PATCH ${path}`, { name: 'forbid' }],
      [`PATCH ${path}`, { topic: 'forbid' }],
      [`PATCH ${path}`, { description: 'mask' }],
      ['POST /v1/conversations', { requestId: randomUUID(), name: 'forbid' }],
      ['PATCH /v1/users/me', { statusText: 'forbid' }],
      ['POST /update-status', { status_text: 'forbid' }],
      ['POST /v1/media', { ...file, name: 'forbid.txt' }],
    ] as const)
      assert.match(
        JSON.stringify((await ana.request(route, body)).json),
        /MESSAGE_REFUSED/i,
        route,
      );
    assert.equal((await ana.call(`PATCH ${path}`, { topic: 'Fine' }))['topic'], 'Fine');
    await ana.call('POST /v1/scheduled', {
      requestId: randomUUID(),
      conversationId: order,
      dueTimeMs: Date.now(),
      ...toText('forbid'),
    });
    await waitFor(async () =>
      JSON.stringify(await ana.call('GET /v1/scheduled')).includes('MESSAGE_REFUSED'),
    );
  });

  it("selects the hook by the conversation's application", async () => {
    const check = async (
      user: TestUser,
      to: string,
      hooks: string[],
      result = 'ok',
    ): Promise<void> => {
      const text = randomUUID();
      assert.deepEqual([await send(user, to, text), listHooks(text)], [result, hooks]);
    };
    await check(agent, shop.order, ['shop']);
    await check(agent, staffGroup, ['server']);
    await check(agent, other.order, []);
    await check(other.ana, other.order, []);
    await check(boss, shop.order, ['server'], 'CONVERSATION_UNKNOWN');
    await check(shop.ana, other.order, ['shop'], 'CONVERSATION_UNKNOWN');
    assert.equal(seen.at(-1)?.conversationKey, undefined);
    await check(builtIn.ana, builtIn.order, ['server']);
    await setHook(builtIn, 'default');
    await check(agent, builtIn.order, ['default']);
    await check(builtIn.ana, `direct:${builtIn.ben.userId}`, ['default']);
    await check(agent, staffGroup, ['server']);
    await check(agent, `direct:${boss.userId}`, ['server']);
  });

  it('keeps the failure mode and the pause of each hook separate', async () => {
    await setHook(other, 'down');
    for (let i = 0; i < 4; i++)
      assert.equal(await send(other.ana, other.order, 'hello'), 'BACKEND_UNAVAILABLE');
    assert.equal(await send(shop.ana, shop.order, 'forbid'), 'MESSAGE_REFUSED');
    await setHook(other, 'down', 'allow');
    assert.equal(await send(other.ana, other.order, 'hello'), 'ok');
  });

  it('publishes, reads and subscribes by key, and keeps the order of a stream', async () => {
    const client = connect(shop);
    await client.subscribe({ conversation: 'later' });
    const { conversationId } = await shop.app.backend.call('PUT conversations/later', {
      name: 'Later',
      members: [{ user: 'ana' }],
    });
    const forms = [
      { sender: 'ana', conversation: 'later' },
      { as: shop.ana.userId, to: String(conversationId) },
    ];
    const texts = Array.from({ length: 20 }, (_, i) => String(i));
    await Promise.all(texts.map((text, i) => client.publish(forms[i % 2] ?? {}, text)));
    await waitFor(() => client.texts.length === texts.length);
    assert.deepEqual(client.texts, texts);
    for (const page of [client.pages.at(-1), await client.read({ conversation: 'later' })])
      assert.deepEqual([page?.conversationKey, page?.users[shop.ana.userId]], ['later', 'ana']);
    assert.equal(await client.publish({ sender: 'ana', recipient: 'ben' }), 'ok');
    assert.match(await client.publish({ ...BY_KEY, as: shop.ben.userId }), /^BAD_FIELD/);
    assert.deepEqual((await connect(builtIn).read({ conversationId: builtIn.order })).users, {});
  });

  it('treats foreign users and conversations on broker.v1 like missing ones', async () => {
    for (const [tenant, outsider, foreign] of [
      [shop, other.ana, other.order],
      [shop, boss, staffGroup],
      [builtIn, shop.ana, shop.order],
    ] as const) {
      const client = connect(tenant);
      const attempt = async (user: string, to: string): Promise<string[]> => [
        await client.publish({ as: user, to }),
        await client.publish({ as: user, to: tenant.order }),
        await client.publish({ as: agent.userId, to }),
        await client.publish({ as: tenant.ana.userId, to }),
        await client.publish({ as: agent.userId, to: `direct:${user}` }),
        await client.publish({ sender: 'ana', recipient: `parley:${user}` }),
        await client.read({ conversationId: to }).then(() => 'ok', String),
        await notify(tenant, { userId: user }),
      ];
      const results = await attempt(outsider.userId, foreign);
      assert.ok(!results.includes('ok'), String(results));
      assert.deepEqual(results, await attempt(NO_USER, NO_CONVERSATION));
      await client.subscribe({ conversationId: foreign });
      assert.deepEqual(client.pages, []);
    }
    assert.match(
      await connect(shop).publish({ as: agent.userId, to: `direct:${agent.userId}` }),
      /^BAD_FIELD/,
    );
  });

  it("notifies by the application's IDs, and adds them to messages", async () => {
    const subscription = push.subscribe();
    await shop.ben.call(`PATCH /v1/devices/${shop.ben.tokens.deviceId}`, {
      push: { provider: 'webpush', token: JSON.stringify(subscription), preview: 'full' },
    });
    const requestId = randomUUID();
    for (const tenant of [other, builtIn, shop])
      assert.equal(await notify(tenant, { user: 'ben', requestId }), 'ok');
    await send(shop.ana, shop.order, 'Paid');
    const { payload } = await waitFor(() =>
      push.taken.find((one) => one.payload['body'] === 'Ana: Paid'),
    );
    assert.partialDeepStrictEqual(payload, { conversationKey: 'order', senderExternalId: 'ana' });
    const listNotices = (): unknown[] =>
      push.taken
        .filter((one) => one.payload['kind'] === 'notice')
        .map((one) => one.payload['title']);
    await waitFor(() => listNotices().includes('shop'));
    assert.deepEqual(listNotices(), ['shop']);
  });

  it('stops an open stream from acting as dismissed staff', async () => {
    const client = connect(shop);
    const asAgent = { ...BY_KEY, sender: `parley:${agent.userId}` };
    assert.equal(await client.publish(asAgent), 'ok');
    await fixture.admin.dismissStaff({ name: 'shop', user: agent.userId });
    assert.match(await client.publish(asAgent), /^USER_UNKNOWN/);
    assert.match(await notify(shop, { userId: agent.userId }), /USER_UNKNOWN/);
  });

  it('confines open streams when the built-in application is tightened', async () => {
    const client = connect(builtIn);
    await client.subscribe({ conversationId: staffGroup }, { conversation: 'order' });
    const toWorkspace = [
      { as: agent.userId, to: staffGroup },
      { as: boss.userId, to: `direct:${agent.userId}` },
    ];
    for (const names of toWorkspace) assert.equal(await client.publish(names, 'before'), 'ok');
    await waitFor(() => client.texts.includes('before'));
    await fixture.tighten();
    for (const names of toWorkspace) assert.match(await client.publish(names), /_UNKNOWN/);
    assert.equal(await send(boss, staffGroup, 'secret'), 'ok');
    assert.equal(await client.publish(BY_KEY, 'after'), 'ok');
    await waitFor(() => client.texts.includes('after'));
    assert.ok(!client.texts.includes('secret'));
    assert.match(await notify(builtIn, { userId: boss.userId }), /USER_UNKNOWN/);
  });

  it("ends a deleted application's streams", async () => {
    const client = connect(other);
    await client.subscribe({ conversation: 'idle' });
    assert.equal(await client.publish(BY_KEY), 'ok');
    await fixture.admin.deleteApplication({ name: 'other' });
    assert.match(await client.publish(BY_KEY).catch(String), /TOKEN_INVALID|unauthenticated/);
    await waitFor(() => client.subscriptionError.includes('unauthenticated'));
  });
});
