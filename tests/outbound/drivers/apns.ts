import { hash } from 'node:crypto';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { Apns } from '../../../services/push/providers/apns.ts';
import { FakeApns } from '../../../services/push/testing/fake-apns.ts';
import { createCertificate } from '../../harness/peers/self-signed-certificate.ts';
import type { Driver, Scenario } from '../failure-contract.ts';
import { drivePush } from './push-outbox.ts';

export async function startApns(scenario: Scenario): Promise<Driver> {
  const { cert, key } = await createCertificate();
  const trusted = getCACertificates('default');
  setDefaultCACertificates([cert]);
  const topic = 'org.example.chat';
  const mock = new FakeApns({
    certificate: cert,
    key,
    topic,
    publicKey: '',
    keyId: '',
    teamId: '',
  });
  await mock.start();
  return drivePush(scenario, {
    name: 'apns',
    provider: new Apns({ url: mock.url, topic, proof: { certificate: cert + key } }),
    prepare(item) {
      const token = hash('sha256', item);
      if (scenario.isDown) mock.answers.set(token, { status: 503, reason: 'ServiceUnavailable' });
      else if (scenario.badItems.has(item))
        mock.answers.set(token, { status: 429, reason: 'TooManyRequests' });
      else mock.answers.delete(token);
      return token;
    },
    stop() {
      setDefaultCACertificates(trusted);
      return mock.stop();
    },
  });
}
