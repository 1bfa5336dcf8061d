// @requires chromium
// @covers clients/react/src/media/file-error.ts clients/react/src/timeline/failure.ts services/media/attachment-scans.ts
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { BrowserFixture } from './browser-fixture.ts';
import { RunningServer } from './running-server.ts';
import { chooseFiles, createPhoto, sendStaged, type TestFile } from './test-files.ts';
import { openDirect, openFromList, signUp } from './user-actions.ts';

const BLOCKED = 'The virus scanner blocked this file.';

describe('the virus scanner in a browser', () => {
  const fixture = new BrowserFixture();
  let scanner = '';
  const server = new RunningServer(() => ({ PARLEY_MEDIA_SCAN_COMMAND: scanner }));

  before(() => Promise.all([fixture.start(), server.start()]));
  after(() => Promise.all([fixture.stop(), server.stop()]));

  it('explains a blocked file to its sender and to the readers of an earlier message', async () => {
    const ana = await signUp(await fixture.newDevice({}, server), 'ana', 'Ana Ruiz');
    const phone = await fixture.newDevice({ viewport: { width: 390, height: 844 } }, server);
    const bob = await signUp(phone, 'bob', 'Bob Lind');
    const send = async (file: TestFile): Promise<void> => {
      await chooseFiles(ana, file);
      await sendStaged(ana);
    };
    await openDirect(ana, 'bob');
    await send(await createPhoto(ana, 'old.jpg'));
    await bob.locator('.list-row', { hasText: 'Ana Ruiz' }).waitFor();
    await server.kill();
    scanner = 'w=$(grep -aoE \'WEBP|VIRUS|DOWN\'); [ "$w" = DOWN ] && exit 2; [ -z "$w" ]';
    await server.start();
    await send({ name: 'invoice.pdf', mimeType: 'application/pdf', buffer: Buffer.from('VIRUS') });
    await ana.locator('.row', { hasText: 'invoice.pdf' }).getByText(BLOCKED).waitFor();
    await send({ name: 'notes.pdf', mimeType: 'application/pdf', buffer: Buffer.from('DOWN') });
    await ana.locator('.row').getByText('The virus scan failed.').waitFor();
    assert.equal(await ana.locator('.row').getByRole('button', { name: 'Send again' }).count(), 1);
    await openFromList(bob, 'Ana Ruiz');
    await bob.locator('.picture + .file-problem').getByText(BLOCKED).waitFor();
  });
});
