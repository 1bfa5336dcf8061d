// @gate
// @group sdk
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA, BO } from '../../test/client-fixture.ts';
import type { E2eeDevice } from '../../test/e2ee-device.ts';
import { DM, E2eeFixture, readTexts } from '../../test/e2ee-fixture.ts';
import type { AnyRequest } from '../../test/e2ee-server.ts';
import { fromBase64, toBase64 } from '../media/bytes.ts';
import { ClientError } from '../protocol/errors.ts';
import type { DeviceRecord } from './device-record.ts';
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

/** Writes `recovery-key` with the vault key that the stolen device has. */
async function forgeRecord(thief: E2eeDevice, record: object): Promise<void> {
  const vaultKey = readRecord(thief).secrets?.vaultKeys[0] ?? assert.fail();
  const sealed = toBase64(await encryptEntry('recovery-key', encodeJson(record), vaultKey));
  thief.parts.server.vaults.get(ANA)?.set('recovery-key', { version: 99, sealed });
}

/** Interrupts the device right after the server has handled the first request that matches. */
function interrupt(
  device: E2eeDevice,
  how: 'crash' | 'lost response',
  matches: (request: AnyRequest) => boolean,
): Promise<void> {
  return new Promise((resolve) => {
    device.onHandled = (_, request) => {
      if (!matches(request)) return;
      device.onHandled = undefined;
      resolve();
      if (how === 'lost response') throw new ClientError('COMMIT_UNKNOWN', 'the response was lost');
      device.restart();
    };
  });
}

/** `approve` checks the vault before it rejects an unknown code. */
async function checkKeys({ e2ee }: E2eeDevice): Promise<void> {
  await assert.rejects(e2ee.approve(e2ee.newLinkCode()), /matches none of your devices/);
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
    assert.deepEqual((await readTexts(thief)).filter(Boolean), ['before']);
    await thief.port.stop();
  });

  it('survives when one device removes another and neither has seen the code', async () => {
    const { fixture, laptop, recover } = await setUp();
    await fixture.linkDevice(ANA, 'tablet', laptop);
    await laptop.e2ee.changeKeys(['tablet']);
    await laptop.write(DM, 'after');
    assert.deepEqual(await readTexts(await recover()), ['before', 'after']);
  });

  for (const where of ['created', 'recovered', 'confirmed'] as const)
    it(`survives a password change on a device where it was ${where}`, async () => {
      const { fixture, phone, laptop, code, recover } = await setUp();
      const device = { created: phone, recovered: await recover(), confirmed: laptop }[where];
      assert.equal(await device.e2ee.wouldInvalidateRecovery('others'), where === 'confirmed');
      if (where === 'confirmed') await device.e2ee.confirmRecoveryCode(code);
      assert.equal(await device.e2ee.wouldInvalidateRecovery('others'), false);
      await device.e2ee.removeOtherDevices();
      await device.write(DM, 'after');
      assert.deepEqual(device.e2ee.state.get(), VALID);
      const next = await fixture.startDevice(ANA, 'next');
      assert.equal(await next.e2ee.wouldInvalidateRecovery([]), true);
      await next.e2ee.confirmRecoveryCode(code);
      assert.deepEqual(await readTexts(next), ['before', 'after']);
    });

  it('survives the removal of its creator if another remaining device has seen the code', async () => {
    const { laptop, recover } = await setUp();
    await recover();
    assert.equal(await laptop.e2ee.wouldInvalidateRecovery(['phone', 'new']), true);
    assert.equal(await laptop.e2ee.wouldInvalidateRecovery(['phone']), false);
    await laptop.e2ee.changeKeys(['phone']);
    assert.deepEqual(laptop.e2ee.state.get(), VALID);
  });

  it("is not confirmed by the user's code after a stolen device has replaced it", async () => {
    const { phone, laptop, code, recover } = await setUp();
    const planted = await laptop.e2ee.newRecoveryCode();
    await assert.rejects(phone.e2ee.confirmRecoveryCode(code), /is incorrect/);
    assert.equal(await phone.e2ee.wouldInvalidateRecovery(['laptop']), true);
    await phone.e2ee.changeKeys(['laptop']);
    await assert.rejects(recover(planted), { reason: 'BAD_FIELD' });
  });

  it("is not confirmed if a stolen device has put its own public key in the key's record", async () => {
    const { phone, laptop, code, vault } = await setUp();
    const { publicKey } = readRecord(phone).deviceKey;
    await forgeRecord(phone, { key: { ...readRecord(phone).recovery?.key, publicKey } });
    await assert.rejects(laptop.e2ee.confirmRecoveryCode(code), /has been replaced/);
    assert.equal(vault.has('recovery'), false);
  });

  for (const how of ['confirmRecoveryCode', 'recover'] as const)
    it(`survives without a record, as from an SDK up to 0.5.0, after ${how}`, async () => {
      const { fixture, laptop, code, vault, recover } = await setUp();
      vault.delete('recovery-key');
      const device = how === 'recover' ? await fixture.startDevice(ANA, 'tablet') : laptop;
      assert.equal(await device.e2ee.wouldInvalidateRecovery([]), true);
      await device.e2ee[how](code);
      await device.e2ee.removeOtherDevices();
      await device.write(DM, 'after');
      assert.deepEqual(await readTexts(await recover()), ['before', 'after']);
    });

  it('opens no later message for a thief who saw the code, once the user has replaced it', async () => {
    const { phone, code, vault, recover } = await setUp();
    const stolen = await recover();
    const thief = stolen.clone();
    await stolen.port.stop();
    await phone.e2ee.removeOtherDevices();
    await phone.write(DM, 'exposed');
    await thief.recoverFromHistory(code);
    assert.deepEqual(await readTexts(thief), ['before', 'exposed']);
    const versionBefore = vault.get('packages')?.version;
    await phone.e2ee.newRecoveryCode();
    await phone.until(() => vault.get('packages')?.version !== versionBefore);
    await phone.write(DM, 'after');
    await thief.recoverFromHistory(code);
    assert.deepEqual((await readTexts(thief)).filter(Boolean), ['before', 'exposed']);
    await thief.port.stop();
  });

  it('is reported as invalidated once no remaining device has seen the code, until it is replaced', async () => {
    const { fixture, phone, laptop } = await setUp();
    const tablet = await fixture.linkDevice(ANA, 'tablet', phone);
    await tablet.e2ee.changeKeys(['phone']);
    laptop.restart();
    await laptop.start();
    await laptop.until(() => laptop.e2ee.state.get().recoveryProblem !== undefined);
    for (const { e2ee } of [tablet, laptop]) assert.deepEqual(e2ee.state.get(), INVALIDATED);
    await laptop.e2ee.newRecoveryCode();
    assert.deepEqual(laptop.e2ee.state.get(), VALID);
  });

  it('is reported as invalidated if an SDK up to 0.5.0 deleted its entry', async () => {
    const { phone, vault } = await setUp();
    vault.delete('recovery');
    await checkKeys(phone);
    assert.deepEqual(phone.e2ee.state.get(), INVALIDATED);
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

  for (const when of ['before', 'after'] as const)
    it(`does not return under a new ID that a stolen device writes ${when} its removal`, async () => {
      const { phone, vault, recover } = await setUp();
      const thief = await recover();
      await thief.port.stop();
      await checkKeys(phone);
      const entry = fromBase64(vault.get('recovery')?.sealed ?? '');
      const id = new Uint8Array(12).fill(7);
      entry.set(id, 5);
      if (when === 'after') await phone.e2ee.changeKeys(['new']);
      vault.set('recovery', { version: 99, sealed: toBase64(entry) });
      const knownBy = [readRecord(phone).deviceKey.publicKey];
      const key = {
        ...readRecord(thief).recovery?.key,
        id: toBase64(id),
        coverage: [0, 0],
        knownBy,
      };
      await forgeRecord(thief, { key });
      await (when === 'before' ? phone.e2ee.removeOtherDevices() : checkKeys(phone));
      assert.deepEqual(phone.e2ee.state.get(), INVALIDATED);
      assert.equal(vault.has('recovery'), false);
    });

  it('does not return after a stolen device has flooded the list of retired keys', async () => {
    const { phone, laptop, vault } = await setUp();
    const [entry = assert.fail(), { recovery }] = [vault.get('recovery'), readRecord(phone)];
    await phone.e2ee.newRecoveryCode();
    const retired = Array.from({ length: 100 }, (_, i) => `${i}`);
    await forgeRecord(laptop, { retired });
    await checkKeys(phone);
    vault.set('recovery', entry);
    await forgeRecord(laptop, { key: recovery?.key });
    await phone.e2ee.removeOtherDevices();
    assert.deepEqual(phone.e2ee.state.get(), INVALIDATED);
  });

  for (const damage of ['undecryptable', 'truncated', 'malformed'] as const)
    it(`survives a rotation by its creator if its record is ${damage}`, async () => {
      const { phone, vault, recover } = await setUp();
      const thief = await recover();
      await thief.port.stop();
      const sealed = fromBase64(vault.get('recovery-key')?.sealed ?? '').fill(0, 17);
      if (damage === 'malformed') await forgeRecord(thief, { retired: 1 });
      else
        vault.set('recovery-key', {
          version: 99,
          sealed: toBase64(sealed.slice(0, damage === 'truncated' ? 2 : undefined)),
        });
      await phone.e2ee.removeOtherDevices();
      assert.deepEqual(phone.e2ee.state.get(), VALID);
    });

  for (const [how, entry] of [
    ['lost response', 'recovery'],
    ['crash', 'recovery'],
    ['crash', 'recovery-key'],
  ] as const)
    it(`is reported as invalidated if a ${how} at the write of ${entry} hides its code`, async () => {
      const { phone, laptop } = await setUp();
      const interrupted = interrupt(phone, how, ({ name }) => name === entry);
      const creating = phone.e2ee.newRecoveryCode();
      if (how === 'crash') await interrupted.then(() => phone.start());
      else await assert.rejects(creating, { reason: 'COMMIT_UNKNOWN' });
      await phone.until(() => phone.e2ee.state.get().recoveryProblem !== undefined);
      await checkKeys(laptop);
      for (const { e2ee } of [phone, laptop]) assert.deepEqual(e2ee.state.get(), INVALIDATED);
    });

  it('keeps working if its replacement never reaches the server', async () => {
    const { fixture, phone, recover } = await setUp();
    const call = fixture.server.call.bind(fixture.server);
    fixture.server.call = (user, device, method, request) => {
      if (request.name === 'recovery') throw new ClientError('BACKEND_UNAVAILABLE', 'lost');
      return call(user, device, method, request);
    };
    await assert.rejects(phone.e2ee.newRecoveryCode(), { reason: 'BACKEND_UNAVAILABLE' });
    await checkKeys(phone);
    assert.deepEqual(phone.e2ee.state.get(), VALID);
    assert.deepEqual(await readTexts(await recover()), ['before']);
  });

  it('is reported as invalidated after an interrupted reset of the keys', async () => {
    const { fixture, vault } = await setUp();
    const device = await fixture.startDevice(ANA, 'new');
    const interrupted = interrupt(device, 'crash', ({ replace }) => replace === true);
    void device.e2ee.beginAnew();
    await interrupted;
    await checkKeys(device);
    assert.deepEqual(device.e2ee.state.get(), INVALIDATED);
    assert.equal(vault.has('recovery'), false);
  });

  for (const isRemoved of [false, true])
    it(`${isRemoved ? 'is rejected' : 'gets the new secrets'} if another device rotates the keys during its creation`, async () => {
      const { fixture, phone, laptop, vault, recover } = await setUp();
      await checkKeys(phone);
      // The rotation runs first. The phone sees its result once it starts to store the key.
      const before = new Map(vault);
      await laptop.e2ee.changeKeys(isRemoved ? ['phone'] : []);
      await laptop.write(DM, 'after');
      fixture.server.vaults.set(ANA, before);
      const call = fixture.server.call.bind(fixture.server);
      fixture.server.call = (user, device, method, request) => {
        if (request.names?.join() === 'recovery') fixture.server.vaults.set(ANA, vault);
        return call(user, device, method, request);
      };
      const creating = phone.e2ee.newRecoveryCode();
      if (isRemoved) {
        await assert.rejects(creating, { reason: 'VERSION_CONFLICT' });
        assert.deepEqual(phone.e2ee.state.get(), { ...INVALIDATED, phase: 'locked' });
      } else assert.deepEqual(await readTexts(await recover(await creating)), ['before', 'after']);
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
