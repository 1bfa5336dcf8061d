/** After a password change or reset, other devices lose their access to new messages. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { E2eeDevice } from '../../test/e2ee-device.ts';
import { DM, readTexts, E2eeFixture } from '../../test/e2ee-fixture.ts';
import { ANA, BO } from '../../test/client-fixture.ts';
import { ClientError } from '../protocol/errors.ts';

async function withStolenPhone(): Promise<
  Record<'ana' | 'bo' | 'thief', E2eeDevice> & { world: E2eeFixture }
> {
  const world = new E2eeFixture();
  const [ana, bo] = [
    await world.startReadyDevice(ANA, 'a1'),
    await world.startReadyDevice(BO, 'b1'),
  ];
  await ana.write(DM, 'before');
  const phone = await world.linkDevice(ANA, 'a2', ana);
  await phone.read(DM);
  await phone.port.stop();
  return { world, ana, bo, thief: phone.clone() };
}

describe('key rotation', () => {
  it('lists every device that holds keys, even one that the server hides, but not devices that are waiting for keys', async () => {
    const { world, ana } = await withStolenPhone();
    const waiting = await world.startDevice(ANA, 'a3');
    await waiting.e2ee.link();
    assert.deepEqual((await waiting.e2ee.keyHolders()).toSorted(), ['a1', 'a2']);
    await waiting.port.stop();
    world.server.removeDevice(ANA, 'a2');
    assert.deepEqual((await ana.e2ee.keyHolders()).toSorted(), ['a1', 'a2']);
  });

  it('excludes removed devices permanently, even if the server restores their entries', async () => {
    const { world, ana, bo, thief } = await withStolenPhone();
    const vault = world.server.vaults.get(ANA);
    const entry = vault?.get('device/a2');
    assert.ok(vault !== undefined && entry !== undefined);
    await ana.e2ee.removeOtherDevices();
    assert.equal(vault.has('device/a2'), false);
    vault.set('device/a2', entry);
    const laptop = await world.linkDevice(ANA, 'a3', ana);
    await laptop.e2ee.changeKeys();
    await bo.read(DM);
    await bo.write(DM, 'after');
    assert.deepEqual(await readTexts(laptop), ['before', 'after']);
    assert.deepEqual(await readTexts(thief), ['before', undefined]);
  });

  it('gives the new key to no one after removing all other devices, not even to one that the server hid', async () => {
    const { world, ana, bo, thief } = await withStolenPhone();
    // The laptop did not link the stolen phone, so it only knows about the phone through the server.
    const laptop = await world.linkDevice(ANA, 'a3', ana);
    await ana.port.stop();
    const vault = world.server.vaults.get(ANA);
    const entry = vault?.get('device/a2');
    assert.ok(vault !== undefined && entry !== undefined);
    for (const name of ['device/a2', 'keys/a2']) vault.delete(name);
    const call = world.server.call.bind(world.server);
    world.server.call = (user, device, method, request) => {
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
    const { world, ana, bo, thief } = await withStolenPhone();
    const code = await ana.e2ee.newRecoveryCode();
    await ana.port.stop();
    for (const device of ['a1', 'a2']) world.server.removeDevice(ANA, device);
    world.server.vaults.get(ANA)?.set('rotate', { version: 1, sealed: 'AQ==' });
    const laptop = await world.startDevice(ANA, 'a3');
    await laptop.e2ee.recover(code);
    await laptop.until(() => world.getKinds().length === 3);
    assert.equal(world.server.vaults.get(ANA)?.has('rotate'), false);
    await bo.write(DM, 'after');
    assert.deepEqual(await readTexts(laptop), ['before', 'after']);
    assert.deepEqual(await readTexts(thief), ['before', undefined]);
  });

  it('is completed by the next message if the server rejected its commit', async () => {
    const { world, ana, thief } = await withStolenPhone();
    const call = world.server.call.bind(world.server);
    world.server.call = (user, device, method, request) => {
      if (method === 'Messages.Send') throw new ClientError('NOT_A_MEMBER', 'a lie');
      return call(user, device, method, request);
    };
    await ana.e2ee.removeOtherDevices();
    world.server.call = call;
    await ana.write(DM, 'after');
    assert.deepEqual(await readTexts(thief), ['before', undefined]);
  });
});
