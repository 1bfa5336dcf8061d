// @requires git-history
// @no-rerun
// @covers clients/sdk/src/react-native clients/sdk/src/app-login clients/mobile/src/account docs/build/react-native
/** Runs the code of docs/build/react-native.md on the packed SDK. EXPO_GUIDE=1 also builds it with Expo, which takes minutes. */
import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { pathToFileURL } from 'node:url';
import { SignJWT } from 'jose';
import { after, afterEach, before, beforeEach, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { getReleasedTarball, installSdk } from '../../compat/packed-sdk.ts';
import { ROOT } from '../../manual/blocks.ts';
import {
  ApplicationsFixture,
  type TestApplication,
  TestUser,
} from '../../system/applications/fixture.ts';
import { FaultyProxy } from '../../system/faulty-proxy.ts';
import { GUIDE_FILES, testExpoProject } from './expo-project.ts';
import { bundleApp, Phone } from './phone.ts';

const RELEASE = '7215239b';
const JWT = { issuer: 'shop', audience: 'parley', secret: 's'.repeat(40) };
const SESSION = 'account.get().session';
const PHASE = `${SESSION}?.client.connection.get().phase`;
const ENTRY = `
export { default as App } from './App';
export * from './account';
export * from './password';
export * from './options';
export * from './files';
export * from '@parley/sdk/react-native';
import * as Crypto from 'expo-crypto';
import * as Network from 'expo-network';
import * as SecureStore from 'expo-secure-store';
import * as SQLite from 'expo-sqlite';
import { AppState, Platform } from 'react-native';
export const modules = { AppState, Crypto, Network, Platform, SecureStore, SQLite };`;

if (process.env['EXPO_GUIDE']) describe('a new Expo project', testExpoProject);

describe('the React Native guide', () => {
  it('has the number of lines that it states, which is at most 40', () => {
    const lines = `${GUIDE_FILES['account.ts']}\n${GUIDE_FILES['App.tsx']}`.match(/.+/g) ?? [];
    const page = readFileSync(join(ROOT, 'docs/build/react-native.md'), 'utf8');
    assert.equal(lines.length, Number(/(\d+) lines of code/.exec(page)?.[1]));
    assert.ok(lines.length <= 40 && lines.every((line: string) => line.length <= 110));
  });
});

describe('a React Native app in Node', () => {
  const proxy = new FaultyProxy(() => parley.server.url);
  const backend = createServer((request, response) => {
    json(request)
      .then((body) => provide((body as { device: string }).device))
      .then(
        (tokens) => response.end(JSON.stringify(tokens)),
        () => response.destroy(),
      );
  });
  let provide: (device: string) => Promise<unknown>;
  let parley: ApplicationsFixture;
  let shop: TestApplication;
  let phone: Phone;
  let alice: TestUser;
  let [folder, tarball, app, name, conversationId] = ['', '', '', '', ''];
  let count = 0;

  const issue = (user: string, device: string): Promise<unknown> =>
    shop.backend.call(`POST users/${user}/tokens`, { device });

  function goOnline(user = name): void {
    provide = (device) => issue(user, device);
    proxy.clearFaults();
  }

  function goOffline(): void {
    provide = () => Promise.reject(new Error('offline'));
    proxy.disconnect();
  }

  async function send(text: string, state: string): Promise<void> {
    await phone.see(/\[\]/);
    await phone.evaluate(`events.emit('type', '${text}')`);
    await phone.see(new RegExp(`\\[${text}\\]`));
    await phone.tap(/Send/);
    await phone.see(new RegExp(`${text} (${state})`));
  }

  /** Leaves the phone offline, with one message in the cache and one in the outbox. */
  async function sendAndQueue(): Promise<void> {
    await phone.launch(app);
    await phone.tap(/Order 42/);
    await send('Earlier', 'SENT|STORED');
    await phone.waitFor(`${SESSION}.pushState.get().status`, /^on$/);
    goOffline();
    await phone.waitFor(PHASE, /offline|connecting/);
    await send('Tunnel', 'queued');
  }

  async function readTexts(): Promise<string[]> {
    const page = await alice.call(`GET /v1/conversations/${conversationId}/messages?after=0`);
    return JSON.stringify(page).match(/(?<="body":")[^"]+/g) ?? [];
  }

  const waitForText = (text: string): Promise<unknown> =>
    waitFor(async () => (await readTexts()).includes(text), text);
  const hasPush = async (): Promise<boolean> =>
    JSON.stringify(await alice.call('GET /v1/devices')).includes('"apns"');

  before(async () => {
    folder = mkdtempSync(join(tmpdir(), 'parley-native-'));
    const pack = `npm pack -s --ignore-scripts -w clients/sdk --pack-destination ${folder}`;
    tarball = join(folder, String(execSync(pack, { cwd: ROOT })).trim());
    parley = await ApplicationsFixture.start();
    shop = await parley.createApplication('shop', { jwt: JWT });
    await shop.signIn('bob');
    await Promise.all([proxy.start(), once(backend.listen(0, '127.0.0.1'), 'listening')]);
    const project = await installSdk(tarball, folder);
    for (const [file, code] of Object.entries(GUIDE_FILES))
      writeFileSync(
        join(project, file),
        code
          .replace('http://127.0.0.1:8080', proxy.url)
          .replace('localhost:3000', `127.0.0.1:${(backend.address() as AddressInfo).port}`)
          // Only JWTs need this option.
          .replace('new TokenAccount({', "$& application: 'shop',"),
      );
    const module = 'modules/parley-device';
    cpSync(join(ROOT, 'clients/mobile', module), join(project, module), { recursive: true });
    app = await bundleApp(project, ENTRY);
  });

  beforeEach(async () => {
    name = `alice${++count}`;
    alice = await shop.signIn(name);
    const group = { name: 'Order 42', members: [{ user: name }, { user: 'bob' }] };
    await shop.backend.call(`PUT conversations/${name}`, group);
    ({ conversationId } = await alice.call<{ conversationId: string }>(
      `GET /v1/conversations/key:${name}`,
    ));
    phone = new Phone(folder);
    goOnline();
  });

  afterEach(() => phone.kill());

  after(async () => {
    backend.close().closeAllConnections();
    await Promise.all([proxy.stop(), parley.stop()]);
    rmSync(folder, { recursive: true });
  });

  it('sends offline, is killed, restarts offline, and delivers each message once', async () => {
    await phone.launch(app);
    await phone.tap(/Order 42/);
    await send('Earlier', 'SENT|STORED');
    proxy.dropResponses();
    await send('Unconfirmed', 'in-flight');
    await waitForText('Unconfirmed');
    goOffline();
    await send('Tunnel', 'queued');

    await phone.launch(app);
    await phone.tap(/Order 42/);
    await phone.see(/Tunnel queued.*Unconfirmed.*Earlier/);
    await send('Restarted', 'queued');
    await phone.kill();
    goOnline();
    await phone.launch(app);
    await waitForText('Restarted');
    assert.deepEqual(await readTexts(), ['Earlier', 'Unconfirmed', 'Tunnel', 'Restarted']);
  });

  it('registers for push, disconnects in the background, opens a notification and signs out', async () => {
    await phone.launch(app);
    await waitFor(hasPush, 'the push registration');
    await phone.evaluate("AppState.currentState = 'background', events.emit('change')");
    await waitFor(() => proxy.liveConnections === 0, 'the disconnect');
    await phone.evaluate("AppState.currentState = 'active', events.emit('change')");
    const tap = { notification: { request: { trigger: { payload: { conversationId } } } } };
    await phone.evaluate(`events.emit('tap', ${JSON.stringify(tap)})`);
    await send('Earlier', 'SENT|STORED');
    await phone.evaluate("events.emit('type', 'A draft')");
    await waitFor(() => phone.hasOnDisk('A draft'), 'the saved draft');
    await phone.evaluate('account.signOut()');
    assert.deepEqual(
      [await hasPush(), phone.hasOnDisk('Earlier'), phone.hasOnDisk('A draft')],
      [false, false, false],
    );
  });

  it("keeps an outbox for its own user, and never sends it with another user's token", async () => {
    await sendAndQueue();
    await phone.kill();
    goOnline('bob');
    await phone.launch(app);
    await phone.see(/credential is for another account/);
    await phone.evaluate("account.setUser('bob')");
    await phone.waitFor(PHASE, /live/);
    await phone.evaluate(
      `${SESSION}.client.conversation('${conversationId}').send({ text: { body: 'Bob' } }).accepted`,
    );
    goOnline();
    await phone.evaluate("account.setUser('alice')");
    await waitForText('Tunnel');
    assert.deepEqual(await readTexts(), ['Earlier', 'Bob', 'Tunnel']);
  });

  it('ignores a first token that arrives after the user has changed', async () => {
    let release: (() => void) | undefined;
    provide = (device) => new Promise((resolve) => (release = () => resolve(issue('bob', device))));
    await phone.launch(app);
    await waitFor(() => release !== undefined, 'the token request');
    await phone.evaluate("account.setUser('bob'), account.setUser('alice')");
    goOnline();
    release?.();
    await phone.waitFor(`${SESSION}?.client.me.get().userId`, new RegExp(alice.userId));
  });

  it('removes the cache after a revocation while it was closed, and the outbox after an erasure', async () => {
    await sendAndQueue();
    await phone.kill();
    await shop.backend.call(`DELETE users/${name}/tokens`);
    proxy.clearFaults();
    await phone.launch(app);
    await phone.see(/session was revoked/);
    await waitFor(() => !phone.hasOnDisk('Order 42'), 'the empty cache');
    assert.ok(phone.hasOnDisk('Tunnel'));
    await shop.backend.call(`DELETE users/${name}`);
    provide = async () => null;
    await phone.tap(/Try again/);
    await waitFor(() => !phone.hasOnDisk('Tunnel'), 'the empty outbox');
  });

  it('explains an expired token at the first and at a later start, and loses nothing', async () => {
    const expired = (): Promise<string> =>
      new SignJWT({ iss: JWT.issuer, aud: JWT.audience, sub: name })
        .setProtectedHeader({ alg: 'HS256' })
        .setIssuedAt('2 hours ago')
        .setExpirationTime('1 hour ago')
        .sign(Buffer.from(JWT.secret));
    const explanation =
      /rejected the token \(.*expired.*\): check that your backend issues a new token/;
    provide = expired;
    await phone.launch(app);
    await phone.see(explanation);
    goOnline();
    await sendAndQueue();
    await phone.kill();
    proxy.clearFaults();
    provide = expired;
    await phone.launch(app);
    await phone.see(explanation);
    assert.ok(phone.hasOnDisk('Order 42'));
    goOnline();
    await phone.tap(/Try again/);
    await waitForText('Tunnel');
  });

  it('sends and opens a file in an encrypted group, with the options of the second page', async () => {
    const { password } = await parley.admin.createUser({ username: 'gus' });
    await phone.launch(app);
    await phone.evaluate(`void (staff = new PasswordAccount({ ...createOptions(modules), deviceName: 'Phone' }),
      await (await staff.chooseServer('${proxy.url}')).logIn(${JSON.stringify({ username: 'gus', password })}),
      { client, files, e2ee } = (await staff.load()).session)`);
    await phone.waitFor('e2ee.state.get().phase', /ready/);
    writeFileSync(join(folder, 'video'), 'frames');
    await phone.evaluate(`(chat = client.encrypted.createGroup({ name: 'Trips', members: [] }),
      timeline = chat.timeline('latest'),
      (await sendVideo(files, chat, '${pathToFileURL(join(folder, 'video')).href}')).accepted)`);
    await phone.waitFor('timeline.get().rows.at(-1).sequence', /\d/);
    const uri = await phone.evaluate('openFirstFile(files, chat, timeline.get().rows.at(-1))');
    assert.equal(readFileSync(new URL(String(uri)), 'utf8'), 'frames');
  });

  it('names a missing native module and how to add it', async () => {
    await phone.launch(app);
    for (const [code, expected] of [
      [
        'new TokenAccount({ modules: { ...modules, SQLite: undefined } })',
        /SQLite is missing.*npx expo install expo-sqlite`, rebuild/,
      ],
      [
        'new PasswordAccount({ modules: { ...modules, SecureStore: {} } })',
        /SecureStore is missing.*install expo-secure-store/,
      ],
      ['new TokenAccount({})', /import { AppState } from "react-native"` in `modules`/],
      ['expoPush(null)', /install expo-notifications/],
    ] as const)
      await assert.rejects(phone.evaluate(code), expected);
  });

  it("keeps a password user's unsent data after the session ends, and hides it from other users", async () => {
    const passwords = new Map<string, string>();
    for (const username of ['cleo', 'eve', 'fay'])
      passwords.set(username, (await parley.admin.createUser({ username })).password);
    const peer = await parley.createStaff('peer');
    const open = `void ({ client } = (await staff.load()).session, chat = client.direct('${peer.userId}'),
      timeline = chat.timeline('latest'))`;
    const rows = `timeline.get().rows.filter((row) => row.is === 'message')
      .map((row) => row.content.text.body + (row.sequence ?? ''))`;
    /** The outbox is ordered, so any queued message arrives before the greeting. */
    async function signInAndGreet(username: string, expected: RegExp, draft = ''): Promise<void> {
      await phone.launch(app);
      goOnline();
      const password = JSON.stringify(passwords.get(username));
      await phone.evaluate(`void (staff = await signIn(modules, '${username}', ${password}))`);
      await phone.evaluate(open);
      assert.equal(await phone.evaluate('chat.draft.get().text'), draft);
      await phone.evaluate(`chat.send({ text: { body: 'From ${username}' } }).accepted`);
      await phone.waitFor(rows, expected);
    }
    async function queue(text: string): Promise<void> {
      goOffline();
      await phone.evaluate(
        `void (chat.send({ text: { body: '${text}' } }), chat.draft.set({ text: 'Draft of ${text}' }))`,
      );
      await waitFor(() => phone.hasOnDisk(`Draft of ${text}`), 'the saved draft');
      await phone.waitFor('timeline.get().rows.at(-1).state?.get().step', /queued/);
    }

    await signInAndGreet('cleo', /^From cleo1$/);
    await queue('Tunnel');
    const stored = await phone.evaluate("modules.SecureStore.getItemAsync('parley.session')");
    const cleo = new TestUser(parley.server, JSON.parse(String(stored)) as TestUser['tokens']);
    await cleo.call(`DELETE /v1/auth/sessions/${cleo.tokens.sessionId}`);
    goOnline();
    await phone.waitFor('client.connection.get().phase', /stopped/);
    await phone.evaluate('staff.signOut({ keepUnsent: true })');

    await signInAndGreet('eve', /^From eve1$/);
    assert.deepEqual([phone.hasOnDisk('From cleo'), phone.hasOnDisk('Tunnel')], [false, true]);
    await queue('Elevator');

    await signInAndGreet('cleo', /^From cleo1,Tunnel2,From cleo3$/, 'Draft of Tunnel');
    await queue('Cellar');
    await phone.evaluate('staff.signOut()');
    assert.equal(phone.hasOnDisk('Cellar'), false);

    // Eve returns to her own databases although Cleo's are free. Fay then reuses Cleo's.
    await signInAndGreet('eve', /^From eve1,Elevator2,From eve3$/, 'Draft of Elevator');
    await signInAndGreet('fay', /^From fay1$/);
  });

  it('opens the session, the outbox and a queued encrypted photo of the 0.4.0 app', async () => {
    const project = await installSdk(getReleasedTarball(RELEASE), folder);
    execSync(`git archive ${RELEASE}:clients/mobile/src | tar -xC ${project}`, { cwd: ROOT });
    const entry =
      "import { Account } from './account/session.ts'; export const account = new Account();";
    await phone.launch(await bundleApp(project, entry));
    const { password } = await parley.admin.createUser({ username: 'dan' });
    await phone.evaluate(
      `(await account.chooseServer('${proxy.url}')).logIn(${JSON.stringify({ username: 'dan', password })})`,
    );
    const open = `void ({ client, media, files } = (await account.load()).session,
      notes = client.direct(client.me.get().userId), timeline = notes.timeline('latest'),
      readRows = () => timeline.get().rows.filter((row) => row.is === 'message'))`;
    const rows =
      'readRows().map((row) => row.content.text.body + (row.sequence ?? row.state.get().step))';
    await phone.evaluate(open);
    await phone.evaluate("notes.send({ text: { body: 'Earlier' } }).accepted");
    goOffline();
    await phone.evaluate(`void (notes.send({ text: { body: 'Tunnel' } }),
      notes.send({ text: { body: 'Photo' } }, { files: [{ name: 'a.jpg', blob: new Blob(['pixels']) }] }))`);
    await phone.waitFor(rows, /Tunnelqueued,Photo(queued|uploading)/);
    await phone.waitFor('(await media.waiting(readRows()[2].key)).length', /1/);

    const current = `export * from '${ROOT}clients/mobile/src/account/account.ts';
      export const FileSystem = nativeModules['expo-file-system'];`;
    await phone.launch(await bundleApp(await installSdk(tarball, folder), current));
    await phone.evaluate(open);
    await phone.waitFor(rows, /^Earlier.*,Tunnelqueued,Photo/);
    goOnline();
    await phone.evaluate("events.emit('network', { isConnected: true })");
    await phone.waitFor(rows, /^Earlier1,Tunnel2,Photo3$/);
    const download = `[file] = readRows()[2].content.attachments, new FileSystem.Directory(FileSystem.Paths.cache).delete(),
      [Boolean(file.key), await files.open(file, { conversationId: notes.id, sequence: 3 })]`;
    const [isEncrypted, uri] = (await phone.evaluate(download)) as [boolean, string];
    assert.deepEqual([isEncrypted, readFileSync(new URL(uri), 'utf8')], [true, 'pixels']);
  });
});
