// @gate
// @group sdk
/** Checks what a copied device can decrypt from everything that the server ever stored, and that nothing else is lost. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA, BO, CY } from '../../test/client-fixture.ts';
import type { E2eeDevice } from '../../test/e2ee-device.ts';
import { DM, E2eeFixture, readTexts } from '../../test/e2ee-fixture.ts';
import { decryptRecording } from '../../test/e2ee-forensics.ts';
import type { Log } from '../../test/e2ee-log.ts';
import { PACKAGES_MAX } from '../../test/e2ee-server.ts';
import { createRandom } from '../../test/random.ts';
import { SeededScheduler } from '../../test/scheduler.ts';
import type { ConversationId } from '../protocol/contract.ts';
import { directConversationId } from '../protocol/ids.ts';
import { DAY_MS } from './key-upkeep.ts';

/** The manual promises this window. */
const WINDOW_DAYS = 14;

/** Ana has a laptop and a phone, and Bo has one device. Their DM starts with a message that never expires. */
class Family extends E2eeFixture {
  readonly #turns: SeededScheduler;
  ana!: E2eeDevice;
  phone!: E2eeDevice;
  bo!: E2eeDevice;

  constructor(turns: SeededScheduler) {
    super(turns);
    this.#turns = turns;
  }

  get all(): E2eeDevice[] {
    return [this.ana, this.phone, this.bo];
  }

  getLog(id: ConversationId = DM): Log {
    return this.server.logs.get(id) as Log;
  }

  setTimer(days: number, id: ConversationId = DM): void {
    this.getLog(id).timerMs = days * DAY_MS;
    for (const device of this.all) device.refresh(id);
  }

  /** Each of the devices starts once a day. */
  async passDays(days: number, devices: readonly E2eeDevice[] = this.all): Promise<void> {
    for (let day = 0; day < days; day++) {
      this.server.advance(DAY_MS - (this.server.nowMs % DAY_MS));
      for (const device of devices) await this.connect(device);
    }
  }

  async connect(device: E2eeDevice): Promise<void> {
    device.restart();
    await device.start();
    await this.settle();
  }

  async settle(): Promise<void> {
    await this.#turns.idle();
  }

  async recover(code: string): Promise<E2eeDevice> {
    const device = await this.startDevice(ANA, `recovered-${this.server.recorded.entries.length}`);
    await device.e2ee.recover(code);
    return device;
  }
}

function withFamily(test: (family: Family) => Promise<void>, isOn = true): () => Promise<void> {
  return () => {
    const turns = new SeededScheduler(createRandom(1));
    return turns.run(async () => {
      const family = new Family(turns);
      family.server.hasForwardSecrecy = isOn;
      family.ana = await family.startReadyDevice(ANA, 'a1');
      family.bo = await family.startReadyDevice(BO, 'b1');
      family.phone = await family.linkDevice(ANA, 'a2', family.ana);
      await family.ana.write(DM, 'kept');
      await turns.idle();
      await test(family);
    });
  };
}

/** Returns the texts of messages and edits that a copy of the device opens. */
async function attack(device: E2eeDevice, id: ConversationId = DM): Promise<string[]> {
  const bodies = [...(await decryptRecording(device, id)).values()];
  return bodies.flatMap(({ message, edit }) => (message ?? edit?.message)?.text?.body ?? []);
}

async function assertAttack(
  family: Family,
  expected: string[],
  id?: ConversationId,
): Promise<void> {
  for (const device of family.all)
    assert.deepEqual(await attack(device, id), expected, device.parts.deviceId);
}

async function assertReadable(
  devices: readonly E2eeDevice[],
  expected: (string | undefined)[],
  id?: ConversationId,
): Promise<void> {
  for (const device of devices)
    assert.deepEqual(await readTexts(device, id), expected, device.parts.deviceId);
}

/** Ends one window after the last message expired. */
async function exchangeSecrets(family: Family, devices?: readonly E2eeDevice[]): Promise<void> {
  family.setTimer(1);
  await family.ana.write(DM, 'question');
  await family.bo.write(DM, 'answer');
  await family.passDays(1 + WINDOW_DAYS, devices);
}

describe('forward secrecy', function () {
  this.timeout(60_000);

  it(
    'keeps verified marks for a recovered device after their vault key is deleted',
    withFamily(async (family) => {
      const code = await family.ana.e2ee.newRecoveryCode();
      await family.ana.e2ee.setVerified(BO, true);
      await exchangeSecrets(family);
      const recovered = await family.recover(code);
      await family.settle();
      assert.equal((await recovered.e2ee.safetyNumber(BO))?.isVerified, true);
    }),
  );

  for (const isOn of [true, false])
    it(
      isOn
        ? 'leaves a copied device unable to decrypt expired messages'
        : 'is absent while the setting is off',
      withFamily(async (family) => {
        const code = await family.ana.e2ee.newRecoveryCode();
        await exchangeSecrets(family);
        await assertAttack(family, isOn ? ['kept'] : ['kept', 'question', 'answer']);
        await family.bo.write(DM, 'fresh');
        await assertReadable([...family.all, await family.recover(code)], ['kept', 'fresh']);
        const names = family.server.recorded.entries.map(({ name }) => name);
        assert.equal(
          names.some((name) => /^(handover|renewal)/.test(name)),
          isOn,
        );
      }, isOn),
    );

  it(
    'keeps to the window in a chat that is used every day',
    withFamily(async (family) => {
      family.setTimer(1);
      for (let day = 1; day <= 2 * WINDOW_DAYS; day++) {
        await family.all[day % 3]?.write(DM, `${day}`);
        await family.passDays(1);
        if (day <= WINDOW_DAYS) continue;
        for (const device of family.all) {
          const late = (await attack(device)).filter((text) => Number(text) <= day - WINDOW_DAYS);
          assert.deepEqual(late, [], `${device.parts.deviceId} on day ${day}`);
        }
      }
    }),
  );

  it(
    'deletes a last-resort package only after joining the other chats that used it',
    withFamily(async (family) => {
      const cy = await family.startReadyDevice(CY, 'c1');
      const claim = { userIds: Array.from({ length: PACKAGES_MAX }, () => BO) };
      family.server.call(CY, 'c1', 'Keys.Claim', claim);
      const { id } = family.server.createGroup(1, [ANA, BO]);
      const unopened = directConversationId(BO, CY);
      await cy.write(unopened, 'unopened');
      // A restart hides the first Welcome from a device that follows the latest commit.
      family.replayRow(1, unopened);
      await cy.write(unopened, 'restarted');
      family.setTimer(1, id);
      await family.ana.write(id, 'secret');
      await family.passDays(1 + WINDOW_DAYS);
      await assertAttack(family, [], id);
      const linked = await family.linkDevice(BO, 'b2', family.bo);
      await assertReadable([linked], ['unopened', 'restarted'], unopened);
    }),
  );

  it(
    'keeps group names, and pins and edits of lasting messages, apart from expiring rows',
    withFamily(async (family) => {
      const { ana, bo } = family;
      family.setTimer(1);
      const target = { sequence: await ana.write(DM, 'first') };
      await bo.send(DM, { reaction: { target, emoji: '👍' } });
      await bo.send(DM, { pin: { target } });
      const lasting = [
        { update: { fields: ['name'], name: 'Family' } },
        { pin: { target: { sequence: 2 } } },
        { edit: { target: { sequence: 2 }, message: { text: { body: 'edited' } } } },
      ];
      const rows: number[] = [];
      for (const body of lasting) {
        rows.push(await ana.send(DM, body));
        await bo.write(DM, 'between');
      }
      const last = { sequence: await ana.write(DM, 'last') };
      family.setTimer(0);
      await bo.write(DM, 'after');
      await ana.send(
        DM,
        { edit: { target: last, message: { text: { body: 'changed' } } } },
        DAY_MS,
      );
      await family.passDays(1 + WINDOW_DAYS);
      await assertAttack(family, ['kept', 'edited', 'after']);
      const read = await (await family.linkDevice(ANA, 'a3', ana)).read(DM);
      assert.deepEqual(
        rows.map((row) => read.get(row)),
        lasting,
      );
    }),
  );

  it(
    'keeps the messages of a lengthened timer, even if a clock is a year ahead',
    withFamily(async (family) => {
      family.phone.clockErrorMs = 365 * DAY_MS;
      family.setTimer(1);
      await family.ana.write(DM, 'short');
      family.setTimer(90);
      await family.ana.write(DM, 'long');
      await family.passDays(1 + WINDOW_DAYS);
      await assertAttack(family, ['kept', 'long']);
      await assertReadable(family.all, ['kept', 'long']);
    }),
  );

  it(
    'keeps a secret that an older client used for a lasting message',
    withFamily(async (family) => {
      family.setTimer(1);
      await family.ana.write(DM, 'shared');
      family.setTimer(0);
      family.server.hasForwardSecrecy = false;
      await family.bo.write(DM, 'after');
      family.server.hasForwardSecrecy = true;
      await family.passDays(1 + WINDOW_DAYS);
      await assertReadable(family.all, ['kept', 'after']);
      await assertAttack(family, ['kept', 'shared', 'after']);
    }),
  );

  it(
    'lets a device read after months offline, and protects it one window later',
    withFamily(async (family) => {
      const { ana, phone, bo } = family;
      for (let month = 0; month < 3; month++) {
        await exchangeSecrets(family, [ana, bo]);
        family.server.advance(WINDOW_DAYS * DAY_MS);
      }
      family.setTimer(90);
      await bo.write(DM, 'waiting');
      assert.ok((await attack(phone)).includes('question'), 'the exception in the manual');
      await family.connect(phone);
      await assertReadable([phone], ['kept', 'waiting']);
      await family.passDays(WINDOW_DAYS);
      await assertAttack(family, ['kept', 'waiting']);
    }),
  );

  it(
    'protects messages after a device was removed while the setting was off',
    withFamily(async (family) => {
      await family.ana.e2ee.changeKeys();
      family.server.hasForwardSecrecy = true;
      await exchangeSecrets(family);
      await family.passDays(WINDOW_DAYS);
      const { id } = family.server.createGroup(1, [ANA, BO]);
      family.setTimer(1, id);
      await family.bo.write(id, 'secret');
      await family.passDays(1 + WINDOW_DAYS);
      await assertAttack(family, [], id);
    }, false),
  );

  it(
    'lets a device read that missed a renewal and signs in again with a new ID',
    withFamily(async (family) => {
      await exchangeSecrets(family, [family.ana, family.bo]);
      family.phone = family.phone.signInAgain('a2-again');
      await family.connect(family.phone);
      assert.equal(family.phone.e2ee.state.get().phase, 'ready');
      await family.ana.write(DM, 'fresh');
      await assertReadable([family.phone], ['kept', 'fresh']);
    }),
  );

  it(
    'sends no new keys to the former ID of a device',
    withFamily(async (family) => {
      family.phone = family.phone.signInAgain('a2-again');
      family.server.hasForwardSecrecy = true;
      await family.passDays(1);
      await exchangeSecrets(family);
      await assertAttack(family, ['kept']);
    }, false),
  );

  it(
    'rotates for a device that was offline when the setting was turned on, although another device renews first',
    withFamily(async (family) => {
      const { ana, phone, bo, server } = family;
      server.hasForwardSecrecy = true;
      await exchangeSecrets(family, [ana, bo]);
      const { id } = server.createGroup(1, [ANA, BO]);
      family.setTimer(1, id);
      for (let day = 0; day < 2 * WINDOW_DAYS; day++) {
        if (day === WINDOW_DAYS - 1) await bo.write(id, 'secret');
        await bo.write(DM, 'daily');
        await family.passDays(1);
      }
      assert.deepEqual(await attack(phone, id), []);
      assert.ok((await attack(phone)).includes('question'), 'the exception in the manual');
    }, false),
  );

  it(
    'keeps expiring messages apart from lasting ones after the first of those was deleted',
    withFamily(async (family) => {
      await family.ana.write(DM, 'also kept');
      family.server.erase(family.getLog(), 2);
      family.setTimer(1);
      await family.bo.write(DM, 'secret');
      await family.passDays(1 + WINDOW_DAYS);
      await assertAttack(family, ['kept', 'also kept']);
    }),
  );

  it(
    'keeps silent messages, and reactions to longer-lived messages, apart from other lifetimes',
    withFamily(async (family) => {
      const { ana, bo } = family;
      family.setTimer(1);
      const silent = { text: { body: 'call' }, silent: true, expireAfterMs: DAY_MS };
      await ana.send(DM, { message: silent });
      family.setTimer(90);
      const target = { sequence: await ana.write(DM, 'long') };
      family.setTimer(1);
      await ana.write(DM, 'short');
      await bo.send(DM, { reaction: { target, emoji: '👍' } });
      await family.passDays(1 + WINDOW_DAYS);
      await assertAttack(family, ['kept', 'long']);
    }),
  );

  it(
    'keeps the secrets of messages that a device has read, although the server claims they expired',
    withFamily(async (family) => {
      family.setTimer(90);
      await family.ana.write(DM, 'long');
      await assertReadable(family.all, ['kept', 'long']);
      const log = family.getLog();
      const hidden = log.rows.filter(({ content }) => content?.sealed?.kind === 'app');
      for (const { sequence } of hidden) family.server.erase(log, sequence);
      await family.passDays(WINDOW_DAYS);
      for (const row of hidden) log.rows[row.sequence - 1] = row;
      await assertReadable(family.all, ['kept', 'long']);
    }),
  );

  it(
    'rejects a row that the server inserts under the secret before a deleted one',
    withFamily(async (family) => {
      await exchangeSecrets(family);
      const { rows } = family.getLog();
      rows[3] = { ...rows[1], sequence: 4 };
      rows[1] = { sequence: 2 };
      await assertReadable([await family.linkDevice(ANA, 'a3', family.ana)], [undefined]);
    }),
  );

  it(
    'postpones a renewal that would retire the recovery key',
    withFamily(async (family) => {
      const code = await family.phone.e2ee.newRecoveryCode();
      family.server.removeDevice(ANA, 'a2');
      await exchangeSecrets(family, [family.ana, family.bo]);
      await assertReadable([await family.recover(code)], ['kept']);
      assert.ok((await attack(family.ana)).includes('question'), 'the exception in the manual');
    }),
  );

  it(
    'finishes a renewal whose device closed for good',
    withFamily(async (family) => {
      const { ana, phone, bo } = family;
      const tablet = await family.linkDevice(ANA, 'a3', ana);
      ana.onHandled = (_, { name }) => {
        ana.isRemoved ||= name === 'keys/a2';
        if (ana.isRemoved) void ana.port.stop();
      };
      family.setTimer(1);
      await ana.write(DM, 'secret');
      for (let day = 0; day < WINDOW_DAYS && !ana.isRemoved; day++)
        await family.passDays(1, [ana, bo]);
      assert.ok(ana.isRemoved);
      await family.passDays(2, [phone, bo]);
      await phone.write(DM, 'later');
      await family.connect(tablet);
      await assertReadable([tablet], ['kept', 'later']);
    }),
  );

  it(
    'causes no commits in chats without a timer',
    withFamily(async (family) => {
      const { id } = family.server.createGroup(1, [ANA, BO]);
      await family.ana.write(id, 'one');
      await exchangeSecrets(family);
      await family.ana.write(id, 'two');
      assert.deepEqual(family.getKinds(id), [undefined, 'commit', 'app', 'app']);
    }),
  );

  for (const isOn of [true, false])
    it(
      `repairs a vault that was restored from before the deletion, with the setting ${isOn ? 'on' : 'off again'}`,
      withFamily(async (family) => {
        const { ana, bo, server } = family;
        const code = await ana.e2ee.newRecoveryCode();
        const { id } = server.createGroup(1, [ANA, BO]);
        await bo.write(id, 'unopened');
        const restore = server.backup();
        await exchangeSecrets(family);
        restore();
        server.hasForwardSecrecy = isOn;
        await family.passDays(1);
        await bo.write(DM, 'restored');
        const devices = [
          ...family.all,
          await family.recover(code),
          await family.linkDevice(ANA, 'a3', ana),
        ];
        await assertReadable(devices, ['kept', 'restored']);
        await assertReadable(devices, ['unopened'], id);
      }),
    );

  it(
    'loses a message that is sent to a deleted key package after a restore',
    withFamily(async (family) => {
      const { ana, bo, server } = family;
      const restore = server.backup();
      const { id } = server.createGroup(1, [ANA, BO]);
      family.setTimer(1, id);
      await ana.write(id, 'secret');
      await family.passDays(1 + WINDOW_DAYS);
      restore();
      await family.connect(ana);
      ana.refresh(DM);
      await ana.write(DM, 'before Bo connects');
      await family.connect(bo);
      await bo.read(DM);
      await family.settle();
      await ana.write(DM, 'afterwards');
      await assertReadable([bo], ['kept', undefined, 'afterwards']);
    }),
  );
});
