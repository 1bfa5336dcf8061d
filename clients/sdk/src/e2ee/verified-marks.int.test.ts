import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { TEST_SEED } from '../../../../core/testing/test-seed.ts';
import { ANA, BO, CY } from '../../test/client-fixture.ts';
import type { E2eeDevice } from '../../test/e2ee-device.ts';
import { DM, E2eeFixture } from '../../test/e2ee-fixture.ts';
import { createRandom } from '../../test/random.ts';
import { SeededScheduler } from '../../test/scheduler.ts';
import { ClientError } from '../protocol/errors.ts';

async function setUp(turns: SeededScheduler) {
  const fixture = new E2eeFixture(turns);
  const laptop = await fixture.startReadyDevice(ANA, 'laptop');
  await fixture.startReadyDevice(BO, 'bo');
  await fixture.startReadyDevice(CY, 'cy');
  await laptop.write(DM, 'Hello');
  const phone = await fixture.linkDevice(ANA, 'phone', laptop);
  await turns.idle();
  // The fixture's timers fire at once, so these calls return before the vault has responded.
  const mark = async ({ e2ee }: E2eeDevice, isSet: boolean, user: string = BO): Promise<void> => {
    await e2ee.setVerified(user, isSet);
    await turns.idle();
  };
  const isVerified = async ({ e2ee }: E2eeDevice, user: string = BO): Promise<unknown> => {
    await e2ee.safetyNumber(user);
    await turns.idle();
    const number = await e2ee.safetyNumber(user);
    await turns.idle();
    return number?.isVerified;
  };
  const vault = fixture.server.vaults.get(ANA) ?? assert.fail();
  return { fixture, laptop, phone, vault, mark, isVerified };
}

function withDevices(
  test: (devices: Awaited<ReturnType<typeof setUp>>) => Promise<void>,
): () => Promise<void> {
  return () => {
    const turns = new SeededScheduler(createRandom(TEST_SEED));
    return turns.run(async () => test(await setUp(turns)));
  };
}

describe('verified marks', () => {
  it(
    'are all kept if two devices set them at once',
    withDevices(async ({ laptop, phone, mark, isVerified }) => {
      await Promise.all([laptop.e2ee.setVerified(BO, true), mark(phone, true, CY)]);
      assert.deepEqual([await isVerified(phone, BO), await isVerified(laptop, CY)], [true, true]);
    }),
  );

  it(
    'follow the later decision, even if the earlier one reaches the vault last',
    withDevices(async ({ fixture, laptop, phone, mark, isVerified }) => {
      phone.onRequest = (_, { name }) =>
        name === 'verified' ? Promise.reject(new ClientError('QUOTA_EXCEEDED', name)) : undefined;
      await mark(phone, true);
      assert.equal(await isVerified(phone), true);
      fixture.server.advance(1_000);
      await mark(laptop, false);
      phone.onRequest = () => undefined;
      assert.deepEqual([await isVerified(phone), await isVerified(laptop)], [false, false]);
    }),
  );

  it(
    'stay cleared if the server restores an earlier entry',
    withDevices(async ({ fixture, laptop, vault, mark, isVerified }) => {
      await mark(laptop, true);
      const earlier = vault.get('verified') ?? assert.fail();
      await mark(laptop, false);
      vault.set('verified', earlier);
      laptop.restart();
      assert.equal(await isVerified(laptop), false);
      assert.equal(await isVerified(await fixture.linkDevice(ANA, 'tablet', laptop)), false);
    }),
  );

  it(
    'are ignored under a vault key that a removed device has',
    withDevices(async ({ laptop, phone, vault, mark, isVerified }) => {
      await mark(phone, true);
      const withheld = vault.get('verified') ?? assert.fail();
      await phone.port.stop();
      vault.delete('verified');
      await laptop.e2ee.removeOtherDevices();
      vault.set('verified', withheld);
      assert.equal(await isVerified(laptop), false);
    }),
  );

  it(
    'can be changed although a stolen device has written one with the latest possible time',
    withDevices(async ({ laptop, phone, mark, isVerified }) => {
      phone.clockErrorMs = Number.MAX_SAFE_INTEGER - phone.parts.server.nowMs;
      await mark(phone, false);
      await phone.port.stop();
      await laptop.e2ee.removeOtherDevices();
      await mark(laptop, true);
      assert.equal(await isVerified(laptop), true);
    }),
  );

  it(
    'are cleared on every device by a reset of the account’s keys',
    withDevices(async ({ laptop, phone, mark, isVerified }) => {
      await mark(laptop, true);
      assert.equal(await isVerified(phone), true);
      await laptop.e2ee.beginAnew();
      await phone.e2ee.keyHolders('current');
      const { code, linked } = await phone.e2ee.link();
      await laptop.e2ee.approve(code);
      await linked;
      assert.deepEqual([await isVerified(phone), await isVerified(laptop)], [false, false]);
      await mark(phone, true, CY);
      assert.equal(await isVerified(laptop, CY), true);
    }),
  );
});
