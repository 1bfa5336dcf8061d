// @requires chromium
// @group browser-2
// @covers clients/web/src/reference gateways/rest/openapi
/** Tests the API reference page. Under the server's own security policy, it signs in, makes a call and shows the response. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { call } from '../harness/users/accounts.ts';
import { BrowserFixture } from './browser-fixture.ts';
import { checkAccessibility } from './accessibility-check.ts';
import { uniqueUsername } from './user-actions.ts';

const PASSWORD = 'correct horse battery';

describe('the API reference page', () => {
  const fixture = new BrowserFixture();
  const username = uniqueUsername('ana');

  before(async () => {
    await fixture.start();
    const body = { username, password: PASSWORD };
    assert.equal((await call(fixture.server.url, 'POST', '/signup', { body })).status, 201);
  });
  after(() => fixture.stop());

  it('runs a call as the signed-in user, including on a phone, without violating the policy', async () => {
    const { context } = await fixture.newDevice({ viewport: { width: 390, height: 844 } });
    const page = await context.newPage();
    const complaints: string[] = [];
    page.on('console', (message) => {
      if (message.type() === 'error') complaints.push(message.text());
    });
    page.on('pageerror', (error) => complaints.push(error.message));
    await page.goto('/v1/docs#Users.Get');
    const user = page.locator('details[id="Users.Get"]');
    await user.getByLabel('userId').fill('me');
    await page.getByLabel('Username').fill(username);
    await page.getByLabel('Password').fill(PASSWORD);
    await page.getByRole('button', { name: 'Sign in' }).click();
    await page.getByText(`Signed in as ${username}`).waitFor();
    await user.getByRole('button', { name: 'Send' }).click();
    await user.getByText(`"username": "${username}"`).waitFor();
    const [width, space] = await page.evaluate(() => [
      document.documentElement.scrollWidth,
      innerWidth,
    ]);
    assert.equal(width, space, 'nothing is wider than the screen');
    assert.deepEqual(complaints, []);
    await checkAccessibility(page, 'the page of the API');
  });
});
