// @gate
// @group sdk
import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { afterEach, describe, it } from 'mocha';
import { E2eeDevice } from '../../test/e2ee-device.ts';
import { DM, E2eeFixture, readTexts } from '../../test/e2ee-fixture.ts';
import { ANA, BO } from '../../test/client-fixture.ts';
import { ClientError } from '../protocol/errors.ts';

/** Forces a vault check by creating a recovery code, which checks the vault first. */
async function checkVault(device: E2eeDevice): Promise<void> {
  await device.e2ee.newRecoveryCode();
}

describe('a new account whose key setup is interrupted', () => {
  afterEach(() => mock.restoreAll());

  it('is ready only once others can encrypt for it', async () => {
    const fixture = new E2eeFixture();
    const { server } = fixture;
    // The second call publishes the account key.
    mock.method(server, 'call').mock.mockImplementationOnce(() => {
      throw new ClientError('BACKEND_UNAVAILABLE', 'the database is slow');
    }, 1);
    const ana = await fixture.startDevice(ANA, 'a1');
    assert.deepEqual([ana.isReady, server.isReady(ANA)], [true, true]);
  });
});

describe('a device that closes after it publishes a new account key', () => {
  for (const former of ['no keys', 'unused keys'] as const)
    it(`delays no message, and reads it later, in an account with ${former}`, async () => {
      let isFinished = false;
      for (let callsMax = 1; !isFinished; callsMax++) {
        const fixture = new E2eeFixture();
        const { server } = fixture;
        const createDevice = (deviceId: string): E2eeDevice =>
          new E2eeDevice({ server, user: ANA, deviceId, peers: [BO], replaceUnusedKeys: true });
        const isOffered = (): boolean => server.vaults.get(ANA)?.has('unused') === true;
        const bo = await fixture.startReadyDevice(BO, 'b1');
        if (former === 'unused keys') {
          const laptop = createDevice('laptop');
          await laptop.start();
          await laptop.until(isOffered);
        }
        const phone = createDevice('phone');
        let calls = 0;
        phone.onHandled = (method) => {
          if ((calls > 0 || method === 'Keys.Put') && ++calls === callsMax) phone.restart();
        };
        phone.port.online();
        await phone.until(() => calls >= callsMax || phone.isReady);
        isFinished = calls < callsMax;
        phone.onHandled = undefined;
        await bo.e2ee.enable(DM);
        await bo.write(DM, 'Hello');
        await phone.start();
        assert.deepEqual(await readTexts(phone), ['Hello']);
        // A device that is linked later needs the same key package from the vault.
        const tablet = await fixture.linkDevice(ANA, 'tablet', phone);
        assert.deepEqual(await readTexts(tablet), ['Hello']);
        assert.doesNotMatch(JSON.stringify([...phone.storage.values()]), /firstPackages/);
      }
    });
});

describe('the signed vault entry of a device', () => {
  afterEach(() => mock.restoreAll());

  it('is kept on a platform where a second signature would differ, as in Safari', async () => {
    const fixture = new E2eeFixture();
    const ana = await fixture.startReadyDevice(ANA, 'a1');
    const before = structuredClone(fixture.server.vaults.get(ANA)?.get('device/a1'));
    assert.ok(before !== undefined);
    mock.method(
      crypto.subtle,
      'sign',
      async () => crypto.getRandomValues(new Uint8Array(64)).buffer,
    );
    await checkVault(ana);
    assert.ok(ana.isReady);
    assert.deepEqual(structuredClone(fixture.server.vaults.get(ANA)?.get('device/a1')), before);
  });

  it('is replaced if it belongs to another device', async () => {
    const fixture = new E2eeFixture();
    const ana = await fixture.startReadyDevice(ANA, 'a1');
    await fixture.linkDevice(ANA, 'a2', ana);
    const vault = fixture.server.vaults.get(ANA);
    const [own, other] = [vault?.get('device/a1'), vault?.get('device/a2')];
    assert.ok(vault !== undefined && own !== undefined && other !== undefined);
    vault.set('device/a1', { ...other, version: own.version });
    await checkVault(ana);
    assert.deepEqual(vault.get('device/a1')?.sealed, own.sealed);
  });
});

describe('a device that only reads', () => {
  it('requests persistent storage once its keys protect a message', async () => {
    const fixture = new E2eeFixture();
    const ana = await fixture.startReadyDevice(ANA, 'a1');
    const bo = await fixture.startReadyDevice(BO, 'b1');
    assert.equal(ana.storageRequests, 0);
    await bo.write(DM, 'Hello');
    const locked = await fixture.startDevice(ANA, 'a2');
    for (const device of [ana, ana, locked]) await readTexts(device);
    assert.deepEqual([ana.storageRequests, locked.storageRequests], [1, 0]);
  });
});
