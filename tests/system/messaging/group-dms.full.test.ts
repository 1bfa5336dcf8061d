// @no-rerun
// @covers broker/conversation/group-dm api/conversations/group-dm services/import-export/import/store/imported-group services/import-export/imported-group core/rules/group-dm services/push/group-dm
/** Tests group DMs against a real server: their identity, their privacy, imports, and current and released clients. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { FakeWebPush } from '../../../services/push/testing/fake-web-push.ts';
import {
  exchangeMessages,
  loadCurrentSdk,
  loadReleasedSdk,
  SdkDevice,
} from '../../compat/sdk-device.ts';
import { ApplicationsFixture } from '../applications/fixture.ts';
import { SECRET, writeMattermostExport, writeSlackExport } from '../imports/group-dm-exports.ts';
import { type Json, RestUser } from '../../harness/users/rest-user.ts';

const PARLEY = fileURLToPath(new URL('../../../tools/parley.ts', import.meta.url));

type Trio = readonly [RestUser, RestUser, RestUser];

const open = (user: RestUser, others: readonly { userId: string }[]): Promise<Json> =>
  user.request('POST', '/v1/group-dms', { userIds: others.map(({ userId }) => userId) });

const readTexts = async (user: RestUser, id: unknown): Promise<string> =>
  JSON.stringify(await user.request('GET', `/v1/conversations/${String(id)}/messages`));

describe('group DMs', () => {
  const pushService = new FakeWebPush();
  const devices: SdkDevice[] = [];
  let fixture: ApplicationsFixture;
  let eve: RestUser;

  before(async () => {
    await pushService.start();
    fixture = await ApplicationsFixture.start({
      PARLEY_RATE_LIMITS: 'off',
      PARLEY_PUSH_PRIVATE: 'on',
    });
    eve = await signUp('eve');
  });
  after(async () => {
    await Promise.all(devices.map((device) => device.stop()));
    await fixture.stop();
    await pushService.stop();
  });

  const signUp = (name: string): Promise<RestUser> =>
    new RestUser(fixture.server.url, name).signUp();
  const signUpTrio = (suffix: string): Promise<Trio> =>
    Promise.all([signUp(`ann${suffix}`), signUp(`bob${suffix}`), signUp(`cid${suffix}`)]);
  const parley = (...args: string[]): Promise<{ stdout: string }> =>
    promisify(execFile)(process.execPath, [PARLEY, '--data-dir', fixture.server.dataDir, ...args]);

  async function assertPrivate(member: RestUser, conversationId: unknown): Promise<void> {
    const path = `/v1/conversations/${String(conversationId)}`;
    for (const [method, suffix, body] of [
      ['PATCH', '', { channel: true }],
      ['PATCH', '', { name: 'ours' }],
      ['POST', '/members', { userIds: [eve.userId] }],
      ['POST', '/invites', {}],
      ['POST', '/hooks', { name: 'hook' }],
    ] as const)
      assert.equal((await member.request(method, path + suffix, body))['reason'], 'ROLE_REQUIRED');
    assert.equal((await eve.request('GET', path))['reason'], 'CONVERSATION_UNKNOWN');
  }

  it('are one conversation when all members open them at once', async () => {
    const trio = await signUpTrio('1');
    const results = await Promise.all(
      [...trio, ...trio].map((user, i) => open(user, i % 2 === 0 ? trio : trio.toReversed())),
    );
    const [{ conversationId, kind, groupDm, name, head, memberUserIds } = {}] = results;
    assert.deepEqual([kind, groupDm, name, head], ['group', true, 'ann1, bob1, cid1', 1]);
    assert.deepEqual(new Set(memberUserIds as string[]), new Set(trio.map((one) => one.userId)));
    assert.ok(results.every((result) => result['conversationId'] === conversationId));
    assert.notEqual((await open(eve, trio))['conversationId'], conversationId);
  });

  it('reject too few or too many users, unknown users, guests and blocked users', async () => {
    const [ann, bob, cid] = await signUpTrio('2');
    const many = Array.from({ length: 9 }, (_, i) => ({
      userId: ann.userId.slice(0, -2) + `0${i}`,
    }));
    for (const others of [[], [bob], [ann, bob, bob], many])
      assert.equal((await open(ann, others))['reason'], 'BAD_FIELD');
    assert.equal((await open(ann, many.slice(0, 2)))['reason'], 'USER_UNKNOWN');
    const group = await ann.request('POST', '/v1/conversations', {
      requestId: randomUUID(),
      name: 'visitors',
    });
    const invites = `/v1/conversations/${String(group['conversationId'])}/invites`;
    const { code: inviteCode } = await ann.request('POST', invites, { accountsOnly: false });
    const request = { inviteCode, displayName: 'Dora', requestId: randomUUID() };
    const { tokens } = await ann.request('POST', '/v1/auth/guest', request, '');
    assert.equal((await open(ann, [bob, tokens as { userId: string }]))['reason'], 'USER_UNKNOWN');
    const { conversationId } = await open(ann, [bob, cid]);
    const contact = await bob.request('PUT', `/v1/contacts/${ann.userId}`, { state: 'blocked' });
    assert.equal(contact['status'], 200);
    assert.equal((await open(ann, [bob, eve]))['reason'], 'BLOCKED');
    assert.equal((await open(ann, [bob, cid]))['conversationId'], conversationId);
  });

  it('stay closed to members, the server-side API and the console', async () => {
    const [ann, bob, cid] = await signUpTrio('3');
    const conversationId = String((await open(ann, [bob, cid]))['conversationId']);
    await assertPrivate(ann, conversationId);
    const { backend } = await fixture.openBuiltIn();
    const path = `conversations/parley:${conversationId}`;
    for (const [route, body] of [
      [`POST ${path}/members:upsert`, { members: [{ user: `parley:${eve.userId}` }] }],
      [`PUT ${path}`, { name: 'ours' }],
    ] as const)
      assert.match(String((await backend.request(route, body)).json.message), /to the workspace/);
    assert.doesNotMatch((await parley('group', 'list')).stdout, new RegExp(conversationId));
  });

  it("need an application's start_dms permission, and only its users", async () => {
    const shop = await fixture.createApplication('shop');
    const [buyer, ...others] = await Promise.all(['a', 'b', 'c'].map((name) => shop.signIn(name)));
    assert.ok(buyer);
    const userIds = others.map(({ userId }) => userId);
    const denied = await buyer.request('POST /v1/group-dms', { userIds });
    assert.match(String(denied.json.message), /start_dms/);
    const grantFor = (conversationType: string): Promise<void> =>
      shop.update({
        policy: { grants: [{ role: '*', conversationType, permissions: ['start_dms'] }] },
      });
    await grantFor('group');
    const mistyped = await buyer.request('POST /v1/group-dms', { userIds });
    assert.match(String(mistyped.json.message), /start_dms permission in .* type direct/);
    await grantFor('direct');
    const foreign = await buyer.request('POST /v1/group-dms', {
      userIds: [...userIds, eve.userId],
    });
    assert.equal(foreign.json.reason, 'USER_UNKNOWN');
    assert.equal((await open(eve, others))['reason'], 'USER_UNKNOWN');
    const { conversationId, type } = await buyer.call('POST /v1/group-dms', { userIds });
    assert.equal(type, 'direct');
    const route = `POST conversations/parley:${String(conversationId)}/members:upsert`;
    await shop.signIn('d');
    const added = await shop.backend.request(route, { members: [{ user: 'd' }] });
    assert.match(JSON.stringify(added.json), /ROLE_REQUIRED/);
  });

  it("title a push notification with the other members' current names", async () => {
    const [ann, bob, cid] = await signUpTrio('4');
    const subscription = pushService.subscribe();
    await bob.registerPush(subscription);
    const { conversationId } = await open(ann, [bob, cid]);
    await cid.request('PATCH', '/v1/users/me', { displayName: 'Cid Clark' });
    await ann.sendText(String(conversationId), 'lunch?');
    await waitFor(() => pushService.taken.length > 0, 'the notification');
    assert.match(JSON.stringify(pushService.taken), /"title":"ann4, Cid Clark"/);
  });

  it('are created by imports, and found by selecting the same users', async () => {
    const { root } = fixture.server;
    const writeNative = (folder: string, members: readonly string[], fields: object): string => {
      const lines = [
        { type: 'conversation', id: folder, members, ...fields },
        { type: 'message', conversation: folder, sender: members[1], timeMs: 1.6e12, text: SECRET },
      ];
      mkdirSync(folder);
      writeFileSync(`${folder}/history.jsonl`, lines.map((one) => JSON.stringify(one)).join('\n'));
      return folder;
    };
    const writers: readonly ((folder: string, members: readonly string[]) => string)[] = [
      writeSlackExport,
      writeMattermostExport,
      (folder, members) => writeNative(folder, members, { kind: 'direct' }),
      (folder, [first = '', second = '', third]) =>
        writeNative(folder, [first, second], {
          groupDm: true,
          members: [first, second, { id: third, historyFromMs: 1.5e12 }],
        }),
    ];
    for (const [i, write] of writers.entries()) {
      const [ann, bob, cid] = await signUpTrio(`5${i}`);
      const folder = write(`${root}/source${i}`, [ann.name, bob.name, cid.name]);
      await parley('import', folder, '--existing', 'same');
      const { conversationId, groupDm, head } = await open(cid, [ann, bob]);
      assert.equal(groupDm, true);
      assert.match(await readTexts(cid, conversationId), new RegExp(SECRET));
      await assertPrivate(ann, conversationId);
      if (i > 0) continue;
      await parley('import', folder, '--existing', 'same');
      assert.equal((await open(ann, [bob, cid]))['head'], head);
    }
  });

  it('work between current and released clients, also encrypted and after leaving', async () => {
    const { url, root } = fixture.server;
    const [current, released] = await Promise.all([loadCurrentSdk(), loadReleasedSdk(root)]);
    const [ann, bob, cid] = await Promise.all([
      new SdkDevice(current, url).signUp('ann6'),
      new SdkDevice(released, url).signUp('bob6'),
      new SdkDevice(current, url).signUp('cid6'),
    ]);
    devices.push(ann, bob, cid);
    const conversation = await ann.client.openGroupDm([bob.userId, cid.userId]);
    const { id, info } = conversation;
    let texts = await exchangeMessages(id, [ann, bob]);
    await waitFor(() => info.get().name === 'bob6, cid6', 'the names of the other members');
    await cid.e2ee.enable(id);
    texts = await exchangeMessages(id, [ann, bob], texts);
    await cid.client.conversation(id).members.leave();
    await waitFor(() => info.get().name === 'bob6', 'the title to follow the members');
    await exchangeMessages(id, [ann, bob], texts);
    assert.equal((await cid.client.openGroupDm([ann.userId, bob.userId])).id, id);
    await waitFor(() => info.get().name === 'bob6, cid6', 'the returning member');
    const timeline = cid.client.conversation(id).timeline();
    await conversation.send({ text: { body: 'welcome back' } }).accepted;
    const getShown = (): string => JSON.stringify(timeline.get().rows);
    await waitFor(() => getShown().includes('welcome back'), 'the decrypted message');
    assert.doesNotMatch(getShown(), /Answer 4/);
  });
});
