/** Checks what a device does with keys that another device has just replaced. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA, BO } from '../../test/client-fixture.ts';
import type { E2eeDevice } from '../../test/e2ee-device.ts';
import { DM, readTexts } from '../../test/e2ee-fixture.ts';
import { decryptRecording } from '../../test/e2ee-forensics.ts';
import { type Household, readRecord, runBefore, withHousehold } from '../../test/e2ee-household.ts';
import { type AnyRequest, PACKAGES_MAX } from '../../test/e2ee-server.ts';
import { toBase64 } from '../media/bytes.ts';
import { ClientError } from '../protocol/errors.ts';
import { encodeJson, mergeKeys } from './device-keys.ts';
import { randomBytes } from './suite.ts';
import { encryptEntry, Vault } from './vault.ts';

describe('a running device whose keys were reset', () => {
  for (const kind of ['DM', 'group'])
    it(
      `holds its first message to a new ${kind} until it is linked again`,
      withHousehold(async ({ fixture, turns, laptop, phone, bo }) => {
        await laptop.e2ee.beginAnew();
        await turns.idle();
        const id = kind === 'DM' ? DM : fixture.server.createGroup(1, [ANA, BO]).id;
        const writing = phone.write(id, 'question');
        await turns.idle();
        assert.deepEqual(fixture.getKinds(id).filter(Boolean), []);
        assert.equal(phone.e2ee.state.get().phase, 'locked');
        await laptop.e2ee.approve((await phone.e2ee.link()).code);
        await writing;
        await bo.write(id, 'answer');
        assert.deepEqual(await readTexts(laptop, id), ['question', 'answer']);
      }),
    );
});

describe('a device that adds key packages while another device changes the keys', () => {
  it(
    'keeps the private keys that the rotation stored',
    withHousehold(async ({ fixture, turns, laptop, phone, bo }) => {
      const userIds = Array.from({ length: PACKAGES_MAX }, () => ANA);
      fixture.server.call(BO, 'bo', 'Keys.Claim', { userIds });
      let resume: () => void = () => undefined;
      const resumed = new Promise<void>((resolve) => (resume = resolve));
      let isPaused = false;
      void runBefore(
        phone,
        ({ names }) => (isPaused = names?.join() === 'packages'),
        () => resumed,
      );
      phone.port.online();
      await phone.until(() => isPaused);
      await laptop.e2ee.changeKeys();
      resume();
      await turns.idle();
      await bo.write(DM, 'Hello');
      assert.deepEqual(await readTexts(laptop), ['Hello']);
    }),
  );
});

describe('two devices that rotate the keys at once', () => {
  /** Stops the device with a new key that it has not sent yet. The key sorts first, so it wins a tie. */
  async function interruptRotation(device: E2eeDevice): Promise<void> {
    await device.port.stop();
    const { secrets = assert.fail(), ...record } = readRecord(device);
    const vaultKeys = [{ number: 2, key: `${'+'.repeat(42)}A=` }, ...secrets.vaultKeys];
    const value = { ...record, secrets: { ...secrets, vaultKeys }, isChanging: true };
    device.storage.set('e2ee/account', { key: ['e2ee', 'account'], value });
  }

  async function resumeRotation(device: E2eeDevice): Promise<void> {
    device.restart();
    await device.start();
    await device.until(() => !readRecord(device).isChanging);
  }

  it(
    'receive both keys, and a newer one',
    withHousehold(async ({ turns, laptop, phone }) => {
      const rotating = runBefore(
        laptop,
        ({ prefix }) => prefix === 'device/',
        () => phone.e2ee.changeKeys(),
      );
      await Promise.all([rotating, laptop.e2ee.changeKeys()]);
      for (const device of [laptop, phone]) device.port.online();
      await turns.idle();
      for (const device of [laptop, phone])
        assert.deepEqual(
          readRecord(device).secrets?.vaultKeys.map(({ number }) => number),
          [3, 2, 2, 1],
        );
    }),
  );

  it(
    'exclude a removed device, although the other device has just sent its key to it',
    withHousehold(async ({ fixture, turns, laptop, phone }) => {
      const thief = await fixture.linkDevice(ANA, 'thief', laptop);
      await laptop.write(DM, 'before');
      await interruptRotation(phone);
      const rotating = runBefore(
        laptop,
        ({ prefix }) => prefix === 'device/',
        () => resumeRotation(phone),
      );
      await Promise.all([rotating, laptop.e2ee.changeKeys(['thief'])]);
      await phone.write(DM, 'after');
      await turns.idle();
      const stolen = [...(await decryptRecording(thief, DM)).values()];
      assert.deepEqual(
        stolen.map(({ message }) => message?.text?.body),
        ['before'],
      );
      assert.deepEqual(await readTexts(laptop), ['before', 'after']);
    }),
  );

  const steps: Record<string, (request: AnyRequest) => boolean> = {
    'its own keys': ({ name }) => name === 'keys/laptop',
    'its key packages': ({ name }) => name === 'packages',
  };
  for (const [step, matches] of Object.entries(steps))
    it(
      `lose no message if one finishes just before the other stores ${step}`,
      withHousehold(async ({ turns, laptop, phone, bo }) => {
        await interruptRotation(phone);
        const writing = runBefore(laptop, matches, async () => {
          await resumeRotation(phone);
          await bo.write(DM, 'Hello');
        });
        await Promise.all([writing, laptop.e2ee.changeKeys()]);
        for (const device of [laptop, phone]) {
          device.restart();
          await device.start();
        }
        await turns.idle();
        for (const device of [laptop, phone]) assert.deepEqual(await readTexts(device), ['Hello']);
      }),
    );
});

describe('a vault key that a concurrent sender has overwritten in `keys/…`', () => {
  /** The phone rotates while the laptop's rotation is about to send its key, and then the phone goes offline. */
  async function overwriteKey(
    { fixture, laptop, phone, bo }: Household,
    lost: readonly string[],
    sender = bo,
  ): Promise<unknown> {
    const vault = fixture.server.vaults.get(ANA) ?? assert.fail();
    let packages: unknown;
    const writing = runBefore(
      laptop,
      ({ name }) => name === 'sent-keys',
      async () => {
        await phone.e2ee.changeKeys();
        await sender.write(DM, 'Hello');
        await phone.port.stop();
        for (const name of lost) vault.delete(name);
        packages = vault.get('packages');
      },
    );
    await Promise.allSettled([laptop.e2ee.changeKeys()]);
    await writing;
    return packages;
  }

  it(
    'arrives through `sent-keys`',
    withHousehold(async (household) => {
      await overwriteKey(household, ['keys/laptop']);
      assert.deepEqual(await readTexts(household.laptop), ['Hello']);
    }),
  );

  it(
    "holds the message of a device that has no copy of it, instead of overwriting the chat's secrets",
    withHousehold(async (household) => {
      const { fixture, turns, laptop, phone } = household;
      const vault = fixture.server.vaults.get(ANA) ?? assert.fail();
      await overwriteKey(household, ['keys/laptop', 'sent-keys'], phone);
      const secrets = vault.get(`c/${DM}`) ?? assert.fail();
      const writing = laptop.write(DM, 'from the laptop');
      await turns.idle();
      assert.equal(vault.get(`c/${DM}`), secrets);
      phone.restart();
      await phone.e2ee.approve((await laptop.e2ee.link()).code);
      await writing;
      assert.deepEqual(await readTexts(laptop), ['Hello', 'from the laptop']);
    }),
  );

  it(
    'locks a device that has no copy of it, instead of letting that device overwrite the key packages',
    withHousehold(async (household) => {
      const { fixture, turns, laptop, phone } = household;
      // SDKs up to 0.6.0 neither read nor write `sent-keys`.
      const vault = fixture.server.vaults.get(ANA) ?? assert.fail();
      const packages = await overwriteKey(household, ['keys/laptop', 'sent-keys']);
      laptop.port.online();
      await turns.idle();
      assert.equal(vault.get('packages'), packages);
      assert.equal(laptop.e2ee.state.get().phase, 'locked');
      phone.restart();
      await phone.start();
      const { code, linked } = await laptop.e2ee.link();
      await phone.e2ee.approve(code);
      await linked;
      for (const device of [laptop, phone]) assert.deepEqual(await readTexts(device), ['Hello']);
    }),
  );
});

describe('two devices that reset the keys at once', () => {
  it(
    'keep the key packages of the account key that is published last',
    withHousehold(async ({ turns, laptop, phone, bo }) => {
      // Both choose the same key number. The laptop stores its packages first, and publishes its key last.
      let publish: () => void = () => undefined;
      const published = new Promise<void>((resolve) => (publish = resolve));
      let resetting: Promise<void> | undefined;
      let isStored = false;
      void runBefore(
        laptop,
        ({ replace }) => (isStored = replace === true),
        () => published,
      );
      void runBefore(
        phone,
        ({ name }) => name === 'packages',
        () => {
          resetting = laptop.e2ee.beginAnew();
          return laptop.until(() => isStored);
        },
      );
      await phone.e2ee.beginAnew();
      publish();
      await resetting;
      await bo.write(DM, 'Hello');
      laptop.restart();
      await laptop.start();
      await turns.idle();
      assert.deepEqual(await readTexts(laptop), ['Hello']);
    }),
  );
});

describe('a rotation', () => {
  it(
    'replaces a malformed `sent-keys` entry',
    withHousehold(async ({ fixture, laptop, phone }) => {
      const vault = fixture.server.vaults.get(ANA) ?? assert.fail();
      for (const text of ['{', 'null', '{"laptop":1}', '{"laptop":"?"}', '{"laptop":"AAAA"}']) {
        vault.set('sent-keys', { version: 1, sealed: btoa(text) });
        await laptop.e2ee.changeKeys();
      }
      vault.delete('keys/phone');
      await laptop.write(DM, 'Hello');
      assert.deepEqual(await readTexts(phone), ['Hello']);
    }),
  );

  it(
    'succeeds if the vault has no room for `sent-keys`',
    withHousehold(async ({ laptop, phone }) => {
      laptop.onRequest = (_, { name }) =>
        name === 'sent-keys' ? Promise.reject(new ClientError('QUOTA_EXCEEDED', name)) : undefined;
      await laptop.e2ee.changeKeys();
      await laptop.write(DM, 'Hello');
      assert.deepEqual(await readTexts(phone), ['Hello']);
    }),
  );
});

describe('the `sent-keys` entry', () => {
  for (const cause of ['no other device remains', 'the new copies do not fit'])
    it(
      `keeps no copy from before a removal if ${cause}`,
      withHousehold(async ({ fixture, laptop }) => {
        if (cause === 'the new copies do not fit') await fixture.linkDevice(ANA, 'tablet', laptop);
        await laptop.e2ee.changeKeys();
        laptop.onRequest = (_, { name, sealed = '' }) =>
          name === 'sent-keys' && sealed.length > 100
            ? Promise.reject(new ClientError('QUOTA_EXCEEDED', name))
            : undefined;
        await laptop.e2ee.changeKeys(['phone']);
        assert.equal(atob(fixture.server.vaults.get(ANA)?.get('sent-keys')?.sealed ?? ''), '{}');
      }),
    );

  it(
    'still carries the newest key after a thousand removals',
    withHousehold(async ({ fixture, laptop, phone }) => {
      for (const name of ['tablet', 'desktop']) await fixture.linkDevice(ANA, name, laptop);
      const { secrets = assert.fail(), ...record } = readRecord(laptop);
      const later = Array.from({ length: 1000 }, (_, i) => ({
        number: i + 2,
        key: toBase64(randomBytes(32)),
      }));
      const vaultKeys = mergeKeys(later, secrets.vaultKeys);
      const revoked = later.map(({ number }) => `dev_${String(number).padStart(26, '0')}`);
      const value = { ...record, secrets: { ...secrets, vaultKeys }, revoked };
      laptop.storage.set('e2ee/account', { key: ['e2ee', 'account'], value });
      laptop.restart();
      await laptop.e2ee.changeKeys();
      fixture.server.vaults.get(ANA)?.delete('keys/phone');
      await laptop.write(DM, 'Hello');
      assert.deepEqual(await readTexts(phone), ['Hello']);
    }),
  );

  it('is read even if larger entries fill the first page of the response', async () => {
    const names = ['keys/laptop', 'packages', 'sent-keys'];
    const vault = new Vault(async <T>(_: string, request: unknown) => {
      const { pageToken = '' } = request as { pageToken?: string };
      const [name, next] = names.filter((each) => each > pageToken);
      return { entries: [{ name, sealed: 'AA==' }], nextPageToken: next && name } as T;
    });
    assert.deepEqual([...(await vault.read(...names)).keys()], names);
  });
});

describe('a device that is being linked', () => {
  it(
    'is approved during an abandoned renewal, although requests for the claim are lost',
    withHousehold(async ({ fixture, turns, phone }) => {
      fixture.server.hasForwardSecrecy = true;
      const claim = { version: 1, sealed: toBase64(encodeJson([2, fixture.server.nowMs])) };
      fixture.server.vaults.get(ANA)?.set('renewal', claim);
      const tablet = await fixture.startDevice(ANA, 'tablet');
      const { code, linked } = await tablet.e2ee.link();
      let polls = 0;
      phone.onRequest = (_, { names }) =>
        names?.join() === 'renewal' && ++polls % 5 === 0
          ? Promise.reject(new ClientError('BACKEND_UNAVAILABLE', 'the request was lost'))
          : undefined;
      await phone.e2ee.approve(code);
      await linked;
      await turns.idle();
      assert.ok(polls > 5);
      assert.equal(tablet.isReady, true);
    }),
  );

  it(
    'receives the key of a rotation that had already listed the devices',
    withHousehold(async ({ fixture, turns, laptop, phone }) => {
      const tablet = await fixture.startDevice(ANA, 'tablet');
      const { code, linked } = await tablet.e2ee.link();
      const linking = runBefore(
        laptop,
        ({ name }) => name === 'keys/phone',
        () => phone.e2ee.approve(code).then(() => linked),
      );
      await Promise.all([linking, laptop.e2ee.changeKeys()]);
      await laptop.write(DM, 'Hello');
      tablet.port.online();
      await turns.idle();
      assert.deepEqual([tablet.isReady, await readTexts(tablet)], [true, ['Hello']]);
    }),
  );

  it(
    'counts as no key holder and keeps its code if a rotation ends just before it signs its entry',
    withHousehold(async ({ fixture, laptop, phone, bo }) => {
      await bo.write(DM, 'before');
      const tablet = await fixture.startDevice(ANA, 'tablet');
      const { code, linked } = await tablet.e2ee.link();
      const rotating = runBefore(
        tablet,
        ({ name }) => name === 'device/tablet',
        () => laptop.e2ee.changeKeys(),
      );
      await phone.e2ee.approve(code);
      await rotating;
      await tablet.e2ee.keyHolders('current');
      assert.equal(tablet.e2ee.state.get().phase, 'locked');
      for (const device of [laptop, phone])
        assert.equal((await device.e2ee.keyHolders('current')).includes('tablet'), false);
      await bo.write(DM, 'after');
      const writing = tablet.write(DM, 'held');
      await phone.e2ee.approve(code);
      await Promise.all([linked, writing]);
      for (const device of [laptop, tablet, bo])
        assert.deepEqual(await readTexts(device), ['before', 'after', 'held']);
    }),
  );

  it(
    'accepts its displayed code again if a rotation outdated the first approval',
    withHousehold(async ({ fixture, turns, laptop, phone }) => {
      const tablet = await fixture.startDevice(ANA, 'tablet');
      const { code } = await tablet.e2ee.link();
      await tablet.port.stop();
      await turns.idle();
      await phone.e2ee.approve(code);
      await laptop.e2ee.changeKeys();
      await laptop.write(DM, 'Hello');
      tablet.port.online();
      await turns.idle();
      await tablet.read(DM);
      assert.equal(tablet.isReady, false);
      await phone.e2ee.approve(code);
      tablet.port.online();
      await turns.idle();
      assert.deepEqual([tablet.isReady, await readTexts(tablet)], [true, ['Hello']]);
    }),
  );
});

describe('a scheduled key that a removed device has', () => {
  it(
    "introduces no recovery key, although it has the rotation's number",
    withHousehold(async ({ fixture, turns, laptop, phone }) => {
      const vault = fixture.server.vaults.get(ANA) ?? assert.fail();
      const thief = await fixture.linkDevice(ANA, 'thief', phone);
      const planted = await thief.e2ee.newRecoveryCode();
      await turns.idle();
      await thief.port.stop();
      const entry = vault.get('recovery') ?? assert.fail();
      for (const name of ['recovery', 'recovery-key']) vault.delete(name);
      await laptop.e2ee.changeKeys(['thief']);
      // A concurrent renewal leaves the laptop with two keys of the same number.
      const scheduled = { number: 2, key: toBase64(randomBytes(32)), renews: 1 };
      const { secrets = assert.fail(), ...record } = readRecord(laptop);
      const vaultKeys = mergeKeys(secrets.vaultKeys, [scheduled]);
      const value = { ...record, secrets: { ...secrets, vaultKeys } };
      laptop.storage.set('e2ee/account', { key: ['e2ee', 'account'], value });
      laptop.restart();
      const knownBy = [readRecord(phone).deviceKey.publicKey];
      const key = { ...readRecord(thief).recovery?.key, knownBy };
      const sealed = toBase64(await encryptEntry('recovery-key', encodeJson({ key }), scheduled));
      vault.set('recovery', entry).set('recovery-key', { version: 9, sealed });
      await laptop.start();
      await turns.idle();
      const device = await fixture.startDevice(ANA, 'new');
      await assert.rejects(device.e2ee.recover(planted), { reason: 'BAD_FIELD' });
    }),
  );
});
