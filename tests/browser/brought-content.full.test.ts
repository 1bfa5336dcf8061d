// @requires chromium
// @covers gateways/rest/hooks clients/react/src/media/decode-text clients/react/src/composer/staged-preview clients/sdk/src/workspace/attach-link-card
/** Tests that links, lists, files and webhook payloads read as their authors meant them, and the titles of group DMs. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { after, before, describe, it } from 'mocha';
import type { Page } from 'playwright-core';
import { waitFor } from '../../core/testing/wait-for.ts';
import { RestUser } from '../harness/users/rest-user.ts';
import { checkAccessibility } from './accessibility-check.ts';
import { BrowserFixture, type TestUser } from './browser-fixture.ts';
import { createPhoto } from './test-files.ts';
import { getComposer, openFromList, pageErrors, send } from './user-actions.ts';

const PARLEY = fileURLToPath(new URL('../../tools/parley.ts', import.meta.url));

describe('content from elsewhere', () => {
  const fixture = new BrowserFixture();
  let photo: Buffer;
  const site = createServer(({ url }, response) => {
    const respond = (): void => {
      response.writeHead(200, { 'content-type': url === '/a.jpg' ? 'image/jpeg' : 'text/html' });
      response.end(
        url === '/a.jpg'
          ? photo
          : '<title>Tides</title><meta property="og:image" content="/a.jpg">',
      );
    };
    // The page responds only after the message is stored.
    waitFor(async () => (await readLast()).includes('/tides'), 'the link').then(respond, respond);
  });
  let ana: TestUser;
  let anaId: string;
  let page: Page;
  let bo: RestUser;
  let path: string;
  const readLast = async (): Promise<string> =>
    JSON.stringify((await bo.request('GET', path))['lastMessage'] ?? {});
  const parley = (...args: string[]): Promise<unknown> =>
    promisify(execFile)(process.execPath, [PARLEY, '--data-dir', fixture.server.dataDir, ...args]);

  before(async () => {
    await once(site.listen(0, '127.0.0.1'), 'listening');
    await fixture.start();
    ana = await fixture.createUser('ana', 'Ana Ruiz');
    ({ page } = ana);
    photo = (await createPhoto(page, 'tide', 400, 200)).buffer;
    bo = await new RestUser(fixture.server.url, 'bob').signUp();
    anaId =
      /usr_\w+/.exec(
        JSON.stringify(await bo.request('GET', `/v1/users?query=${ana.username}`)),
      )?.[0] ?? assert.fail();
    const group = await bo.request('POST', '/v1/conversations', {
      requestId: randomUUID(),
      name: 'Harbour',
      members: [anaId],
    });
    path = `/v1/conversations/${String(group['conversationId'])}`;
    await openFromList(page, 'Harbour');
  });
  after(async () => {
    site.close();
    await fixture.stop();
  });

  it('adds the preview of a link that was sent at once, without marking the message as edited', async () => {
    const url = `http://127.0.0.1:${(site.address() as AddressInfo).port}/tides`;
    await send(page, `**See** ${url}`);
    await page.locator('.row .card-of-link').getByText('Tides', { exact: true }).waitFor();
    await waitFor(async () => (await readLast()).includes('"picture"'), 'the stored preview');
    await page.locator('.card-picture > img:not(.tiny)').waitFor();
    assert.doesNotMatch(await readLast(), /"editCount":1/);
    assert.equal(await page.locator('.row .edited').count(), 0);
    const [mediaId] = /med_\w+/.exec(await readLast()) ?? assert.fail();
    const place = `conversationId=${path.split('/').at(-1) ?? ''}&sequence=2`;
    assert.ok((await bo.request('GET', `/v1/media/${mediaId}?${place}`))['url']);
    await getComposer(page).fill(url);
    await page.locator('.staged-card').getByRole('button').click();
  });

  it('marks a message as edited if its text changes along with the preview', async () => {
    const post = (body: object) =>
      bo.request('POST', `${path}/messages`, { clientMessageId: randomUUID(), body });
    const { sequence } = await post({ message: { text: { body: 'yes' } } });
    const message = { text: { body: 'no' }, card: { url: 'https://a.example/', title: 'A' } };
    await post({ edit: { target: { sequence }, message } });
    assert.match(await readLast(), /"editCount":1/);
    await page.locator('.row .edited').waitFor();
  });

  it('starts a list at zero', async () => {
    await send(page, '0. Prepare');
    assert.equal(await page.locator('.row ol li').getAttribute('value'), '0');
  });

  it('asks for the encoding of a text file that is not UTF-8', async () => {
    const buffer = Buffer.from('96bc914f2c93fa9574', 'hex');
    await page
      .locator('.composer input[type=file]')
      .setInputFiles({ name: 'a.csv', mimeType: '', buffer });
    await page.getByRole('button', { name: 'Send', exact: true }).click();
    await page.getByRole('button', { name: 'Preview a.csv' }).click();
    await page.getByText('This file isn’t UTF-8 text.').waitFor();
    assert.equal(await page.locator('.file-preview pre').count(), 0);
    await checkAccessibility(page, 'text encoding');
    await page.getByLabel('Text encoding').selectOption('Shift_JIS');
    await page.getByText('名前,日付').waitFor();
    await page.keyboard.press('Escape');
  });

  it('resolves the names in a webhook’s payload', async () => {
    await parley('user-group', 'create', 'oncall');
    const [id] =
      /ugr_\w+/.exec(JSON.stringify(await bo.request('GET', '/v1/user-groups'))) ?? assert.fail();
    const hook = await bo.request('POST', `${path}/hooks`, { name: 'Alerts' });
    const post = async (query: string, text: string): Promise<string> => {
      await fetch(fixture.server.url + String(hook['path']) + query, {
        method: 'POST',
        body: JSON.stringify({ text }),
      });
      return readLast();
    };
    assert.match(await post('', `<!subteam^${id}> **Firing**`), /"@oncall Firing".*mention_group/);
    assert.match(
      await post('?format=markdown', `@channel @oncall @${ana.username}.`),
      new RegExp(`mention_all.*${id}.*${anaId}`),
    );
  });

  it('keeps a deleted user in the title of a group DM', async () => {
    const eve = await new RestUser(fixture.server.url, 'eve').signUp();
    const { conversationId } = await bo.request('POST', '/v1/group-dms', {
      userIds: [anaId, eve.userId],
    });
    const dm = `/v1/conversations/${String(conversationId)}`;
    await bo.request('POST', `${dm}/messages`, {
      clientMessageId: randomUUID(),
      body: { message: { text: { body: 'hi' } } },
    });
    await page.locator('.list-row', { hasText: 'bob, eve' }).waitFor();
    await parley('user', 'erase', 'eve', '--yes');
    await waitFor(async () => (await bo.request('GET', dm))['name'] === 'Group DM', 'the erasure');
    await page.locator('.list-row', { hasText: 'bob, Deleted user' }).waitFor();
    assert.deepEqual(pageErrors, []);
  });
});
