// @covers broker/conversation services/backend/server-api/conversation- services/backend/server-api/group- services/backend/server-api/moderation-
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, describe, it } from 'mocha';
import { encodeId } from '../../../core/ids.ts';
import { deriveKeyedGroup, SYSTEM_USER_ID } from '../../../core/rules/system-user.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import type { Backend } from '../server-api/backend.ts';
import { ApplicationsFixture, type TestApplication, type TestUser } from './fixture.ts';
import { findRunningPostgres } from '../../../platform/postgres/embedded-postgres.ts';
import { Database } from '../../../platform/database/database.ts';
import { toUuid } from '../../../platform/database/rows.ts';

interface Conversation extends Record<string, unknown> {
  readonly conversationId: string;
}

const MISSING = encodeId('cnv', deriveKeyedGroup('missing'));
const PNG =
  'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==';

const getReason = async (
  caller: Backend | TestUser,
  route: string,
  body?: object,
): Promise<string | undefined> => (await caller.request(route, body)).json.reason;

const send = (user: TestUser, to: string, body = 'Hi'): Promise<string | undefined> =>
  getReason(user, `POST /v1/conversations/${to}/messages`, {
    body: { message: { text: { body } } },
  });

async function createUserGroup(user: TestUser): Promise<string> {
  const request = { requestId: randomUUID(), name: 'Group' };
  return (await user.call<Conversation>('POST /v1/conversations', request)).conversationId;
}

/** The backend must have a user called `ann`. */
async function assertHidden(backend: Backend, id: string): Promise<void> {
  for (const [route, body] of [
    ['GET @'],
    ['GET @/members'],
    ['GET @/restrictions'],
    ['PUT @', { name: 'x' }],
    ['PUT @', { ifMatch: '*' }],
    ['POST @/close', {}],
    ['POST @/reopen', {}],
    ['POST @/members:upsert', { members: [{ user: 'ann' }] }],
    ['POST @/members:remove', { users: ['ann'] }],
    ['PUT @/bans/ann', {}],
    ['DELETE @/messages/1'],
    ['DELETE @'],
  ] as const) {
    const call = async (target: string): Promise<unknown> => {
      const { status, json } = await backend.request(
        route.replace('@', `conversations/parley:${target}`),
        body,
      );
      return [route, status, json.reason, json.message];
    };
    assert.deepEqual(await call(id), await call(MISSING));
  }
}

describe("an application's conversations", () => {
  let fixture: ApplicationsFixture;
  let shop: TestApplication;
  let backend: Backend;
  let ann: TestUser;
  let bob: TestUser;
  let agent: TestUser;
  let database: Database;

  const upsert = (key: string, fields: object): Promise<Conversation> =>
    backend.call(`PUT conversations/${key}`, fields);
  const createOrder = async (key: string, fields: object = {}): Promise<string> =>
    (await upsert(key, { members: [{ user: 'ann', role: 'owner' }, { user: 'bob' }], ...fields }))
      .conversationId;
  const upload = async (mimeType: string, data: string): Promise<string> => {
    const { mediaId } = await backend.call<{ mediaId: string }>('POST files', {
      name: 'file',
      mimeType,
      data,
    });
    await waitFor(async () => (await backend.call(`GET files/${mediaId}`))['state'] === 'ready');
    return mediaId;
  };

  before(async () => {
    fixture = await ApplicationsFixture.start();
    shop = await fixture.createApplication('shop');
    await shop.grant('change_settings', 'add_members');
    backend = shop.backend;
    [ann, bob] = [await shop.signIn('ann'), await shop.signIn('bob')];
    agent = await fixture.createStaff('agent');
    const postgres = findRunningPostgres(fixture.server.dataDir) ?? assert.fail();
    database = new Database({
      target: { ...postgres, password: postgres.password.reveal() },
      poolMax: 1,
    });
  });

  after(async () => {
    await database.stop();
    await fixture.stop();
  });

  it('do not exist for other backends, which can use the same key', async () => {
    const id = await createOrder('shared', { type: 'order' });
    for (const other of [await fixture.createApplication('clinic'), await fixture.openBuiltIn()]) {
      const user = await other.signIn('ann');
      await assertHidden(other.backend, id);
      const own = await other.backend.call<Conversation>('PUT conversations/shared', {
        members: [{ user: 'ann' }],
      });
      await assertHidden(backend, own.conversationId);
      const { key } = await user.call(`GET /v1/conversations/${own.conversationId}`);
      assert.equal(key, other.name === 'clinic' ? 'shared' : undefined);
    }
    assert.partialDeepStrictEqual(await ann.call(`GET /v1/conversations/${id}`), {
      key: 'shared',
      type: 'order',
      creatorUserId: SYSTEM_USER_ID,
      memberCount: 2,
    });
    assert.equal(await getReason(backend, `PUT conversations/${id}`, {}), 'BAD_FIELD');
  });

  it('let the backend read, set and lock what a member can change', async () => {
    const id = await createOrder('locked');
    const path = `/v1/conversations/${id}`;
    const changed = { archived: true, messageTimerMs: 60_000 };
    await ann.call(`PATCH ${path}`, { conversation: changed });
    assert.partialDeepStrictEqual(await backend.call('GET conversations/locked'), changed);
    const { sequence } = await backend.call('POST messages', {
      conversation: 'locked',
      text: 'Receipt',
    });
    const fields = {
      topic: 'Delivery',
      keepMs: 3_600_000,
      pictureMediaId: await upload('image/png', PNG),
    };
    const lock = ['archived', 'messageTimerMs', 'pins'];
    const result = await upsert('locked', { ...fields, archived: false, messageTimerMs: 0, lock });
    assert.partialDeepStrictEqual(result, { ...fields, lockedProperties: lock });
    assert.deepEqual([result['archived'], result['messageTimerMs']], [undefined, undefined]);
    await backend.call('POST messages', {
      conversation: 'locked',
      body: { pin: { target: { sequence } } },
    });
    assert.partialDeepStrictEqual(await ann.call(`GET ${path}`), {
      ...fields,
      lockedProperties: lock,
      pins: [sequence],
    });
    const { json } = await ann.request(`PATCH ${path}`, { conversation: changed });
    assert.match(json.message ?? '', /locked archived/);
    assert.equal((await upsert('locked', { encryption: 'mls' }))['encryption'], 'mls');
  });

  it('reject invalid fields by name', async () => {
    await upsert('invalid', { custom: { a: 'x'.repeat(3000) } });
    for (const [fields, message] of [
      [{ lock: ['colour'] }, /colour/],
      [{ lock: ['name'], unlock: ['name'] }, /unlock/],
      [{ type: 'order' }, /cannot change/],
      [{ type: '*' }, /type/],
      [{ channel: true }, /channel/],
      [{ keepMs: -1 }, /keepMs/],
      [{ custom: {}, customPatch: {} }, /customPatch/],
      [{ name: 'x', customPatch: { b: 'x'.repeat(3000) } }, /customPatch/],
    ] as const)
      assert.match(
        (await backend.request('PUT conversations/invalid', fields)).json.message ?? '',
        message,
      );
    assert.equal((await backend.call('GET conversations/invalid'))['head'], 1);
  });

  it('keep every concurrent patch of their custom data', async () => {
    await upsert('patched', { customPatch: { old: 1 } });
    const entries = Array.from({ length: 20 }, (_, i) => [`k${i}`, i] as const);
    await Promise.all(
      entries.map(([name, i]) =>
        upsert('patched', { customPatch: { old: null, items: { [name]: i } } }),
      ),
    );
    assert.deepEqual((await upsert('patched', {}))['custom'], {
      items: Object.fromEntries(entries),
    });
  });

  it("stop a muted owner from changing the group's name and topic", async () => {
    const id = await createOrder('muted');
    await backend.call('PUT conversations/muted/mutes/ann', { untilMs: Date.now() + 3_600_000 });
    for (const conversation of [{ name: 'x' }, { topic: 'x' }])
      assert.match(
        (await ann.request(`PATCH /v1/conversations/${id}`, { conversation })).json.message ?? '',
        /muted/,
      );
  });

  it('include direct conversations with admitted staff, which the backend moderates', async () => {
    const request = { users: [`parley:${agent.userId}`, 'ann'] };
    assert.equal(await getReason(backend, 'POST conversations:direct', request), 'USER_UNKNOWN');
    await shop.admit(agent);
    const create = (): Promise<Conversation> => backend.call('POST conversations:direct', request);
    const created = await create();
    assert.deepEqual(await create(), created);
    const path = `conversations/parley:${created.conversationId}`;
    await assertHidden((await fixture.openBuiltIn()).backend, created.conversationId);
    const sendBoth = async (): Promise<unknown> => [
      await send(ann, `direct:${agent.userId}`),
      await send(agent, `direct:${ann.userId}`),
    ];
    await backend.call(`PUT ${path}`, { customPatch: { ticket: 1 } });
    assert.equal(await getReason(backend, `PUT ${path}`, { name: 'x' }), 'BAD_FIELD');
    for (const [kind, body] of [
      ['bans', {}],
      ['mutes', { untilMs: Date.now() + 3_600_000 }],
    ] as const) {
      await backend.call(`PUT ${path}/${kind}/ann`, body);
      assert.deepEqual(await sendBoth(), ['ROLE_REQUIRED', undefined]);
      await backend.call(`DELETE ${path}/${kind}/ann`);
    }
    await backend.call(`POST ${path}/close`, {});
    await create();
    assert.deepEqual(await sendBoth(), ['CONVERSATION_CLOSED', 'CONVERSATION_CLOSED']);
    await backend.call(`POST ${path}/reopen`, {});
    assert.deepEqual(await sendBoth(), [undefined, undefined]);
    await backend.call(`DELETE ${path}`);
    assert.notEqual(await send(ann, created.conversationId), undefined);
    await create();
    assert.deepEqual(await sendBoth(), [undefined, undefined]);
  });

  it('can be moderated by an admin', async () => {
    const conversationId = await createOrder('reported');
    const { sequence } = await backend.call<{ sequence: number }>('POST messages', {
      conversation: 'reported',
      text: 'x',
    });
    await fixture.admin.removeMessage({ conversationId, sequence });
    await fixture.admin.setGroupRole({ conversationId, userId: bob.userId, role: 'admin' });
    await fixture.admin.removeGroupMember({ conversationId, userId: bob.userId });
    await fixture.admin.closeGroup({ conversationId });
    assert.partialDeepStrictEqual(await upsert('reported', {}), { closed: true, memberCount: 1 });
  });

  it('lose their members and content when deleted, and start empty under the same key', async () => {
    const id = await createOrder('old', { name: 'secret', custom: { a: 'secret' } });
    const messages = Array.from({ length: 600 }, () => ({ conversation: 'old', text: 'secret' }));
    await backend.call('POST messages:batchSend', { messages });
    const read = async (path: string): Promise<string> =>
      JSON.stringify(await bob.call(`GET /v1/${path}`));
    await waitFor(async () => (await read('search/messages?query=secret')).includes(id));
    assert.ok((await read('conversations')).includes(id));
    assert.equal(
      await getReason(backend, 'DELETE conversations/old?ifMatch=99'),
      'VERSION_CONFLICT',
    );
    await backend.call('DELETE conversations/old');
    await assertHidden(backend, id);
    assert.ok(!(await read('conversations')).includes(id));
    assert.equal(await getReason(backend, 'POST messages', messages[0]), 'CONVERSATION_UNKNOWN');
    assert.equal(await createOrder('old'), id);
    assert.equal(await send(ann, id), undefined);
    for (const path of [
      'conversations',
      `conversations/${id}/messages`,
      'search/messages?query=secret',
    ])
      assert.doesNotMatch(await read(path), /secret/);
  });

  it('release their files when deleted', async () => {
    const mediaId = await upload('text/plain', 'aGk=');
    await createOrder('invoice');
    await backend.call('POST messages', {
      conversation: 'invoice',
      body: { message: { attachments: [{ mediaId }] } },
    });
    await bob.call(`GET /v1/media/${mediaId}`);
    const isCheckDue = async (): Promise<boolean> => {
      const sql = "select 1 from media_uses where media_id = $1 and check_at > now() + '1 hour'";
      return (
        (await database.session((session) => session.run(sql, [toUuid('med', mediaId)]))).length ===
        0
      );
    };
    // Simulates references that were recently confirmed.
    await database.session((session) =>
      session.run("update media_uses set sequence = 3, check_at = now() + '7 days'", []),
    );
    assert.equal(await isCheckDue(), false);
    await backend.call('DELETE conversations/invoice');
    assert.equal(await getReason(bob, `GET /v1/media/${mediaId}`), 'MEDIA_UNKNOWN');
    assert.equal(await isCheckDue(), true);
  });

  it("exclude the workspace's once the built-in application is tightened", async () => {
    const builtIn = await fixture.openBuiltIn();
    const [staffGroup, ownGroup] = [
      await createUserGroup(agent),
      await createUserGroup(await builtIn.signIn('ann')),
    ];
    const path = `conversations/parley:${staffGroup}`;
    await builtIn.backend.call(`PUT ${path}`, { name: 'Renamed' });
    assert.equal(await getReason(builtIn.backend, `DELETE ${path}`), 'BAD_FIELD');
    assert.equal(
      await getReason(builtIn.backend, `PUT ${path}`, { keepMs: 3_600_000 }),
      'BAD_FIELD',
    );
    await fixture.tighten();
    await assertHidden(builtIn.backend, staffGroup);
    await agent.call(`GET /v1/conversations/${staffGroup}`);
    await builtIn.backend.call(`GET conversations/parley:${ownGroup}`);
    assert.equal(
      await getReason(builtIn.backend, `PUT conversations/parley:reminders:${agent.userId}`, {}),
      'BAD_FIELD',
    );
  });
});
