import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { afterEach, describe, it } from 'mocha';
import type { E2eeDevice } from '../../test/e2ee-device.ts';
import { E2eeFixture } from '../../test/e2ee-fixture.ts';
import { ANA } from '../../test/client-fixture.ts';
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
