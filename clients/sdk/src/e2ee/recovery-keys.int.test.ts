import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA, BO } from '../../test/client-fixture.ts';
import type { E2eeDevice } from '../../test/e2ee-device.ts';
import { DM, E2eeFixture, readTexts } from '../../test/e2ee-fixture.ts';
import { fromBase64, toBase64 } from '../media/bytes.ts';
import type { DeviceRecord } from './account-keys.ts';
import { encodeJson } from './device-keys.ts';
import { deriveRecipient, encryptForRecipient } from './recovery-entry.ts';
import { createSuite } from './suite.ts';
import { encryptEntry } from './vault.ts';

const VALID = { phase: 'ready', hasRecovery: true };
const INVALIDATED = { phase: 'ready', hasRecovery: false, recoveryProblem: 'invalidated' };

/** Ana has a phone and a laptop. She created the key on the phone. */
async function setUp() {
  const fixture = new E2eeFixture();
  const phone = await fixture.startReadyDevice(ANA, 'phone');
  await fixture.startReadyDevice(BO, 'b1');
  await phone.write(DM, 'before');
  const laptop = await fixture.linkDevice(ANA, 'laptop', phone);
  const code = await phone.e2ee.newRecoveryCode();
  const vault = fixture.server.vaults.get(ANA) ?? assert.fail();
  const recover = async (typed = code): Promise<E2eeDevice> => {
    const device = await fixture.startDevice(ANA, 'new');
    await device.e2ee.recover(typed);
    return device;
  };
  return { fixture, phone, laptop, code, vault, recover };
}

function readRecord({ storage }: E2eeDevice): DeviceRecord {
  return storage.get('e2ee/account')?.value as DeviceRecord;
}

describe('a recovery key', () => {
  it('survives a password reset if the user signs in on the device that created it', async () => {
    const { fixture, phone, laptop, vault, recover } = await setUp();
    await laptop.read(DM);
    const thief = laptop.clone();
    for (const device of [phone, laptop]) await device.port.stop();
    fixture.server.resetPassword(ANA);
    const again = phone.signInAgain('phone2');
    await again.start();
    await again.until(() => !vault.has('rotate'));
    await again.write(DM, 'after');
    assert.deepEqual(again.e2ee.state.get(), VALID);
    assert.deepEqual(await readTexts(await recover()), ['before', 'after']);
    assert.deepEqual(await readTexts(thief), ['before', undefined]);
  });

  it('survives when one device removes another and neither has seen the code', async () => {
    const { fixture, laptop, recover } = await setUp();
    await fixture.linkDevice(ANA, 'tablet', laptop);
    await laptop.e2ee.changeKeys(['tablet']);
    await laptop.write(DM, 'after');
    assert.deepEqual(await readTexts(await recover()), ['before', 'after']);
  });

  it('is reported as invalidated once a device that received it is removed, until it is replaced', async () => {
    const { phone, laptop, recover } = await setUp();
    await recover();
    await phone.e2ee.changeKeys(['new']);
    laptop.restart();
    await laptop.start();
    await laptop.until(() => laptop.e2ee.state.get().recoveryProblem !== undefined);
    for (const { e2ee } of [phone, laptop]) assert.deepEqual(e2ee.state.get(), INVALIDATED);
    await laptop.e2ee.newRecoveryCode();
    assert.deepEqual(laptop.e2ee.state.get(), VALID);
  });

  it('gets no new secrets after it was replaced, even if the server restores its entries', async () => {
    const { phone, vault, recover } = await setUp();
    const former = [...vault].filter(([name]) => name.startsWith('recovery'));
    await phone.e2ee.newRecoveryCode();
    for (const [name, entry] of former) vault.set(name, entry);
    await phone.e2ee.changeKeys();
    assert.deepEqual(phone.e2ee.state.get(), INVALIDATED);
    await assert.rejects(recover(), { reason: 'BAD_FIELD' });
  });

  it('does not survive a reset of the keys, even on a device that is linked again', async () => {
    const { phone, laptop, vault, recover } = await setUp();
    const former = [...vault].filter(([name]) => name.startsWith('recovery'));
    for (const [name] of former) vault.delete(name);
    await laptop.e2ee.beginAnew();
    for (const [name, entry] of former) vault.set(name, entry);
    const { code, linked } = await phone.e2ee.link();
    await laptop.e2ee.approve(code);
    await linked;
    assert.deepEqual(phone.e2ee.state.get(), INVALIDATED);
    await assert.rejects(recover(), { reason: 'BAD_FIELD' });
  });

  it('rejects secrets from a server that knows only its public key', async () => {
    const { phone, code, vault, recover } = await setUp();
    const suite = await createSuite();
    const { publicKey } = await deriveRecipient({ code, userId: ANA }, suite);
    const guess = { id: toBase64(new Uint8Array(12)), userId: ANA, publicKey, binding: '' };
    const secrets = readRecord(phone).secrets ?? assert.fail();
    const sealed = toBase64(await encryptForRecipient(guess, secrets, suite));
    vault.set('recovery', { version: 9, sealed });
    await assert.rejects(recover(), /is incorrect/);
  });

  for (const when of ['before', 'after'] as const)
    it(`gets no secrets if a stolen device plants it ${when} its removal`, async () => {
      const { fixture, phone, laptop, vault, recover } = await setUp();
      const tablet = await fixture.linkDevice(ANA, 'tablet', phone);
      const planted = await tablet.e2ee.newRecoveryCode();
      const entry = vault.get('recovery') ?? assert.fail();
      const { recovery, secrets } = readRecord(tablet);
      await tablet.port.stop();
      // The thief claims that a device that stays has created the key.
      const creator = when === 'before' ? laptop : phone;
      const key = { ...recovery?.key, knownBy: [readRecord(creator).deviceKey.publicKey] };
      const vaultKey = secrets?.vaultKeys[0] ?? assert.fail();
      const record = await encryptEntry('recovery-key', encodeJson({ key }), vaultKey);
      for (const name of ['recovery', 'recovery-key']) vault.delete(name);
      if (when === 'after') await laptop.e2ee.changeKeys(['tablet']);
      vault.set('recovery', entry);
      vault.set('recovery-key', { version: 9, sealed: toBase64(record) });
      await (when === 'before' ? laptop.e2ee.removeOtherDevices() : laptop.e2ee.changeKeys());
      assert.deepEqual(laptop.e2ee.state.get(), INVALIDATED);
      await assert.rejects(recover(planted), { reason: 'BAD_FIELD' });
    });

  it('receives the secrets that it missed from the next device that connects', async () => {
    const { phone, vault, recover } = await setUp();
    await phone.e2ee.changeKeys();
    const outdated = vault.get('recovery') ?? assert.fail();
    await phone.e2ee.changeKeys();
    await phone.write(DM, 'after');
    vault.set('recovery', outdated);
    await assert.rejects(recover(), /have been replaced/);
    phone.port.online();
    await phone.until(() => fromBase64(vault.get('recovery')?.sealed ?? '')[4] === 3);
    assert.deepEqual(await readTexts(await recover()), ['before', 'after']);
  });
});
