import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA } from '../../test/client-fixture.ts';
import { E2eeFixture } from '../../test/e2ee-fixture.ts';
import { fromBase64, toBase64 } from '../media/bytes.ts';
import type { DeviceRecord } from './device-record.ts';
import { buildSignedEntry, decryptHandover, type Secrets, toAccount } from './device-keys.ts';
import { createSuite } from './suite.ts';

describe('removeOtherDevices', () => {
  it("gives nothing to a removed device's key that the server lists under the remaining device's ID", async () => {
    const fixture = new E2eeFixture();
    const { server } = fixture;
    const ana = await fixture.startReadyDevice(ANA, 'a1');
    const stolen = await fixture.linkDevice(ANA, 'a2', ana);
    await stolen.e2ee.newRecoveryCode();
    await stolen.port.stop();
    const suite = await createSuite();
    const record = stolen.storage.get('e2ee/account')?.value;
    const { deviceKey, secrets } = record as DeviceRecord;
    const identity = { userId: ANA, deviceId: 'a1' };
    const account = toAccount(ANA, secrets as Secrets);
    const forged = toBase64(await buildSignedEntry(identity, deviceKey, account, suite));
    ana.onHandled = () => {
      const vault = server.vaults.get(ANA);
      vault?.set('device/a1', { version: vault.get('device/a1')?.version ?? 1, sealed: forged });
    };

    await ana.e2ee.removeOtherDevices();

    const sent = server.recorded.entries.filter(({ name }) => name === 'keys/a1');
    const opened = await Promise.all(
      sent.map(({ sealed }) => decryptHandover(identity, deviceKey, fromBase64(sealed), suite)),
    );
    assert.deepEqual(
      { opened: opened.filter(Boolean).length, recovery: ana.e2ee.state.get().recoveryProblem },
      { opened: 0, recovery: 'invalidated' },
    );
  });
});
