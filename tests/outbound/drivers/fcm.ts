import { generateKeyPairSync } from 'node:crypto';
import { REAL_CLOCK } from '../../../platform/system/real-time.ts';
import { Fcm } from '../../../services/push/providers/fcm.ts';
import { FakeFcm } from '../../../services/push/testing/fake-fcm.ts';
import type { Driver, Scenario } from '../failure-contract.ts';
import { drivePush } from './push-outbox.ts';

export async function startFcm(scenario: Scenario): Promise<Driver> {
  const { publicKey, privateKey } = generateKeyPairSync('rsa', {
    modulusLength: 2048,
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  });
  const [project, clientEmail] = ['chat', 'push@chat.example'];
  const mock = new FakeFcm({ project, clientEmail, publicKey });
  await mock.start();
  const account = {
    project_id: project,
    client_email: clientEmail,
    private_key: privateKey,
    token_uri: mock.tokenUri,
  };
  return drivePush(scenario, {
    name: 'fcm',
    provider: new Fcm({ account, url: mock.url, clock: REAL_CLOCK }),
    prepare(item) {
      const token = `registration-token-${item}`;
      if (scenario.isDown) mock.answers.set(token, { status: 503, reason: 'UNAVAILABLE' });
      else if (scenario.badItems.has(item))
        mock.answers.set(token, { status: 429, reason: 'QUOTA_EXCEEDED' });
      else mock.answers.delete(token);
      return token;
    },
    stop: () => mock.stop(),
  });
}
