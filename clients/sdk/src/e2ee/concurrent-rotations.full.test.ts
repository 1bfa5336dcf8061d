// @gate
// @group sdk
/** Two to four devices of one account change the keys in a random order of requests, while other users start chats. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA, BO } from '../../test/client-fixture.ts';
import type { E2eeDevice } from '../../test/e2ee-device.ts';
import { DM, E2eeFixture, readTexts } from '../../test/e2ee-fixture.ts';
import type { Log } from '../../test/e2ee-log.ts';
import { createRandom, type Random } from '../../test/random.ts';
import { SeededScheduler } from '../../test/scheduler.ts';
import { deriveSeeds } from '../../test/test-seed.ts';
import type { ConversationId } from '../protocol/contract.ts';
import { getReason } from '../protocol/errors.ts';
import type { DeviceRecord } from './device-record.ts';
import { DAY_MS } from './key-upkeep.ts';
import type { VaultKey } from './vault.ts';

const RUNS = 6;
/** Races are likelier with more devices. */
const DEVICE_COUNTS = [2, 3, 3, 4, 4, 4];
const PAUSE_TURNS = 400;

/** Delays some writes for so long that another device can finish its rotation in the meantime. */
function delayWrites(device: E2eeDevice, random: Random, turns: SeededScheduler): void {
  device.onRequest = async (method) => {
    if (method !== 'Keys.PutVault' || random.below(2) > 0) return;
    for (let left = random.below(PAUSE_TURNS); left > 0; left--) await turns.next();
  };
}

function listNewestKeys({ storage }: E2eeDevice): readonly VaultKey[] {
  const record = storage.get('e2ee/account')?.value as DeviceRecord | undefined;
  const keys = record?.secrets?.vaultKeys ?? assert.fail();
  return keys.filter(({ number }) => number === keys[0]?.number);
}

function runInterleaving(seed: number, count: number, isOn: boolean): Promise<void> {
  const random = createRandom(seed);
  const turns = new SeededScheduler(random);
  return turns.run(async () => {
    const fixture = new E2eeFixture(turns);
    const { server } = fixture;
    server.hasForwardSecrecy = isOn;
    const first = await fixture.startReadyDevice(ANA, 'device-0');
    const bo = await fixture.startReadyDevice(BO, 'bo');
    const devices = [first];
    while (devices.length < count)
      devices.push(await fixture.linkDevice(ANA, `device-${devices.length}`, first));
    // After a message has expired, a check starts a renewal.
    if (isOn && random.below(2) === 0) {
      await first.write(DM, 'kept');
      (server.logs.get(DM) as Log).timerMs = DAY_MS;
      first.refresh(DM);
      await first.write(DM, 'secret');
      await turns.idle();
      server.advance(2 * DAY_MS);
    }
    await turns.idle();

    const chats: ConversationId[] = [];
    const startChat = (): Promise<number> => {
      const { id } = server.createGroup(chats.length + 1, [BO, ANA]);
      chats.push(id);
      return bo.write(id, 'Hello');
    };
    await Promise.all(
      devices.map(async (device) => {
        delayWrites(device, random, turns);
        if (random.below(6) === 0) return device.port.online();
        // The next check resumes a rotation that conflicts too often.
        await device.e2ee.changeKeys().catch((error: unknown) => {
          if (getReason(error) !== 'VERSION_CONFLICT') throw error;
        });
        await startChat();
      }),
    );
    await turns.idle();
    await startChat();

    // Each device must read every chat without the help of another device, and without the keys in its memory.
    for (const device of devices) {
      device.onRequest = undefined;
      await device.port.stop();
    }
    for (const device of devices) {
      const at = `seed ${seed}, ${device.parts.deviceId}`;
      device.restart();
      await device.start();
      await turns.idle();
      assert.ok(device.isReady, `locked: ${at}`);
      for (const id of chats) assert.deepEqual(await readTexts(device, id), ['Hello'], at);
      await device.port.stop();
    }
    // A device that has just resumed its rotation may have created another key.
    for (const device of devices) {
      device.port.online();
      await turns.idle();
      assert.deepEqual(listNewestKeys(device), listNewestKeys(first), `seed ${seed}`);
    }
  });
}

describe('devices that change the keys at once', function () {
  this.timeout(60_000);

  for (const isOn of [true, false])
    for (const [run, seed] of deriveSeeds(RUNS).entries()) {
      const count = DEVICE_COUNTS[run % DEVICE_COUNTS.length] as number;
      it(`lose no message: ${count} devices, forward secrecy ${isOn ? 'on' : 'off'}, run ${run + 1}`, () =>
        runInterleaving(seed, count, isOn));
    }
});
