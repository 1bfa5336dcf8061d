// @covers services/backend/server-api api/media api/policy/copy-boundary api/bots api/conversations/key-lookup api/roles/bots
// @no-rerun
/** Messages, files and buttons within an application, with an agent who works in two applications and the workspace. */
import assert from 'node:assert/strict';
import { hash, randomUUID } from 'node:crypto';
import { connectUser, type Client } from '@parley/sdk';
import { after, before, describe, it } from 'mocha';
import { BACKEND_FILE_BYTES_MAX } from '../../../core/rules/field-limits.ts';
import { newId } from '../../../core/ids.ts';
import { SYSTEM_USER_ID } from '../../../core/rules/system-user.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { Upload } from '../../../proto/gen/parley/client/v1/media_pb.ts';
import type { Commit } from '../../../proto/gen/parley/client/v1/messages_pb.ts';
import type { ReadTopicResponse } from '../../../proto/gen/parley/events/v1/events_pb.ts';
import type * as pb from '../../../proto/gen/parley/server/v1/server_pb.ts';
import type { Media } from '../../../proto/gen/parley/v1/types_pb.ts';
import { Backend } from '../server-api/backend.ts';
import { ApplicationsFixture, type TestApplication, type TestUser } from './fixture.ts';

type Rejection = ReturnType<
  typeof Backend.prototype.request<{ reason?: string; message?: string }>
>;

const TEXT = { text: { body: 'Hello' } };
const BUTTONS = { ...TEXT, buttons: [{ buttons: [{ id: 'yes', label: 'Yes' }] }] };
const FILE = { name: 'invoice.txt', mimeType: 'text/plain', data: btoa('Paid') };

const attach = (mediaId: string): object => ({ attachments: [{ mediaId }] });
const mention = (userId: string): object => ({
  text: { body: 'Hello', entities: [{ type: 'mention', length: 5, userId }] },
});
const toSend = (message: object, fields = {}): object => ({
  conversation: 'order',
  body: { message },
  ...fields,
});
const send = ({ backend }: TestApplication, message: object, fields = {}): Promise<Plain<Commit>> =>
  backend.call('POST messages', toSend(message, fields));
const upload = ({ backend }: TestApplication, fields = {}): Promise<Plain<Media>> =>
  backend.call('POST files', { ...FILE, ...fields });
const sendAs = (user: TestUser, to: string, message: object) =>
  user.request<Plain<Commit> & { reason?: string }>(`POST /v1/conversations/${to}/messages`, {
    clientMessageId: randomUUID(),
    body: { message },
  });

async function assertRejected(response: Rejection, reason: string): Promise<void> {
  const { json } = await response;
  assert.equal(json.reason, reason, JSON.stringify(json));
}

/** Requests a foreign ID and a missing one, and expects the same rejection. */
async function assertHidden(
  ids: readonly [string, string],
  reason: string,
  request: (id: string) => Rejection,
): Promise<void> {
  const [foreign, missing] = (await Promise.all(ids.map(request))).map(({ status, json }) => [
    json.reason,
    json.message,
    status,
  ]);
  assert.deepEqual(foreign, missing);
  assert.equal(foreign?.[0], reason);
}

describe('messages and files in an application', () => {
  const noFile = newId('med', Date.now());
  const noGroup = 'cnv_0000000000g008000000000000';
  const clients: Client[] = [];
  let fixture: ApplicationsFixture;
  let shop: TestApplication;
  let clinic: TestApplication;
  let builtIn: TestApplication;
  let ana: TestUser;
  let patient: TestUser;
  let legacy: TestUser;
  let agent: TestUser;
  let colleague: TestUser;
  let staff: string;
  let order: string;
  let visit: string;
  let staffDirect: string;

  async function createGroup(
    { backend }: TestApplication,
    key: string,
    users = ['ana', staff],
  ): Promise<string> {
    const members = users.map((user) => ({ user }));
    const route = `PUT conversations/${encodeURIComponent(key)}`;
    return (await backend.call<Plain<pb.Conversation>>(route, { name: 'Order', members }))
      .conversationId;
  }

  async function uploadAs(user: TestUser): Promise<string> {
    const { media, parts } = await user.call<Plain<Upload>>('POST /v1/media', {
      mimeType: 'text/plain',
      sizeBytes: 4,
      parts: [{ number: 1, sha256: hash('sha256', 'Mine', 'base64') }],
    });
    await fetch(new URL(parts[0]?.url ?? '', fixture.server.url), { method: 'PUT', body: 'Mine' });
    return (await user.call<Plain<Media>>(`POST /v1/media/${media?.mediaId}:complete`, {})).mediaId;
  }

  async function connect({ tokens }: TestUser): Promise<Client> {
    const client = await connectUser({
      url: fixture.server.url,
      tokenProvider: async () => tokens,
    });
    clients.push(client);
    return client;
  }

  before(async () => {
    fixture = await ApplicationsFixture.start();
    shop = await fixture.createApplication('shop');
    clinic = await fixture.createApplication('clinic');
    builtIn = await fixture.openBuiltIn();
    agent = await fixture.createStaff('agent');
    colleague = await fixture.createStaff('colleague');
    staff = `parley:${agent.userId}`;
    for (const application of [shop, clinic, builtIn]) await application.admit(agent);
    await shop.admit(colleague);
    await shop.grant('upload');
    [ana, patient, legacy] = await Promise.all([
      shop.signIn('ana'),
      clinic.signIn('ana'),
      builtIn.signIn('ana'),
    ]);
    order = await createGroup(shop, 'order');
    visit = await createGroup(clinic, 'order');
    await createGroup(builtIn, 'order');
    staffDirect = (await sendAs(colleague, `direct:${agent.userId}`, TEXT)).json.conversationId;
    assert.ok(staffDirect);
  });
  after(async () => {
    await Promise.all(clients.map((client) => client.stop()));
    await fixture.stop();
  });

  it('returns a message and pages through its thread, with the application’s IDs', async () => {
    const { sequence } = await send(shop, mention('ana'));
    const { message, users } = await shop.backend.call<Plain<pb.GetMessageResponse>>(
      `GET conversations/order/messages/${sequence}`,
    );
    assert.equal(message?.senderUserId, SYSTEM_USER_ID);
    assert.equal(users[ana.userId], 'ana');
    for (const sender of ['ana', staff, ''])
      await send(shop, { ...TEXT, threadRoot: sequence }, { sender });
    const readPage = (token: string): Promise<Plain<pb.GetThreadResponse>> =>
      shop.backend.call(`GET conversations/order/threads/${sequence}?limit=2&pageToken=${token}`);
    const first = await readPage('');
    const last = await readPage(first.nextPageToken);
    const senders = [...first.replies, ...last.replies].map(({ senderUserId }) => senderUserId);
    assert.deepEqual(senders, [ana.userId, agent.userId, SYSTEM_USER_ID]);
    assert.equal(first.users[agent.userId], staff);
    assert.equal(last.nextPageToken, undefined);
    for (const path of ['messages/999', 'threads/999', `messages/${2 ** 53 - 1}`])
      await assertRejected(
        shop.backend.request(`GET conversations/order/${path}`),
        'MESSAGE_UNKNOWN',
      );
  });

  it('counts and marks an agent’s unread messages only in the application', async () => {
    await send(clinic, TEXT);
    const { sequence } = await send(shop, TEXT);
    await send(shop, TEXT);
    const readUnread = ({ backend }: TestApplication): Promise<Plain<pb.GetUnreadCountsResponse>> =>
      backend.call(`GET users/${staff}/unread`);
    await shop.backend.call('POST conversations/order/read', { user: staff, sequence });
    assert.deepEqual(await readUnread(shop), {
      total: 1,
      conversations: [{ conversation: 'order', conversationId: order, unreadCount: 1 }],
    });
    assert.deepEqual(
      (await readUnread(builtIn)).conversations.map(({ conversationId }) => conversationId),
      [staffDirect],
    );
    await shop.backend.call('POST conversations/order/read', { user: staff });
    assert.equal((await readUnread(shop)).total, 0);
    await assertRejected(
      shop.backend.request('POST conversations/order/read', { user: `parley:${colleague.userId}` }),
      'NOT_A_MEMBER',
    );
    const { text } = await fixture.admin.createToken({
      name: 'sender',
      scopes: ['messages:send'],
      application: 'shop',
    });
    await assertRejected(
      new Backend(fixture.server.url, text).request('POST conversations/order/read', {
        user: 'ana',
      }),
      'SCOPE_REQUIRED',
    );
  });

  async function assertOutOfReach({ backend }: TestApplication, foreign: string): Promise<void> {
    const check = (request: (id: string) => Rejection): Promise<void> =>
      assertHidden([`parley:${foreign}`, `parley:${noGroup}`], 'CONVERSATION_UNKNOWN', request);
    for (const sender of [staff, 'ana', ''])
      await check((conversation) =>
        backend.request('POST messages', toSend(TEXT, { conversation, sender })),
      );
    for (const path of ['messages', 'messages/1', 'threads/1'])
      await check((id) => backend.request(`GET conversations/${id}/${path}`));
    await check((id) => backend.request(`POST conversations/${id}/read`, { user: staff }));
  }

  it('does not read or act as an agent outside the application', async () => {
    await assertOutOfReach(shop, visit);
    await assertOutOfReach(shop, staffDirect);
    await assertOutOfReach(builtIn, order);
    for (const recipient of [staff, `parley:${colleague.userId}`])
      await assertRejected(
        shop.backend.request('POST messages', { sender: staff, recipient, text: 'Hi' }),
        'BAD_FIELD',
      );
  });

  it('does not message or mention another application’s user', async () => {
    const ids = [patient.userId, newId('usr', Date.now())] as const;
    await assertHidden(ids, 'USER_UNKNOWN', (id) =>
      shop.backend.request('POST messages', toSend(mention(id))),
    );
    await assertHidden(ids, 'USER_UNKNOWN', (id) =>
      shop.backend.request('POST messages', {
        sender: 'ana',
        recipient: `parley:${id}`,
        text: 'Hi',
      }),
    );
  });

  it('uploads a file once per key, up to the size limit', async () => {
    const key = { idempotencyKey: 'invoice' };
    const { mediaId } = await upload(shop, key);
    assert.equal((await upload(shop, key)).mediaId, mediaId);
    assert.notEqual((await upload(clinic, key)).mediaId, mediaId);
    const post = (fields: object): Rejection =>
      shop.backend.request('POST files', { ...FILE, ...fields });
    await assertRejected(post({ ...key, data: btoa('Owed') }), 'IDEMPOTENCY_CONFLICT');
    await assertRejected(post({ data: '' }), 'BAD_FIELD');
    await upload(shop, { data: btoa('x'.repeat(BACKEND_FILE_BYTES_MAX)) });
    await assertRejected(
      post({ data: btoa('x'.repeat(BACKEND_FILE_BYTES_MAX + 1)) }),
      'PAYLOAD_TOO_LARGE',
    );
  });

  it('serves a backend’s attachment only within its application', async () => {
    const { mediaId } = await upload(shop);
    await send(shop, attach(mediaId));
    const { url } = await ana.call<Plain<Media>>(`GET /v1/media/${mediaId}`);
    assert.equal(await (await fetch(new URL(url, fixture.server.url))).text(), 'Paid');
    const check = (request: (id: string) => Rejection): Promise<void> =>
      assertHidden([mediaId, noFile], 'MEDIA_UNKNOWN', request);
    await check((id) => patient.request(`GET /v1/media/${id}`));
    for (const { backend } of [clinic, builtIn]) {
      await check((id) => backend.request(`GET files/${id}`));
      await check((id) => backend.request('PUT conversations/order', { pictureMediaId: id }));
      for (const sender of ['', staff])
        await check((id) => backend.request('POST messages', toSend(attach(id), { sender })));
    }
  });

  it('returns a user’s file while a message refers to it', async () => {
    const mediaId = await uploadAs(ana);
    await assertRejected(shop.backend.request(`GET files/${mediaId}`), 'MEDIA_UNKNOWN');
    const { sequence } = await send(shop, attach(mediaId), { sender: 'ana' });
    await shop.backend.call(`GET files/${mediaId}`);
    await shop.backend.call(`DELETE conversations/order/messages/${sequence}`);
    await assertRejected(shop.backend.request(`GET files/${mediaId}`), 'MEDIA_UNKNOWN');
  });

  it('does not attach an agent’s files from elsewhere', async () => {
    const mediaId = await uploadAs(agent);
    const request = toSend(attach(mediaId), { sender: staff });
    await assertRejected(shop.backend.request('POST messages', request), 'MEDIA_UNKNOWN');
    await sendAs(agent, visit, attach(mediaId));
    for (const { backend } of [shop, builtIn])
      await assertRejected(backend.request('POST messages', request), 'MEDIA_UNKNOWN');
    await clinic.backend.call('POST messages', request);
    await send(builtIn, attach(await uploadAs(agent)), { sender: staff });
  });

  it('lets an agent forward messages and files only within the application', async () => {
    const { mediaId } = await upload(shop);
    const forward = { ...TEXT, forwardOf: (await send(shop, attach(mediaId))).messageId };
    for (const to of [visit, staffDirect]) {
      await assertRejected(sendAs(agent, to, forward), 'MESSAGE_UNKNOWN');
      await assertRejected(sendAs(agent, to, attach(mediaId)), 'MEDIA_UNKNOWN');
    }
    const refund = await createGroup(shop, 'refund');
    assert.ok((await sendAs(agent, refund, { ...forward, ...attach(mediaId) })).json.sequence);
  });

  it('reports a retried press of a system button under one event ID, in a group and in a DM', async () => {
    await shop.signIn('bo');
    const direct = await send(shop, TEXT, { conversation: '', sender: 'bo', recipient: 'ana' });
    for (const id of [order, direct.conversationId]) {
      const fields = { conversation: `parley:${id}` };
      const { sequence } = await send(
        shop,
        { ...BUTTONS, ...attach((await upload(shop)).mediaId) },
        fields,
      );
      const route = `POST /v1/conversations/${id}/messages/${sequence}:press`;
      const press = { buttonId: 'yes', requestId: randomUUID() };
      await assertRejected(patient.request(route, press), 'CONVERSATION_UNKNOWN');
      await ana.call(route, press);
      await ana.call(route, press);
      await shop.backend.call('POST messages', {
        ...fields,
        body: { edit: { target: { sequence }, message: TEXT } },
      });
      await assertRejected(ana.request(route, press), 'BAD_FIELD');
    }
    await assertRejected(
      shop.backend.request('POST messages', toSend(BUTTONS, { sender: 'ana' })),
      'SCOPE_REQUIRED',
    );
    const presses = await waitFor(async () => {
      const url = `${fixture.server.url}/v1/events/action-events?group=test&from=earliest`;
      const response = await fetch(url, { headers: { authorization: `Bearer ${shop.token}` } });
      const { events = [] } = (await response.json()) as Partial<Plain<ReadTopicResponse>>;
      const distinct = new Map(events.map((event) => [event.eventId, event]));
      return distinct.size >= 2 && [...distinct.values()];
    });
    assert.deepEqual(
      presses.map(({ data }) => [data['conversationId'], data['userExternalId'], data['buttonId']]),
      [order, direct.conversationId].map((id) => [id, 'ana', 'yes']),
    );
  });

  it('opens a conversation by key only for its current members', async () => {
    const key = 'Bestellung: ü/42';
    for (const [application, user] of [
      [shop, ana],
      [builtIn, legacy],
    ] as const) {
      const id = await createGroup(application, key);
      const client = await connect(user);
      const info = (await client.openConversation(key)).info.get();
      assert.deepEqual([info.id, info.name, info.type], [id, 'Order', 'group']);
      await assert.rejects(client.openConversation('missing'), { reason: 'CONVERSATION_UNKNOWN' });
      await createGroup(application, 'private', [staff]);
      await createGroup(application, 'left');
      await application.backend.call('POST conversations/left/members:remove', { users: ['ana'] });
      for (const other of ['private', 'left'])
        await assertHidden([other, 'missing'], 'CONVERSATION_UNKNOWN', (each) =>
          user.request(`GET /v1/conversations/key:${each}`),
        );
      await user.call(`GET /v1/conversations/key:${encodeURIComponent(key)}`);
    }
  });

  it('shows keys, locks and external IDs in the SDK, and fails a send that lacks a permission', async () => {
    const client = await connect(patient);
    const { info } = await client.openConversation('order');
    assert.equal(info.get().key, 'order');
    await clinic.backend.call('PUT conversations/order', { lock: ['name'] });
    await waitFor(() => info.get().lockedProperties?.join() === 'name');
    await waitFor(() => client.me.get().externalId === 'ana');
    assert.throws(() => client.conversation('order'), {
      reason: 'BAD_ID',
      message: /openConversation/,
    });
    client.conversation('');
    const message = client.direct((await clinic.signIn('bo')).userId).send(TEXT);
    await assert.rejects(message.accepted, { reason: 'ROLE_REQUIRED' });
    assert.equal(message.state.get().is, 'FAILED');
  });

  it('keeps the built-in application out of the workspace once it is tightened', async () => {
    const mediaId = await uploadAs(colleague);
    await sendAs(colleague, staffDirect, attach(mediaId));
    await send(builtIn, TEXT, { conversation: `parley:${staffDirect}`, sender: staff });
    await builtIn.backend.call(`GET files/${mediaId}`);
    await assertRejected(
      builtIn.backend.request(
        'POST messages',
        toSend(TEXT, { conversation: `parley:${staffDirect}` }),
      ),
      'BAD_FIELD',
    );
    await fixture.tighten();
    await assertOutOfReach(builtIn, staffDirect);
    await assertRejected(builtIn.backend.request(`GET files/${mediaId}`), 'MEDIA_UNKNOWN');
    await send(builtIn, TEXT, { sender: staff });
  });
});
