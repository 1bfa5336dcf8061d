// @no-rerun
// @requires chromium
// @group browser-2
// @covers clients/sdk/src/tabs
/** Checks that no data is lost with multiple tabs and page reloads, and that every tab stays up to date. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { BrowserFixture, type TestUser } from './browser-fixture.ts';
import {
  areSettled,
  getComposer,
  waitForDraft,
  uniqueUsername,
  openFromList,
  openDirect,
  waitForReady,
  send,
  signUp,
  readTexts,
  waitForRows,
} from './user-actions.ts';

describe('tabs', () => {
  const fixture = new BrowserFixture();
  let bo: TestUser;

  before(async () => {
    await fixture.start();
    bo = await fixture.createUser('bo', 'Bo Lind');
  });
  after(() => fixture.stop());

  it('a new chat survives a reload before its first message, with its draft', async () => {
    const { page } = await fixture.createUser('ana', 'Ana New');
    await openDirect(page, bo.username);
    await getComposer(page).fill('half a wo');
    await waitForDraft(page, 'half a wo');
    await page.reload();
    await waitForReady(page);
    await page.locator('.region-main .head', { hasText: 'Bo Lind' }).waitFor();
    assert.equal(await getComposer(page).inputValue(), 'half a wo');
    await send(page, 'half a word');
    await waitForRows(page, (rows) => rows.length === 1 && areSettled(rows));
    await openFromList(bo.page, 'Ana New');
    await waitForRows(bo.page, (rows) => rows[0]?.text === 'half a word');
  });

  for (const [where, hasLocks] of [
    ['over TLS or on one’s own machine', true],
    ['over plain HTTP, without Web Locks', false],
  ] as const)
    it(`the remaining tab takes over automatically, and a sign-out ends all tabs: ${where}`, async () => {
      const device = await fixture.newDevice();
      if (!hasLocks)
        await device.context.addInitScript(() =>
          Reflect.deleteProperty(Navigator.prototype, 'locks'),
        );
      const first = await signUp(device, uniqueUsername('two'), `Two Tabs ${where.length}`);
      await openDirect(first, bo.username);
      const second = await device.context.newPage();
      await second.goto('/');
      await waitForReady(second);
      await first.locator('[data-status="passive"]').waitFor();
      await second.close();
      await first.locator('[data-status="passive"]').waitFor({ state: 'detached' });
      await send(first, `left alone ${where}`);
      await waitForRows(first, (rows) => rows.length === 1 && areSettled(rows));
      assert.deepEqual(await readTexts(first), [`left alone ${where}`]);
      const third = await device.context.newPage();
      await third.goto('/');
      await waitForReady(third);
      await first.locator('[data-status="passive"]').waitFor();
      await third.getByRole('button', { name: 'Settings' }).click();
      await third.getByRole('button', { name: /^Sign out of this device/ }).click();
      const sure = third.getByRole('group', { name: 'Sign out?' });
      await sure.getByRole('button', { name: 'Sign out' }).click();
      await first.getByLabel('Password').waitFor();
      assert.equal(await first.locator('.row').count(), 0);
    });
});
