// @covers services/media api/media services/backend/server-api/backend-files.ts server/routes/plaintext-files.ts clients/sdk/src/media clients/sdk/src/workspace/schedule.ts
/** Tests that files outside end-to-end encrypted conversations are scanned, and that backends can read them. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomBytes, randomUUID } from 'node:crypto';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { after, afterEach, before, describe, it } from 'mocha';
import { findFreePort } from '../../../core/testing/free-port.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { getReleasedTarball, installSdk } from '../../compat/packed-sdk.ts';
import { ROOT } from '../../manual/blocks.ts';
import { BrokerClient } from '../applications/broker-client.ts';
import { createKey, encryptFile } from '../../harness/users/encrypted-file.ts';
import { MediaClient, type Json } from '../../harness/users/media-client.ts';
import { Backend, createServiceToken } from '../server-api/backend.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

interface File {
  readonly mediaId: string;
  readonly key?: string;
}

const INFECTED = 'MESSAGE_REFUSED file_infected';
const UNREADABLE = 'MESSAGE_REFUSED file_unreadable';
const WAIT = { timeoutMs: 100_000 };
/** It fails while the file `down` exists, and holds contents with the word STALL while the file `slow` exists. */
const SCANNER = `cd "$(dirname "$0")"; echo >> runs; [ -e down ] && exit 2
case $(grep -aoE 'VIRUS|STALL') in
  VIRUS) exit 1;;
  STALL) touch stalled; while [ -e slow ]; do sleep 0.1; done;;
esac`;
const SDK_SCRIPT = `
import { createClient, memoryStore } from '@parley/sdk';
import { createAuth } from '@parley/sdk/auth';
import { endToEnd } from '@parley/sdk/e2ee';
import { mediaFiles } from '@parley/sdk/media';
const [, url, username, peer] = process.argv;
const until = async (check) => { while (!check()) await new Promise((go) => setTimeout(go, 20)); };
const auth = createAuth({ url });
await auth.signUp({ username, password: 'correct horse battery' });
const e2ee = endToEnd({ packagesMax: 2 });
const client = createClient({ url, credential: auth.credential, store: memoryStore(), media: mediaFiles(), e2ee });
await client.start();
const report = async (ref) => console.log(await ref.accepted.then(() => 'sent', () => ref.state.get().metadata.text));
const send = (chat, text) => chat.send({}, { files: [{ blob: new Blob([text]) }] });
const chat = client.createGroup({ name: 'Plain', members: [peer] });
await report(send(chat, 'STALL'));
await report(send(chat, 'VIRUS'));
await until(() => e2ee.state.get().phase === 'ready');
const secret = client.encrypted.createGroup({ name: 'Secret', members: [] });
const timeline = secret.timeline();
const original = send(secret, 'VIRUS');
await report(original);
await until(() => timeline.get().rows.some((row) => row.key === original.key && row.sequence));
await report(secret.forward(original.key, chat));
await client.stop();
`;
const SCHEDULE_SCRIPT = `
import { rmSync, writeFileSync } from 'node:fs';
import { createClient, createScheduled, listScheduled, updateScheduled } from '@parley/sdk';
import { createAuth } from '@parley/sdk/auth';
import { mediaFiles } from '@parley/sdk/media';
const [, url, slow, files] = process.argv;
const auth = createAuth({ url });
await auth.logIn({ username: 'ana', password: 'correct horse battery' });
const media = mediaFiles();
const client = createClient({ url, credential: auth.credential, media });
await client.start();
const chat = client.createGroup({ name: 'Plans', members: [] });
await chat.send({ text: { body: 'hello' } }).accepted;
// A scan finishes only after the server has stopped waiting for it.
const call = client.call.bind(client);
client.call = (...args) => call(...args).catch((error) => { rmSync(slow, { force: true }); throw error; });
const [stalled, infected] = JSON.parse(files);
const attach = async (file) => {
  writeFileSync(slow, '');
  return { message: { attachments: [file ?? (await media.upload({ blob: new Blob(['STALL']) }))] } };
};
const request = { conversationId: chat.id, dueTimeMs: Date.now() + 1e7 };
const item = await createScheduled(client, { ...request, ...(await attach(stalled)) });
await updateScheduled(client, item, await attach());
const { reason } = await createScheduled(client, { ...request, ...(await attach(infected)) }).catch((error) => error);
console.log((await listScheduled(client)).length + ' ' + reason);
await client.stop();
`;

describe('attachments that a client encrypted', () => {
  const server = new ServerUnderTest({
    env: { PARLEY_RATE_LIMITS: 'off', PARLEY_ENCRYPTION: 'on', PARLEY_LOG_LEVEL: 'debug' },
  });
  const toPath = (name: string): string => join(server.root, name);
  const keys: string[] = [];
  let env: Record<string, string>;
  let ana: MediaClient;
  let bob: MediaClient;
  let backend: Backend;
  let group: string;
  let old: Record<'clean' | 'infected' | 'wrongKey', File>;

  async function upload(
    content: string | Buffer,
    encrypted = true,
    user = ana,
  ): Promise<Required<File>> {
    const { bytes, key } = await encryptFile(Buffer.from(content));
    keys.push(key);
    return { mediaId: await user.upload(bytes, { mimeType: '', encrypted }), key };
  }
  /** Repeats a request until it has a verdict, as the SDK does. */
  const settle = (request: () => Promise<string>): Promise<string> =>
    waitFor(
      async () => {
        const outcome = await request();
        return !outcome.startsWith('MEDIA_NOT_READY') && outcome;
      },
      'a verdict',
      WAIT,
    );
  const call = (line: string, body?: object, user = ana): Promise<string> =>
    settle(async () => toOutcome((await user.request(line, body)).body));
  const post = (body: object, user = ana): Promise<string> =>
    call(`POST /v1/conversations/${group}/messages`, { body }, user);
  const send = (...attachments: File[]): Promise<string> => post({ message: { attachments } });
  const get = ({ mediaId }: File): Promise<string> =>
    call(`GET /v1/media/${mediaId}`, undefined, bob);
  const sendOnce = async (file: File): Promise<string> => {
    const body = { message: { attachments: [file] } };
    return toOutcome(
      (await ana.request(`POST /v1/conversations/${group}/messages`, { body })).body,
    );
  };

  before(async () => {
    await server.start();
    ana = await MediaClient.signUp(server, 'ana');
    bob = await MediaClient.signUp(server, 'bob');
    backend = new Backend(server.url, await createServiceToken(server, 'server'));
    const members = [ana, bob].map(({ userId }) => ({ user: `parley:${userId}` }));
    group = String((await backend.call('PUT conversations/visit', { members }))['conversationId']);
    const wrongKey = { ...(await upload('a note')), key: createKey() };
    old = { clean: await upload('a note'), infected: await upload('VIRUS'), wrongKey };
    assert.equal(await send(...Object.values(old)), 'ok');
    await server.stop();
    writeFileSync(toPath('scan.sh'), SCANNER);
    env = {
      PARLEY_MEDIA_SCAN_COMMAND: `sh '${toPath('scan.sh')}'`,
      PARLEY_GRPC_PORT: String(await findFreePort()),
      PARLEY_MEDIA_PRIORITY: 'normal',
    };
    await server.start(env);
  });
  afterEach(() => {
    for (const name of ['down', 'slow', 'stalled']) rmSync(toPath(name), { force: true });
    assert.deepEqual(
      keys.filter((key) => server.log.includes(key)),
      [],
    );
  });
  after(() => server.remove());

  for (const version of ['released', 'current'])
    it(`are scanned when the ${version} SDK sends them, or forwards them out of an encrypted chat`, async () => {
      const cwd =
        version === 'current' ? ROOT : await installSdk(getReleasedTarball(), server.root);
      const args = ['--input-type=module', '-e', SDK_SCRIPT, server.url, `u${version}`, bob.userId];
      writeFileSync(toPath('slow'), '');
      const run = promisify(execFile)(process.execPath, args, { cwd, timeout: WAIT.timeoutMs });
      await waitFor(
        () => existsSync(toPath('stalled')) || run.child.exitCode !== null,
        'the scan',
        WAIT,
      );
      // This send starts later, so the SDK has also received MEDIA_NOT_READY when it returns.
      await sendOnce(await upload('STALL'));
      rmSync(toPath('slow'));
      const blocked = 'The virus scanner blocked this file.';
      assert.deepEqual((await run).stdout.trim().split('\n'), ['sent', blocked, 'sent', blocked]);
    });

  it('can be scheduled with the SDK during a slow scan', async () => {
    const files = JSON.stringify([await upload('STALL'), await upload('VIRUS')]);
    const args = ['--input-type=module', '-e', SCHEDULE_SCRIPT, server.url, toPath('slow'), files];
    const options = { cwd: ROOT, timeout: WAIT.timeoutMs };
    const { stdout } = await promisify(execFile)(process.execPath, args, options);
    assert.equal(stdout.trim(), '1 MESSAGE_REFUSED');
  });

  it('are scanned whatever the client declares', async () => {
    const raw = async (bytes: Buffer): Promise<File> => ({
      mediaId: await ana.upload(bytes, { encrypted: true }),
    });
    assert.equal(await send(await raw(Buffer.from('VIRUS'))), INFECTED);
    assert.equal(await send(await upload('VIRUS', false)), INFECTED);
    assert.equal(await send(await upload(`${'\n'.repeat(3e6)}VIRUS`)), INFECTED);
    // In counter mode, encrypting twice returns the input.
    const { bytes, key } = await encryptFile(Buffer.from('VIRUS'));
    assert.equal(
      await send({ ...(await raw((await encryptFile(bytes, key)).bytes)), key }),
      INFECTED,
    );
    const hidden = await upload('VIRUS');
    assert.equal(await send({ mediaId: hidden.mediaId }), 'ok');
    assert.equal(await send({ mediaId: hidden.mediaId }, hidden), INFECTED);
    assert.equal(await get(hidden), 'MEDIA_UNKNOWN file_infected');
  });

  it('reject a wrong key without harming the file, and are scanned only once', async () => {
    const file = await upload('a note');
    for (const key of [createKey(), 'AAAA']) assert.equal(await send({ ...file, key }), UNREADABLE);
    assert.equal(await send(file), 'ok');
    const runs = readFileSync(toPath('runs'));
    assert.equal(
      await post({ message: { attachments: [{ ...file, key: createKey() }] } }, bob),
      UNREADABLE,
    );
    assert.deepEqual([await send(file), await get(file)], ['ok', 'ok']);
    assert.deepEqual(readFileSync(toPath('runs')), runs);
  });

  it('are scanned in edits, link previews, scheduled messages and pictures', async () => {
    const attach = async (): Promise<object> => ({ attachments: [await upload('VIRUS')] });
    const { sequence } = await ana.requestOk(`POST /v1/conversations/${group}/messages`, {
      body: { message: { text: { body: 'hello' } } },
    });
    assert.equal(await post({ edit: { target: { sequence }, message: await attach() } }), INFECTED);
    const card = { url: 'https://example.org/', title: 'A page', picture: await upload('VIRUS') };
    assert.equal(await post({ message: { text: { body: card.url }, card } }), INFECTED);
    const item = { requestId: randomUUID(), conversationId: group, dueTimeMs: Date.now() + 1e7 };
    assert.equal(await call('POST /v1/scheduled', { ...item, message: await attach() }), INFECTED);
    const pictureMediaId = await ana.upload(Buffer.from('VIRUS'), { encrypted: true });
    await ana.requestOk('PATCH /v1/users/me', { pictureMediaId });
    assert.equal((await bob.fetch(`/v1/pictures/${pictureMediaId}`)).status, 404);
    const own = await ana.requestOk('POST /v1/conversations', {
      requestId: randomUUID(),
      name: 'Own',
    });
    assert.equal(
      await call(`PATCH /v1/conversations/${String(own['conversationId'])}`, { pictureMediaId }),
      INFECTED,
    );
  });

  it('are scanned when they are the thumbnail of a clean file', async () => {
    const thumbnail = { ...(await upload('VIRUS')), mimeType: 'image/webp' };
    const attachments = [{ ...(await upload('a photo')), thumbnail }];
    assert.equal(await post({ message: { attachments } }), INFECTED);
  });

  it('are scanned when a backend sends, publishes or imports them', async () => {
    const body = { message: { attachments: [await upload('VIRUS')] } };
    const request = { conversation: 'visit', sender: `parley:${ana.userId}`, body };
    assert.equal(
      await settle(async () => toOutcome((await backend.request('POST messages', request)).json)),
      INFECTED,
    );
    const token = await createServiceToken(server, 'broker,act_as,import');
    const stream = new BrokerClient(Number(env['PARLEY_GRPC_PORT']), token);
    for (const more of [{}, { origin: { timeMs: 1_700_000_000_000n } }]) {
      const { mediaId, key } = await upload('VIRUS');
      const message = { ...more, attachments: [{ mediaId, key: Buffer.from(key, 'base64') }] };
      assert.match(
        await settle(() => stream.publish({ as: ana.userId, to: group }, 'hi', message)),
        /^MESSAGE_REFUSED: The virus scanner/,
      );
    }
    assert.equal(await stream.publish({ as: ana.userId, to: group }), 'ok');
  });

  it('are scanned before their next download if they were sent without a scan', async () => {
    writeFileSync(toPath('down'), '');
    assert.equal(await get(old.clean), 'BACKEND_UNAVAILABLE scan_failed');
    rmSync(toPath('down'));
    await waitFor(async () => (await get(old.clean)) === 'ok', 'the recovery', WAIT);
    assert.equal(await get(old.wrongKey), 'MEDIA_UNKNOWN file_unreadable');
    const getFile = async (): Promise<string> =>
      toOutcome((await backend.request(`GET files/${old.infected.mediaId}`)).json);
    assert.equal(await settle(getFile), 'MEDIA_UNKNOWN file_infected');
    assert.equal(await get(old.infected), 'MEDIA_UNKNOWN file_infected');
  });

  it('wait while the scanner is down, and are sent afterwards', async () => {
    const file = await upload('a note');
    writeFileSync(toPath('down'), '');
    assert.equal(await sendOnce(file), 'MEDIA_NOT_READY');
    assert.equal(await get(file), 'MEDIA_UNKNOWN');
    rmSync(toPath('down'));
    assert.equal(await send(file), 'ok');
  });

  it('reach the backend decrypted, while `url` still returns the ciphertext', async () => {
    for (const size of [0, 2 ** 20, 9e6]) {
      const content = randomBytes(size);
      const file = await upload(content);
      assert.deepEqual([await send({ mediaId: file.mediaId }), await send(file)], ['ok', 'ok']);
      const { url, plaintextUrl } = await backend.call<Record<'url' | 'plaintextUrl', string>>(
        `GET files/${file.mediaId}`,
      );
      assert.ok((await bob.download(plaintextUrl)).equals(content));
      assert.ok((await bob.download(url)).equals((await encryptFile(content, file.key)).bytes));
      assert.equal(
        (await bob.fetch(plaintextUrl.replace(file.mediaId, old.clean.mediaId))).status,
        403,
      );
      await ana.requestOk(`DELETE /v1/media/${file.mediaId}`);
      assert.equal((await bob.fetch(plaintextUrl)).status, 404);
    }
  });

  it("do not wait for another account's slow uploads", async () => {
    writeFileSync(toPath('slow'), '');
    const stalled = Promise.all(
      [1, 2, 3].map(() => ana.upload(Buffer.from('STALL'), { mimeType: '' })),
    );
    await waitFor(() => existsSync(toPath('stalled')), 'the scan', WAIT);
    const mediaId = await bob.upload(Buffer.from('a note'), { mimeType: '' });
    assert.equal((await bob.waitForProcessed(mediaId))['state'], 'ready');
    rmSync(toPath('slow'));
    for (const id of await stalled)
      assert.equal((await ana.waitForProcessed(id))['state'], 'ready');
  });

  it('wait for a slow scanner across a restart, without delaying other accounts', async () => {
    const files = await Promise.all([1, 2, 3].map(() => upload('STALL')));
    writeFileSync(toPath('slow'), '');
    assert.deepEqual(new Set(await Promise.all(files.map(sendOnce))), new Set(['MEDIA_NOT_READY']));
    assert.equal(
      await post({ message: { attachments: [await upload('a note', true, bob)] } }, bob),
      'ok',
    );
    for (const file of files) assert.equal(await get(file), 'MEDIA_UNKNOWN');
    assert.equal(await server.stop(), 0);
    rmSync(toPath('slow'));
    await server.start(env);
    assert.equal(await send(...files), 'ok');
  });
});

function toOutcome(response: Json): string {
  const { reason = 'ok', metadata } = response as {
    reason?: string;
    metadata?: { cause?: string };
  };
  return `${reason} ${metadata?.cause ?? ''}`.trim();
}
