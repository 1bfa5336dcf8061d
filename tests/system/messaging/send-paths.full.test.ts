// @gate
/** Sends every content field through every send path of one server, and compares the stored rows. */
import assert from 'node:assert/strict';
import { hash, randomUUID } from 'node:crypto';
import { createServer } from 'node:http';
import { Readable } from 'node:stream';
import { text as readText } from 'node:stream/consumers';
import { fromJson, toJson, type JsonObject } from '@bufbuild/protobuf';
import { createClient, type Client } from '@connectrpc/connect';
import { createGrpcTransport } from '@connectrpc/connect-node';
import { after, before, describe, it } from 'mocha';
import { encodeId } from '../../../core/ids.ts';
import { deriveKeyedGroup } from '../../../core/rules/system-user.ts';
import { findFreePort } from '../../../core/testing/free-port.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { TestClient } from '../../../gateways/testing/test-client.ts';
import {
  BrokerService,
  PublishRequestSchema,
} from '../../../proto/gen/parley/broker/v1/broker_pb.ts';
import { ContentSchema } from '../../../proto/gen/parley/v1/content_pb.ts';
import { listen } from '../../../services/push/testing/fake-service.ts';
import { ApplicationsFixture, TestUser } from '../applications/fixture.ts';
import { testLivePreviews } from './live-preview-cases.ts';
import {
  createCases,
  POLL,
  SAMPLE_CASES,
  toMessage,
  type CaseIds,
  type Outcome,
  type PathName,
} from './send-cases.ts';
import { getCodec } from '../../../proto/codec.ts';

/** Returns the response, which has a `reason` somewhere if the send was rejected. */
type Sender = (to: string, body: JsonObject, markup?: string) => Promise<unknown>;

let fixture: ApplicationsFixture;
let broker: Client<typeof BrokerService>;
let ana: TestUser;
let bob: TestUser;
let bot: TestUser;
let token: string;
let ids: CaseIds;
let botMediaId: string;

const withToken = (accessToken: string, userId = ''): TestUser =>
  new TestUser(fixture.server, { accessToken, userId } as TestUser['tokens']);
const toCallOptions = (bearer: string): object => ({
  headers: { authorization: `Bearer ${bearer}` },
});
const normalize = (outcome: Outcome): unknown =>
  typeof outcome === 'string' ? outcome : toJson(ContentSchema, fromJson(ContentSchema, outcome));

const SENDERS: Record<PathName, Sender> = {
  REST: (to, body) => ana.request(`POST /v1/conversations/${to}/messages`, { body }),
  bot: (to, body) => bot.request(`POST /v1/conversations/${to}/messages`, { body }),
  WebSocket: (to, body) => sendFrame(ana, to, body),
  // The send hook does not apply to bots, so only this path can take the connection's fast path.
  'bot over WebSocket': (to, body) => sendFrame(bot, to, body),
  async webhook(to, _body, text) {
    const { path } = await ana.call(`POST /v1/conversations/${to}/hooks`, { name: 'CI' });
    const request = { method: 'POST', body: JSON.stringify({ text }) };
    const answer = await (await fetch(fixture.server.url + String(path), request)).text();
    return answer === 'ok'
      ? {}
      : { reason: answer.replace('action_prohibited', 'MESSAGE_REFUSED') };
  },
  async scheduled(conversationId, body) {
    const requestId = randomUUID();
    const created = await ana.request('POST /v1/scheduled', {
      ...body,
      requestId,
      conversationId,
      dueTimeMs: 1,
    });
    if (created.status >= 300) return created;
    return waitFor(async () => {
      const { items = [] } = await ana.call<{ items?: JsonObject[] }>('GET /v1/scheduled');
      const item = items.find(({ itemId }) => itemId === requestId);
      return item === undefined ? {} : item['state'] === 'failed' && item;
    }, 'the item to be sent or to fail');
  },
  'server-side API': (to, body) => callServerApi(token, to, body),
  Publish: (to, body) => publish(token, to, [body]),
};

async function sendFrame(user: TestUser, to: string, body: JsonObject): Promise<unknown> {
  const url = `${fixture.server.url.replace('http', 'ws')}/v1/ws`;
  const client = new TestClient({ url, format: 'json' });
  await client.hello(user.accessToken);
  return client
    .request({ send: { to, body: getCodec(ContentSchema).fromJson(body) } })
    .finally(() => client.close());
}

function callServerApi(
  bearer: string,
  to: string,
  body: JsonObject,
  sender = `parley:${ana.userId}`,
): Promise<unknown> {
  return withToken(bearer).request('POST /v1/server/messages', {
    conversation: `parley:${to}`,
    sender,
    body,
  });
}

function publish(bearer: string, to: string, bodies: JsonObject[]): Promise<unknown> {
  const requests = bodies.map((body) =>
    fromJson(PublishRequestSchema, { as: ana.userId, send: { to, body } }),
  );
  return Readable.from(broker.publish(Readable.from(requests), toCallOptions(bearer)))
    .map(({ error }: { error?: { info: { reason: string } } }) => ({ reason: error?.info.reason }))
    .toArray();
}

async function readRows(conversationId: string, bearer = token): Promise<unknown[]> {
  const { rows } = await broker.read({ conversationId }, toCallOptions(bearer));
  return rows.map(({ body }) => body && toJson(ContentSchema, body));
}

async function readOutcome(response: unknown, to: string, bearer = token): Promise<unknown> {
  return (
    /reason":"(\w+)"/i.exec(JSON.stringify(response))?.[1] ?? (await readRows(to, bearer)).at(-1)
  );
}

async function createGroup(owner: TestUser, members: TestUser[], channel = false): Promise<string> {
  const requestId = randomUUID();
  const request = {
    requestId,
    name: requestId,
    channel,
    members: members.map(({ userId }) => userId),
  };
  return String((await owner.call('POST /v1/conversations', request))['conversationId']);
}

async function post(user: TestUser, to: string, body = toMessage()): Promise<string> {
  return String((await user.call(`POST /v1/conversations/${to}/messages`, { body }))['messageId']);
}

async function upload(user: TestUser): Promise<string> {
  const { media, parts } = await user.call<{
    media: { mediaId: string };
    parts: [{ url: string }];
  }>('POST /v1/media', {
    mimeType: 'text/plain',
    sizeBytes: 4,
    parts: [{ number: 1, sha256: hash('sha256', 'Mine', 'base64') }],
  });
  await fetch(new URL(parts[0].url, fixture.server.url), { method: 'PUT', body: 'Mine' });
  await user.call(`POST /v1/media/${media.mediaId}:complete`, {});
  return media.mediaId;
}

async function createToken(...scopes: string[]): Promise<string> {
  return (await fixture.admin.createToken({ name: randomUUID(), scopes: [...scopes, 'workspace'] }))
    .text;
}

describe('every send path', () => {
  const hook = createServer((request, response) => {
    void readText(request).then((body) =>
      response.end(JSON.stringify({ action: body.includes('forbidden') ? 'refuse' : 'allow' })),
    );
  });

  before(async function () {
    this.timeout(300_000);
    const port = await findFreePort();
    fixture = await ApplicationsFixture.start({
      PARLEY_GRPC_PORT: String(port),
      PARLEY_SPAM_PROTECTION: 'off',
      PARLEY_SEND_HOOK_URL: `http://127.0.0.1:${await listen(hook)}/`,
      PARLEY_SEND_HOOK_SECRET: randomUUID(),
      PARLEY_SEND_HOOK_TIMEOUT_MS: '5000',
    });
    broker = createClient(
      BrokerService,
      createGrpcTransport({ baseUrl: `http://127.0.0.1:${port}` }),
    );
    token = await createToken('server', 'broker', 'act_as', 'import');
    [ana, bob] = [await fixture.createStaff('ana'), await fixture.createStaff('bob')];
    const created = await fixture.admin.addBot({ userName: 'builder' });
    const { text } = await fixture.admin.createBotToken({
      bot: 'builder',
      name: 'test',
      scope: 'chat',
    });
    bot = withToken(text, created.bot?.userId);
    botMediaId = await upload(bot);
    const stranger = await fixture.createStaff('stranger');
    const conversationId = await createGroup(bob, [ana, bot]);
    const { userGroupId } = await fixture.admin.createUserGroup({
      handle: 'ops',
      userIds: [bob.userId],
    });
    ids = {
      ...{ bob: bob.userId, stranger: stranger.userId, userGroupId, conversationId },
      mediaId: await upload(ana),
      foreignMediaId: await upload(stranger),
      deleted: await post(bob, conversationId),
      readable: await post(bob, conversationId),
      unreadable: await post(bob, await createGroup(bob, [stranger])),
    };
    await post(bob, conversationId, { delete: { target: { sequence: 2 } } });
  });

  after(async () => {
    hook.closeAllConnections();
    hook.close();
    await fixture.stop();
  });

  for (const name of Object.keys(SAMPLE_CASES))
    it(`agrees on ${name}`, async () => {
      const actual: Record<string, unknown> = {};
      const expected: Record<string, unknown> = {};
      for (const path of Object.keys(SENDERS) as PathName[]) {
        const isBot = path.startsWith('bot');
        const cases = createCases(isBot ? { ...ids, mediaId: botMediaId } : ids);
        const { body, outcome = body, except, markup } = cases[name] ?? assert.fail();
        // The requests of these two paths have no field for other content.
        if (path === 'webhook' && markup === undefined) continue;
        if (path === 'scheduled' && body['message'] === undefined) continue;
        const to = await createGroup(ana, [bob, bot], name.endsWith('in a channel'));
        await post(isBot ? bot : ana, to, toMessage({ text: { body: 'first' } }));
        await post(bob, to, toMessage({ ...POLL, silent: true }));
        actual[path] = await readOutcome(await SENDERS[path](to, body, markup), to);
        expected[path] = normalize(except?.[isBot ? 'bot' : path] ?? outcome);
      }
      assert.deepEqual(actual, expected);
    });

  it('keeps the order of a stream in which only some sends need lookups', async () => {
    const to = await createGroup(ana, [bob]);
    const bodies = Array.from({ length: 30 }, (_, i) =>
      toMessage({ text: { body: String(i) }, forwardOf: i % 3 === 0 ? ids.readable : '' }),
    );
    await publish(token, to, bodies);
    assert.deepEqual((await readRows(to)).slice(1), bodies.map(normalize));
  });

  it('names no author for the system, or for a token that cannot read messages', async () => {
    const body = toMessage({ forwardOf: ids.readable });
    const sendOnly = await createToken('messages:send', 'act_as');
    for (const [bearer, sender] of [
      [token, ''],
      [sendOnly, undefined],
    ] as const) {
      const to = await createGroup(ana, [bob]);
      assert.deepEqual(await readOutcome(await callServerApi(bearer, to, body, sender), to), body);
    }
  });

  testLivePreviews(() => ({ fixture, token, ana, bob, bot }));

  // This test confines the built-in application, so it comes last.
  it("drops a forward that staff can read, but that is outside the token's application", async () => {
    const applications = [await fixture.createApplication('shop'), await fixture.openBuiltIn()];
    await fixture.tighten();
    for (const application of applications) {
      const customer = await application.signIn('customer');
      await application.admit(ana);
      const members = [{ user: 'customer' }, { user: `parley:${ana.userId}` }];
      await application.backend.call('PUT conversations/order', { name: 'Order', members });
      const to = encodeId('cnv', deriveKeyedGroup('order', application.id));
      const own = await post(customer, to);
      for (const [forwardOf, stored] of [
        [own, { forwardOf: own, forwardUserId: customer.userId }],
        [ids.readable, {}],
      ] as const) {
        await callServerApi(application.token, to, toMessage({ forwardOf }));
        await publish(application.token, to, [toMessage({ forwardOf })]);
        const rows = await readRows(to, application.token);
        assert.deepEqual(rows.slice(-2), [toMessage(stored), toMessage(stored)]);
      }
    }
  });
});
