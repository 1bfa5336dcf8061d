import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { E2eeDevice } from '../../test/e2ee-device.ts';
import { DM, readTexts, E2eeFixture } from '../../test/e2ee-fixture.ts';
import { ANA, BO } from '../../test/client-fixture.ts';
import { readWire } from '../protocol/read-wire.ts';
import type { Method } from '../protocol/server-calls.ts';
import type { E2eeClient, EncryptionState } from './e2ee-interface.ts';
import { areKeysAbandoned } from './opt-in.ts';

function createOptInFixture(): E2eeFixture {
  const fixture = new E2eeFixture();
  fixture.server.isOptional = true;
  return fixture;
}

describe('optional encryption', () => {
  it('starts a DM encrypted again after a restore has lost it', async () => {
    const fixture = createOptInFixture();
    const [ana, bo] = [
      await fixture.startReadyDevice(ANA, 'a1'),
      await fixture.startReadyDevice(BO, 'b1'),
    ];
    const restore = fixture.server.backup();
    await ana.e2ee.enable(DM);
    await ana.write(DM, 'lost');
    restore();
    ana.refreshAll();
    await ana.write(DM, 'after');
    assert.deepEqual(fixture.getKinds(), ['commit', 'app']);
    assert.deepEqual(await readTexts(bo), ['after']);
  });

  it('encrypts nothing until a member turns it on, then both members encrypt', async () => {
    const fixture = createOptInFixture();
    const [ana, bo] = [
      await fixture.startReadyDevice(ANA, 'a1'),
      await fixture.startReadyDevice(BO, 'b1'),
    ];
    await ana.write(DM, 'before');
    assert.deepEqual(fixture.getKinds(), [undefined]);
    await bo.e2ee.enable(DM);
    await bo.e2ee.enable(DM);
    await ana.write(DM, 'after');
    assert.deepEqual(fixture.getKinds(), [undefined, undefined, 'commit', 'app']);
    assert.equal((await readTexts(bo)).at(-1), 'after');
  });

  it('creates an empty DM encrypted, once the other user has keys', async () => {
    const fixture = createOptInFixture();
    const ana = await fixture.startReadyDevice(ANA, 'a1');
    await assert.rejects(ana.e2ee.enable(DM), { reason: 'KEYS_EXHAUSTED' });
    await fixture.startReadyDevice(BO, 'b1');
    await ana.e2ee.enable(DM);
    assert.deepEqual(fixture.getKinds(), ['commit']);
  });

  it('links a device with a code that the existing device created', async () => {
    const fixture = createOptInFixture();
    const laptop = await fixture.startReadyDevice(ANA, 'a1');
    const phone = await fixture.startDevice(ANA, 'a2');
    const code = laptop.e2ee.newLinkCode();
    await assert.rejects(phone.e2ee.link('0000'), { reason: 'BAD_FIELD' });
    const { linked } = await phone.e2ee.link(code);
    assert.deepEqual(await laptop.e2ee.waitingDevices(laptop.e2ee.newLinkCode()), []);
    assert.deepEqual(await laptop.e2ee.waitingDevices(code), ['a2']);
    await assert.rejects(laptop.e2ee.approve(code.slice(0, 4)), /must have 16/);
    await laptop.e2ee.approve(code);
    await linked;
    assert.deepEqual(await laptop.e2ee.waitingDevices(), []);
  });

  it('lets a user without encrypted chats sign in again and read a DM that is encrypted later', async () => {
    const fixture = createOptInFixture();
    const [first, bo] = [
      await fixture.startReadyDevice(ANA, 'a1'),
      await fixture.startReadyDevice(BO, 'b1'),
    ];
    await bo.write(DM, 'before');
    await first.port.stop();
    // Signing out ends the session but leaves the device's vault entries in place.
    fixture.server.devices.get(ANA)?.delete('a1');
    const second = await fixture.startReadyDevice(ANA, 'a2');
    await bo.e2ee.enable(DM);
    await bo.write(DM, 'after');
    assert.equal(fixture.getKinds().at(-1), 'app');
    assert.equal((await readTexts(second)).at(-1), 'after');
  });

  it('keeps keys that the user reset while the device was deciding to replace them', async () => {
    const fixture = createOptInFixture();
    const { server } = fixture;
    await fixture.startReadyDevice(ANA, 'a1');
    server.removeDevice(ANA, 'a1');
    const ana = new E2eeDevice({ server, user: ANA, deviceId: 'a2', peers: [BO] });
    const held: (() => void)[] = [];
    ana.onRequest = (method) =>
      method === 'Auth.ListSessions' ? new Promise((resolve) => held.push(resolve)) : undefined;
    await ana.start();
    await ana.until(() => held.length > 0);
    await ana.e2ee.beginAnew();
    const getKey = (): unknown => server.call(BO, '', 'Keys.Get', { userIds: [ANA] });
    const before = getKey();
    let hasDecided = false;
    ana.onHandled = (method) => {
      hasDecided ||= method === 'Sync.ListConversations';
    };
    ana.onRequest = undefined;
    for (const release of held) release();
    await ana.until(() => hasDecided);
    // This waits for any change of keys that has begun.
    await ana.e2ee.keyHolders('current');
    assert.deepEqual(getKey(), before);
  });

  it('replaces the keys of a signed-out device only if they protect nothing', async () => {
    const fixture = createOptInFixture();
    await fixture.startReadyDevice(ANA, 'a1');
    await fixture.startReadyDevice(BO, 'b1');
    fixture.server.removeDevice(ANA, 'a1');
    const second = await fixture.startReadyDevice(ANA, 'a2');
    await second.e2ee.enable(DM);
    fixture.server.removeDevice(ANA, 'a2');
    const third = await fixture.startDevice(ANA, 'a3');
    await third.until(() => third.e2ee.state.get().phase === 'locked');
    const locked = { phase: 'locked', hasRecovery: false } as const;
    const client = {
      isOptional: () => true,
      deviceId: () => 'a3',
      call: async (method: Method, request: object) =>
        readWire(method, fixture.server.call(ANA, 'a3', method, request)),
    } as unknown as E2eeClient;
    const none = { recent: [], share: async () => undefined };
    const isAbandoned = (state: EncryptionState): Promise<boolean> =>
      areKeysAbandoned(client, state, none);
    assert.equal(await isAbandoned(locked), false, 'an encrypted conversation exists');
    fixture.server.logs.clear();
    assert.equal(await isAbandoned(locked), true);
    const unsaved = { ...client, hasStorageFailed: () => true };
    assert.equal(await areKeysAbandoned(unsaved, locked, none), false, 'new keys would be lost');
    assert.equal(await isAbandoned({ ...locked, hasRecovery: true }), false);
    fixture.server.devices.get(ANA)?.add('a4');
    assert.equal(await isAbandoned(locked), false, 'another device is signed in');
  });

  it('keeps the keys if the account knows an encrypted conversation that the server does not list', async () => {
    const fixture = createOptInFixture();
    const first = await fixture.startReadyDevice(ANA, 'a1');
    await fixture.startReadyDevice(BO, 'b1');
    await first.e2ee.enable(DM);
    await first.until(() => fixture.server.vaults.get(ANA)?.has('encrypted') === true);
    await first.port.stop();
    fixture.server.removeDevice(ANA, 'a1');
    fixture.server.logs.clear();
    const second = await fixture.startDevice(ANA, 'a2');
    // A vault check reads the records either as its last step or before deciding to keep the keys.
    await second.until(() => second.port.wasSealed(DM));
    assert.equal(second.e2ee.state.get().phase, 'locked');
  });
});
