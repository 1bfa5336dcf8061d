// @covers services/push
/** R082: tests APNs and FCM, each simulated by a fake server that rejects any invalid request. */
import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { REAL_CLOCK } from '../../../platform/system/real-time.ts';
import { createCertificate } from '../../harness/peers/self-signed-certificate.ts';
import type { PushMessage, PushTarget } from '../../../services/push/contract.ts';
import { TEST_MESSAGE } from '../../../services/push/notice-text.ts';
import { Apns, type ApnsKeys } from '../../../services/push/providers/apns.ts';
import { Fcm } from '../../../services/push/providers/fcm.ts';
import { FakeApns } from '../../../services/push/testing/fake-apns.ts';
import { FakeFcm } from '../../../services/push/testing/fake-fcm.ts';
import { buildReadPush } from '../../../services/push/push-content.ts';

const CONVERSATION = '00000000-0000-8000-8000-000000000001';
const MESSAGE: PushMessage = {
  ...TEST_MESSAGE,
  kind: 'message',
  collapseId: 'cnv_00000000000000000000000001',
  badge: 3,
  data: { conversationId: 'cnv_00000000000000000000000001', sequence: 7 },
};

function createTarget(provider: 'apns' | 'fcm', token: string): PushTarget {
  return { device: token, provider, token, preview: 'full' };
}

describe('notifications for iOS', () => {
  const [topic, keyId, teamId] = ['org.example.chat', 'KEY1234567', 'TEAM123456'];
  const signing = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const key = signing.privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
  const trusted = getCACertificates('default');
  const phone = (digit: string): PushTarget => createTarget('apns', digit.repeat(64));
  let service: FakeApns;
  let pair: { readonly cert: string; readonly key: string };

  before(async () => {
    pair = await createCertificate();
    // The library does not have an option for setting CA certificates.
    setDefaultCACertificates([...trusted, pair.cert]);
    const publicKey = signing.publicKey.export({ type: 'spki', format: 'pem' }).toString();
    const keys = { publicKey, keyId, teamId };
    service = new FakeApns({ certificate: pair.cert, key: pair.key, topic, ...keys });
    await service.start();
  });
  after(async () => {
    setDefaultCACertificates(trusted);
    await service.stop();
  });

  async function withApns<T>(
    proof: ApnsKeys['proof'],
    work: (apns: Apns) => Promise<T>,
  ): Promise<T> {
    const apns = new Apns({ url: service.url, topic, proof });
    try {
      return await work(apns);
    } finally {
      await apns.stop();
    }
  }

  it('deliver an alert and a read-elsewhere push in the required format', () =>
    withApns({ key, keyId, teamId }, async (apns) => {
      assert.deepEqual(await apns.send(phone('a'), MESSAGE), { is: 'taken', text: '200' });
      assert.equal((await apns.send(phone('a'), buildReadPush(CONVERSATION, 7, 0))).is, 'taken');
      const [shown, read, badge] = service.taken;
      assert.deepEqual(
        [shown?.pushType, shown?.priority, shown?.collapseId],
        ['alert', '10', MESSAGE.collapseId],
      );
      assert.deepEqual(shown?.payload, {
        aps: {
          alert: { title: MESSAGE.title, body: MESSAGE.body },
          badge: 3,
          sound: 'default',
          'thread-id': MESSAGE.collapseId,
          'mutable-content': 1,
        },
        kind: 'message',
        ...MESSAGE.data,
      });
      assert.deepEqual([read?.pushType, read?.priority], ['background', '5']);
      assert.deepEqual(read?.payload['aps'], { 'content-available': 1 });
      assert.deepEqual([badge?.pushType, badge?.payload], ['alert', { aps: { badge: 0 } }]);
    }));

  it('are sent concurrently, even on a new connection', () =>
    withApns({ key, keyId, teamId }, async (apns) => {
      const expected = service.taken.length + 64;
      let release = (): void => undefined;
      service.answersAfter = new Promise<void>((done) => (release = done));
      const answers = Array.from({ length: 64 }, () => apns.send(phone('a'), MESSAGE));
      try {
        await waitFor(() => service.taken.length === expected, '64 requests without a response');
      } finally {
        release();
      }
      assert.deepEqual([...new Set((await Promise.all(answers)).map(({ is }) => is))], ['taken']);
    }));

  it('interpret each Apple response as documented', () =>
    withApns({ key, keyId, teamId }, async (apns) => {
      await apns.send(phone('a'), MESSAGE);
      const answers: readonly (readonly [number, string, string])[] = [
        [410, 'Unregistered', 'gone'],
        [410, 'ExpiredToken', 'gone'],
        [400, 'BadDeviceToken', 'gone'],
        [400, 'PayloadEmpty', 'refused'],
        [413, 'PayloadTooLarge', 'refused'],
        [429, 'TooManyRequests', 'later'],
        [403, 'InvalidProviderToken', 'later'],
        [403, 'BadEnvironmentKeyInToken', 'later'],
        [403, 'UnrelatedKeyIdInToken', 'later'],
        [400, 'TopicDisallowed', 'later'],
        [500, 'InternalServerError', 'later'],
        [503, 'Shutdown', 'later'],
      ];
      for (const [status, reason, is] of answers) {
        service.answers.set('b'.repeat(64), { status, reason });
        const answer = await apns.send(phone('b'), MESSAGE);
        assert.deepEqual([answer.is, answer.text], [is, `${status} ${reason}`]);
      }
    }));

  it('do not drop a device for a bad token before any token has worked, since the keys may be wrong', () =>
    withApns({ key, keyId, teamId }, async (apns) => {
      service.answers.set('c'.repeat(64), { status: 400, reason: 'BadDeviceToken' });
      assert.equal((await apns.send(phone('c'), MESSAGE)).is, 'refused');
    }));

  it('work with a certificate as well as a key, and treat the service as unavailable for an unknown key', async () => {
    const taken = service.taken.length;
    const answer = await withApns({ certificate: pair.cert + pair.key }, (apns) =>
      apns.send(phone('a'), MESSAGE),
    );
    assert.equal(answer.is, 'taken');
    assert.equal(service.taken[taken]?.hasCertificate, true);
    const other = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey;
    const strange = other.export({ type: 'pkcs8', format: 'pem' }).toString();
    const refused = await withApns({ key: strange, keyId, teamId }, (apns) =>
      apns.send(phone('a'), MESSAGE),
    );
    assert.deepEqual(refused, { is: 'later', failure: 'outage', text: '403 InvalidProviderToken' });
  });
});

describe('notifications for Android', () => {
  const signing = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const [project, clientEmail] = ['chat-1', 'push@chat-1.example'];
  const service = new FakeFcm({
    project,
    clientEmail,
    publicKey: signing.publicKey.export({ type: 'spki', format: 'pem' }).toString(),
  });
  let fcm: Fcm;

  before(async () => {
    await service.start();
    fcm = new Fcm({
      account: {
        project_id: project,
        client_email: clientEmail,
        private_key: signing.privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
        token_uri: service.tokenUri,
      },
      url: service.url,
      clock: REAL_CLOCK,
    });
  });
  after(async () => {
    await fcm.stop();
    await service.stop();
  });

  const phone = (name: string): PushTarget => createTarget('fcm', `registration-token-${name}`);

  it('share one access token, and fetch a new one when Google invalidates it', async () => {
    const answers = await Promise.all(
      Array.from({ length: 20 }, () => fcm.send(phone('a'), MESSAGE)),
    );
    assert.ok(answers.every(({ is }) => is === 'taken'));
    const [first] = service.taken;
    assert.deepEqual(first?.data, {
      kind: 'message',
      conversationId: MESSAGE.data['conversationId'],
      sequence: '7',
      badge: '3',
    });
    assert.equal(service.tokensGiven, 1);
    service.accessTokens.clear();
    assert.equal((await fcm.send(phone('a'), MESSAGE)).is, 'later');
    assert.equal((await fcm.send(phone('a'), buildReadPush(CONVERSATION, 7, 0))).is, 'taken');
    assert.equal(service.taken.at(-1)?.android?.['notification'], undefined);
  });

  it("show the conversation's count instead of the account's total", async () => {
    await fcm.send(phone('a'), { ...MESSAGE, count: 2 });
    await fcm.send(phone('a'), MESSAGE);
    const counts = service.taken
      .slice(-2)
      .map(({ android }): unknown =>
        Reflect.get(android?.['notification'] ?? {}, 'notification_count'),
      );
    assert.deepEqual(counts, [2, undefined]);
  });

  it('use a separate channel in quiet hours, and no collapse key', async () => {
    for (const message of [
      MESSAGE,
      { ...MESSAGE, isQuiet: true },
      buildReadPush(CONVERSATION, 7, 0),
    ])
      assert.equal((await fcm.send(phone('a'), message)).is, 'taken');
    const sent = service.taken.slice(-3).map(({ android, data }) => {
      const notification = android?.['notification'] as Record<string, unknown> | undefined;
      return [
        notification?.['channel_id'],
        data?.['quiet'],
        data?.['badge'],
        android?.['collapse_key'],
      ];
    });
    assert.deepEqual(sent, [
      ['parley_messages', undefined, '3', undefined],
      ['parley_quiet', 'true', '3', undefined],
      [undefined, 'true', '0', undefined],
    ]);
  });

  it('a token that FCM calls invalid is removed', async () => {
    await fcm.send(phone('a'), MESSAGE);
    assert.equal((await fcm.send(createTarget('fcm', 'truncated'), MESSAGE)).is, 'gone');
  });

  it('interpret each Google response as documented', async () => {
    const answers: readonly (readonly [number, string, string])[] = [
      [404, 'UNREGISTERED', 'gone'],
      [403, 'SENDER_ID_MISMATCH', 'gone'],
      [400, 'INVALID_ARGUMENT', 'refused'],
      [429, 'QUOTA_EXCEEDED', 'later'],
      [500, 'INTERNAL', 'later'],
      [503, 'UNAVAILABLE', 'later'],
    ];
    for (const [status, reason, is] of answers) {
      const headers = { 'retry-after': '30' };
      service.answers.set(phone('b').token, { status, reason, headers });
      const answer = await fcm.send(phone('b'), MESSAGE);
      assert.deepEqual([answer.is, answer.text], [is, `${status} ${reason}`]);
      if (is === 'later') assert.equal(answer.retryAfterMs, 30_000);
    }
  });
});
