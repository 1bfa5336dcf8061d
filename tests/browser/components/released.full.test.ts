// @gate
// @requires chromium
// @no-rerun
/** A site built with released components works with the current server, and can then upgrade its packages. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { after, before, describe, it } from 'mocha';
import type { Browser } from 'playwright-core';
import { installReleasedComponents } from '../../compat/packed-sdk.ts';
import { openBrowser } from '../browser.ts';
import { HostSite } from '../host-site.ts';
import { HostPage, STRICT_HOST } from './strict-host.ts';

describe('the React components of the latest release', function () {
  this.timeout(180_000);
  const site = new HostSite();
  let browser: Browser;

  before(async () => {
    const scanner = { PARLEY_MEDIA_SCAN_COMMAND: 'cat > /dev/null' };
    [browser] = await Promise.all([openBrowser(), site.start('', scanner)]);
    await site.createGroup('order', 'order', ['ana', 'bo']);
    await site.shop.grant('upload');
  });
  after(() => Promise.all([browser.close(), site.stop()]));

  it('exchange text and files with current components, and keep an unsent message across an upgrade', async () => {
    const { url, root } = site.parley.server;
    await site.deploy(STRICT_HOST, await installReleasedComponents(root));
    const released = await HostPage.open(browser, site.url, { url, user: 'ana' });
    await released.field().waitFor();
    await site.deploy(STRICT_HOST);
    const current = await HostPage.open(browser, site.url, { url, user: 'bo' });
    for (const [sender, reader, file] of [
      [released, current, 'invoice.txt'],
      [current, released, 'receipt.txt'],
    ] as const) {
      await sender.button('Record a voice message').waitFor();
      await sender.attach(file);
      await sender.send('Attached');
      const [download] = await Promise.all([
        reader.page.waitForEvent('download'),
        reader.message(file).getByText(file).click(),
      ]);
      assert.equal(await readFile(await download.path(), 'utf8'), file);
    }
    assert.deepEqual([...released.logs, ...current.logs], []);

    await site.parley.server.stop();
    await released.send('Written before the upgrade');
    await released.message('Written before the upgrade').waitFor();
    await released.page.goto('about:blank');
    await site.parley.server.start();
    await released.load(site.url, { url, user: 'ana' });
    await current.message('Written before the upgrade').waitFor();
  });
});
