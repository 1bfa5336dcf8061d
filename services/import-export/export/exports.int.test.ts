import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Transform } from 'node:stream';
import { mock } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { createDeflateRaw } from 'node:zlib';
import { describe, it } from 'mocha';
import { ParleyError } from '../../../core/errors.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import type { MediaReader } from '../../media/media.ts';
import { openArchive } from '../formats/archive.ts';
import { readText } from '../../../platform/system/file-text.ts';
import { Exports, type ExportSelection } from './exports.ts';
import type { AccountExport } from './account-export.ts';
import { findConversationOwner } from './export-owners.ts';
import { renderExportPage } from './export-html.ts';
import type { BrokerClient } from '../../../platform/broker-client/broker-client.ts';

const ANA = new Uint8Array(16).fill(1);
const CONVERSATION = new Uint8Array(16).fill(2);
/** A well-formed key that belongs to a different file. */
const OTHER_KEY = Buffer.from([1, 20, ...new Uint8Array(39)]);

/** Sets up a conversation with a single message whose attachment uses the given key. */
function createExports(key: Uint8Array): Exports {
  const attachment = { mediaId: 'med_a', name: 'a.txt', mimeType: '', width: 0, height: 0 };
  const file = { ...attachment, durationMs: 0, preview: [], waveform: [], key };
  const message = { text: undefined, replyTo: 0, expireAfterMs: 0, attachments: [file] };
  const row = {
    sequence: 1,
    senderUserId: 'usr_a',
    timeMs: 1,
    reactions: [],
    content: { message },
  };
  const conversation = { kind: 'group', name: 'talk', creatorUserId: '', pins: [] };
  const broker = {
    isQuarantined: async () => false,
    readDetails: async () => ({
      application: 0,
      key: '',
      founderUserIds: [],
      removedUserIds: [],
      restrictions: [],
    }),
    journal: { readState: async () => ({ conversation, members: [] }) },
    pages: {
      messages: async (_: unknown, { after }: { after: number }) => ({
        messages: after === 0 ? [row] : [],
      }),
    },
  };
  const files = {
    readMedia: async function* () {
      yield Buffer.from('sealed with another key');
    },
  };
  return new Exports({
    broker: broker as unknown as BrokerClient,
    applications: { get: () => undefined },
    ids: { resolveUsers: async () => new Map() },
    files: files as unknown as MediaReader,
    ...{ server: 'here', log: NOOP_LOGGER },
  });
}

const wanted: ExportSelection = {
  reader: ANA,
  conversations: () => [CONVERSATION],
  getUsers: async () => [],
};

async function readAll(exports: Exports, id: string): Promise<string> {
  const chunks: Uint8Array[] = [];
  for (let chunk = await exports.read(id); chunk.length > 0; chunk = await exports.read(id))
    chunks.push(chunk);
  return Buffer.concat(chunks).toString('latin1');
}

async function readUsers(zip: string): Promise<Record<string, unknown>[]> {
  const folder = mkdtempSync(join(tmpdir(), 'parley-export-'));
  try {
    const path = join(folder, 'all.zip');
    writeFileSync(path, zip, 'latin1');
    const archive = await openArchive(path, () => undefined);
    const lines = (await readText(await archive.open('people.jsonl')))?.trim().split('\n') ?? [];
    archive.close();
    return lines.map((text) => JSON.parse(text) as Record<string, unknown>);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

describe('an export', () => {
  it('continues after a file that its sender encrypted incorrectly', async () => {
    for (const key of [Buffer.from('no key'), OTHER_KEY]) {
      const exports = createExports(key);
      assert.match(
        await readAll(exports, exports.start(wanted)),
        /people\.jsonl.*omitted-files\.txt/s,
      );
    }
  });

  it('stops in the middle of a download when its session ends', async () => {
    const exports = createExports(new Uint8Array(0));
    let isActive = true;
    const authorize = async (): Promise<void> => {
      if (!isActive) throw new ParleyError('TOKEN_EXPIRED', 'the session has ended');
    };
    const id = exports.start({ ...wanted, authorize });
    assert.ok((await exports.read(id)).length > 0);
    isActive = false;
    await assert.rejects(exports.read(id), { reason: 'TOKEN_EXPIRED' });
  });

  it('marks a conversation as the built-in application’s after its creator was erased', async () => {
    const findOwner = (isAppUser: boolean): Promise<unknown> => {
      const details = { application: 0, key: '', founderUserIds: ['usr_a'] };
      const erased = { application: 0, externalId: '', isAppUser };
      const sources = {
        broker: { readDetails: async () => details },
        applications: { get: () => ({ name: 'default', isConfined: true }) },
        ids: { resolveUsers: async () => new Map([['usr_a', erased]]) },
      };
      return findConversationOwner(sources as never, CONVERSATION);
    };
    assert.deepEqual(await findOwner(true), { name: 'default', isConfined: true, reference: '' });
    assert.equal(await findOwner(false), undefined);
  });

  it('marks webhooks as bots and guests as gone, so that an import gives neither a sign-in link', async () => {
    const exports = createExports(new Uint8Array(0));
    const getUsers = async (): ReturnType<ExportSelection['getUsers']> =>
      ['person', 'bot', 'service', 'guest'].map((kind) => {
        return { userId: kind, username: kind, displayName: '', kind };
      });
    const records = await readUsers(await readAll(exports, exports.start({ ...wanted, getUsers })));
    assert.deepEqual(
      records.map(({ id, bot = false, gone = false }) => [id, bot, gone]),
      [
        ['person', false, false],
        ['bot', true, false],
        ['service', true, false],
        ['guest', false, true],
      ],
    );
  });

  it('compresses many lines with each write, and keeps all of them in order', async () => {
    const exports = createExports(new Uint8Array(0));
    const ids = Array.from({ length: 3000 }, (_, i) => `usr_${i}_🙂`);
    const getUsers = async (): ReturnType<ExportSelection['getUsers']> =>
      ids.map((userId) => ({ userId, username: userId, displayName: '' }));
    const write = mock.method(Object.getPrototypeOf(createDeflateRaw()) as Transform, 'write');
    const zip = await readAll(exports, exports.start({ ...wanted, getUsers })).finally(() =>
      write.mock.restore(),
    );
    const writes = write.mock.callCount();
    assert.ok(writes > 1 && writes <= 10, `${writes} writes`);
    assert.deepEqual(
      (await readUsers(zip)).map(({ id }) => id),
      ids,
    );
  });

  it('includes a viewer page for a user’s own data that renders user content as plain text', async () => {
    const own = {
      account: {
        user: { userId: 'usr_a', username: 'ana', displayName: '<b>Ana</b>', createTimeMs: 1 },
        ...{
          devices: [],
          sessions: [],
          contacts: [{ userId: 'usr_b', state: 'friend', updateTimeMs: 1 }],
        },
        log: [{ timeMs: 2, act: 'sign-in', outcome: 'done', from: '203.0.113.7' }],
      } as unknown as AccountExport,
      lines: (async function* () {
        yield '{"type":"conversation","id":"cnv_1","kind":"direct","members":[{"id":"usr_b"}]}';
        const file = { path: 'files/med_1/a "b".png', name: 'a', mimeType: 'image/png' };
        const gone = { path: 'files/med_2/c', name: 'c' };
        const text = '<script>alert(1)</script>';
        yield JSON.stringify({
          type: 'message',
          id: '1',
          sender: 'usr_b',
          text,
          files: [file, gone],
        });
      })(),
      getName: (id: string) => (id === 'usr_b' ? 'Bo & Co' : id),
      hasFile: (path: string) => path.includes('med_1'),
    };
    let page = '';
    for await (const part of renderExportPage(own)) page += part;
    assert.match(page, /<h1>&lt;b&gt;Ana&lt;\/b&gt;<\/h1>/);
    assert.match(page, /<summary>Bo &amp; Co<\/summary>/);
    assert.match(page, /<p>&lt;script&gt;alert\(1\)&lt;\/script&gt;<\/p>/);
    assert.match(page, /<img src="files\/med_1\/a%20%22b%22.png"/);
    assert.match(page, /c: <span lang="en">no longer available/);
    assert.match(page, /203\.0\.113\.7/);
  });

  it('reports an early failure to the reader that arrives later', async () => {
    const exports = createExports(new Uint8Array(0));
    const account = () => Promise.reject(new ParleyError('BACKEND_UNAVAILABLE', 'away'));
    const id = exports.start({ ...wanted, account });
    for (let i = 0; i < 5; i++) await turn();
    await assert.rejects(exports.read(id), { reason: 'BACKEND_UNAVAILABLE' });
  });

  it('ends the same user’s previous export without displacing anyone else’s', async () => {
    const exports = createExports(new Uint8Array(0));
    const ids = Array.from({ length: 20 }, () =>
      exports.start(wanted, { userId: 'usr_a', group: 'workspace' }),
    );
    const other = exports.start(wanted);
    await assert.rejects(exports.read(ids[0] ?? ''), { reason: 'BAD_FIELD' });
    assert.match(await readAll(exports, ids.at(-1) ?? ''), /people\.jsonl/);
    assert.match(await readAll(exports, other), /people\.jsonl/);
    exports.stop();
  });
});
