// @requires chromium
// @covers clients/sdk/src/react-native clients/sdk/src/media clients/sdk/src/e2ee
/** A browser, the released SDK and the React Native SDK share an encrypted group with files. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as main from '@parley/sdk';
import type * as media from '@parley/sdk/media';
import { nativeEncryption } from '@parley/sdk/react-native-e2ee';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../core/testing/wait-for.ts';
import { getReleasedTarball, installSdk } from '../compat/packed-sdk.ts';
import { loadReleasedSdk, SdkDevice } from '../compat/sdk-device.ts';
import { findRow, NodePhone } from '../system/react-native/node-phone.ts';
import { BrowserFixture } from './browser-fixture.ts';
import { chooseFiles, createPhoto, sendStaged, waitForImages } from './test-files.ts';
import { openFromList, pageErrors } from './user-actions.ts';

describe('an encrypted group with a browser, a released SDK and a phone', () => {
  const fixture = new BrowserFixture();
  const phone = new NodePhone();
  let old: SdkDevice | undefined;
  before(() => fixture.start());
  after(() => Promise.all([old?.stop(), phone.remove()]));
  after(() => fixture.stop());

  it('exchanges files in every direction', async () => {
    const { url } = fixture.server;
    const { page, username } = await fixture.createUser('web', 'Wendy Browser');
    const app = await installSdk(getReleasedTarball(), phone.folder);
    const path = join(app, 'node_modules/@parley/sdk/dist/clients/sdk/src/media.js');
    const oldFiles = ((await import(path)) as typeof media).mediaFiles();
    const sdk = await loadReleasedSdk(phone.folder);
    const createClient: main.CreateClient = (options) =>
      sdk.createClient({ ...options, media: oldFiles });
    old = await new SdkDevice(Object.assign({}, sdk, { createClient }), url).signUp(
      `old_${phone.username}`,
    );
    await (await phone.launch({ e2ee: nativeEncryption(crypto.subtle) })).signIn(url);

    const { client } = phone.session;
    const encrypted = client.encrypted ?? assert.fail();
    const { users } = await client.call<{ users: [main.User] }>('Users.Search', {
      query: username,
    });
    const members = [users[0].userId, old.userId];
    const hasKeys = async (): Promise<boolean> =>
      (await encrypted.withoutKeys([...members, phone.userId])).length === 0;
    await waitFor(hasKeys, 'the keys of all members');
    const chat = encrypted.createGroup({ name: 'Three clients', members });
    const oldChat = old.client.conversation(chat.id);
    // Each file has two chunks.
    const [fromPhone, fromOld, fromWeb] = [0, 1, 2].map(() => randomBytes(1.2e6)) as [
      Buffer,
      Buffer,
      Buffer,
    ];

    await chat.send({}, { files: [await phone.attach(fromPhone, { name: 'phone.pdf' })] }).accepted;
    await findRow(oldChat, 'phone.pdf');
    const blob = new Blob([new Uint8Array(fromOld)], { type: 'application/pdf' });
    await oldChat.send({}, { files: [{ name: 'old.pdf', blob }] }).accepted;
    await openFromList(page, 'Three clients');
    await chooseFiles(page, { name: 'web.pdf', mimeType: 'application/pdf', buffer: fromWeb });
    await sendStaged(page);

    const readers = {
      async phone(name: string): Promise<Buffer> {
        const { file, place } = await findRow(chat, name);
        return phone.download(file, place);
      },
      async old(name: string): Promise<Buffer> {
        const { file, place } = await findRow(oldChat, name);
        return Buffer.from(await (await oldFiles.open(file, place)).arrayBuffer());
      },
      async web(name: string): Promise<Buffer> {
        const saving = page.waitForEvent('download');
        await page.locator('.document', { hasText: name }).click();
        return readFileSync(await (await saving).path());
      },
    };
    for (const [sender, bytes] of Object.entries({ phone: fromPhone, old: fromOld, web: fromWeb }))
      for (const [reader, read] of Object.entries(readers))
        if (reader !== sender)
          assert.ok((await read(`${sender}.pdf`)).equals(bytes), `${sender} to ${reader}`);

    const { buffer } = await createPhoto(page, 'photo.jpg');
    const small = join(phone.folder, 'small.jpg');
    writeFileSync(small, (await createPhoto(page, 'small.jpg', 40, 30)).buffer);
    const thumbnail = { uri: pathToFileURL(small).href, width: 40, height: 30 };
    const photo = { name: 'photo.jpg', mimeType: 'image/jpeg', thumbnail };
    chat.send({}, { files: [await phone.attach(buffer, photo)] });
    await waitForImages(page, 1);
    assert.ok((await readers.old('photo.jpg')).equals(buffer));

    const stored = await client.call('Conversations.Get', { conversationId: chat.id });
    assert.match(JSON.stringify(stored), /"encryption":"mls"/);
    assert.deepEqual(pageErrors, []);
  });
});
