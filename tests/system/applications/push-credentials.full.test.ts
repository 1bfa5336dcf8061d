// @requires openssl
// @covers services/push services/accounts/applications cli/push- server/threads/push- server/workers/push-
/** A real server with a push thread. The mocks accept the credentials of the application `shop` and of the server. */
import assert from 'node:assert/strict';
import { generateKeyPairSync, randomBytes, randomUUID, type KeyObject } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { conversationSummaries, createClient, memoryStore, openNotifications } from '@parley/sdk';
import { createParley } from '@parley/server';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { FakeApns } from '../../../services/push/testing/fake-apns.ts';
import { FakeFcm } from '../../../services/push/testing/fake-fcm.ts';
import { createCertificate } from '../../outbound/mock-site.ts';
import { BackupRunner } from '../backup/backup-runner.ts';
import { ApplicationsFixture, type TestApplication } from './fixture.ts';

const WAIT = { timeoutMs: 60_000, intervalMs: 250 };
const toPem = ({ publicKey, privateKey }: Record<'publicKey' | 'privateKey', KeyObject>) => ({
  publicKey: publicKey.export({ type: 'spki', format: 'pem' }).toString(),
  privateKey: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
});
const APPLE = toPem(generateKeyPairSync('ec', { namedCurve: 'P-256' }));
const GOOGLE = toPem(generateKeyPairSync('rsa', { modulusLength: 2048 }));
const IDS = { topic: 'org.example.shop', keyId: 'KEY1234567', teamId: 'TEAM123456' };
const APNS = { ...IDS, key: APPLE.privateKey };
const ACCOUNT = { project: 'shop', clientEmail: 'push@example.org', publicKey: GOOGLE.publicKey };

describe("an application's push credentials", function () {
  this.timeout(180_000);
  const [google, decoy] = [new FakeFcm(ACCOUNT), new FakeFcm(ACCOUNT)];
  let apple: FakeApns;
  let directory: string;
  let fixture: ApplicationsFixture;
  let shop: TestApplication, broken: TestApplication, plain: TestApplication;

  const run = (...args: string[]) => new BackupRunner(fixture.server).run(args);
  const connect = ({ token }: TestApplication) => createParley({ url: fixture.server.url, token });
  const hasArrived = (token: string): boolean =>
    [...apple.taken, ...google.taken].some((one) => one.token === token);
  async function waitForAlert(token: string): Promise<unknown> {
    await waitFor(() => hasArrived(token), 'the notification');
    const { payload } = apple.taken.find((one) => one.token === token) ?? assert.fail();
    return (payload['aps'] as { alert: unknown }).alert;
  }
  const createFcm = (fields: object = {}) => ({
    serviceAccount: JSON.stringify({
      project_id: ACCOUNT.project,
      client_email: ACCOUNT.clientEmail,
      private_key: GOOGLE.privateKey,
      token_uri: decoy.tokenUri,
      ...fields,
    }),
  });
  function writeFile(name: string, text: string): string {
    writeFileSync(join(directory, name), text);
    return join(directory, name);
  }
  async function register(application: TestApplication, provider: string) {
    const [id, token] = [randomUUID(), randomBytes(32).toString('hex')];
    const user = await application.signIn(id);
    const path = `/v1/devices/${user.tokens.deviceId}`;
    await user.call(`PATCH ${path}`, { push: { provider, token } });
    await application.backend.call(`PUT conversations/${id}`, { members: [{ user: id }] });
    return {
      id,
      token,
      test: async () => (await user.call<{ answer: string }>(`POST ${path}:test`, {})).answer,
      notify: () =>
        application.backend.call('POST messages', {
          conversation: id,
          text: 'Hello',
          idempotencyKey: randomUUID(),
        }),
    };
  }

  before(async () => {
    directory = mkdtempSync(join(tmpdir(), 'parley-push-'));
    const pem = createCertificate('IP:127.0.0.1');
    apple = new FakeApns({ ...IDS, certificate: pem, key: pem, publicKey: APPLE.publicKey });
    await Promise.all([apple, google, decoy].map((one) => one.start()));
    fixture = await ApplicationsFixture.start({
      NODE_EXTRA_CA_CERTS: writeFile('ca.pem', pem),
      PARLEY_PUSH_THREADS: '1',
      PARLEY_LOG_LEVEL: 'debug',
      PARLEY_FCM_URL: google.url,
      PARLEY_APNS_URL: apple.url,
      PARLEY_APNS_TOPIC: IDS.topic,
      PARLEY_APNS_CERT_FILE: writeFile('apns.pem', pem),
    });
    shop = await fixture.createApplication('shop', { apns: APNS, fcm: createFcm() });
    broken = await fixture.createApplication('broken', {
      apns: { ...APNS, keyId: 'WRONG12345' },
      fcm: createFcm({ client_email: 'wrong@example.org' }),
    });
    plain = await fixture.createApplication('plain');
    const held =
      "select from parley_consumers.positions where consumer = 'push' and holder like '% push-1'";
    await waitFor(async () => (await fixture.runSql(held)).length === 4, 'the push thread', WAIT);
  });
  after(async () => {
    await fixture.stop();
    await Promise.all([apple, google, decoy].map((one) => one.stop()));
    rmSync(directory, { recursive: true });
  });

  it("apply to its users only, and ignore the key file's token_uri", async () => {
    const phones = [
      await register(shop, 'apns'),
      await register(plain, 'apns'),
      await register(shop, 'fcm'),
    ];
    for (const phone of phones) await phone.notify();
    await waitFor(
      () => phones.every(({ token }) => hasArrived(token)),
      'three notifications',
      WAIT,
    );
    const usedServers = phones.map(
      ({ token }) => apple.taken.find((one) => one.token === token)?.hasCertificate,
    );
    assert.deepEqual(usedServers, [false, true, undefined]);
    assert.match(await (await register(plain, 'fcm')).test(), /no credentials for fcm/);
    assert.equal(decoy.tokensGiven, 0);
  });

  it("deliver a system message under the application's name", async () => {
    const phone = await register(shop, 'apns');
    await phone.notify();
    assert.deepEqual(await waitForAlert(phone.token), { title: 'shop', body: 'Hello' });
  });

  it('are not used for staff, whom a nameless group of two notifies like a DM', async () => {
    const [agent, token] = [await fixture.createStaff('agent'), randomBytes(32).toString('hex')];
    await shop.admit(agent);
    await agent.call('POST /v1/notification-settings', { level: 'mentions' });
    await agent.call(`PATCH /v1/devices/${agent.tokens.deviceId}`, {
      push: { provider: 'apns', token },
    });
    const ann = await shop.signIn('ann', { name: 'Ann Lee' });
    const members = [{ user: 'ann' }, { user: `parley:${agent.userId}` }];
    for (const [key, fields] of Object.entries({ named: { name: 'Order' }, pair: {} })) {
      const { conversationId } = await shop.backend.call<{ conversationId: string }>(
        `PUT conversations/${key}`,
        { members, ...fields },
      );
      await ann.call('POST /parley.client.v1.MessagesService/Send', {
        to: conversationId,
        body: { message: { text: { body: key } } },
      });
    }
    assert.deepEqual(await waitForAlert(token), { title: 'Ann Lee', body: 'pair' });

    const credential = async () => ({ ...agent.tokens, token: agent.accessToken });
    const client = createClient({ url: fixture.server.url, credential, store: memoryStore() });
    await client.start();
    const notifications = openNotifications(client);
    try {
      const listUnread = () =>
        conversationSummaries(client)
          .get()
          .filter((one) => one.hasUnread);
      await waitFor(() => listUnread().length === 2, 'both conversations');
      await waitFor(() => notifications.addressedCount.get() === 1, "the pair's count");
      assert.deepEqual(
        listUnread().flatMap((one) => (one.isDirect ? [] : one.name)),
        ['Order'],
      );
    } finally {
      notifications.close();
      await client.stop();
    }
    assert.deepEqual(
      apple.taken.flatMap((one) => (one.token === token ? one.hasCertificate : [])),
      [true],
    );
  });

  it("keep the tokens that another app's credentials cannot reach", async () => {
    assert.equal(await (await register(plain, 'apns')).test(), 'apns: 200');
    const phone = await register(await fixture.createApplication('early'), 'apns');
    apple.answers.set(phone.token, { status: 400, reason: 'DeviceTokenNotForTopic' });
    assert.match(await phone.test(), /DeviceTokenNotForTopic/);
    apple.answers.clear();
    assert.equal(await phone.test(), 'apns: 200');
  });

  it('are tested with one call, which names the cause and the fix', async () => {
    assert.partialDeepStrictEqual((await connect(shop).testPushCredentials({})).results, [
      { provider: 'apns', accepted: true },
      { provider: 'fcm', accepted: true },
    ]);
    const { id: user, token } = await register(shop, 'fcm');
    await shop.backend.call('POST application:testPush', { user });
    assert.ok(hasArrived(token));
    await assert.rejects(connect(broken).testPushCredentials({ user }), { reason: 'USER_UNKNOWN' });
    await assert.rejects(connect(plain).testPushCredentials({}), /set apns or fcm first/);
    const { code, out: output } = await run('push', 'test', 'broken');
    assert.equal(code, 1);
    assert.match(
      output,
      /403 InvalidProviderToken; Apple rejected the key: check.*\nfcm .*Google rejected the key: generate/,
    );
  });

  it('appear in doctor while they are wrong, and deliver the backlog once corrected', async () => {
    const [waiting, other] = [await register(broken, 'apns'), await register(shop, 'apns')];
    await waiting.notify();
    const isReported = async () =>
      JSON.stringify(await fixture.admin.checkHealth({})).includes('parley push test broken');
    await waitFor(isReported, 'the advice', WAIT);
    assert.equal(await other.test(), 'apns: 200 (application credentials)');
    assert.ok(!hasArrived(waiting.token));
    const { code, out: output } = await run(
      'app',
      'update',
      'broken',
      '--settings',
      writeFile('settings.json', JSON.stringify({ apns: APNS })),
    );
    assert.equal(code, 0, output);
    assert.match(output, /APNs +org.example.shop \(key KEY1234567\)/);
    await waitFor(() => hasArrived(waiting.token), 'the retry', WAIT);
  });

  it('are validated before they are stored', async () => {
    for (const [settings, message] of [
      [{ apns: { ...APNS, key: GOOGLE.privateKey } }, /apns.key .* \.p8 file/],
      [{ apns: { ...IDS, keyId: 'OTHER12345' } }, /a new keyId requires/],
      [{ apns: { ...APNS, topic: 'my app' } }, /bundle ID/],
      [{ apns: { ...APNS, teamId: '' } }, /apns.teamId/],
      [{ fcm: { serviceAccount: 'null' } }, /Firebase console/],
      [{ fcm: createFcm({ project_id: 'shop/other' }) }, /no valid project_id/],
      [{ fcm: createFcm({ private_key: APPLE.privateKey }) }, /no valid private_key/],
    ] as const)
      await assert.rejects(connect(shop).updateApplication(settings), {
        reason: 'BAD_FIELD',
        message,
      });
    await assert.rejects(
      (await fixture.openBuiltIn()).update({ apns: APNS }),
      /built-in application/,
    );
  });

  it('survive a rewrite of the settings, and never appear in plain text', async () => {
    const read = await shop.backend.call<{ apns: object; fcm: object }>('GET application');
    await shop.update({ policy: {}, apns: read.apns, fcm: read.fcm });
    assert.deepEqual(await shop.backend.call('GET application'), read);
    const visible = JSON.stringify([
      read,
      await fixture.admin.getApplication({ name: 'shop' }),
      await fixture.admin.listAudit({}),
      await fixture.runSql("select encode(encrypted, 'escape') from applications"),
      fixture.server.log,
    ]);
    for (const { privateKey } of [APPLE, GOOGLE])
      assert.ok(!visible.includes(privateKey.split('\n')[2] ?? ''));
  });

  it('are discarded with the application', async () => {
    const withKeys = "select from applications where name = 'broken' and length(encrypted) > 400";
    assert.equal((await fixture.runSql(withKeys)).length, 1);
    await fixture.admin.deleteApplication({ name: 'broken' });
    assert.equal((await fixture.runSql(withKeys)).length, 0);
  });
});
