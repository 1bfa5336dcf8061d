// @requires linux openssl tinyproxy
// @covers services/push/push-runtime server/threads/push- server/workers/push-
/** Tests a real server whose push workers run on two threads, behind an outbound proxy. */
import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { fetchMetric } from '../../harness/metrics-page.ts';
import { queryEmbedded } from '../../harness/written-rows.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { FakeApns } from '../../../services/push/testing/fake-apns.ts';
import { FakeFcm } from '../../../services/push/testing/fake-fcm.ts';
import { createCertificate } from '../../outbound/mock-site.ts';
import { ProxyUnderTest } from '../../outbound/proxy-under-test.ts';
import { BackupRunner } from '../backup/backup-runner.ts';
import { PUSH_TRAFFIC_ENV, PushTraffic } from './push-traffic.ts';
import { RestUser } from '../../harness/users/rest-user.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

const WAIT = { timeoutMs: 90_000, intervalMs: 250 };
/** Each push thread throws when a file with its name appears. */
const CRASH_HOOK = `
const { existsSync, rmSync } = require('node:fs');
const name = require('node:worker_threads').workerData?.name ?? '';
if (name.startsWith('push-'))
  setInterval(() => {
    if (!existsSync(__dirname + '/' + name)) return;
    rmSync(__dirname + '/' + name);
    throw new RangeError('private text');
  }, 50);`;

describe('push workers on threads', () => {
  const proxy = new ProxyUnderTest();
  const server = new ServerUnderTest({ env: { ...PUSH_TRAFFIC_ENV, PARLEY_PUSH_THREADS: '2' } });
  const traffic = new PushTraffic(server);
  let apns: FakeApns;
  let fcm: FakeFcm;
  let user: RestUser;

  const sql = (text: string): Promise<readonly object[]> => queryEmbedded(server.dataDir, text);
  const countAnswers = (): Promise<number> => fetchMetric(server.url, 'parley_push_answers_total');
  const sendTest = async (): Promise<string> =>
    String((await user.request('POST', `/v1/devices/${user.deviceId}:test`, {}))['answer']);
  function writeFile(name: string, text: string | Buffer): string {
    writeFileSync(join(server.root, name), text);
    return join(server.root, name);
  }
  async function waitForThreads(count: number): Promise<void> {
    const holders = `select from parley_consumers.positions where consumer = 'push' and holder like '% push-_'
      group by holder having count(*) = 4`;
    await waitFor(
      async () => (await sql(holders)).length === count,
      `${count} threads with shards`,
      WAIT,
    );
  }
  async function changeSetting(...args: string[]): Promise<void> {
    const { code, output } = await new BackupRunner(server).run(['settings', ...args]);
    assert.equal(code, 0, output);
  }

  before(async () => {
    const [topic, keyId, teamId] = ['org.example.chat', 'KEY1234567', 'TEAM123456'];
    const [project, clientEmail] = ['chat', 'push@example.org'];
    const [spki, pkcs8] = [
      { type: 'spki', format: 'pem' },
      { type: 'pkcs8', format: 'pem' },
    ] as const;
    const apple = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const google = generateKeyPairSync('rsa', { modulusLength: 2048 });
    const pem = createCertificate('IP:127.0.0.1');
    const publicKey = apple.publicKey.export(spki).toString();
    apns = new FakeApns({ certificate: pem, key: pem, topic, keyId, teamId, publicKey });
    fcm = new FakeFcm({
      project,
      clientEmail,
      publicKey: google.publicKey.export(spki).toString(),
    });
    await Promise.all([proxy, apns, fcm].map((one) => one.start()));
    const account = {
      project_id: project,
      client_email: clientEmail,
      private_key: google.privateKey.export(pkcs8),
      token_uri: fcm.tokenUri,
    };
    await server.start({
      NODE_OPTIONS: `--require ${writeFile('crash.cjs', CRASH_HOOK)}`,
      NODE_EXTRA_CA_CERTS: writeFile('ca.pem', pem),
      ...{ PARLEY_OUTBOUND_PROXY_URL: proxy.url, PARLEY_OUTBOUND_PROXY_BYPASS: '' },
      ...{ PARLEY_APNS_URL: apns.url, PARLEY_APNS_TOPIC: topic },
      ...{ PARLEY_APNS_KEY_ID: keyId, PARLEY_APNS_TEAM_ID: teamId },
      PARLEY_APNS_KEY_FILE: writeFile('apns.p8', apple.privateKey.export(pkcs8)),
      PARLEY_FCM_URL: fcm.url,
      PARLEY_FCM_ACCOUNT_FILE: writeFile('fcm.json', JSON.stringify(account)),
    });
    user = await new RestUser(server.url, 'ana').signUp();
    await traffic.start(300);
    await waitForThreads(2);
  });
  after(async () => {
    await traffic.close();
    await server.remove();
    await Promise.all([proxy, apns, fcm].map((one) => one.stop()));
  });

  it('reach all three providers through the proxy', async () => {
    for (const provider of ['apns', 'fcm']) {
      const push = { provider, token: 'a'.repeat(64) };
      await user.request('PATCH', `/v1/devices/${user.deviceId}`, { push });
      assert.equal(await sendTest(), `${provider}: 200`);
    }
    await user.registerPush(traffic.service.subscribe());
    assert.equal(await sendTest(), 'webpush: 201');
    for (const { url } of [apns, fcm, traffic.service])
      assert.deepEqual(proxy.takeRoutes(url), ['proxy']);
  });

  it('report their failures as the node’s job', async () => {
    await sql('alter table parley_push.unread rename to missing');
    const isReported = (): boolean => /"item":"push-\d".*is delayed/.test(server.log);
    try {
      await waitFor(isReported, 'the main thread’s report', WAIT);
    } finally {
      await sql('alter table parley_push.missing rename to unread');
    }
  });

  it('lose no notification, badge or count in a crash', async () => {
    await traffic.waitForProgress();
    const answers = await countAnswers();
    for (const name of ['push-1', 'push-2']) writeFile(name, '');
    await waitFor(
      () => new Set(server.log.match(/push-\d(?= failed with .*RangeError)/g)).size === 2,
      'two crashes',
      WAIT,
    );
    assert.doesNotMatch(server.log, /private text/);
    assert.ok((await countAnswers()) >= answers);
    await traffic.waitForProgress();
    await traffic.stop();
    await traffic.checkBadges();
    await traffic.readAll();
    await waitFor(async () => (await countAnswers()) > answers, 'the new threads’ counts', WAIT);
  });

  it('stop when push is switched off, and apply the address rules after a restart', async () => {
    await changeSetting('set', 'PARLEY_FEATURES_OFF', 'push');
    await waitForThreads(0);
    await changeSetting('unset', 'PARLEY_FEATURES_OFF');
    await waitForThreads(2);
    assert.equal(await server.stop(), 0);
    await server.start({ PARLEY_PUSH_PRIVATE: 'off' });
    await waitForThreads(2);
    assert.match(await sendTest(), /^webpush: invalid URL/);
  });
});
