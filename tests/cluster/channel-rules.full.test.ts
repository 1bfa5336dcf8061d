// @no-rerun
// @covers api/conversations services/team/channels core/rules/channel-rules broker/conversation/channel-rules services/import-export/import/store/imported- services/import-export/imported- api/roles
/** Tests unique names, server admins, imported channels and full default channels on three real nodes. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { after, before, describe, it } from 'mocha';
import { ClusterProcess } from '../harness/cluster-process.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { type Json, RestUser } from '../harness/users/rest-user.ts';
import { Backend } from '../system/server-api/backend.ts';

const PARLEY = fileURLToPath(new URL('../../tools/parley.ts', import.meta.url));
const WAIT = { timeoutMs: 60_000, intervalMs: 200 };

let cluster: ClusterProcess;
let ann: RestUser;
let bob: RestUser;
/** A server admin. */
let root: RestUser;

function parley(...args: string[]): Promise<string> {
  const all = [PARLEY, '--data-dir', join(cluster.dataDir, 'node-1'), ...args];
  return new Promise((done) => execFile(process.execPath, all, (_, out, err) => done(out + err)));
}

const getUrl = (node: number): string => cluster.nodes[node % 3]?.url ?? '';
const signUp = (name: string): Promise<RestUser> => new RestUser(getUrl(0), name).signUp();
const via = (node: number): RestUser =>
  Object.assign(new RestUser(getUrl(node), ''), { token: ann.token });
const post = (name: string, more = {}, user = ann): Promise<Json> =>
  user.request('POST', '/v1/conversations', {
    requestId: randomUUID(),
    name,
    channel: true,
    ...more,
  });
const create = async (name: string, more = {}): Promise<string> =>
  String((await expectOk(post(name, more)))['conversationId']);
const read = (id: string, user = ann): Promise<Json> =>
  user.request('GET', `/v1/conversations/${id}`);
const update = (id: string, change: Json, user = ann): Promise<Json> =>
  user.request('PATCH', `/v1/conversations/${id}`, change);
const call = (user: RestUser, method: string, request: Json): Promise<Json> =>
  user.request('POST', `/parley.client.v1.${method}`, request);
const pin = (id: string, sequence: unknown, user: RestUser): Promise<Json> =>
  user.request('POST', `/v1/conversations/${id}/messages`, {
    body: { pin: { target: { sequence }, op: 'add' } },
  });

async function expectOk(request: Promise<Json>): Promise<Json> {
  const response = await request;
  assert.ok(Number(response['status']) < 300, JSON.stringify(response));
  return response;
}

async function expectReason(request: Promise<Json>, reason: string): Promise<void> {
  const response = await request;
  assert.equal(response['reason'], reason, JSON.stringify(response));
}

async function list(query: string): Promise<Json[]> {
  const { channels = [] } = await ann.request(
    'GET',
    `/v1/channels?includeArchived=true&query=${query}`,
  );
  return channels as Json[];
}

describe('channel rules on three nodes', () => {
  before(async () => {
    cluster = await ClusterProcess.start({
      PARLEY_SHARDS: '4',
      PARLEY_RATE_LIMITS: 'off',
      PARLEY_GROUP_MEMBERS_MAX: '3',
    });
    [ann, bob, root] = [await signUp('ann'), await signUp('bob'), await signUp('rita')];
    await parley('user', 'role', 'rita', 'admin');
  });
  after(() => cluster.remove());

  describe('names', testNames);
  describe('server admins', testServerAdmins);
  describe('imports and limits', testImportsAndLimits);
});

function testNames(): void {
  it('go to only one of several concurrent requests on any path', async () => {
    for (let round = 0; round < 5; round++) {
      const name = `race-${round}`;
      const archived = await create(name);
      await update(archived, { archived: true });
      const [hidden, other] = [
        await create(name, { channel: false }),
        await create(`other-${round}`),
      ];
      const responses = await Promise.all([
        ...[0, 1, 2].map((node) => post(node === 0 ? name.toUpperCase() : name, {}, via(node))),
        update(archived, { archived: false }, via(round)),
        update(hidden, { channel: true }, via(round + 1)),
        update(other, { name }, via(round + 2)),
      ]);
      const reasons = responses
        .map(({ reason }) => reason)
        .filter((reason) => reason !== undefined);
      assert.deepEqual(reasons, Array(5).fill('BAD_FIELD'));
      assert.equal((await list(name)).filter(({ archived: isArchived }) => !isArchived).length, 1);
    }
  });

  it('stay unique when a group is renamed and published at once', async () => {
    await create('taken');
    for (let round = 0; round < 10; round++) {
      const id = await create(`draft-${round}`, { channel: false });
      await Promise.all([
        update(id, { channel: true }, via(1)),
        update(id, { name: 'taken' }, via(2)),
      ]);
    }
    assert.equal((await list('taken')).length, 1);
  });

  it('tell distinct words apart, and are free again after a failure or a rename', async () => {
    for (const name of ['año', 'ano', 'мой', 'мои']) await create(name);
    await expectReason(post('AN\u0303O'), 'BAD_FIELD');
    const id = await create('first');
    const stale = { conversationId: id, conversation: { name: 'second' }, ifMatch: '99' };
    await expectReason(call(ann, 'ConversationsService/Update', stale), 'VERSION_CONFLICT');
    await create('second');
    await expectOk(update(id, { name: 'FIRST' }));
    await expectOk(update(id, { name: 'third' }));
    await create('first');
  });

  it('are checked when a backend renames a channel', async () => {
    const command = ['token', 'create', '--name', 'backend', '--scope', 'server,workspace'];
    const token = await cluster.runCommand(cluster.nodes[0] ?? assert.fail(), command);
    const backend = new Backend(getUrl(1), token.trim());
    const [id] = [await create('sales'), await create('support')];
    const rename = (name: string): Promise<unknown> =>
      backend.call(`PUT conversations/parley:${id}`, { name });
    await assert.rejects(rename('Support'), /already exists/);
    await rename('revenue');
    assert.equal((await read(id))['name'], 'revenue');
  });
}

function testServerAdmins(): void {
  const manage = async (id: string, sequence: unknown): Promise<unknown[]> => {
    const conversationId = id;
    const responses = [
      await call(root, 'ConversationsService/AddMembers', {
        conversationId,
        userIds: [bob.userId],
      }),
      await call(root, 'ConversationsService/RemoveMember', { conversationId, userId: bob.userId }),
      await call(root, 'ConversationsService/CreateInvite', { conversationId }),
      await call(root, 'BotsService/CreateHook', { conversationId, name: 'CI' }),
      await pin(id, sequence, root),
      await update(id, { topic: randomUUID(), name: randomUUID() }, root),
      await update(id, { settings: { history: 'all', send: 'admins', add: 'admins' } }, root),
      await update(id, { archived: true }, root),
      await update(id, { archived: false }, root),
    ];
    return [...new Set(responses.map(({ reason, status }) => reason ?? Number(status) < 300))];
  };

  it('manage a channel but no private group, are audited, and lose everything when demoted', async () => {
    const more = { members: [root.userId], settings: { add: 'admins' } };
    const [id, group] = [
      await create('locked', more),
      await create('private', { ...more, channel: false }),
    ];
    await expectOk(update(id, { membersCanPin: false, membersCanSetTopic: false }));
    const { sequence } = await ann.sendText(id, 'hello');
    const { path } = await expectOk(
      call(root, 'BotsService/CreateHook', { conversationId: id, name: 'Deploy' }),
    );
    const postHook = async (): Promise<number> =>
      (await fetch(new URL(String(path), getUrl(0)), { method: 'POST', body: '{"text":"done"}' }))
        .status;
    assert.equal(await postHook(), 200);
    assert.deepEqual(await manage(id, sequence), [true]);
    assert.deepEqual(await manage(group, (await ann.sendText(group, 'x'))['sequence']), [
      'ROLE_REQUIRED',
    ]);
    await expectReason(update(id, { channel: false }, root), 'ROLE_REQUIRED');

    const { code } = await call(root, 'ConversationsService/CreateInvite', {
      conversationId: id,
      accountsOnly: false,
    });
    const joinAsGuest = (): Promise<Json> =>
      ann.request('POST', '/v1/auth/guest', { inviteCode: code, displayName: 'Gus' }, '');
    await expectOk(joinAsGuest());
    await expectOk(call(await signUp('cid'), 'ConversationsService/AcceptInvite', { code }));
    const { inviteId } = await call(ann, 'ConversationsService/CreateInvite', {
      conversationId: id,
    });
    const invites = await call(root, 'ConversationsService/ListInvites', { conversationId: id });
    assert.ok(JSON.stringify(invites).includes(String(inviteId)));
    await expectOk(
      call(root, 'ConversationsService/RevokeInvite', { conversationId: id, inviteId }),
    );

    const audit = await parley('audit', 'list', '--act', 'channel', '--json');
    for (const action of [
      'add-members',
      'remove-member',
      'create-invite',
      'create-webhook',
      'pin',
      'update',
    ])
      assert.ok(audit.includes(action), `${action} in ${audit}`);
    assert.ok(audit.includes(id) && !audit.includes(group));

    await parley('user', 'role', 'rita', 'none');
    assert.deepEqual(await manage(id, sequence), ['ROLE_REQUIRED']);
    assert.equal(await postHook(), 403);
    await expectReason(joinAsGuest(), 'INVITE_EXPIRED');
    await parley('user', 'role', 'rita', 'admin');
  });

  it('can join an archived channel to unarchive it', async () => {
    const id = await create('attic');
    await update(id, { archived: true });
    await expectReason(bob.request('POST', `/v1/channels/${id}:join`, {}), 'CONVERSATION_CLOSED');
    await expectOk(root.request('POST', `/v1/channels/${id}:join`, {}));
    await expectOk(update(id, { archived: false }, root));
  });
}

function testImportsAndLimits(): void {
  it('give an imported channel the defaults and size of a created one, and a free name', async () => {
    const created = await read(await create('lobby'));
    const dir = join(cluster.dataDir, 'source');
    const common = { type: 'conversation', channel: true, members: ['ann', 'bob', 'x', 'y'] };
    const lines = [
      { ...common, id: 'a', name: 'lobby', archived: true },
      { ...common, id: 'b', name: 'Lobby' },
      { ...common, id: 'c', name: 'strict', membersCanPin: false },
    ];
    mkdirSync(dir);
    writeFileSync(join(dir, 'history.jsonl'), lines.map((line) => JSON.stringify(line)).join('\n'));
    assert.match(
      await parley('import', dir, '--existing', 'same'),
      /same name as an existing channel/,
    );
    await parley('import', dir, '--existing', 'same');
    const found = await list('lobby');
    assert.deepEqual(
      found.map(({ name, archived }) => `${String(name)} ${archived === true}`).sort(),
      ['Lobby-2 false', 'lobby false', 'lobby true'],
    );
    const id = String(found.at(-1)?.['conversationId']);
    const imported = await read(id);
    for (const field of ['settings', 'membersCanPin', 'membersCanSetTopic', 'membersMax'])
      assert.deepEqual(imported[field], created[field], field);
    assert.deepEqual([imported['memberCount'], imported['membersMax']], [4, 10_000]);
    await expectOk(update(id, { topic: 'Welcome' }, bob));
    await expectOk(pin(id, (await ann.sendText(id, 'hi'))['sequence'], bob));
    const strict = await read(String((await list('strict'))[0]?.['conversationId']));
    assert.deepEqual([strict['membersCanPin'], strict['membersCanSetTopic']], [undefined, true]);
  });

  it('report the users whom a full default channel skipped, and add them when there is room', async () => {
    const id = await create('everyone', { members: [bob.userId] });
    const setLimit = async (limit: number): Promise<void> => {
      await parley('settings', 'set', `PARLEY_CHANNEL_MEMBERS_MAX=${limit}`);
      await waitFor(async () => (await read(id))['membersMax'] === limit, 'the limit', WAIT);
    };
    const waitForJoin = (user: RestUser): Promise<unknown> =>
      waitFor(
        async () => (await read(id, user))['status'] === 200,
        `the join of ${user.name}`,
        WAIT,
      );
    const waitForDoctor = (pattern: RegExp, isFound: boolean): Promise<unknown> =>
      waitFor(async () => pattern.test(await parley('doctor')) === isFound, 'the doctor', WAIT);
    await setLimit(2);
    await expectOk(root.request('POST', `/v1/channels/${id}:setDefault`, { isDefault: true }));
    const [dee, eve] = [await signUp('dee'), await signUp('eve')];
    await waitForDoctor(new RegExp(`${id} is full.*skipped 2 new users`), true);
    await call(bob, 'ConversationsService/RemoveMember', { conversationId: id, userId: 'me' });
    await waitForJoin(dee);
    await expectReason(read(id, eve), 'CONVERSATION_UNKNOWN');
    await setLimit(10);
    await waitForJoin(eve);
    await waitForDoctor(/is full/, false);
  });
}
