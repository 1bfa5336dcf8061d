import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { FakeHost } from '../../test/fake-host.ts';
import {
  ANA,
  BO,
  CY,
  type TestDevice,
  textContent,
  ClientFixture,
} from '../../test/client-fixture.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

async function setUpOffline(): Promise<{ fixture: ClientFixture; ana: TestDevice }> {
  const fixture = new ClientFixture();
  const ana = await fixture.startDevice(ANA);
  ana.client.direct(CY).send(textContent('before'));
  await fixture.advance(1_000);
  fixture.server.isUp = false;
  fixture.server.cut();
  await fixture.advance(100);
  return { fixture, ana };
}

const getSentTexts = (fixture: ClientFixture): (string | undefined)[] =>
  fixture.server.direct(ANA, BO).texts;

describe('a corrected device clock', () => {
  for (const [name, days] of [
    ['2 days back', -2],
    ['2 days ahead', 2],
  ] as const) {
    it(`still sends two messages written offline in order when the clock was ${name}`, async () => {
      const { fixture, ana } = await setUpOffline();
      ana.host.jumpClock(days * DAY_MS);
      ana.client.direct(BO).send(textContent('first'));
      await fixture.advance(100);
      ana.host.jumpClock(-days * DAY_MS);
      ana.client.direct(BO).send(textContent('second'));
      await fixture.advance(100);
      fixture.server.isUp = true;
      await fixture.advance(40_000);
      assert.deepEqual(getSentTexts(fixture), ['first', 'second']);
    });

    it(`still sends them in order if the app reloads during the correction: ${name}`, async () => {
      const { fixture, ana } = await setUpOffline();
      ana.host.jumpClock(days * DAY_MS);
      ana.client.direct(BO).send(textContent('first'));
      await fixture.advance(100);
      ana.crash();
      const after = fixture.createDevice(ANA, { store: ana.store });
      await after.client.start();
      after.client.direct(BO).send(textContent('second'));
      await fixture.advance(1_000);
      fixture.server.isUp = true;
      await fixture.advance(40_000);
      assert.deepEqual(getSentTexts(fixture), ['first', 'second']);
    });
  }

  it('still sorts a chat first if the user writes in it while the clock is an hour behind', async () => {
    const { fixture, ana } = await setUpOffline();
    ana.host.jumpClock(-HOUR_MS);
    ana.client.direct(BO).send(textContent('now'));
    await fixture.advance(100);
    const list = ana.client.conversations({ filter: 'all' });
    assert.deepEqual(
      list.get().rows.map((row) => row.peer),
      [BO, CY],
    );
  });

  it('still fails a message that waited two days while the app was closed or the device was asleep', async () => {
    for (const how of ['closed', 'asleep'] as const) {
      const { fixture, ana } = await setUpOffline();
      ana.client.direct(BO).send(textContent('stale'));
      await fixture.advance(100);
      let phone = ana;
      if (how === 'closed') {
        ana.crash();
        const host = new FakeHost(9);
        host.jumpClock(2 * DAY_MS);
        phone = fixture.createDevice(ANA, { store: ana.store, host });
        await phone.client.start();
      } else ana.host.jumpClock(2 * DAY_MS);
      fixture.server.timeMs += 2 * DAY_MS;
      fixture.server.isUp = true;
      await fixture.advance(40_000);
      assert.deepEqual(getSentTexts(fixture), [], how);
      const timeline = phone.client.direct(BO).timeline();
      await fixture.advance(100);
      const [row] = timeline.get().rows;
      assert.ok(row?.is === 'message');
      assert.deepEqual(row.state?.get(), { is: 'FAILED', reason: 'DEADLINE', retryable: true });
    }
  });
});

describe('a server clock that jumps', () => {
  for (const [name, days] of [
    ['31 days ahead', 31],
    ['31 days back', -31],
  ] as const)
    for (const how of ['in one run', 'with a reload between'] as const)
      it(`still sends messages that wait for a connection in order when it jumped ${name}, ${how}`, async () => {
        const { fixture, ana } = await setUpOffline();
        ana.client.direct(BO).send(textContent('first'));
        await fixture.advance(100);
        let phone = ana;
        if (how !== 'in one run') {
          ana.crash();
          phone = fixture.createDevice(ANA, { store: ana.store });
          await phone.client.start();
        }
        phone.client.direct(BO).send(textContent('second'));
        await fixture.advance(100);
        fixture.server.timeMs += days * DAY_MS;
        fixture.server.isUp = true;
        await fixture.advance(40_000);
        assert.deepEqual(getSentTexts(fixture), ['first', 'second']);
      });

  it('still sends a message written before the correction, even if the client was closed in between', async () => {
    const fixture = new ClientFixture();
    fixture.server.timeMs -= 31 * DAY_MS;
    const ana = await fixture.startDevice(ANA);
    fixture.server.isUp = false;
    fixture.server.cut();
    ana.client.direct(BO).send(textContent('first'));
    await fixture.advance(100);
    ana.crash();
    fixture.server.timeMs += 31 * DAY_MS;
    const after = fixture.createDevice(ANA, { store: ana.store });
    await after.client.start();
    after.client.direct(BO).send(textContent('second'));
    await fixture.advance(1_000);
    fixture.server.isUp = true;
    await fixture.advance(40_000);
    assert.deepEqual(getSentTexts(fixture), ['first', 'second']);
  });
});
