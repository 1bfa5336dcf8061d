/**
 * Tests the lost phone scenario, using the real encryption engine and a server that colludes with the person who found
 * the phone.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { DM, E2eeFixture, readTexts } from '../../test/e2ee-fixture.ts';
import { ANA, BO } from '../../test/client-fixture.ts';

describe('a phone lost on Monday', () => {
  it('is replaced on Tuesday with full history, and cannot read later messages', async () => {
    const two = new E2eeFixture();
    const [phone, bo] = [
      await two.startReadyDevice(ANA, 'a1'),
      await two.startReadyDevice(BO, 'b1'),
    ];
    await phone.write(DM, 'on Monday');
    const code = await phone.e2ee.newRecoveryCode();
    const found = phone.clone();
    const next = await two.startDevice(ANA, 'a2');
    await next.e2ee.recover(code);
    assert.deepEqual(await readTexts(next), ['on Monday']);
    two.server.removeDevice(ANA, 'a1');
    await next.e2ee.changeKeys();
    await next.write(DM, 'on Tuesday');
    await bo.write(DM, 'welcome back');
    for (const reader of [next, bo])
      assert.deepEqual(await readTexts(reader), ['on Monday', 'on Tuesday', 'welcome back']);
    assert.deepEqual(await readTexts(found), ['on Monday', undefined, undefined]);
    for (const each of [phone, found, next, bo]) await each.port.stop();
  });
});
