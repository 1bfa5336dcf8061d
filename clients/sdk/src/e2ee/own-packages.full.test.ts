// @gate
// @group sdk
/** Every key package that the server hands out must have its private keys in the vault, at the default number of packages. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { E2eeDevice } from '../../test/e2ee-device.ts';
import { DM, readTexts } from '../../test/e2ee-fixture.ts';
import { type Household, runBefore, withHousehold } from '../../test/e2ee-household.ts';
import { ClientError } from '../protocol/errors.ts';
import { PACKAGES_MAX } from './key-upkeep.ts';

/** Starts or resumes a rotation that stores the private keys of new packages, but cannot publish the packages. */
async function failRotation(device: E2eeDevice): Promise<void> {
  const lost = new ClientError('BACKEND_UNAVAILABLE', 'the request was lost');
  device.onRequest = (_, { packages }) => packages && Promise.reject(lost);
  await assert.rejects(device.e2ee.changeKeys(), lost);
}

async function expectNewChatIsReadable({ phone, bo }: Household): Promise<void> {
  await bo.write(DM, 'Hello');
  phone.restart();
  await phone.start();
  assert.deepEqual(await readTexts(phone), ['Hello']);
}

describe("a new chat's first message", () => {
  it(
    "is readable after one device's many failed attempts to publish packages, and another device's rotation",
    withHousehold(async (household) => {
      const { laptop, phone } = household;
      for (let i = 0; i < 10; i++) await failRotation(laptop);
      await laptop.port.stop();
      await failRotation(phone);
      await expectNewChatIsReadable(household);
    }, PACKAGES_MAX),
  );

  it(
    'is readable if a rotation fails to publish its packages after each restart',
    withHousehold(async (household) => {
      const { laptop } = household;
      for (let i = 0; i < 6; i++) {
        await failRotation(laptop);
        laptop.restart();
      }
      await expectNewChatIsReadable(household);
    }, PACKAGES_MAX),
  );

  it(
    'is readable if a device publishes its packages after several later rotations',
    withHousehold(async (household) => {
      const { laptop, phone } = household;
      const rotating = runBefore(
        laptop,
        ({ packages }) => packages !== undefined,
        async () => {
          for (let i = 0; i < 5; i++) await phone.e2ee.changeKeys();
        },
      );
      await Promise.all([rotating, laptop.e2ee.changeKeys()]);
      await expectNewChatIsReadable(household);
    }, PACKAGES_MAX),
  );
});
