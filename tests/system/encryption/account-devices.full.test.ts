// @covers clients/sdk/src/e2ee/verified-marks clients/sdk/src/e2ee/known-keys clients/sdk/src/e2ee/key-sender services/accounts/identity/keys
/** Tests what an account's devices share through the vault as they come and go. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, afterEach, before, describe, it } from 'mocha';
import { loadCurrentSdk, loadReleasedSdk, type Sdk, SdkDevice } from '../../compat/sdk-device.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';
import { FamilyDevice, PASSWORD } from './family-device.ts';

describe('an account’s devices', () => {
  const server = new ServerUnderTest({
    env: { PARLEY_ENCRYPTION: 'on', PARLEY_RATE_LIMITS: 'off' },
  });
  const devices: (SdkDevice | FamilyDevice)[] = [];
  const track = <T extends SdkDevice | FamilyDevice>(device: T): T =>
    devices[devices.push(device) - 1] as T;
  const createName = (): string => `u${randomUUID().slice(0, 8)}`;
  let sdk: Sdk;
  before(async () => {
    sdk = await loadCurrentSdk();
    await server.start();
  });
  afterEach(() => Promise.all(devices.splice(0).map(({ client }) => client.stop())));
  after(() => server.remove());

  const createDevice = (version = sdk): SdkDevice => track(new SdkDevice(version, server.url));
  const isVerified = async (device: SdkDevice, { userId }: SdkDevice): Promise<unknown> =>
    (await device.e2ee.safetyNumber(userId))?.isVerified;

  it('share a verified mark, whether they are running, linked later or recovered', async () => {
    const name = createName();
    const [laptop, ben] = [
      await createDevice().signUp(name),
      await createDevice().signUp(createName()),
    ];
    const code = await laptop.e2ee.newRecoveryCode();
    const phone = await createDevice().link(name, laptop);
    assert.equal(await isVerified(phone, ben), false);
    await laptop.e2ee.setVerified(ben.userId, true);
    assert.equal(await isVerified(phone, ben), true);
    assert.equal(await isVerified(await createDevice().link(name, laptop), ben), true);
    await phone.e2ee.setVerified(ben.userId, false);
    assert.equal(await isVerified(laptop, ben), false);
    await phone.e2ee.setVerified(ben.userId, true);
    // The laptop has not seen the latest mark, and no other device remains.
    await laptop.e2ee.removeOtherDevices();
    await laptop.stop();
    const recovered = await createDevice().recover(name, code);
    assert.equal(await isVerified(recovered, ben), true);
    await ben.e2ee.beginAnew();
    assert.equal(await isVerified(recovered, ben), false);
  });

  it('share the marks that a released SDK stored on one of them', async () => {
    const name = createName();
    const old = await createDevice(await loadReleasedSdk(server.root)).signUp(name);
    const ben = await createDevice().signUp(createName());
    await old.e2ee.setVerified(ben.userId, true);
    const phone = await createDevice().link(name, old);
    const upgraded = await createDevice().restore(await old.stop());
    assert.equal(await isVerified(upgraded, ben), true);
    assert.equal(await isVerified(phone, ben), true);
  });

  it('get copies of a new key although ended sessions would overfill the entry, and keep their history', async () => {
    const name = createName();
    const start = (how: 'signUp' | 'logIn', user = name): Promise<FamilyDevice> =>
      track(new FamilyDevice(server.url, user, 'Browser')).start(
        how,
        how === 'signUp' ? 'ready' : 'locked',
      );
    const [laptop, ben] = [await start('signUp'), await start('signUp', createName())];
    const code = await laptop.e2ee.newRecoveryCode();
    const { id } = laptop.client.direct(ben.userId);
    await laptop.send(id, 'before');
    const addDevice = async (): Promise<FamilyDevice> => {
      const device = await start('logIn');
      await device.e2ee.recover(code);
      return device;
    };
    const [phone, returning, stolen] = [await addDevice(), await addDevice(), await addDevice()];
    for (const device of [returning, stolen]) {
      await device.client.stop();
      await device.auth.signOut();
    }
    // Each copy lists the removed IDs. With this one, three copies are as large as those of 60 ordinary devices.
    await laptop.e2ee.changeKeys(['x'.repeat(50_000)]);
    const { entries } = await laptop.client.call<{ entries: { sealed: string }[] }>(
      'Keys.GetVault',
      { names: ['sent-keys'] },
    );
    const copies = JSON.parse(atob(entries[0]?.sealed ?? btoa('{}'))) as object;
    assert.deepEqual(Object.keys(copies), [await phone.getId()]);

    await laptop.send(id, 'meanwhile');
    await returning.signInWithNewId();
    await returning.see(id, ['before', 'meanwhile']);

    await laptop.auth.changePassword({
      oldPassword: PASSWORD,
      newPassword: 'another long password',
    });
    await laptop.auth.changePassword({
      oldPassword: 'another long password',
      newPassword: PASSWORD,
    });
    await laptop.e2ee.changeKeys();
    await stolen.start('logIn', 'locked');
  });
});
