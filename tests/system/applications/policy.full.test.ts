// @gate
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, afterEach, before, beforeEach, describe, it } from 'mocha';
import type { MethodName } from '../../../api/methods/method-names.ts';
import { newApplicationUser } from '../../../core/rules/application.ts';
import { encodeId } from '../../../core/ids.ts';
import type { Permission } from '../../../core/rules/permissions.ts';
import { TestClient } from '../../../gateways/testing/test-client.ts';
import { ApplicationsFixture, type TestApplication, type TestUser } from './fixture.ts';
import { findFreePort } from '../../../core/testing/free-port.ts';
import { BrokerClient } from './broker-client.ts';

/** A user with an open WebSocket. */
class LiveUser {
  readonly rest: TestUser;
  readonly live: TestClient;
  readonly userId: string;
  readonly direct: string;

  constructor(rest: TestUser, live: TestClient) {
    this.rest = rest;
    this.live = live;
    this.userId = rest.userId;
    this.direct = `direct:${rest.userId}`;
  }

  async call<T = Record<string, unknown>>(method: MethodName, request: object = {}): Promise<T> {
    const { error, result } = await this.live.call(method, request);
    if (error !== undefined) throw Object.assign(new Error(), error);
    return result?.response as T;
  }

  async send(to: string, message: object = {}, clientMessageId = randomUUID()): Promise<number> {
    const body = { message: { text: { body: 'hello' }, ...message } };
    const { error, commit } = await this.live.request({ send: { to, clientMessageId, body } });
    if (error !== undefined) throw Object.assign(new Error(), error);
    return commit?.sequence ?? assert.fail();
  }

  async listVisible(...others: readonly LiveUser[]): Promise<readonly string[]> {
    const ids = others.map(({ userId }) => userId);
    const { users = [] } = await this.call<{ users?: { userId: string }[] }>('Users.Search', {
      ids,
    });
    return users.map(({ userId }) => userId);
  }
}

function missing(permission: Permission, conversationType?: string, role = 'user'): object {
  const metadata = { permission, role, ...(conversationType && { conversationType }) };
  return { reason: 'ROLE_REQUIRED', message: new RegExp(`${role} .* ${permission} `), metadata };
}

const UNKNOWN = { reason: 'USER_UNKNOWN' };
const TIMER = { conversation: { messageTimerMs: 86_400_000 } };

describe("an application's permissions", function () {
  this.timeout(180_000);
  let fixture: ApplicationsFixture;
  let shop: TestApplication;
  let buyer: LiveUser, seller: LiveUser, stranger: LiveUser;
  let order: { conversationId: string };
  let count = 0;
  let grpcPort: number;
  const clients: TestClient[] = [];

  async function connect(user: TestUser): Promise<LiveUser> {
    const client = new TestClient({
      url: `${fixture.server.url.replace('http', 'ws')}/v1/ws`,
      format: 'json',
    });
    clients.push(client);
    assert.ok((await client.hello(user.accessToken)).ready);
    return new LiveUser(user, client);
  }

  async function populate(application: TestApplication): Promise<void> {
    shop = application;
    buyer = await connect(await shop.signIn('buyer'));
    seller = await connect(await shop.signIn('seller', { role: 'seller' }));
    stranger = await connect(await shop.signIn('stranger'));
    const members = [{ user: 'buyer', role: 'owner' }, { user: 'seller' }];
    order = await create('PUT conversations/order', { name: 'Order', type: 'order', members });
  }

  async function create(route: string, body: object): Promise<typeof order> {
    const { conversationId } = await shop.backend.call<typeof order>(route, body);
    return { conversationId };
  }

  const createDirect = (): Promise<typeof order> =>
    create('POST conversations:direct', { users: ['buyer', 'seller'] });
  const grant = (
    role: string,
    conversationType: string,
    ...permissions: Permission[]
  ): Promise<void> =>
    shop.update({ policy: { grants: [{ role, conversationType, permissions }] } });

  async function addAgent(): Promise<LiveUser> {
    const agent = await connect(await fixture.createStaff(`agent${count}`));
    await shop.admit(agent);
    const members = [{ user: `parley:${agent.userId}`, role: 'owner' }];
    await shop.backend.call('POST conversations/order/members:upsert', { members });
    return agent;
  }

  async function assertCannotOpenOrder(agent: LiveUser, colleague: LiveUser): Promise<void> {
    for (const [method, request] of [
      ['Conversations.AddMembers', { userIds: [colleague.userId] }],
      ['Conversations.AddMembers', { userIds: [stranger.userId] }],
      ['Conversations.Update', { conversation: { channel: true } }],
      ['Bots.CreateHook', { name: 'hook' }],
    ] as const)
      await assert.rejects(
        agent.call(method, { ...order, ...request }),
        /application|not found/,
        method,
      );
    await assert.rejects(async () => {
      const { code } = await agent.call('Conversations.CreateInvite', order);
      await colleague.call('Conversations.AcceptInvite', { code });
    }, /application|not found/);
    const group = { requestId: randomUUID(), name: 'Staff', members: [buyer.userId] };
    await assert.rejects(agent.call('Conversations.Create', group), UNKNOWN);
  }

  before(async () => {
    grpcPort = await findFreePort();
    fixture = await ApplicationsFixture.start({
      PARLEY_GRPC_PORT: String(grpcPort),
      PARLEY_GATEWAY_THREADS: '2',
      PARLEY_ENCRYPTION: 'on',
    });
  });
  after(() => fixture.stop());
  beforeEach(async () => populate(await fixture.createApplication(`shop${++count}`)));
  afterEach(() => {
    for (const client of clients.splice(0)) client.close();
  });

  it('denies each action by name until it is granted for the type', async () => {
    const member = { ...order, userId: stranger.userId };
    const reminder = {
      ...order,
      requestId: randomUUID(),
      sequence: await buyer.send(order.conversationId),
      dueTimeMs: Date.now() + 3_600_000,
    };
    for (const [method, request, permission, type] of [
      ['Conversations.Create', { requestId: randomUUID(), name: 'Own' }, 'create_groups', 'group'],
      [
        'Conversations.AddMembers',
        { ...order, userIds: [stranger.userId] },
        'add_members',
        'order',
      ],
      ['Conversations.UpdateMember', { ...member, role: 'admin' }, 'manage_members', 'order'],
      ['Conversations.RemoveMember', member, 'manage_members', 'order'],
      ['Schedule.Create', reminder, 'schedule', 'order'],
      [
        'Conversations.Update',
        { ...order, conversation: { name: 'New' } },
        'change_settings',
        'order',
      ],
      ['Conversations.Close', order, 'change_settings', 'order'],
    ] as const) {
      await grant('user', 'other', permission);
      await assert.rejects(buyer.call(method, request), missing(permission, type));
      await grant('user', type, permission);
      await buyer.call(method, request);
    }
    await assert.rejects(buyer.call('Media.MakeLinkCard', {}), missing('preview_links'));
  });

  for (const role of ['admin', 'owner'])
    it(`adds a new member as ${role} only with manage_members`, async () => {
      const request = { ...order, userIds: [stranger.userId], role };
      await shop.grant('add_members');
      await assert.rejects(
        buyer.call('Conversations.AddMembers', request),
        missing('manage_members', 'order'),
      );
      await shop.grant('add_members', 'manage_members');
      await buyer.call('Conversations.AddMembers', request);
    });

  it('creates a DM only with start_dms, and follows role changes on an open connection', async () => {
    const denied = missing('start_dms', 'direct');
    await shop.grant('change_settings');
    await assert.rejects(buyer.send(seller.direct), denied);
    await assert.rejects(
      buyer.call('Conversations.Update', { conversationId: seller.direct, ...TIMER }),
      denied,
    );
    await buyer.live.request({ typing: { conversationId: seller.direct, state: 'typing' } });
    const plain = await buyer.rest.request('POST /messages', {
      receiver_id: seller.userId,
      content: 'hi',
    });
    assert.match(JSON.stringify(plain.json), /start_dms/);
    assert.equal(
      (await seller.call<{ conversations: object[] }>('Sync.ListConversations')).conversations
        .length,
      1,
    );

    await createDirect();
    const sent = await Promise.all([1, 2, 3].map(() => buyer.send(seller.direct)));
    assert.deepEqual([...sent, await buyer.send(seller.direct)], [2, 3, 4, 5]);
    await buyer.call('Conversations.Update', { conversationId: seller.direct, ...TIMER });

    await grant('seller', 'direct', 'start_dms');
    await shop.backend.call('PUT users/seller', { role: 'user' });
    await assert.rejects(seller.send(stranger.direct), denied);
    await shop.backend.call('PUT users/buyer', { role: 'seller' });
    await buyer.send(stranger.direct);
    await stranger.send(buyer.direct);
  });

  it('does not let a user restore a DM that the backend deleted', async () => {
    const { conversationId } = await createDirect();
    await buyer.send(seller.direct);
    await shop.backend.call(`DELETE conversations/parley:${conversationId}`);
    await assert.rejects(buyer.send(seller.direct), { reason: 'NOT_A_MEMBER' });
    await assert.rejects(seller.send(buyer.direct), { reason: 'NOT_A_MEMBER' });
    assert.deepEqual(await buyer.call('Presence.Get', { userIds: [seller.userId] }), {});
  });

  it('requires upload where a file is sent, and replays a send after the grant is removed', async () => {
    const upload = async (): Promise<{ media_id: string }> => {
      const body = new FormData();
      body.set('file', new Blob(['invoice'], { type: 'text/plain' }), 'invoice.txt');
      const headers = { authorization: `Bearer ${buyer.rest.accessToken}` };
      const response = await fetch(`${fixture.server.url}/upload`, {
        method: 'POST',
        headers,
        body,
      });
      return (await response.json()) as { media_id: string };
    };
    assert.match(JSON.stringify(await upload()), /upload permission/);
    await grant('*', 'order', 'upload');
    const file = {
      mediaId: (await upload()).media_id,
      kind: 'file',
      name: 'invoice.txt',
      mimeType: 'text/plain',
      sizeBytes: 7,
    };
    const [message, id] = [{ attachments: [file] }, randomUUID()];
    const sequence = await buyer.send(order.conversationId, message, id);
    await seller.call('Media.Get', { ...order, sequence, mediaId: file.mediaId });
    await createDirect();
    await assert.rejects(seller.send(buyer.direct, message), missing('upload', 'direct', 'seller'));
    await shop.update({ policy: {} });
    assert.equal(await buyer.send(order.conversationId, message, id), sequence);
    await assert.rejects(buyer.send(order.conversationId, message), missing('upload', 'order'));
  });

  it('shows only the users of shared conversations, unless view_profiles is granted', async () => {
    for (const user of [seller, stranger])
      await user.call('Keys.Put', { accountKey: Buffer.alloc(32, 1).toString('base64') });
    const userIds = [seller.userId, stranger.userId];
    const { accounts } = await buyer.call<{ accounts: { userId: string }[] }>('Keys.Get', {
      userIds,
    });
    assert.deepEqual(
      accounts.map(({ userId }) => userId),
      [seller.userId],
    );
    assert.deepEqual(await buyer.listVisible(seller, stranger), [seller.userId]);
    for (const path of ['/v1/users/', '/get-status?user_id=', '/users?user_id='])
      assert.equal((await buyer.rest.request(`GET ${path}${stranger.userId}`)).status, 404);
    await buyer.live.request({ focus: { users: [stranger.userId] } });
    assert.deepEqual(await buyer.call('Presence.Get', { userIds: [stranger.userId] }), {});

    assert.deepEqual(await seller.listVisible(buyer), [buyer.userId]);
    await seller.call('Conversations.RemoveMember', { ...order, userId: 'me' });
    assert.deepEqual(await seller.listVisible(buyer), []);
    assert.deepEqual(await buyer.listVisible(seller), [seller.userId]);

    assert.ok(!JSON.stringify(buyer.live.frames).includes(stranger.userId));
    await shop.grant('view_profiles');
    assert.deepEqual(await buyer.listVisible(stranger), [stranger.userId]);
    await buyer.live.waitFor(({ presence }) => presence?.users[0]?.userId === stranger.userId);
  });

  it('does not let users hide a conversation from the backend by encrypting it', async () => {
    await shop.grant('start_dms', 'create_groups', 'change_settings');
    assert.ok(!buyer.live.frames[0]?.ready?.features.includes('encryption'));
    const group = { requestId: randomUUID(), encryption: 'mls' };
    await assert.rejects(buyer.call('Conversations.Create', group), missing('encrypt', 'group'));
    const update = { ...order, conversation: { encryption: 'mls' }, updateMask: ['encryption'] };
    await assert.rejects(buyer.call('Conversations.Update', update), missing('encrypt', 'order'));
    const body = {
      sealed: { scheme: 'parley.mls', version: 1, kind: 'commit', ciphertext: new Uint8Array(64) },
    };
    const { error } = await buyer.live.request({ send: { to: seller.direct, body } });
    assert.match(error?.message ?? '', /encrypt permission/);
  });

  it('hides workspace features', async () => {
    assert.ok(!buyer.live.frames[0]?.ready?.features.includes('channels'));
    assert.deepEqual(await buyer.call('Channels.List'), {});
    assert.deepEqual(await buyer.call('Emoji.List'), {});
    for (const method of [
      'Bots.CreateHook',
      'Conversations.AcceptInvite',
      'Channels.Join',
    ] as const)
      await assert.rejects(buyer.call(method), { reason: 'SCOPE_REQUIRED' });
  });

  it('lets staff reach users only through shared conversations', async () => {
    const [agent, colleague] = [
      await addAgent(),
      await connect(await fixture.createStaff('carol')),
    ];
    await shop.grant('start_dms', 'view_profiles');
    assert.deepEqual(await agent.listVisible(buyer, stranger), [buyer.userId]);
    assert.deepEqual(await buyer.listVisible(agent, colleague), [agent.userId]);
    assert.deepEqual(await stranger.listVisible(agent), []);
    assert.deepEqual(await colleague.listVisible(buyer), []);
    const nobody = `direct:${encodeId('usr', newApplicationUser(shop.id, 0))}`;
    for (const [from, to] of [
      [agent, buyer.direct],
      [buyer, agent.direct],
      [buyer, nobody],
    ] as const)
      await assert.rejects(from.send(to), { ...UNKNOWN, message: 'user not found' });
    await assertCannotOpenOrder(agent, colleague);
    await create('POST conversations:direct', { users: ['buyer', `parley:${agent.userId}`] });
    await agent.send(buyer.direct);
    await buyer.send(agent.direct);
  });

  for (const action of ['PUT bans/buyer', 'PUT mutes/buyer', 'POST close'])
    it(`lets a user answer a call in a DM, until ${action} stops calls and typing`, async () => {
      const direct = await createDirect();
      await grant('seller', 'direct', 'call');
      const [callId, own] = [randomUUID(), { ...direct, participantId: randomUUID() }];
      await assert.rejects(buyer.call('Calls.Join', own), missing('call', 'direct'));
      const host = { ...direct, participantId: callId };
      await seller.call('Calls.Join', { ...host, startSequence: await seller.send(buyer.direct) });
      await buyer.call('Calls.Join', { ...own, callId });
      const readCall = async (): Promise<string> =>
        JSON.stringify(await seller.call('Calls.Heartbeat', { ...host, callId }).catch(String));
      assert.ok((await readCall()).includes(own.participantId));

      const route = action.replace(' ', ` conversations/parley:${direct.conversationId}/`);
      await shop.backend.call(
        route,
        action.includes('mutes') ? { untilMs: Date.now() + 3_600_000 } : {},
      );
      assert.match(await readCall(), /"ended"|closed/);
      await assert.rejects(buyer.call('Calls.Join', { ...own, callId }), /muted or banned|closed/);
      await seller.live.request({
        focus: { conversations: [direct.conversationId, order.conversationId] },
      });
      for (const target of [direct, order])
        await buyer.live.request({ typing: { ...target, state: 'typing' } });
      const first = await seller.live.waitFor(({ typing }) => typing !== undefined);
      assert.equal(first.typing?.conversationId, order.conversationId);
    });

  it('checks a scheduled message again when it is due, and reports the failure', async () => {
    await grant('user', 'order', 'schedule');
    const item = { ...order, message: { text: { body: 'later' } } };
    await buyer.call('Schedule.Create', {
      ...item,
      requestId: randomUUID(),
      dueTimeMs: Date.now(),
    });
    await seller.live.waitFor((frame) => JSON.stringify(frame).includes('"later"'));
    const itemId = randomUUID();
    await buyer.call('Schedule.Create', {
      ...item,
      requestId: itemId,
      dueTimeMs: Date.now() + 3_600_000,
    });
    await grant('user', 'other', 'schedule');
    await buyer.call('Schedule.Update', { itemId, version: 1, dueTimeMs: Date.now() });
    await buyer.live.waitFor((frame) => JSON.stringify(frame).includes('could not be sent'));
    assert.match(JSON.stringify(await buyer.call('Schedule.List')), /schedule permission/);
    assert.equal(
      seller.live.rows(order.conversationId).filter(({ body }) => body === 'later').length,
      1,
    );
  });

  it("limits an application's tokens and users separately, across transports", async () => {
    const other = await fixture.createApplication('unlimited');
    const stream = new BrokerClient(grpcPort, shop.token);
    const names = { sender: 'buyer', conversation: 'order' };
    assert.equal(await stream.publish(names), 'ok');
    await fixture.admin.updateApplication({ name: shop.name, requestsPerMinute: 3 });
    await shop.backend.call('GET users/buyer');
    await buyer.send(order.conversationId);
    await seller.rest.call('GET /v1/users/me');
    await seller.send(order.conversationId);
    await assert.rejects(seller.send(order.conversationId), {
      reason: 'RATE_LIMITED',
      message: /limit of 1 .* each user/,
    });
    await shop.backend.call('GET users/buyer');
    await shop.backend.call('GET users/seller');
    assert.equal((await shop.backend.request('GET users/buyer')).status, 429);
    // Reads have their own count.
    for (let i = 0; i < 3; i++) assert.equal(await stream.publish(names), 'ok');
    assert.match(await stream.publish(names), /RATE_LIMITED/);
    await other.signIn('buyer');
  });

  it('confines open connections of the built-in application when it is tightened', async () => {
    await populate(await fixture.openBuiltIn());
    const [agent, colleague] = [await addAgent(), await connect(await fixture.createStaff('dave'))];
    await seller.send(stranger.direct);
    assert.equal((await buyer.listVisible(stranger, colleague)).length, 2);
    await fixture.tighten();
    await assert.rejects(buyer.send(stranger.direct), missing('start_dms', 'direct'));
    assert.deepEqual(await buyer.listVisible(stranger, colleague), []);
    await seller.send(stranger.direct);
    await shop.grant('start_dms', 'add_members');
    await buyer.send(stranger.direct);
    await assert.rejects(buyer.send(colleague.direct), UNKNOWN);
    await assert.rejects(
      buyer.call('Conversations.AddMembers', { ...order, userIds: [agent.userId] }),
      UNKNOWN,
    );
    await assertCannotOpenOrder(agent, colleague);
    await agent.send(colleague.direct);
    const { conversationId } = await agent.call('Conversations.Create', {
      requestId: randomUUID(),
      name: 'Staff',
    });
    await agent.call('Conversations.AddMembers', { conversationId, userIds: [colleague.userId] });
  });
});
