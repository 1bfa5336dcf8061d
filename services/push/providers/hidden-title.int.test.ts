import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { mock } from 'node:test';
import { ApnsClient, type Notification } from 'apns2';
import { describe, it } from 'mocha';
import { REAL_CLOCK } from '../../../platform/system/real-time.ts';
import type { Provider } from '../contract.ts';
import { TEST_MESSAGE } from '../notice-text.ts';
import { FakeFcm } from '../testing/fake-fcm.ts';
import { Apns } from './apns.ts';
import { Fcm } from './fcm.ts';

/** Sends to a user of the built-in application, and then to a user of a named one. */
async function sendHidden(client: Provider, provider: 'apns' | 'fcm'): Promise<void> {
  const target = { device: '', provider, token: 'ab'.repeat(32), preview: 'none' } as const;
  const message = { ...TEST_MESSAGE, title: '', body: '' };
  await client.send(target, message);
  await client.send({ ...target, application: 7 }, message);
  await client.stop();
}

describe('a notification without a preview', () => {
  it("does not name Parley in an application's iOS app", async () => {
    const send = mock.method(ApnsClient.prototype, 'send', async (sent: Notification) => sent);
    const apns = new Apns({
      url: 'https://apns.invalid',
      topic: 'shop',
      proof: { certificate: '' },
    });
    await sendHidden(apns, 'apns').finally(() => send.mock.restore());
    assert.deepEqual(
      send.mock.calls.map((call) => call.arguments[0]?.options.alert),
      [{ title: 'Parley', body: 'New message' }, 'New message'],
    );
  });

  it("does not name Parley in an application's Android app", async () => {
    const { publicKey, privateKey } = generateKeyPairSync('rsa', {
      modulusLength: 2048,
      publicKeyEncoding: { type: 'spki', format: 'pem' },
      privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    });
    const google = new FakeFcm({ project: 'shop', clientEmail: 'push@example.com', publicKey });
    await google.start();
    const account = {
      project_id: 'shop',
      client_email: 'push@example.com',
      private_key: privateKey,
      token_uri: google.tokenUri,
    };
    const fcm = new Fcm({ account, url: google.url, clock: REAL_CLOCK });
    try {
      await sendHidden(fcm, 'fcm');
    } finally {
      await google.stop();
    }
    assert.deepEqual(
      google.taken.map((sent) => JSON.stringify(sent).includes('Parley')),
      [true, false],
    );
  });
});
