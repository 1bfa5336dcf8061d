/** Two linked devices and a second user, for tests that interleave key changes request by request. */
import type { DeviceRecord } from '../src/e2ee/device-record.ts';
import { ANA, BO } from './client-fixture.ts';
import type { E2eeDevice } from './e2ee-device.ts';
import { E2eeFixture } from './e2ee-fixture.ts';
import { type AnyRequest, PACKAGES_MAX } from './e2ee-server.ts';
import { createRandom } from './random.ts';
import { SeededScheduler } from './scheduler.ts';

export interface Household {
  readonly fixture: E2eeFixture;
  readonly turns: SeededScheduler;
  /** The laptop and the phone are Ana's. */
  readonly laptop: E2eeDevice;
  readonly phone: E2eeDevice;
  readonly bo: E2eeDevice;
}

export function withHousehold(
  test: (household: Household) => Promise<void>,
  packagesMax: number = PACKAGES_MAX,
): () => Promise<void> {
  return () => {
    const turns = new SeededScheduler(createRandom(1));
    return turns.run(async () => {
      const fixture = new E2eeFixture(turns);
      fixture.server.packagesMax = packagesMax;
      const laptop = await fixture.startReadyDevice(ANA, 'laptop');
      const bo = await fixture.startReadyDevice(BO, 'bo');
      const phone = await fixture.linkDevice(ANA, 'phone', laptop);
      await turns.idle();
      await test({ fixture, turns, laptop, phone, bo });
    });
  };
}

/** Runs the action just before the server handles the device's first request that matches. */
export function runBefore(
  device: E2eeDevice,
  matches: (request: AnyRequest) => boolean,
  action: () => Promise<unknown>,
): Promise<void> {
  return new Promise((resolve, reject) => {
    device.onRequest = (_, request) => {
      if (!matches(request)) return undefined;
      device.onRequest = undefined;
      return action().then(() => resolve(), reject);
    };
  });
}

export function readRecord({ storage }: E2eeDevice): DeviceRecord {
  return storage.get('e2ee/account')?.value as DeviceRecord;
}
