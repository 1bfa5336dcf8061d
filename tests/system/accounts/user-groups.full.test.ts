// @covers services/team/user-groups api/messages/group-mentions.ts cli/user-group- clients/sdk/src/encrypted/group-mentions.ts
// @no-rerun
/** Tests user groups and their mentions on a real server, through every send path. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Client as GrpcClient, credentials, Metadata } from '@grpc/grpc-js';
import { type Content, listUserGroups, type Message } from '@parley/sdk';
import { after, before, describe, it } from 'mocha';
import { newId } from '../../../core/ids.ts';
import { findFreePort } from '../../../core/testing/free-port.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { getCodec } from '../../../proto/codec.ts';
import * as brokerPb from '../../../proto/gen/parley/broker/v1/broker_pb.ts';
import { CuttableProxy } from '../../../cluster/links/testing/cuttable-proxy.ts';
import { CLEAN_ENV } from '../../harness/clean-env.ts';
import { loadCurrentSdk, loadReleasedSdk, SdkDevice } from '../../compat/sdk-device.ts';
import { PASSWORD, PostgresUnderTest } from '../../log-engines/postgres-under-test.ts';
import { type Json, RestUser } from '../../harness/users/rest-user.ts';
import { Backend, createServiceToken } from '../server-api/backend.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';
import type { Employee } from '../../sso/test-provider.ts';
import { SsoProvider } from '../../sso/sso-provider.ts';

type Person = Pick<RestUser, 'userId'>;

const PARLEY = fileURLToPath(new URL('../../../tools/parley.ts', import.meta.url));

const server = new ServerUnderTest({ env: { PARLEY_ENCRYPTION: 'optional' } });
const provider = new SsoProvider();
let postgres: PostgresUnderTest;
let proxy: CuttableProxy;
let grpcPort = 0;
let service: RestUser;
let ana: RestUser;
let bob: RestUser;
let cem: RestUser;
/** Belongs to none of the conversations. */
let dee: RestUser;

async function call<T = Json>(user: RestUser, route: string, body?: Json): Promise<T> {
  const [method = '', path = ''] = route.split(' ');
  const { status, ...response } = await user.request(method, path, body);
  if (Number(status) >= 300) throw new Error(JSON.stringify(response));
  return response as T;
}

const callAdmin = <T = Json>(method: string, body: Json = {}): Promise<T> =>
  call<T>(service, `POST /parley.admin.v1.AdminService/${method}`, body);
const toIds = (...users: Person[]): string[] => users.map(({ userId }) => userId).toSorted();
const signUp = (name: string): Promise<RestUser> => new RestUser(server.url, name).signUp();
const withToken = (token: string): RestUser =>
  Object.assign(new RestUser(server.url, ''), { token });

async function runCli(...args: string[]): Promise<string> {
  const command = [PARLEY, '--data-dir', server.dataDir, 'user-group', ...args];
  return (await promisify(execFile)(process.execPath, command, { env: CLEAN_ENV })).stdout;
}

async function createUserGroup(members: Person[], more: Json = {}): Promise<string> {
  const request = { handle: `g${randomUUID()}`, userIds: toIds(...members), ...more };
  return String((await callAdmin('CreateUserGroup', request))['userGroupId']);
}

const setMembers = (userGroupId: string, ...users: Person[]): Promise<Json> =>
  callAdmin('UpdateUserGroup', { userGroupId, addUserIds: toIds(...users), removeOthers: true });

async function listMembers(userGroupId: string): Promise<string[]> {
  const { members = [] } = await callAdmin<{ members?: Person[] }>('GetUserGroup', { userGroupId });
  return toIds(...members);
}

async function createChat(...more: Person[]): Promise<string> {
  const request = { requestId: randomUUID(), name: 'Crew', members: toIds(bob, cem, ...more) };
  return String((await call(ana, 'POST /v1/conversations', request))['conversationId']);
}

/** The entities claim a user, which the server must ignore. */
function mention(...userGroupIds: string[]): Content & Json {
  const entities = userGroupIds.map((userGroupId, i) => ({
    ...{ type: 'mention_group', offset: 5 * i, length: 4 },
    ...{ userGroupId, userIds: [cem.userId] },
  }));
  return { text: { body: `${'@ops '.repeat(entities.length)}help`, entities } };
}

const send = (user: RestUser, id: string, body: Json, more: Json = {}): Promise<Json> =>
  call(user, `POST /v1/conversations/${id}/messages`, { body, ...more });

async function readLast(id: string): Promise<Message | undefined> {
  const page = await call<{ messages: Message[] }>(bob, `GET /v1/conversations/${id}/messages`);
  return page.messages
    .filter(({ content }) => content?.message)
    .toSorted((a, b) => b.sequence - a.sequence)[0];
}

const toAudiences = (content: Pick<Content, 'text'> | undefined): string[][] =>
  (content?.text?.entities ?? []).map(({ userIds = [] }) => userIds.toSorted());
/** Returns the users of each entity in the newest message. */
const readAudiences = async (id: string): Promise<string[][]> =>
  toAudiences((await readLast(id))?.content?.message);

async function countMentions(user: RestUser, id: string): Promise<number> {
  const { me } = await call<{ me: Json }>(user, `GET /v1/conversations/${id}`);
  return Number(me['mentionCount'] ?? 0);
}

async function signInWithSso(login: string, claims: object): Promise<Person> {
  provider.people.set(login, { name: login, ...claims } satisfies Employee);
  const anonymous = withToken('');
  const returnUrl = `http://localhost:${new URL(server.url).port}/sign-in`;
  const { ticket, url } = await call(anonymous, 'POST /v1/auth/provider', { returnUrl });
  const returnedUrl = await provider.signIn(String(url), login);
  const request = { ticket, returnedUrl };
  return (await call<{ tokens: Person }>(anonymous, 'POST /v1/auth/continue', request)).tokens;
}

async function publish(request: Json): Promise<void> {
  const client = new GrpcClient(`127.0.0.1:${grpcPort}`, credentials.createInsecure());
  const metadata = new Metadata();
  metadata.set('authorization', `Bearer ${service.token}`);
  const input = getCodec(brokerPb.PublishRequestSchema);
  const stream = client.makeBidiStreamRequest(
    '/parley.broker.v1.BrokerService/Publish',
    (json: Json) => Buffer.from(input.encode(input.fromJson(json))),
    (bytes) => getCodec(brokerPb.PublishResponseSchema).toJson(bytes),
    metadata,
  );
  stream.end(request);
  const [response] = (await once(stream, 'data')) as [Json];
  await once(stream, 'end');
  client.close();
  assert.ok(response['commit'], JSON.stringify(response));
}

describe('user groups', () => {
  before(async () => {
    await provider.start();
    postgres = await PostgresUnderTest.createPrimary();
    proxy = new CuttableProxy(postgres.port);
    grpcPort = await findFreePort();
    const address = await proxy.start();
    await server.start({
      ...provider.settings,
      PARLEY_GRPC_PORT: String(grpcPort),
      PARLEY_POSTGRES_URL: `postgres://parley:${encodeURIComponent(PASSWORD)}@${address}/postgres?sslmode=disable`,
    });
    service = withToken(await createServiceToken(server, 'admin,server,broker,act_as'));
    ana = await signUp('ana');
    [bob, cem, dee] = await Promise.all([signUp('bob'), signUp('cem'), signUp('dee')]);
  });
  after(async () => {
    await server.remove();
    proxy.stop();
    await Promise.all([provider.stop(), postgres.remove()]);
  });

  it('are managed with the CLI, audited, and listed to members', async () => {
    const { userGroupId } = JSON.parse(await runCli('create', '@oncall', 'ana', '--json')) as Json;
    await runCli('set-members', 'oncall', 'bob', '@cem');
    await runCli('update', 'oncall', '--name', 'On call');
    assert.match(await runCli('show', 'oncall'), /On call\n.*\nbob .*\ncem /);
    const summary = { userGroupId, handle: 'oncall', name: 'On call', memberCount: 2 };
    assert.deepEqual(await call(dee, 'GET /v1/user-groups'), { userGroups: [summary] });
    assert.deepEqual(await call(dee, `GET /v1/user-groups?userGroupIds=${String(userGroupId)}`), {
      userGroups: [{ ...summary, userIds: toIds(bob, cem) }],
    });
    await runCli('delete', 'oncall');
    await assert.rejects(runCli('show', 'oncall'), /there is no user group oncall/);
    const isAudited = async (): Promise<boolean> => {
      const log = JSON.stringify(await callAdmin('ListAudit', { about: userGroupId }));
      const actions = ['create', 'update', 'delete'].map((verb) => `admin.${verb}-user-group`);
      return [...actions, cem.userId].every((text) => log.includes(text));
    };
    await waitFor(isAudited, 'the audit entries');
  });

  it('never share a handle with a user or a built-in mention', async () => {
    for (const handle of ['channel', 'here', 'all', 'everyone', 'Ops', 'ops.', 'ｏｐｓ', ''])
      await assert.rejects(createUserGroup([], { handle }), /BAD_FIELD/);
    const userGroupId = await createUserGroup([], { handle: 'design' });
    for (const attempt of [
      () => createUserGroup([], { handle: 'ana' }),
      () => createUserGroup([], { handle: 'design' }),
      () => callAdmin('UpdateUserGroup', { userGroupId, handle: 'ana' }),
      () => callAdmin('CreateUser', { username: 'design' }),
      () => callAdmin('AddBot', { userName: 'design' }),
      () => call(dee, 'PATCH /v1/users/me', { username: 'design' }),
    ])
      await assert.rejects(attempt, /USERNAME_TAKEN/);
    await callAdmin('UpdateUserGroup', { userGroupId, handle: 'artists' });
    await callAdmin('CreateUser', { username: 'design' });
  });

  it('mention only their enabled members in the conversation', async () => {
    const [disabled, erased] = await Promise.all([signUp('disabled'), signUp('erased')]);
    const id = await createChat(disabled, erased);
    const group = await createUserGroup([ana, bob, dee, disabled, erased]);
    await callAdmin('DisableUser', { user: disabled.userId });
    await callAdmin('EraseUser', { user: erased.userId });
    await send(ana, id, { message: mention(group, newId('ugr', Date.now())) });
    assert.deepEqual(await readAudiences(id), [toIds(bob)]);
    assert.deepEqual([await countMentions(bob, id), await countMentions(cem, id)], [1, 0]);
    assert.deepEqual(await listMembers(group), toIds(ana, bob, dee, disabled));
    const { conversationId } = await send(ana, `direct:${bob.userId}`, { message: mention(group) });
    assert.deepEqual(await readAudiences(String(conversationId)), [toIds(bob)]);
  });

  it('deduplicate a retry after the group changed or was deleted', async () => {
    const [id, userGroupId] = [await createChat(), await createUserGroup([bob])];
    const clientMessageId = randomUUID();
    const attempt = async (): Promise<unknown> =>
      (await send(ana, id, { message: mention(userGroupId) }, { clientMessageId }))['sequence'];
    const sequence = await attempt();
    await setMembers(userGroupId, cem);
    assert.equal(await attempt(), sequence);
    await callAdmin('DeleteUserGroup', { userGroupId });
    assert.equal(await attempt(), sequence);
    assert.deepEqual(await readAudiences(id), [toIds(bob)]);
  });

  it('keep their users in an edit, and notify no one in a forward', async () => {
    const [id, first] = [await createChat(), await createUserGroup([bob])];
    const { sequence, messageId } = await send(ana, id, { message: mention(first) });
    await setMembers(first, cem);
    const second = await createUserGroup([bob, cem]);
    await send(ana, id, { edit: { target: { sequence }, message: mention(first, second) } });
    assert.deepEqual(await readAudiences(id), [toIds(bob), toIds(bob, cem)]);
    const other = await createChat();
    const copy = await send(ana, other, { message: { ...mention(first), forwardOf: messageId } });
    assert.deepEqual([await readAudiences(other), await countMentions(cem, other)], [[], 0]);
    const target = { sequence: copy['sequence'] };
    await send(ana, other, { edit: { target, message: mention(first) } });
    assert.deepEqual(await readAudiences(other), []);
  });

  it('are hidden from guests and application users', async () => {
    const backend = new Backend(server.url, service.token);
    await backend.call('PUT users/customer', {});
    const { userId } = await callAdmin<Person>('GetUser', { user: 'app:customer' });
    const [id, group] = [await createChat(), await createUserGroup([bob])];
    await assert.rejects(setMembers(group, { userId }), /USER_UNKNOWN/);
    const direct = { to: `direct:${bob.userId}`, body: { message: mention(group) } };
    await publish({ as: userId, send: direct });
    const { conversationId } = await send(bob, `direct:${userId}`, {
      reaction: { target: { sequence: 1 }, emoji: '👍' },
    });
    assert.equal((await readLast(String(conversationId)))?.senderUserId, userId);
    assert.deepEqual(await readAudiences(String(conversationId)), []);
    const invite = await call(ana, `POST /v1/conversations/${id}/invites`, {
      requestId: randomUUID(),
      accountsOnly: false,
    });
    const { tokens } = await call<{ tokens: Json }>(withToken(''), 'POST /v1/auth/guest', {
      inviteCode: invite['code'],
      displayName: 'Guest',
    });
    const guest = withToken(String(tokens['accessToken']));
    await assert.rejects(call(guest, 'GET /v1/user-groups'), /SCOPE_REQUIRED/);
    await send(guest, id, { message: mention(group) });
    assert.equal((await readLast(id))?.senderUserId, tokens['userId']);
    assert.deepEqual([await readAudiences(id), await countMentions(bob, id)], [[], 0]);
  });

  it('are resolved for webhooks, backends, Publish and scheduled messages', async () => {
    const group = await createUserGroup([bob, dee]);
    const message = mention(group);
    const paths: Record<string, (id: string) => Promise<unknown>> = {
      async webhook(id) {
        const { path } = await call(ana, `POST /v1/conversations/${id}/hooks`, { name: 'Alerts' });
        const body = JSON.stringify({ text: `<!subteam^${group}|@ops> disk full` });
        assert.ok((await fetch(server.url + String(path), { method: 'POST', body })).ok);
      },
      backend: (id) =>
        new Backend(server.url, service.token).call('POST messages', {
          conversation: `parley:${id}`,
          body: { message },
        }),
      publish: (to) => publish({ as: ana.userId, send: { to, body: { message } } }),
      async scheduled(conversationId) {
        const item = { requestId: randomUUID(), conversationId, message };
        await call(ana, 'POST /v1/scheduled', { ...item, dueTimeMs: Date.now() + 1000 });
        await waitFor(() => readLast(conversationId), 'the scheduled message');
      },
    };
    for (const [name, sendTo] of Object.entries(paths)) {
      const id = await createChat();
      await sendTo(id);
      assert.deepEqual(await readAudiences(id), [toIds(bob)], name);
      assert.equal(await countMentions(bob, id), 1, name);
    }
  });

  for (const isEncrypted of [false, true])
    it(`are sent and edited by the SDK ${isEncrypted ? 'with' : 'without'} encryption, and a released SDK reads them`, async () => {
      const sdk = await loadCurrentSdk();
      const join = (name: string, version = sdk): Promise<SdkDevice> =>
        new SdkDevice(version, server.url).signUp(`${name}-${isEncrypted}`);
      const [author, reader] = [await join('author'), await join('reader')];
      const old = await join('old', await loadReleasedSdk(server.root));
      try {
        const group = await createUserGroup([author, reader, dee]);
        assert.equal((await listUserGroups(reader.client, [group]))[0]?.userIds?.length, 3);
        const request = { name: 'Crew', members: toIds(reader, old) };
        const chat = isEncrypted
          ? (author.client.encrypted ?? assert.fail()).createGroup(request)
          : author.client.createGroup(request);
        const sent = chat.send(mention(group));
        await sent.accepted;
        await old.expectTexts(chat.id, ['@ops help']);
        await reader.expectTexts(chat.id, ['@ops help']);
        const timeline = reader.client.conversation(chat.id).timeline();
        const read = (): string[][] =>
          toAudiences(timeline.get().rows.findLast((row) => row.is === 'message')?.content);
        await waitFor(() => read().length === 1, 'the message');
        assert.deepEqual(read(), [toIds(reader)]);
        await setMembers(group, old);
        chat.timeline();
        await chat.edit(sent.key, mention(group, await createUserGroup([old]))).accepted;
        await waitFor(() => read().length === 2, 'the edit');
        assert.deepEqual(read(), [toIds(reader), toIds(old)]);
        await old.expectTexts(chat.id, ['@ops @ops help (edited)']);
        assert.equal(chat.info.get().encrypted === true, isEncrypted);
      } finally {
        await Promise.all([author, reader, old].map((device) => device.stop()));
      }
    });

  it('follow the groups claim at each SSO sign-in', async () => {
    const [linked, manual] = [
      await createUserGroup([bob], { ssoGroup: '/staff/SRE, Berlin' }),
      await createUserGroup([]),
    ];
    const user = await signInWithSso('vera', { groups: ['other', '/staff/SRE, Berlin'] });
    await setMembers(manual, user);
    assert.deepEqual(await listMembers(linked), toIds(bob, user));
    const overage = { _claim_names: { groups: 'src1' }, _claim_sources: { src1: { JWT: 'x' } } };
    for (const [claims, isMember] of [
      [overage, true],
      [{ groups: ['/staff/sre, berlin'] }, false],
      [overage, false],
      [{ groups: '/staff/SRE, Berlin' }, true],
      [{}, false],
    ] as const) {
      await signInWithSso('vera', claims);
      const expected = isMember ? toIds(bob, user) : toIds(bob);
      assert.deepEqual(await listMembers(linked), expected, JSON.stringify(claims));
    }
    assert.deepEqual(await listMembers(manual), toIds(user));
    const countEntries = async (): Promise<number | undefined> =>
      (await callAdmin<{ entries?: Json[] }>('ListAudit', { act: 'user.user-group' })).entries
        ?.length;
    await waitFor(async () => (await countEntries()) === 4, 'the audit entries');
  });

  it('are plain text while the feature is off', async () => {
    const [id, group] = [await createChat(), await createUserGroup([bob])];
    await callAdmin('SetSettings', { set: ['PARLEY_FEATURES_OFF=userGroups'] });
    await assert.rejects(call(ana, 'GET /v1/user-groups'), /FEATURE_DISABLED/);
    await send(ana, id, { message: mention(group) });
    assert.deepEqual(await readAudiences(id), []);
    await callAdmin('SetSettings', { unset: ['PARLEY_FEATURES_OFF'] });
  });

  it('still notify during a database outage', async () => {
    const [id, group] = [await createChat(), await createUserGroup([bob])];
    proxy.stop();
    await assert.rejects(callAdmin('ListUserGroups'), /BACKEND_UNAVAILABLE/);
    await send(ana, id, { message: mention(group) });
    assert.deepEqual(await readAudiences(id), [toIds(bob)]);
  });
});
