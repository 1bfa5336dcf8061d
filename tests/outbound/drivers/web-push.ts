import { generateVAPIDKeys } from 'web-push';
import { REAL_NETWORK } from '../../../platform/outbound/public-address.ts';
import { REAL_CLOCK } from '../../../platform/system/real-time.ts';
import { WebPush } from '../../../services/push/providers/web-push.ts';
import { FakeWebPush } from '../../../services/push/testing/fake-web-push.ts';
import type { Driver, Scenario } from '../failure-contract.ts';
import { drivePush } from './push-outbox.ts';

export async function startWebPush(scenario: Scenario): Promise<Driver> {
  const mock = new FakeWebPush();
  await mock.start();
  return drivePush(scenario, {
    name: 'unified',
    provider: new WebPush({
      keys: generateVAPIDKeys(),
      contact: 'mailto:chat@example.org',
      rules: { ...REAL_NETWORK, allowsPrivate: true },
      clock: REAL_CLOCK,
    }),
    prepare(item) {
      mock.answer = scenario.isDown ? { status: 503 } : undefined;
      return JSON.stringify(mock.subscribe(scenario.badItems.has(item) ? 507 : undefined));
    },
    stop: () => mock.stop(),
  });
}
