// @requires hermes jdk maven
// @lock mobile-app
/** R136: runs the app's Android release bundle in its own Hermes, with its native cryptography, against a real server. */
import assert from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { type Conversation, openThread } from '@parley/sdk';
import { nativeEncryption } from '@parley/sdk/react-native-e2ee';
import { after, before, describe, it } from 'mocha';
import { waitFor, waitForSuccess } from '../../core/testing/wait-for.ts';
import { installApp } from '../browser/mobile/app-build.ts';
import { MISSING_ENCODINGS, MISSING_GLOBALS } from '../browser/mobile/hermes-globals.ts';
import { createImage } from '../browser/mobile/phone-media.ts';
import { RunningServer } from '../browser/running-server.ts';
import { findRow, NodePhone, PASSWORD } from '../system/react-native/node-phone.ts';
import { buildApp } from './build-app.ts';
import { buildHost } from './build-host.ts';
import { explore, goHome, listScreensAndSheets } from './explore.ts';
import { HermesPhone } from './hermes-phone.ts';

/** The app and the SDK add these. */
const POLYFILLS = ['Array.prototype.toSorted', 'Intl.PluralRules'];
const DOCUMENT = randomBytes(1_500_000);

/** The tests run in order, and each needs the state that the previous one left. */
describe("the mobile app's release bundle in Hermes", function () {
  this.timeout(1_800_000);
  this.bail(true);
  const server = new RunningServer({ PARLEY_RATE_LIMITS: 'off' });
  /** Ana, and Ben's first device, run the SDK in Node. The app is Ben's second device. */
  let ana: NodePhone;
  let ben: NodePhone;
  let phone: HermesPhone;
  let chat: Conversation;

  const getKeys = ({ session }: NodePhone) => session.e2ee ?? assert.fail();

  async function signUp(displayName: string): Promise<NodePhone> {
    const user = await new NodePhone().launch({ e2ee: nativeEncryption(crypto.subtle) });
    await (await user.signIn(server.url)).session.client.me.update({ displayName });
    await waitFor(() => getKeys(user).state.get().phase === 'ready', 'the keys');
    return user;
  }

  before(async () => {
    await installApp();
    const [host, app] = [await buildHost(), await buildApp()];
    await server.start();
    phone = new HermesPhone(host, app, server.url);
    [ana, ben] = [await signUp('Ana Ruiz'), await signUp('Ben Okafor')];
    chat = ana.session.client.direct(ben.userId);
    await chat.send({ text: { body: 'Hello' } }).accepted;
    await waitForSuccess(() => getKeys(ana).enable(chat.id));
    await chat.send({ text: { body: 'The key is under the pot' } }).accepted;
    await getKeys(ben).newRecoveryCode();
  });

  after(async () => {
    await phone.kill();
    phone.deleteData();
    await Promise.all([ana.remove(), ben.remove()]);
    await server.stop();
  });

  it('signs in, and passes the self-test of its cryptography', async () => {
    await phone.launch();
    await phone.tap('Scan');
    await phone.back();
    await phone.type('Server address', server.url);
    await phone.tap('Continue');
    await phone.type('Username', ben.username);
    await phone.type('Password', PASSWORD);
    await phone.tap(/^Sign in$/);
    await phone.see('This device must be linked');
  });

  it('lacks the globals that the Jest tests remove', async () => {
    for (const name of MISSING_GLOBALS.filter((each) => !POLYFILLS.includes(each)))
      assert.equal(await phone.evaluate(`typeof ${name}`), 'undefined', name);
    for (const name of MISSING_ENCODINGS) {
      const code = `try { new TextDecoder('${name}').encoding } catch (error) { error.name }`;
      assert.equal(await phone.evaluate(code), 'RangeError', name);
    }
  });

  it('links the device, and decrypts the history', async () => {
    await phone.tap('Link this device');
    await phone.tap('Use recovery key', 'Cancel');
    await phone.tap('I no longer have', 'Reset encryption', 'Cancel', 'Cancel');
    const code = await phone.see(/^(\w{4} ){3}\w{4}$/);
    await getKeys(ben).approve(code);
    await phone.see('Chats');
    await phone.tap(/Ana Ruiz/);
    await phone.see('The key is under the pot');
  });

  it('exchanges encrypted messages', async () => {
    await phone.type('Message', 'Grüße 👋 مرحبا');
    await phone.tap('Send');
    const { place } = await findRow(chat, 'Grüße 👋 مرحبا');
    const stored = JSON.stringify(await ana.session.client.call('Messages.List', place));
    assert.ok(stored.includes('ciphertext') && !stored.includes('Grüße'));
    await chat.send({ text: { body: 'Found it' } }).accepted;
    await phone.see('Found it');
  });

  it('exchanges encrypted files', async () => {
    const path = join(phone.folder, 'picked');
    writeFileSync(path, DOCUMENT);
    const uri = pathToFileURL(path).href;
    phone.chooseDocuments([{ uri, name: 'plan.pdf', mimeType: 'application/pdf' }]);
    await phone.tap('Add files', 'File');
    await phone.see('plan.pdf');
    await phone.tap('Send');
    const { file, place } = await findRow(chat, 'plan.pdf');
    assert.ok(file.key !== undefined && DOCUMENT.equals(await ana.download(file, place)));

    const answer = DOCUMENT.toReversed();
    await chat.send({}, { files: [await ana.attach(answer, { name: 'answer.pdf' })] }).accepted;
    await phone.tap(/answer\.pdf/);
    await waitFor(() => phone.sharedFile?.equals(answer), 'the decrypted file');
  });

  it('offers a way out if it cannot start, and keeps its keys', async () => {
    phone.hasSecureStorage = false;
    await phone.launch();
    await phone.tap('Sign out and erase');
    await phone.back();
    phone.hasSecureStorage = true;
    await phone.tap('Try again', /Ana Ruiz/);
    await phone.see('Found it');
    await chat.send({ text: { body: 'Welcome back' } }).accepted;
    await phone.see('Welcome back');
  });

  it('opens every screen and sheet', async () => {
    await createContent(ana, ben);
    await goHome(phone);
    await phone.tap(/Regatta/);
    await phone.see(/the rules/);
    await phone.back();
    await phone.see('Surprise');
    // Only an encrypted message that goes to an unencrypted chat needs a confirmation.
    await phone.tap('AR Ana Ruiz');
    await phone.operate('longPress', 'Welcome back');
    await phone.tap('Forward', /Regatta/, 'Forward', 'Cancel');
    // A member's row has the same label in every group, but opens a menu only for an admin.
    await goHome(phone);
    await phone.tap('R Regatta', 'R Regatta', 'AR Ana Ruiz', 'Remove from this chat', 'Cancel');
    process.stdout.write(`NOTE Operated ${await explore(phone)} controls in Hermes.\n`);
    assert.deepEqual(
      listScreensAndSheets().filter((name) => !phone.opened.has(name)),
      [],
      'These were never opened. Add the content that they need to createContent, or open them in a test above.',
    );
  });
});

/** Creates the chats and messages without which some screens and sheets cannot be reached. */
async function createContent(ana: NodePhone, ben: NodePhone): Promise<void> {
  const { client } = ana.session;
  const own = ben.session.client.createGroup({ name: 'Regatta', members: [ana.userId] });
  const { sequence } = await own.send({ text: { body: 'Who sails?' } }).accepted;
  await own.invites.create({});
  const group = client.conversation(own.id);
  await waitFor(() => group.info.get().canSend, 'the group');
  await openThread(group, sequence).send({ text: { body: 'I do' } }).accepted;
  const photo = { name: 'boat.jpg', mimeType: 'image/jpeg', width: 80, height: 60 };
  await group.send({}, { files: [await ana.attach(await createImage(80, 60), photo)] }).accepted;
  const entities = [{ type: 'link', offset: 5, length: 9, url: 'https://example.com/rules' }];
  await group.send({ text: { body: 'Read the rules', entities } }).accepted;
  const secret = client.encrypted?.createGroup({ name: 'Surprise', members: [ben.userId] });
  await secret?.send({ text: { body: 'Not a word' } }).accepted;
  await client.call('Conversations.Create', {
    requestId: randomUUID(),
    name: 'harbor',
    channel: true,
  });
}
