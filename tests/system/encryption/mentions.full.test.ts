// @covers clients/sdk/src/encrypted/mention-tracker clients/sdk/src/e2ee/envelope api/encryption broker/service/listed-mentions services/push/relevance
/** Tests that a mention in an encrypted group notifies like any other mention, and reveals nothing else. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { type Conversation, openNotifications, type TextMessage } from '@parley/sdk';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { FakeWebPush } from '../../../services/push/testing/fake-web-push.ts';
import { loadCurrentSdk, loadReleasedSdk, type Sdk, SdkDevice } from '../../compat/sdk-device.ts';
import { Inbox } from '../../harness/peers/inbox.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';
import { type Json, RestUser } from '../../harness/users/rest-user.ts';

const PASSWORD = 'correct horse 2026';
const WAIT = { timeoutMs: 60_000 };
const FAST_JOBS = import.meta.resolve('../../harness/preload/fast-jobs.ts');
const EVERYONE = {
  text: { body: '@channel', entities: [{ type: 'mention_all', length: 8 }] },
} as const;

function mention(...users: readonly { readonly userId: string }[]): TextMessage {
  const entities = users.map(({ userId }) => ({ type: 'mention' as const, length: 1, userId }));
  return { text: { body: '@', entities } };
}

describe('a mention in an encrypted group', () => {
  const server = new ServerUnderTest();
  const [inbox, pushes] = [new Inbox(), new FakeWebPush()];
  const stops: (() => unknown)[] = [];
  let sdk: Sdk;
  before(async () => {
    await Promise.all([inbox.start(), pushes.start()]);
    await server.start({
      ...inbox.settings,
      NODE_OPTIONS: `${process.env['NODE_OPTIONS'] ?? ''} --import=${FAST_JOBS}`,
      PARLEY_PUBLIC_URL: 'https://chat.example.org',
      PARLEY_MAIL_NOTIFICATIONS: 'on',
      PARLEY_MAIL_NOTIFICATION_DELAY_MS: '1000',
      PARLEY_SIGNUP: 'open',
      PARLEY_PUSH_PRIVATE: 'on',
      PARLEY_CHANNEL_MENTIONS: 'admins',
      PARLEY_ENCRYPTION: 'on',
      PARLEY_RATE_LIMITS: 'off',
    });
    sdk = await loadCurrentSdk();
  });
  after(async () => {
    for (const stop of stops) await stop();
    await server.remove();
    await Promise.all([inbox.stop(), pushes.stop()]);
  });

  /** `rest` is a second device without keys, which sees only what the server knows. */
  async function createUser(version = sdk): Promise<SdkDevice & { rest: RestUser }> {
    const username = `u${randomUUID().slice(0, 8)}`;
    const device = await new SdkDevice(version, server.url).signUp(username);
    stops.push(() => device.stop());
    const rest = new RestUser(server.url, username);
    const { tokens } = await rest.request('POST', '/v1/auth/login', {
      username,
      password: PASSWORD,
    });
    const { accessToken: token, deviceId } = tokens as Json;
    Object.assign(rest, { token, deviceId });
    await rest.request('POST', '/v1/notification-settings', { level: 'mentions' });
    return Object.assign(device, { rest });
  }

  function createGroup(owner: SdkDevice, ...others: SdkDevice[]): Conversation {
    const members = others.map(({ userId }) => userId);
    return (owner.client.encrypted ?? assert.fail()).createGroup({ name: 'Crew', members });
  }

  async function send(chat: Conversation, message: TextMessage): Promise<number> {
    return (await chat.send(message).accepted).sequence;
  }

  async function countOnServer({ rest }: { rest: RestUser }, id: string): Promise<number> {
    const { me } = await rest.request('GET', `/v1/conversations/${id}`);
    return Number((me as Json)['mentionCount'] ?? 0);
  }

  it('causes a push, an email, a badge and an Activity item while the app is closed', async () => {
    const [ana, ben, cyd] = [await createUser(), await createUser(), await createUser()];
    const email = 'ben@example.org';
    const { ticket } = await ben.rest.request('PUT', '/v1/auth/email', {
      email,
      password: PASSWORD,
    });
    const code = await inbox.waitForMail(email, /Subject:.*?(\d{6,})/);
    await ben.rest.request('POST', '/v1/auth/email:confirm', { ticket, code });
    await ben.rest.registerPush(pushes.subscribe());
    await ben.client.stop();
    const chat = createGroup(ana, ben, cyd);
    await send(chat, { text: { body: 'Good morning' } });
    await send(chat, mention(cyd));
    const sequence = await send(chat, mention(ben));
    assert.equal(await countOnServer(ben, chat.id), 1);
    const { items } = await ben.rest.request('GET', '/v1/activity');
    assert.deepEqual(
      (items as Json[]).map((item) => [item['kind'], item['sequence']]),
      [['mention', sequence]],
    );
    await waitFor(() => pushes.taken.length > 0, 'the push', WAIT);
    assert.deepEqual(
      pushes.taken.map(({ payload }) => [payload['sequence'], payload['badge']]),
      [[sequence, 1]],
    );
    const mail = await inbox.waitForMail(email, /unread/i, WAIT.timeoutMs);
    assert.ok(mail.includes(chat.id));
    assert.doesNotMatch(mail, /Crew/);
  });

  it('counts once on the device, next to mentions from a released SDK and from edits', async () => {
    const [ana, ben] = [await createUser(), await createUser()];
    const old = await createUser(await loadReleasedSdk(server.root));
    const notifications = openNotifications(ben.client);
    stops.unshift(() => notifications.close());
    const chat = createGroup(ana, ben, old);
    chat.timeline();
    const expectCounts = (inApp: number, addedToPushes: number): Promise<unknown> => {
      const read = (): number[] => [
        ben.client.unread.get().mentions,
        notifications.activity.get().items.length,
        notifications.listLocalCounts('addressedCount').reduce((sum, { count }) => sum + count, 0),
      ];
      const expected = [inApp, inApp, addedToPushes].join();
      return waitFor(
        () => read().join() === expected,
        () => `${expected}, not ${read().join()}`,
        WAIT,
      );
    };
    const first = chat.send(mention(ben, old));
    await first.accepted;
    await expectCounts(1, 0);
    await waitFor(() => old.client.unread.get().mentions === 1, 'the released SDK’s count');
    await send(old.client.conversation(chat.id), mention(ben));
    await expectCounts(2, 1);
    assert.equal(await countOnServer(ben, chat.id), 1);
    await chat.edit(first.key, { text: { body: 'Never mind' } }).accepted;
    await expectCounts(1, 0);
    const second = chat.send({ text: { body: 'Hello' } });
    await second.accepted;
    await chat.edit(second.key, mention(ben)).accepted;
    await expectCounts(2, 1);
  });

  it('follows blocks, the @channel setting and the rules of threads', async () => {
    const [ana, ben, cyd] = [await createUser(), await createUser(), await createUser()];
    await cyd.rest.request('PUT', `/v1/contacts/${ana.userId}`, { state: 'blocked' });
    const chat = createGroup(ben, ana, cyd);
    const threadRoot = await send(chat, { text: { body: 'Plans' } });
    await ana.expectTexts(chat.id, ['Plans']);
    const own = ana.client.conversation(chat.id);
    const count = async (): Promise<number[]> =>
      Promise.all([ana, ben, cyd].map((user) => countOnServer(user, chat.id)));
    await send(own, mention(ben, cyd));
    assert.deepEqual(await count(), [0, 1, 0]);
    await assert.rejects(send(own, EVERYONE), { reason: 'MESSAGE_REFUSED' });
    await send(chat, EVERYONE);
    assert.deepEqual(await count(), [1, 1, 1]);
    await cyd.client.stop();
    await send(chat, { ...mention(cyd), threadRoot });
    assert.deepEqual(await count(), [1, 1, 1]);
    const { threads } = await cyd.rest.request('GET', '/v1/threads');
    assert.equal((threads as Json[] | undefined)?.length, 1);
  });

  it('is not listed in a DM or a silent message, and is not stored in the body', async () => {
    const [ana, ben] = [await createUser(), await createUser()];
    const chat = createGroup(ana, ben);
    await send(chat, { ...mention(ben), silent: true });
    assert.equal(await countOnServer(ben, chat.id), 0);
    await send(chat, mention(ben));
    const page = await ben.rest.request('GET', `/v1/conversations/${chat.id}/messages`);
    assert.match(JSON.stringify(page), /ciphertext/);
    assert.doesNotMatch(JSON.stringify(page), /mention/i);
    // A device without keys keeps the DM unencrypted.
    for (const { client, rest } of [ana, ben]) await client.devices.remove(rest.deviceId);
    const direct = ana.client.direct(ben.userId);
    await send(direct, mention(ben));
    assert.equal(direct.info.get().encrypted, true);
    const request = { conversationId: direct.id };
    const { me } = await ben.client.call<{ me: Json }>('Conversations.Get', request);
    assert.deepEqual([me['unreadCount'], me['mentionCount'] ?? 0], [1, 0]);
  });
});
