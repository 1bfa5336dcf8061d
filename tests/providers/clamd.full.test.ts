// @requires dpkg
// @covers services/media services/import-export/export/export-files.ts docs/operate/virus-scanning.md
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buffer, text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { after, before, describe, it } from 'mocha';
import { ZipFile } from 'yazl';
import { waitFor } from '../../core/testing/wait-for.ts';
import { openArchive } from '../../services/import-export/formats/archive.ts';
import { encryptFile } from '../harness/users/encrypted-file.ts';
import { MediaClient, type Json } from '../harness/users/media-client.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { Clamd } from './clamd.ts';
import { ROOT } from '../manual/blocks.ts';

const MARKER = 'parley-test-marker';
const WAIT = { timeoutMs: 60_000 };

describe('a real ClamAV', () => {
  const server = new ServerUnderTest({
    env: { PARLEY_RATE_LIMITS: 'off', PARLEY_MEDIA_PRIORITY: 'normal' },
  });
  const clamd = new Clamd(server.root);
  // This wrapper reports an unreachable daemon as a threat.
  const env = { PARLEY_MEDIA_SCAN_COMMAND: `${clamd.command} || exit 1` };
  let ana: MediaClient;
  let bob: MediaClient;
  let old: Record<'clean' | 'marked', { readonly mediaId: string }>;

  const parley = (...args: string[]) =>
    promisify(execFile)(process.execPath, [join(ROOT, 'tools/parley.ts'), ...args], {
      env: { ...process.env, ...server.settings },
    });
  const upload = (content: string | Buffer) => ana.upload(Buffer.from(content), { mimeType: '' });
  const getState = async (mediaId: string) => (await ana.waitForProcessed(mediaId))['state'];
  async function encrypt(content: string): Promise<{ mediaId: string; key: string }> {
    const { bytes, key } = await encryptFile(Buffer.from(content));
    return { mediaId: await ana.upload(bytes, { mimeType: '', encrypted: true }), key };
  }
  async function send(...attachments: object[]): Promise<unknown> {
    const path = `/v1/conversations/direct:${bob.userId}/messages`;
    return (
      (await ana.request(`POST ${path}`, { body: { message: { attachments } } })).body['reason'] ??
      'ok'
    );
  }
  const open = ({ mediaId }: { readonly mediaId: string }): Promise<unknown> =>
    waitFor(
      async () => {
        const {
          reason,
          metadata = {},
          state,
        } = (await bob.request(`GET /v1/media/${mediaId}`)).body;
        return reason !== 'MEDIA_NOT_READY' && (state ?? (metadata as Json)['cause']);
      },
      'the scan',
      WAIT,
    );
  async function exportFiles(): Promise<{ contents: string[]; stderr: string }> {
    const path = join(server.root, 'export.zip');
    const { stderr } = await parley('export', '--everything', '--output', path);
    const archive = await openArchive(path, () => undefined);
    const contents: string[] = [];
    for (const name of archive.files.keys())
      if (!name.endsWith('.jsonl')) contents.push(await text(await archive.open(name)));
    archive.close();
    return { contents, stderr };
  }

  before(async () => {
    await clamd.start(MARKER);
    await server.start();
    [ana, bob] = [await MediaClient.signUp(server, 'ana'), await MediaClient.signUp(server, 'bob')];
    old = { clean: await encrypt('an old note'), marked: await encrypt(MARKER) };
    assert.equal(await send(old.clean, old.marked), 'ok');
    await server.stop();
    await server.start(env);
  });
  after(async () => {
    await clamd.stop();
    await server.remove();
  });

  it('postpones uploads, attachments and an import during an outage, which doctor reports', async () => {
    const source = join(server.root, 'source');
    mkdirSync(source);
    writeFileSync(join(source, 'plan.txt'), 'an imported plan');
    const files = [{ path: 'plan.txt', name: 'plan.txt' }];
    const lines = [
      { type: 'person', id: 'cy', username: 'cyrus' },
      { type: 'conversation', id: 'plans', name: 'Plans' },
      { type: 'message', conversation: 'plans', sender: 'cy', timeMs: 1.6e12, files },
    ];
    writeFileSync(join(source, 'all.jsonl'), lines.map((line) => JSON.stringify(line)).join('\n'));
    await clamd.stop();
    const importing = parley('import', source);
    await waitFor(
      () => /scanner is unavailable/.test(server.log) || importing.child.exitCode !== null,
      'the outage',
      WAIT,
    );
    const [plain, attached] = [await upload('a note'), await encrypt('a new note')];
    assert.deepEqual(
      [await send({ mediaId: plain }), await send(attached), await open(old.clean)],
      ['MEDIA_NOT_READY', 'MEDIA_NOT_READY', 'scan_failed'],
    );
    await assert.rejects(parley('doctor'), {
      stdout: /cannot use the virus scanner.*Could not connect/s,
    });
    await clamd.start(MARKER);
    await importing;
    assert.deepEqual([await getState(plain), await open(old.clean)], ['ready', 'ready']);
    await waitFor(async () => (await send(attached)) === 'ok', 'the send', WAIT);
    assert.ok((await exportFiles()).contents.includes('an imported plan'));
    await parley('doctor');
  });

  it('accepts an archive with more entries than its default limit', async () => {
    const zip = new ZipFile();
    for (let i = 0; i < 10_100; i++)
      zip.addBuffer(Buffer.from('a line of source code'), `${i}.txt`, { compress: false });
    zip.end();
    assert.equal(await getState(await upload(await buffer(zip.outputStream))), 'ready');
  });

  it('blocks files, which an export lists, until their signature is withdrawn', async () => {
    const plain = await upload(MARKER);
    const complete = async () =>
      (await ana.requestOk(`POST /v1/media/${plain}:complete`, {}))['state'];
    assert.deepEqual([await getState(plain), await open(old.marked)], ['failed', 'file_infected']);
    const { contents, stderr } = await exportFiles();
    assert.match(server.log, /found Parley\.Test/);
    assert.match(stderr, /omits 1 attached file\./);
    assert.match(
      contents.join('\n'),
      new RegExp(`${old.marked.mediaId}.*: blocked by the virus scanner`),
    );
    assert.ok(!contents.includes(MARKER));
    await clamd.stop();
    await clamd.start('another-marker');
    assert.equal(await complete(), 'failed');
    await server.stop();
    await server.start(env);
    assert.ok((await exportFiles()).contents.includes(MARKER));
    await complete();
    assert.deepEqual([await getState(plain), await open(old.marked)], ['ready', 'ready']);
  });
});
