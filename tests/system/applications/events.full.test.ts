// @covers services/backend/events services/backend/webhooks services/accounts/applications/id-resolver services/backend/server-api/webhook-handlers broker/service/log-reads
// @no-rerun
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { after, before, describe, it } from 'mocha';
import { newId } from '../../../core/ids.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { Backend } from '../server-api/backend.ts';
import { TopicReader, type Event } from '../../harness/users/topic-reader.ts';
import { ApplicationsFixture, type TestApplication, type TestUser } from './fixture.ts';

interface Tenant {
  readonly app: TestApplication;
  readonly buyer: TestUser;
  readonly seller: TestUser;
  readonly conversationId: string;
}

const MESSAGES = 'message-events';
const ACTIONS = 'action-events';
const SLOW = { timeoutMs: 90_000 };
const POLL = { ...SLOW, intervalMs: 250 };

let fixture: ApplicationsFixture;
let shop: Tenant;
let clinic: Tenant;
let builtIn: Tenant;
let ann: TestUser;
let staffGroup: string;
const received: { path: string; event: Event }[] = [];
/** The receiver's status by path. It never responds for 0. */
const statuses = new Map<string, number>();
const receiver = createServer((request, response) => {
  void json(request).then((event) => {
    const path = request.url?.slice(1) ?? '';
    const status = statuses.get(path) ?? 204;
    if (status === 204) received.push({ path, event: event as Event });
    return status !== 0 && response.writeHead(status).end();
  });
});

const getUrl = (path: string): string =>
  `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/${path}`;
const getTexts = (events: readonly Event[]): string[] =>
  events.flatMap(({ data }) => data['content'] ?? []).toSorted();
const getDelivered = (path: string): string[] =>
  getTexts(received.filter((one) => one.path === path).map(({ event }) => event));
const waitForText = (path: string, text: string): Promise<unknown> =>
  waitFor(() => getDelivered(path).includes(text), `${text} at ${path}`, SLOW);
const createReader = ({ app }: Tenant, group: string): TopicReader =>
  new TopicReader(fixture.server.url, app.token, group);

async function createTenant(app: TestApplication): Promise<Tenant> {
  const [buyer, seller] = [await app.signIn('buyer'), await app.signIn('seller')];
  const { conversationId } = await app.backend.call<{ conversationId: string }>(
    'PUT conversations/order',
    {
      name: 'Order',
      type: 'sale',
      members: [{ user: 'buyer' }, { user: 'seller' }],
    },
  );
  return { app, buyer, seller, conversationId };
}

function send({ app }: Tenant, fields: object): Promise<{ sequence: number }> {
  return app.backend.call('POST messages', {
    conversation: 'order',
    idempotencyKey: randomUUID(),
    ...fields,
  });
}

async function sendEverywhere(round: string): Promise<void> {
  await ann.call('POST /send-message', { group_id: staffGroup, content: `staff ${round}` });
  for (const tenant of [builtIn, clinic, shop])
    await send(tenant, { sender: 'seller', text: `${tenant.app.name} ${round}` });
}

/** Reads from the oldest event without committing. */
async function readAll(tenant: Tenant, topic: string): Promise<readonly Event[]> {
  const events: Event[] = [];
  for (let position = ''; ;) {
    const page = await createReader(tenant, 'all').read(topic, {
      from: 'earliest',
      after: position,
    });
    assert.equal(page.reason, undefined);
    if (!page.events?.length) return events;
    events.push(...page.events);
    position = page.position;
  }
}

async function addWebhook({ app }: Tenant, path: string): Promise<string> {
  const { webhook } = await app.backend.call<{ webhook: { webhookId: string } }>('POST webhooks', {
    url: getUrl(path),
    topics: [MESSAGES],
  });
  return webhook.webhookId;
}

describe("applications' events", () => {
  before(async () => {
    await once(receiver.listen(0, '127.0.0.1'), 'listening');
    fixture = await ApplicationsFixture.start();
    shop = await createTenant(await fixture.createApplication('shop'));
    clinic = await createTenant(await fixture.createApplication('clinic'));
    builtIn = await createTenant(await fixture.openBuiltIn());
    ann = await fixture.createStaff('ann');
    const group = await ann.call('POST /create-group', { group_name: 'Staff' });
    staffGroup = String(group['group_id']);
    await sendEverywhere('1');
  });

  after(async () => {
    receiver.close().closeAllConnections();
    await fixture.stop();
  });

  it("shows a token only its application's events, with the application's IDs", async () => {
    assert.deepEqual(getTexts(await readAll(builtIn, MESSAGES)), ['default 1', 'staff 1']);
    const ids = {
      application: 'shop',
      conversationId: shop.conversationId,
      conversationKey: 'order',
      conversationType: 'sale',
      conversationKind: 'group',
    };
    for (const [topic, users] of Object.entries({
      [MESSAGES]: { senderExternalId: 'seller', content: 'shop 1' },
      'conversation-events': { userExternalId: 'seller' },
      'group-events': {},
      'group-member-events': { userExternalId: 'buyer' },
      'notification-events': { userExternalId: 'buyer', senderExternalId: 'seller' },
    })) {
      const events = await readAll(shop, topic);
      assert.partialDeepStrictEqual(events, [{ data: users }]);
      for (const event of events) {
        assert.partialDeepStrictEqual(event.data, ids);
        assert.ok(!('owner' in event));
      }
    }
  });

  it("gives a file's events to its uploader's application", async () => {
    await shop.app.backend.call('POST files', {
      name: 'a.txt',
      mimeType: 'text/plain',
      data: 'YWJj',
    });
    assert.partialDeepStrictEqual(await readAll(shop, 'media-events'), [
      { data: { application: 'shop' } },
    ]);
    for (const other of [clinic, builtIn])
      assert.deepEqual(await readAll(other, 'media-events'), []);
  });

  it('separates and limits consumer groups', async () => {
    const options = { from: 'earliest', member: 'one' };
    const reader = createReader(shop, 'archive');
    const { position } = await reader.read(MESSAGES, options);
    await reader.commit(MESSAGES, position);
    assert.deepEqual(getTexts((await reader.read(MESSAGES, options)).events ?? []), []);
    const { events = [] } = await createReader(clinic, 'archive').read(MESSAGES, options);
    assert.deepEqual(getTexts(events), ['clinic 1']);
    for (let i = 1; i < 10; i++)
      assert.equal((await createReader(clinic, `g${i}`).read(MESSAGES)).reason, undefined);
    const extra = createReader(clinic, 'extra');
    assert.equal((await extra.read(MESSAGES)).reason, 'QUOTA_EXCEEDED');
    assert.notEqual(await extra.commit(MESSAGES, position), 204);
  });

  it("sends each webhook its own events while another application's receiver hangs", async () => {
    statuses.set('clinic', 0);
    for (const tenant of [shop, clinic]) await addWebhook(tenant, tenant.app.name);
    for (const application of ['default', ''])
      await fixture.admin.addWebhook({
        url: getUrl(application || 'operator'),
        topics: [MESSAGES],
        application,
      });
    await sendEverywhere('2');
    await waitForText('shop', 'shop 2');
    await waitForText('default', 'default 2');
    await waitFor(() => getDelivered('operator').length >= 2, 'two events', SLOW);
    statuses.delete('clinic');
    receiver.closeAllConnections();
    await waitForText('clinic', 'clinic 2');
    for (const name of ['shop', 'clinic', 'default'])
      assert.deepEqual(new Set(getDelivered(name)), new Set([`${name} 2`]));
    assert.deepEqual(new Set(getDelivered('operator')), new Set(['default 2', 'staff 2']));
  });

  it("treats another owner's webhook like one that does not exist", async () => {
    const { webhooks } = await fixture.admin.listWebhooks({});
    assert.equal(webhooks.length, 4);
    const routes = [
      'DELETE webhooks/ID',
      ...['test', 'rotate', 'resume', 'replay'].map((verb) => `POST webhooks/ID:${verb}`),
    ];
    for (const { app } of [shop, builtIn]) {
      const own = await app.backend.call<{ webhooks: { url: string }[] }>('GET webhooks');
      assert.deepEqual(
        own.webhooks.map(({ url }) => url),
        [getUrl(app.name)],
      );
      for (const route of routes) {
        const call = async (id: string): Promise<unknown> => {
          const { status, json: error } = await app.backend.request(route.replace('ID', id));
          return [status, error.reason, error.message];
        };
        const unknown = await call(newId('whk', Date.now()));
        assert.match(String(unknown), /no webhook with this id/);
        for (const { webhookId, application } of webhooks)
          if (application !== app.name) assert.deepEqual(await call(webhookId), unknown);
      }
    }
  });

  it('checks the scopes, URL and number of new webhooks', async () => {
    const request = { url: getUrl('extra'), topics: ['group-events'] };
    const { text } = await fixture.admin.createToken({
      name: 'settings',
      scopes: ['application:write'],
      application: 'clinic',
    });
    const denied = await new Backend(fixture.server.url, text).request('POST webhooks', request);
    assert.equal(denied.json.reason, 'SCOPE_REQUIRED');
    const { backend } = clinic.app;
    assert.equal(
      (await backend.request('POST webhooks', { ...request, url: 'events' })).json.reason,
      'BAD_FIELD',
    );
    const results = await Promise.all(
      Array.from({ length: 6 }, () => backend.request('POST webhooks', request)),
    );
    assert.deepEqual(
      results.flatMap((one) => one.json.reason ?? []),
      ['QUOTA_EXCEEDED', 'QUOTA_EXCEEDED'],
    );
  });

  it("keeps a paused webhook's events until its backend resumes it", async () => {
    const { backend } = shop.app;
    statuses.set('paused', 410);
    const path = `webhooks/${await addWebhook(shop, 'paused')}`;
    await send(shop, { text: 'before' });
    await waitFor(
      async () => JSON.stringify(await backend.call('GET webhooks')).includes('410 Gone'),
      'the pause',
      SLOW,
    );
    await send(shop, { text: 'during' });
    await waitForText('shop', 'during');
    statuses.delete('paused');
    assert.equal((await backend.call(`POST ${path}:test`))['accepted'], true);
    assert.match(String((await backend.call(`POST ${path}:rotate`))['secret']), /^whsec_/);
    await backend.call(`POST ${path}:resume`);
    await waitForText('paused', 'during');
    assert.deepEqual(getDelivered('paused'), ['before', 'during']);
    await backend.call(`POST ${path}:replay`, { sinceTimeMs: 1 });
    await waitFor(() => getDelivered('paused').length > 2, 'the replay', SLOW);
    await backend.call(`DELETE ${path}`);
    assert.equal((await fixture.admin.listWebhooks({ application: 'shop' })).webhooks.length, 1);
  });

  it('limits tokens without an application to the built-in one after tightening', async () => {
    await builtIn.buyer.call('POST /send-message', {
      receiver_id: builtIn.seller.userId,
      content: 'direct',
    });
    await ann.call('POST /v1/reports', {
      userId: builtIn.buyer.userId,
      text: 'Private',
      requestId: randomUUID(),
    });
    assert.deepEqual(await readAll(builtIn, ACTIONS), []);
    await fixture.tighten();
    const events = await readAll(builtIn, MESSAGES);
    assert.deepEqual(getTexts(events), ['default 1', 'default 2', 'direct']);
    assert.partialDeepStrictEqual(events, [
      { data: { conversationKind: 'direct', receiverExternalId: 'seller' } },
    ]);
  });

  it('publishes reports and button presses until their users are erased', async () => {
    const { app, buyer, conversationId } = shop;
    const abuse = await send(shop, { sender: 'seller', text: 'pay me directly' });
    await buyer.call('POST /v1/reports', {
      conversationId,
      sequences: [abuse.sequence],
      text: 'Scam',
      requestId: randomUUID(),
    });
    const { sequence } = await send(shop, {
      body: {
        message: {
          text: { body: 'Received?' },
          buttons: [{ buttons: [{ id: 'yes', label: 'Yes' }] }],
        },
      },
    });
    await buyer.call('POST /parley.client.v1.BotsService/Press', {
      conversationId,
      sequence,
      buttonId: 'yes',
      requestId: randomUUID(),
    });
    const ids = { userExternalId: 'buyer', conversationKey: 'order' };
    assert.partialDeepStrictEqual(await readAll(shop, ACTIONS), [
      { type: 'report_created', data: { ...ids, reportedExternalId: 'seller', text: 'Scam' } },
      { type: 'button_pressed', data: { ...ids, buttonId: 'yes', sequence: String(sequence) } },
    ]);
    for (const other of [clinic, builtIn]) assert.deepEqual(await readAll(other, ACTIONS), []);
    for (const [user, trace] of [
      ['seller', 'pay me directly'],
      ['buyer', 'eventId'],
    ] as const) {
      const isErased = async (): Promise<boolean> =>
        !JSON.stringify(await readAll(shop, ACTIONS)).includes(trace);
      assert.equal(await isErased(), false);
      await app.backend.call(`DELETE users/${user}`);
      await waitFor(isErased, `the erasure of ${user}`, { ...SLOW, intervalMs: 250 });
    }
  });

  it('reports the deletion of a conversation only to its application', async () => {
    await shop.app.backend.call('DELETE conversations/order');
    assert.partialDeepStrictEqual(await readAll(shop, 'conversation-events'), [
      { data: { fields: 'deleted', conversationKey: 'order' } },
    ]);
    assert.ok(
      !JSON.stringify(await readAll(builtIn, 'conversation-events')).includes(shop.conversationId),
    );
  });

  it("ends a deleted application's reads and webhooks", async () => {
    await fixture.admin.deleteApplication({ name: 'clinic' });
    assert.equal((await createReader(clinic, 'archive').read(MESSAGES)).reason, 'TOKEN_INVALID');
    await waitFor(
      async () => (await fixture.admin.listWebhooks({})).webhooks.length === 3,
      'the removal',
      { ...SLOW, intervalMs: 250 },
    );
  });

  it('rejects a press on a system message by a muted user, or in a closed conversation', async () => {
    const kiosk = await createTenant(await fixture.createApplication('kiosk'));
    const { app, buyer, seller, conversationId } = kiosk;
    const buttons = [{ buttons: [{ id: 'yes', label: 'Yes' }] }];
    const { sequence } = await send(kiosk, { body: { message: { text: { body: '?' }, buttons } } });
    const press = async (user: TestUser): Promise<unknown> => {
      const route = `POST /v1/conversations/${conversationId}/messages/${sequence}:press`;
      const { status, json: error } = await user.request(route, { buttonId: 'yes' });
      return error.reason ?? status;
    };
    const untilMs = Date.now() + 3_600_000;
    await app.backend.call('PUT conversations/order/mutes/buyer', { untilMs });
    assert.deepEqual([await press(buyer), await press(seller)], ['ROLE_REQUIRED', 204]);
    await app.backend.call('POST conversations/order/close');
    assert.deepEqual([await press(buyer), await press(seller)], ['ROLE_REQUIRED', 204]);
    assert.equal((await readAll(kiosk, ACTIONS)).length, 2);
  });

  it("sends no deleted text when an operator's webhook resumes far behind the deletion", async () => {
    // Any other reader of these events would redact the ledger.
    for (const { webhookId } of (await fixture.admin.listWebhooks({})).webhooks)
      await fixture.admin.removeWebhook({ webhookId });
    statuses.set('resumed', 410);
    const { webhook } = await fixture.admin.addWebhook({
      url: getUrl('resumed'),
      topics: [MESSAGES],
    });
    const { sequence } = await send(builtIn, { sender: 'buyer', text: 'password' });
    // The worker has stopped the webhook's reader once it counts the pause.
    const readMetrics = async () => (await fetch(`${fixture.server.url}/metrics`)).text();
    await waitFor(
      async () => /^parley_webhooks_paused 1/m.test(await readMetrics()),
      'the pause',
      POLL,
    );
    for (let i = 0; i < 12; i++)
      await Promise.all(Array.from({ length: 50 }, () => send(builtIn, { text: 'filler' })));
    await send(builtIn, { text: 'last' });
    await builtIn.app.backend.call(`DELETE conversations/order/messages/${sequence}`);
    statuses.delete('resumed');
    await fixture.admin.resumeWebhook({ webhookId: webhook?.webhookId ?? '' });
    await waitForText('resumed', 'last');
    assert.deepEqual(new Set(getDelivered('resumed')), new Set(['filler', 'last']));
    assert.partialDeepStrictEqual(received, [
      { path: 'resumed', event: { data: { sequence: String(sequence), state: 'deleted' } } },
    ]);
  });

  it('stores no URL of a webhook, send hook or bot as plaintext', async () => {
    const url = getUrl('quetzal');
    const { app } = await createTenant(await fixture.createApplication('vault'));
    const { webhook } = await fixture.admin.addWebhook({ url, topics: [ACTIONS] });
    const webhookId = webhook?.webhookId ?? '';
    await fixture.admin.testWebhook({ webhookId });
    const response = await fetch(`${fixture.server.url}/v1/server/webhooks`, {
      method: 'POST',
      headers: { authorization: `Bearer ${app.token}`, 'idempotency-key': 'one' },
      body: JSON.stringify({ url, topics: [ACTIONS] }),
    });
    assert.match(await response.text(), /quetzal/);
    await app.update({ sendHook: { url, secret: `whsec_${btoa('x'.repeat(32))}` } });
    await fixture.admin.addBot({ userName: 'coin', displayName: 'Coin' });
    await fixture.admin.setBotUrl({ bot: 'coin', url });
    const tables = await fixture.runSql(
      `select format('%I.%I', schemaname, tablename) as name from pg_tables where schemaname !~ '^(pg_|information)'`,
    );
    const marker = `quetzal|${Buffer.from('quetzal').toString('hex')}`;
    const scan = tables
      .map(
        ({ name }) =>
          `select '${String(name)}' as name from ${String(name)} t where t::text ~ '${marker}'`,
      )
      .join(' union ');
    assert.deepEqual(await fixture.runSql(scan), []);
    // A restore of an earlier release's backup writes such a row.
    const old = `update parley_webhooks.webhooks set url = '${url}', encrypted_url = null`;
    await fixture.runSql(`${old} where topics = '{${ACTIONS}}'`);
    await waitFor(async () => (await fixture.runSql(scan)).length === 0, 'the encryption', POLL);
    assert.equal((await fixture.admin.testWebhook({ webhookId })).taken, true);
  });

  it('redacts stored deliveries after a deletion or an erasure', async () => {
    const forum = await createTenant(await fixture.createApplication('forum'));
    const { backend } = forum.app;
    const { webhook } = await backend.call<{ webhook: { webhookId: string } }>('POST webhooks', {
      url: getUrl('forum'),
      topics: [MESSAGES, ACTIONS, 'group-events', 'group-member-events'],
    });
    const replay = async (): Promise<string> => {
      received.length = 0;
      const { deliveries } = await backend.call(`POST webhooks/${webhook.webhookId}:replay`, {
        sinceTimeMs: 1,
      });
      // A replay skips a delivery whose previous attempt is still being recorded.
      await waitFor(
        async () =>
          (
            await fixture.admin.listWebhookDeliveries({
              webhookId: webhook.webhookId,
              limit: 1,
              onlyUntaken: true,
            })
          ).deliveries.length === 0,
        'the replay',
        POLL,
      );
      return received.length < Number(deliveries) ? replay() : JSON.stringify(received);
    };
    const { sequence } = await send(forum, { sender: 'buyer', text: 'Typo' });
    await send(forum, { sender: 'buyer', text: 'Hello' });
    const abuse = await send(forum, { sender: 'seller', text: 'Insult' });
    await forum.buyer.call('POST /v1/reports', {
      conversationId: forum.conversationId,
      sequences: [abuse.sequence],
      text: 'Rude',
      requestId: randomUUID(),
    });
    // Erasing the last member would delete every message.
    await forum.app.signIn('reader');
    await backend.call('PUT conversations/order', {
      name: 'Renamed',
      members: [{ user: 'reader' }],
    });
    const steps = [
      [`conversations/order/messages/${sequence}`, ['Typo']],
      ['users/seller?deleteMessages=true', ['"seller"', 'Insult', 'Rude']],
      ['users/buyer', ['"buyer"', 'report_created']],
      ['conversations/order', ['Hello', 'Renamed']],
    ] as const;
    const traces = steps.flatMap(([, removed]) => removed);
    const kept = new Set(traces);
    const isExact = async (): Promise<boolean> => {
      const replayed = await replay();
      return traces.every((trace) => replayed.includes(trace) === kept.has(trace));
    };
    await waitFor(isExact, 'all events', POLL);
    for (const [path, removed] of steps) {
      await backend.call(`DELETE ${path}`);
      for (const trace of removed) kept.delete(trace);
      await waitFor(isExact, `the redaction of ${path}`, POLL);
    }
  });
});
