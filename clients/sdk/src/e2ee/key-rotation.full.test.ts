// @gate
// @group sdk
/** After a password change or reset, other devices lose their access to new messages. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { E2eeDevice } from '../../test/e2ee-device.ts';
import { DM, readTexts, E2eeFixture } from '../../test/e2ee-fixture.ts';
import { ANA, BO } from '../../test/client-fixture.ts';
import { ClientError } from '../protocol/errors.ts';
import { DeviceStore } from './device-store.ts';
import { Renewals } from './renewals.ts';
import { readWire } from '../protocol/read-wire.ts';

async function setUpStolenPhone(): Promise<
  Record<'ana' | 'bo' | 'thief', E2eeDevice> & { fixture: E2eeFixture }
> {
  const fixture = new E2eeFixture();
  const [ana, bo] = [
    await fixture.startReadyDevice(ANA, 'a1'),
    await fixture.startReadyDevice(BO, 'b1'),
  ];
  await ana.write(DM, 'before');
  const phone = await fixture.linkDevice(ANA, 'a2', ana);
  await phone.read(DM);
  await phone.port.stop();
  return { fixture, ana, bo, thief: phone.clone() };
}

describe('key rotation', () => {
  it('rekeys every chat even if a background check finishes the pending rekeys just before it', async () => {
    const pending = new Map<string, unknown>();
    const shelf = new DeviceStore({
      me: () => ANA,
      read: async () =>
        [...pending].map(([name, value]) => ({ key: ['e2ee', 'renew', name], value })),
      write: async (puts) => {
        for (const { key, value } of puts)
          if (value === undefined) pending.delete(String(key[2]));
          else pending.set(String(key[2]), value);
      },
    });
    const events: string[] = [];
    const renewals = new Renewals({
      shelf,
      client: { call: async (method) => readWire(method, {}) },
      listKnown: () => [DM],
      renew: async () => void events.push('rekey'),
    });
    await renewals.scheduleAround(async () => {
      await renewals.run();
      events.push('rotation');
    });
    await renewals.run();
    assert.deepEqual(events, ['rekey', 'rotation', 'rekey']);
  });

  it('lists every device that holds keys, even one that the server hides, but not devices that are waiting for keys', async () => {
    const { fixture, ana } = await setUpStolenPhone();
    const waiting = await fixture.startDevice(ANA, 'a3');
    await waiting.e2ee.link();
    assert.deepEqual((await waiting.e2ee.keyHolders()).toSorted(), ['a1', 'a2']);
    await waiting.port.stop();
    fixture.server.removeDevice(ANA, 'a2');
    assert.deepEqual((await ana.e2ee.keyHolders()).toSorted(), ['a1', 'a2']);
  });

  it('excludes removed devices permanently, even if the server restores their entries', async () => {
    const { fixture, ana, bo, thief } = await setUpStolenPhone();
    const vault = fixture.server.vaults.get(ANA);
    const entry = vault?.get('device/a2');
    assert.ok(vault !== undefined && entry !== undefined);
    await ana.e2ee.removeOtherDevices();
    assert.equal(vault.has('device/a2'), false);
    vault.set('device/a2', entry);
    const laptop = await fixture.linkDevice(ANA, 'a3', ana);
    await laptop.e2ee.changeKeys();
    await bo.read(DM);
    await bo.write(DM, 'after');
    assert.deepEqual(await readTexts(laptop), ['before', 'after']);
    assert.deepEqual(await readTexts(thief), ['before', undefined]);
  });

  it('gives the new key to no one after removing all other devices, not even to one that the server hid', async () => {
    const { fixture, ana, bo, thief } = await setUpStolenPhone();
    // The laptop did not link the stolen phone, so it only knows about the phone through the server.
    const laptop = await fixture.linkDevice(ANA, 'a3', ana);
    await ana.port.stop();
    const vault = fixture.server.vaults.get(ANA);
    const entry = vault?.get('device/a2');
    assert.ok(vault !== undefined && entry !== undefined);
    for (const name of ['device/a2', 'keys/a2']) vault.delete(name);
    const call = fixture.server.call.bind(fixture.server);
    fixture.server.call = (user, device, method, request) => {
      if (method === 'Devices.Remove') vault.set('device/a2', entry);
      return call(user, device, method, request);
    };
    await laptop.e2ee.removeOtherDevices();
    assert.equal(vault.has('keys/a2'), false);
    await laptop.e2ee.changeKeys();
    await bo.read(DM);
    await bo.write(DM, 'after');
    assert.deepEqual(await readTexts(thief), ['before', undefined]);
  });

  it('happens once, on the next device with keys, when the server requests it', async () => {
    const { fixture, ana, bo, thief } = await setUpStolenPhone();
    const code = await ana.e2ee.newRecoveryCode();
    await ana.port.stop();
    for (const device of ['a1', 'a2']) fixture.server.removeDevice(ANA, device);
    fixture.server.vaults.get(ANA)?.set('rotate', { version: 1, sealed: 'AQ==' });
    const laptop = await fixture.startDevice(ANA, 'a3');
    await laptop.e2ee.recover(code);
    await laptop.until(() => fixture.getKinds().length === 3);
    assert.equal(fixture.server.vaults.get(ANA)?.has('rotate'), false);
    await bo.write(DM, 'after');
    assert.deepEqual(await readTexts(laptop), ['before', 'after']);
    assert.deepEqual(await readTexts(thief), ['before', undefined]);
  });

  it('is completed by the next message if the server rejected its commit', async () => {
    const { fixture, ana, thief } = await setUpStolenPhone();
    const call = fixture.server.call.bind(fixture.server);
    fixture.server.call = (user, device, method, request) => {
      if (method === 'Messages.Send') throw new ClientError('NOT_A_MEMBER', 'a lie');
      return call(user, device, method, request);
    };
    await ana.e2ee.removeOtherDevices();
    fixture.server.call = call;
    await ana.write(DM, 'after');
    assert.deepEqual(await readTexts(thief), ['before', undefined]);
  });
});
