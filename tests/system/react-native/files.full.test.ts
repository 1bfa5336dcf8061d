// @gate
// @group conformance
// @no-rerun
/** Attachments in the React Native SDK, with real SQLite, real files and a real server. */
import assert from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { pathToFileURL } from 'node:url';
import type { Conversation } from '@parley/sdk';
import * as native from '@parley/sdk/react-native';
import { after, before, beforeEach, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { useSharedServer } from '../conformance/shared-server.ts';
import { FaultyProxy } from '../../harness/peers/faulty-proxy.ts';
import { findRow, type FoundRow, type NodePhone, type PhoneOptions } from './node-phone.ts';
import { usePhones } from './use-phones.ts';

const MIB = 2 ** 20;
const DISK_FULL = { reason: 'QUOTA_EXCEEDED', message: /storage is full: free up space/ };

describe('files in React Native', () => {
  const server = useSharedServer();
  const createPhone = usePhones();
  const proxy = new FaultyProxy(() => server().url);
  let ana: NodePhone;
  let bo: NodePhone;

  const getChat = (from: NodePhone, to: NodePhone) => from.session.client.direct(to.userId);
  const countCached = (phone: NodePhone): number => phone.listFiles('Caches').length;

  /** Sends a file from Ana, and returns Bo's copy of the message. */
  async function send(name: string, bytes: Buffer, content = {}): Promise<FoundRow> {
    getChat(ana, bo).send(content, { files: [await ana.attach(bytes, { name })] });
    return findRow(getChat(bo, ana), name);
  }

  async function remove(chat: Conversation, { row }: FoundRow, scope: 'me' | 'all'): Promise<void> {
    const timeline = chat.timeline('latest');
    await waitFor(() => timeline.get().rows.some(({ key }) => key === row.key), 'the message');
    chat.remove(row.key, scope);
    timeline.close();
  }

  async function goOffline(phone: NodePhone): Promise<void> {
    proxy.disconnect();
    await phone.waitForPhase('offline');
  }

  async function relaunchOnline(phone: NodePhone, options?: PhoneOptions): Promise<void> {
    await phone.quit();
    proxy.clearFaults();
    await (await phone.launch(options)).waitForPhase('live');
  }

  before(() => proxy.start());
  after(() => proxy.stop());
  beforeEach(async () => {
    proxy.clearFaults();
    ana = await (await createPhone().launch()).signIn(proxy.url);
    bo = await (await createPhone().launch()).signIn(server().url);
  });

  it('encrypts a file in chunks with native code, after a restart and a purge of the cache folder', async () => {
    const [bytes, small] = [randomBytes(2.5 * MIB), randomBytes(900)];
    const path = join(ana.folder, 'small');
    writeFileSync(path, small);
    const thumbnail = { uri: pathToFileURL(path).href, width: 4, height: 3 };
    await goOffline(ana);
    const file = await ana.attach(bytes, { name: 'a.jpg', mimeType: 'image/jpeg', thumbnail });
    await ana.attach(randomBytes(10), { name: 'never sent' });
    const { key } = getChat(ana, bo).send({}, { files: [file] });
    const [uri = ''] = await ana.files.waiting(key);
    assert.ok(readFileSync(new URL(uri)).equals(bytes));
    assert.ok([...ana.excludedFromBackup].some((folder) => uri.startsWith(folder)));
    assert.equal(ana.hasOnDisk(bytes.toString('base64', 0, 30)), false);

    rmSync(join(ana.folder, 'Caches'), { recursive: true });
    await relaunchOnline(ana);
    const { file: received, place } = await findRow(getChat(bo, ana), 'a.jpg');
    const progress: number[] = [];
    const opened = await bo.files.open(received, place, { onProgress: (n) => progress.push(n) });
    assert.match(opened, /\/Caches\/.*\/a\.jpg$/);
    assert.ok(readFileSync(new URL(opened)).equals(bytes));
    assert.equal(progress.at(-1), 1);
    assert.equal(Math.max(...ana.nativeChunks, ...bo.nativeChunks), MIB);
    await waitFor(() => ana.listFiles('Documents').length === 0, 'the removal of the sent files');
    assert.equal(received.thumbnail?.sizeBytes, small.length);
    assert.ok(readFileSync(new URL(await bo.files.thumbnail(received, place))).equals(small));
  });

  it("opens downloads and the user's own files offline, and downloads a purged file again", async () => {
    const [own, other] = [randomBytes(500), randomBytes(500)];
    const sent = await send('own.pdf', own);
    getChat(bo, ana).send({}, { files: [await bo.attach(other, { name: 'other.pdf' })] });
    const received = await findRow(getChat(ana, bo), 'other.pdf');
    await ana.download(received.file, received.place);
    await goOffline(ana);
    await ana.launch();
    assert.deepEqual(await ana.download(sent.file, sent.place), own);
    assert.deepEqual(await ana.download(received.file, received.place), other);
    await relaunchOnline(ana);
    rmSync(join(ana.folder, 'Caches'), { recursive: true });
    assert.deepEqual(await ana.download(received.file, received.place), other);
  });

  it('removes the files of deleted, hidden and expired messages, and all files at sign-out', async () => {
    const open = async (name: string, content = {}): Promise<FoundRow> => {
      const found = await send(name, Buffer.from(`secret of ${name}`), content);
      await bo.download(found.file, found.place);
      return found;
    };
    const [deleted, hidden] = [await open('deleted'), await open('hidden'), await open('kept')];
    await bo.launch();
    await remove(getChat(ana, bo), deleted, 'all');
    await remove(getChat(bo, ana), hidden, 'me');
    await open('expired', { expireAfterMs: 3_000 });
    await waitFor(() => countCached(bo) === 1 && countCached(ana) === 2, 'the removals');
    assert.ok(bo.hasOnDisk('secret of kept'));
    await assert.rejects(bo.files.open(deleted.file, deleted.place), { reason: 'MEDIA_UNKNOWN' });

    await goOffline(ana);
    getChat(ana, bo).send({}, { files: [await ana.attach(Buffer.from('secret unsent'))] });
    await ana.account.signOut({ keepUnsent: true });
    assert.deepEqual([countCached(ana), ana.hasOnDisk('secret unsent')], [0, true]);
    await Promise.all([ana.account.signOut(), bo.account.signOut()]);
    assert.deepEqual([ana.hasOnDisk('secret'), bo.hasOnDisk('secret')], [false, false]);
  });

  it('evicts the least recently used file, and explains a full disk', async () => {
    await bo.launch({ files: native.expoFiles(bo.fileSystem, { cacheBytesMax: 2_500 }) });
    const fill = (letter: string): Buffer => Buffer.alloc(1_000, letter);
    const [a, b, c] = [
      await send('a', fill('a')),
      await send('b', fill('b')),
      await send('c', fill('c')),
    ];
    for (const { file, place } of [a, b, a, c]) await bo.download(file, place);
    assert.deepEqual(
      ['a', 'b', 'c'].map((each) => bo.hasOnDisk(fill(each))),
      [true, false, true],
    );

    bo.fileSystem.disk.freeBytes = 0;
    await assert.rejects(bo.files.open(b.file, b.place), DISK_FULL);
    await assert.rejects(bo.attach(fill('d')), DISK_FULL);
    assert.deepEqual([countCached(bo), bo.listFiles('Documents')], [2, []]);
    // Cached files make room before the user has to.
    bo.fileSystem.disk.freeBytes = 10 * MIB;
    assert.deepEqual(await bo.download(b.file, b.place), fill('b'));
    assert.equal(bo.hasOnDisk(fill('a')), false);
  });

  it("sends a draft's file although the message's record of it could not be written", async () => {
    const drafts = ana.session.draftFiles ?? assert.fail();
    const [bytes, path] = [randomBytes(900), join(ana.folder, 'picked')];
    writeFileSync(path, bytes);
    await drafts.add('chat', {
      uri: pathToFileURL(path).href,
      mimeType: 'audio/mp4',
      name: 'a.m4a',
    });
    await goOffline(ana);
    ana.unwritable = /^waiting\//;
    getChat(ana, bo).send({}, { files: drafts.get().map(({ file }) => file) });
    await drafts.remove(drafts.get());
    assert.equal(ana.listFiles('Documents').length, 1);
    proxy.clearFaults();
    ana.reportNetwork();
    const { file, place } = await findRow(getChat(bo, ana), 'a.m4a');
    assert.deepEqual(await bo.download(file, place), bytes);
    await waitFor(() => ana.listFiles('Documents').length === 0, 'the file to be deleted');
  });

  it('counts the space that iOS can purge', async () => {
    const { file, place } = await send('a', Buffer.from('content'));
    bo.fileSystem.disk.freeBytes = MIB;
    bo.purgeableBytes = 100 * MIB;
    assert.equal(String(await bo.download(file, place)), 'content');
    await bo.attach(Buffer.from('reply'));
  });

  it('downloads in ranges that bypass the HTTP cache, and resumes if a range fails', async () => {
    const bytes = randomBytes(8.5 * MIB);
    const { file, place } = await send('large', bytes);
    const realFetch = fetch;
    const requests: string[] = [];
    globalThis.fetch = async (url, init) => {
      const headers = new Headers(init?.headers);
      const count = requests.push(`${headers.get('range')} ${headers.get('cache-control')}`);
      return count === 2 ? new Response('busy', { status: 503 }) : realFetch(url, init);
    };
    const received = await bo.download(file, place).finally(() => (globalThis.fetch = realFetch));
    assert.ok(received.equals(bytes));
    assert.deepEqual(
      requests,
      [0, 8, 8].map((from) => `bytes=${from * MIB}-${(from + 8) * MIB - 1} no-store`),
    );
    assert.equal(bo.hasHttpDiskCache, false);
  });

  it("keeps a sender's file name inside the cache, and caches nothing for a wrong key or a cancellation", async () => {
    const { file, place } = await send('a.pdf', Buffer.from('content'));
    const key = Buffer.from([1, 20, ...randomBytes(39)]).toString('base64');
    await assert.rejects(bo.files.open({ ...file, key }, place), { reason: 'CORRUPT_ENTRY' });
    const signal = AbortSignal.abort();
    await assert.rejects(bo.files.open(file, place, { signal }), { reason: 'CANCELED' });
    assert.equal(countCached(bo), 0);
    const uri = await bo.files.open({ ...file, name: '../../%2e%2e/parley.db' }, place);
    assert.match(uri, /\/Caches\/parley\/parley_db\/[\w-]+\/_2e_2e_parley\.db$/);
  });

  it('finishes an upload that 0.5.0 queued, and removes its base64 row', async () => {
    const bytes = randomBytes(1.5 * MIB);
    const ReactNativeBlob = Blob;
    await goOffline(ana);
    await ana.launch({ files: true });
    const files = [{ name: 'old.pdf', blob: new Blob([bytes], { type: 'application/pdf' }) }];
    const { key } = getChat(ana, bo).send({}, { files });
    await ana.session.media?.waiting(key);
    await ana.quit();
    // This is the row as 0.5.0 wrote it.
    const row = {
      name: 'old.pdf',
      requestId: randomUUID(),
      base64: bytes.toString('base64'),
      type: 'application/pdf',
      key: [1, 20, ...randomBytes(39)],
    };
    {
      using items = new DatabaseSync(join(ana.folder, 'parley-items.db'));
      const update = items.prepare('update items set value = ? where key = ?');
      assert.equal(update.run(JSON.stringify([row]), `files/${key}`).changes, 1);
    }
    const base64 = bytes.toString('base64', 0, 30);
    assert.ok(ana.hasOnDisk(base64));

    Object.assign(globalThis, { Blob: ReactNativeBlob });
    await ana.launch();
    assert.match((await ana.files.waiting(key)).join(), /^file:.*\.pdf$/);
    assert.deepEqual([ana.hasOnDisk(base64), Blob], [false, ReactNativeBlob]);
    await relaunchOnline(ana);
    const { file, place } = await findRow(getChat(bo, ana), 'old.pdf');
    assert.ok((await bo.download(file, place)).equals(bytes));
  });
});
