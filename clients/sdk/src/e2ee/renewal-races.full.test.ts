// @gate
// @group sdk
/** Interleaves a change of the vault key with a recovery, a link and a new recovery key, at each of their requests. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA, BO, CY } from '../../test/client-fixture.ts';
import type { E2eeDevice } from '../../test/e2ee-device.ts';
import { DM, E2eeFixture, readTexts } from '../../test/e2ee-fixture.ts';
import { decryptRecording } from '../../test/e2ee-forensics.ts';
import type { Log } from '../../test/e2ee-log.ts';
import type { AnyRequest } from '../../test/e2ee-server.ts';
import { createRandom } from '../../test/random.ts';
import { SeededScheduler } from '../../test/scheduler.ts';
import { directConversationId } from '../protocol/ids.ts';
import { DAY_MS } from './key-upkeep.ts';

interface Pause {
  readonly isReached: boolean;
  release(): void;
}

/** Ana's laptop changes the vault key. Her phone has created the recovery key. */
class Race extends E2eeFixture {
  readonly turns: SeededScheduler;
  laptop!: E2eeDevice;
  phone!: E2eeDevice;
  code = '';

  constructor(turns: SeededScheduler) {
    super(turns);
    this.turns = turns;
  }

  /** With the setting on, the laptop's next check starts a renewal. */
  async setUp(isOn: boolean): Promise<void> {
    this.server.hasForwardSecrecy = isOn;
    this.laptop = await this.startReadyDevice(ANA, 'laptop');
    await this.startReadyDevice(BO, 'bo');
    this.phone = await this.linkDevice(ANA, 'phone', this.laptop);
    this.code = await this.phone.e2ee.newRecoveryCode();
    await this.laptop.write(DM, 'kept');
    (this.server.logs.get(DM) as Log).timerMs = DAY_MS;
    this.laptop.refresh(DM);
    await this.laptop.write(DM, 'secret');
    await this.turns.idle();
    this.server.advance(2 * DAY_MS);
  }

  async check(device: E2eeDevice): Promise<void> {
    device.port.online();
    await this.turns.idle();
  }

  /** Starts a renewal, and holds its first request that matches. */
  async renewUntil(matches: (request: AnyRequest) => boolean): Promise<Pause> {
    const pause = pauseAt(this.laptop, matches);
    await this.check(this.laptop);
    return pause;
  }

  async resume(pause: Pause): Promise<void> {
    pause.release();
    await this.turns.idle();
  }

  /** The laptop writes first, so that the conversation's entry uses its newest vault key. */
  async assertReads(getDevice: () => E2eeDevice | Promise<E2eeDevice>, at = ''): Promise<void> {
    (this.server.logs.get(DM) as Log).timerMs = 0;
    this.laptop.refresh(DM);
    await this.laptop.write(DM, 'later');
    const device = await getDevice();
    await this.check(device);
    assert.ok(device.isReady, `locked ${at}`);
    const texts = (await readTexts(device)).filter((text) => text !== 'secret');
    assert.deepEqual(texts, ['kept', 'later'], at);
  }

  async recover(code: string): Promise<E2eeDevice> {
    const device = await this.startDevice(ANA, 'recovered');
    await device.e2ee.recover(code);
    return device;
  }
}

function pauseAt(device: E2eeDevice, matches: (request: AnyRequest) => boolean): Pause {
  let resolve: () => void = () => undefined;
  const promise = new Promise<void>((done) => {
    resolve = done;
  });
  const pause = {
    isReached: false,
    release(): void {
      device.onRequest = undefined;
      resolve();
    },
  };
  device.onRequest = (_, request) => {
    if (pause.isReached || !matches(request)) return undefined;
    pause.isReached = true;
    return promise;
  };
  return pause;
}

function runRace<T>(test: (race: Race) => Promise<T>, isOn = true): Promise<T> {
  const turns = new SeededScheduler(createRandom(1));
  return turns.run(async () => {
    const race = new Race(turns);
    await race.setUp(isOn);
    return test(race);
  });
}

/** Runs the test once for each value of `skipped`, until the test no longer reaches its pause. */
async function runAtEachRequest(
  test: (race: Race, isNext: () => boolean, at: string) => Promise<Pause>,
  isOn = true,
): Promise<void> {
  for (let skipped = 0; ; skipped++) {
    let left = skipped;
    const pause = await runRace((race) => test(race, () => left-- === 0, `at ${skipped}`), isOn);
    if (!pause.isReached) return assert.ok(skipped > 2);
  }
}

/** Matches the claim of a renewal and all later requests. */
function fromClaim(): (request: AnyRequest) => boolean {
  let isClaimed = false;
  return ({ name }) => (isClaimed ||= name === 'renewal');
}

describe('a concurrent change of the vault key', function () {
  this.timeout(60_000);

  for (const isOn of [true, false])
    for (const held of ['recovery', 'packages'])
      it(`reaches a device that recovers during a ${isOn ? 'renewal' : 'rotation'}, which is about to write ${held}`, () =>
        runAtEachRequest(async (race, isNext, at) => {
          const tablet = await race.startDevice(ANA, 'tablet');
          await race.turns.idle();
          const isClaimed = fromClaim();
          const isHeld = (request: AnyRequest): boolean =>
            (!isOn || isClaimed(request)) && request.name === held;
          const change = pauseAt(race.laptop, isHeld);
          const pause = pauseAt(tablet, isNext);
          let isRecovered = false;
          const recovering = tablet.e2ee.recover(race.code).then(() => (isRecovered = true));
          await tablet.until(() => isRecovered || pause.isReached);
          if (isRecovered) return { ...pause, isReached: false };
          const changing = isOn ? race.laptop.port.online() : race.laptop.e2ee.changeKeys();
          await race.laptop.until(() => change.isReached);
          // In one variant, the whole change runs during the pause. In the other, the recovery ends first.
          for (const each of held === 'recovery' ? [change, pause] : [pause, change])
            await race.resume(each);
          await Promise.all([recovering, changing]);
          await race.assertReads(() => tablet, at);
          assert.equal(tablet.e2ee.state.get().hasRecovery, true, at);
          return pause;
        }, isOn));

  it('reaches a device that is approved during a renewal', () =>
    runAtEachRequest(async (race, isNext, at) => {
      const isClaimed = fromClaim();
      const pause = await race.renewUntil((request) => isClaimed(request) && isNext());
      const tablet = await race.startDevice(ANA, 'tablet');
      const { code } = await tablet.e2ee.link();
      await tablet.port.stop();
      // The laptop continues once the phone has sent the keys, or has found the claim twice.
      let claims = 0;
      race.phone.onHandled = (_, { name, names }) => {
        if (name === 'keys/tablet' || (names?.join() === 'renewal' && ++claims === 2))
          pause.release();
      };
      await race.phone.e2ee.approve(code);
      await race.resume(pause);
      await race.assertReads(() => tablet, at);
      return pause;
    }));

  it('reaches a device that was approved before a renewal and connects after it', () =>
    runRace(async (race) => {
      const tablet = await race.startDevice(ANA, 'tablet');
      const { code } = await tablet.e2ee.link();
      await tablet.port.stop();
      await race.phone.e2ee.approve(code);
      for (let day = 0; day < 4; day++) {
        await race.check(race.laptop);
        race.server.advance(DAY_MS);
      }
      await race.check(tablet);
      assert.equal(tablet.isReady, false);
      await race.check(race.laptop);
      await race.assertReads(() => tablet);
    }));

  it('reaches a recovery key that is created during a renewal', () =>
    runAtEachRequest(async (race, isNext, at) => {
      const isClaimed = fromClaim();
      const pause = await race.renewUntil((request) => isClaimed(request) && isNext());
      const code = await race.phone.e2ee.newRecoveryCode();
      await race.phone.port.stop();
      await race.resume(pause);
      await race.assertReads(() => race.recover(code), at);
      return pause;
    }));

  it('reaches a recovery key whose creation a renewal interrupts', () =>
    runAtEachRequest(async (race, isNext, at) => {
      const pause = pauseAt(race.phone, isNext);
      const creating = race.phone.retry(() => race.phone.e2ee.newRecoveryCode());
      await race.turns.idle();
      await race.check(race.laptop);
      pause.release();
      const code = await creating;
      await race.phone.port.stop();
      await race.assertReads(() => race.recover(code), at);
      return pause;
    }));

  it("keeps the key packages of a rotation that has the scheduled key's number", () =>
    runRace(async (race) => {
      const { laptop, phone } = race;
      const rotation = pauseAt(phone, ({ prefix }) => prefix === 'device/');
      const rotating = phone.e2ee.changeKeys();
      await phone.until(() => rotation.isReached);
      const isClaimed = fromClaim();
      const renewal = await race.renewUntil(
        (request) => isClaimed(request) && request.names?.join() === 'packages',
      );
      assert.ok(renewal.isReached);
      rotation.release();
      await rotating;
      await race.resume(renewal);
      const id = directConversationId(ANA, CY);
      await (await race.startReadyDevice(CY, 'cy')).write(id, 'Hello');
      for (const device of [laptop, phone])
        assert.deepEqual(await readTexts(device, id), ['Hello']);
    }));

  for (const isInterrupted of [false, true])
    it(`leaves no handover key that opens the old vault key${isInterrupted ? ' in `sent-keys`' : ''}`, () =>
      runRace(async (race) => {
        const { laptop, phone } = race;
        // The phone deletes the secret first, so that it needs no second renewal.
        pauseAt(phone, fromClaim());
        await race.check(phone);
        phone.restart();
        let isSent = false;
        laptop.onHandled = (_, { name }) => void (isSent ||= name === 'keys/phone');
        const pause = await race.renewUntil(() => isSent);
        assert.ok(pause.isReached);
        // The laptop restarts, and sends the keys again after the phone has replaced its handover key.
        await race.check(phone);
        laptop.restart();
        if (isInterrupted) {
          const resending = pauseAt(laptop, ({ name }) => name === 'keys/phone');
          await race.check(laptop);
          assert.ok(resending.isReached);
        }
        for (let day = 0; day < 14; day++) {
          for (const device of isInterrupted ? [phone] : [laptop, phone]) await race.check(device);
          race.server.advance(DAY_MS);
        }
        const bodies = [...(await decryptRecording(phone, DM)).values()];
        assert.deepEqual(
          bodies.flatMap(({ message }) => message?.text?.body ?? []),
          ['kept'],
        );
      }));
});
