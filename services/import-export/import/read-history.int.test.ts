import assert from 'node:assert/strict';
import { gzipSync } from 'node:zlib';
import { describe, it } from 'mocha';
import { ImportReport } from './import-report.ts';
import { readHistory } from './read-history.ts';
import { createMemoryArchive } from '../testing/memory-archive.ts';

const toJsonLines = (...objects: readonly object[]): string =>
  objects.map((object) => JSON.stringify(object)).join('\n');
const messageLine = (sender: string, path = ''): object => ({
  ...{ type: 'message', conversation: 'c', sender, time: '2020-01-31T09:00:00Z', text: 'hi' },
  files: [{ path }],
});
const VERSION = { type: 'version', version: 1 };
const postLine = (user: string, path = ''): object => ({
  type: 'post',
  post: { team: 't', channel: 'c', user, message: 'hi', create_at: 1e12, attachments: [{ path }] },
});

async function read(files: Record<string, unknown>): Promise<readonly [string, number]> {
  const { kind, history } = await readHistory(
    createMemoryArchive(files),
    undefined,
    new ImportReport(),
  );
  const { count } = history.spool;
  history.spool.close();
  return [kind, count];
}

describe('a history file', () => {
  it('is rejected with its name and line if it has another encoding', async () => {
    const valid = `${toJsonLines(messageLine('ana'))}\n`.repeat(5000);
    const late = Buffer.from(valid + toJsonLines(messageLine('zoë')), 'latin1');
    const day = Buffer.from('[{"user":"U1","ts":"1600000000.0",\n"text":"£5"}]', 'latin1');
    const unmarked = Buffer.from(toJsonLines(VERSION, postLine('ana')), 'utf16le');
    for (const [files, place] of [
      [{ 'a.jsonl': late }, 'a.jsonl, line 5001'],
      [{ 'a.jsonl': valid, 'b.jsonl': late }, 'b.jsonl, line 5001'],
      [{ 'users.json': [], 'a/2020-09-13.json': day }, 'a/2020-09-13.json, line 2'],
      [{ 'export.json': unmarked, 'data/a.png': 'x' }, 'export.json, line 1'],
    ] as const)
      await assert.rejects(read(files), {
        reason: 'BAD_FIELD',
        message: new RegExp(`^${place}, is not valid UTF-8`),
      });
  });

  it('is read although an attachment that looks like history has another encoding', async () => {
    const attached = Buffer.from(toJsonLines(messageLine('zoë')), 'latin1');
    const parley = toJsonLines(messageLine('ana', 'b.jsonl'));
    assert.deepEqual(await read({ 'a.jsonl': parley, 'b.jsonl': attached }), ['parley', 1]);
    const posts = toJsonLines(VERSION, postLine('ana'));
    assert.deepEqual(await read({ 'a.jsonl': posts, 'data/b.jsonl': attached }), ['mattermost', 1]);
  });

  it('may have its extension or types in upper case', async () => {
    const day = [{ user: 'U1', ts: '1600000000.0', text: 'hi' }];
    assert.deepEqual(await read({ 'users.json': [], 'a/2020-09-13.JSON': day }), ['slack', 1]);
    const upper = toJsonLines({ ...messageLine('ana'), type: 'MESSAGE ' });
    assert.deepEqual(await read({ 'a.JSONL': upper }), ['parley', 1]);
  });

  it('is rejected with the cause if it is empty or a JSON array', async () => {
    await assert.rejects(read({ 'a.jsonl': '' }), /is empty/);
    await assert.rejects(read({ 'a.json': [messageLine('ana')] }), /convert a JSON array/);
  });

  it('is rejected with advice to unpack it if it is compressed or in a nested zip', async () => {
    const gzip = { 'a.tar.gz': gzipSync(toJsonLines(messageLine('ana'))) };
    await assert.rejects(read(gzip), /a.tar.gz is a gzip file.*unpack it/);
    await assert.rejects(
      readHistory(createMemoryArchive(gzip), 'slack', new ImportReport()),
      /gzip/,
    );
    await assert.rejects(read({ 'a.tar': `${'a'.padEnd(257, '\0')}ustar\0` }), /a tar archive/);
    const zip = { 'inner.zip': 'PK\u0003\u0004' };
    await assert.rejects(read({ README: 'hi', ...zip }), /inner.zip is a zip inside a zip/);
    assert.deepEqual(await read({ ...zip, 'a.jsonl': toJsonLines(messageLine('ana')) }), [
      'parley',
      1,
    ]);
  });

  it('may have any name if it is the only file, and may end in .json in a Mattermost export', async () => {
    const exported = toJsonLines(VERSION, postLine('ana'));
    assert.deepEqual(await read({ 'export.json': exported }), ['mattermost', 1]);
    assert.deepEqual(await read({ 'rows.txt': `json\n---\n${toJsonLines(messageLine('ana'))}` }), [
      'parley',
      1,
    ]);
    const attached = { 'data/a.jsonl': toJsonLines(VERSION, postLine('bo'), postLine('cem')) };
    assert.deepEqual(await read({ 'export.json': exported, ...attached }), ['mattermost', 1]);
  });
});

describe('an attached JSON Lines file', () => {
  const FORGED = toJsonLines(messageLine('victim'), messageLine('victim', 'conversations/c.jsonl'));

  it('does not change the detected type of a Slack export', async () => {
    const day = { 'logs/2020-09-13.json': [{ user: 'U1', ts: '1600000000.0', text: 'hi' }] };
    const lists = { 'channels.json': [{ id: 'C1', name: 'logs' }] };
    for (const path of ['__uploads/F1/chat.jsonl', 'logs/attachments/F1-chat.jsonl'])
      assert.deepEqual(await read({ [path]: FORGED, ...day }), ['slack', 1], path);
    assert.deepEqual(await read({ 'logs/x.jsonl': FORGED, ...lists, ...day }), ['slack', 1]);
  });

  it('is not read as history in a Parley export', async () => {
    const exported = {
      'files/med_1/chat.jsonl': toJsonLines(VERSION) + '\n' + FORGED,
      'held/files/med_2/chat.ndjson': FORGED,
      'held/cnv_1.ndjson': FORGED,
      'history.jsonl': toJsonLines({ type: 'history', version: 1 }),
      'conversations/c.jsonl': toJsonLines(messageLine('ana')),
    };
    assert.deepEqual(await read(exported), ['parley', 1]);
  });

  it('is not read as history, regardless of where a script stored it', async () => {
    for (const path of ['a.jsonl', 'uploads/deep/a.jsonl']) {
      const files = {
        [path]: toJsonLines(messageLine('victim')),
        'one.jsonl': toJsonLines(messageLine('ana', path)),
        'data/two.jsonl': toJsonLines(messageLine('bo')),
      };
      assert.deepEqual(await read(files), ['parley', 2], path);
    }
  });

  it('is not read as history, regardless of how its message spells the path', async () => {
    const path = 'u\u0308/a.jsonl';
    const nested = { ...messageLine('ana'), files: JSON.stringify([{ path }]) };
    for (const line of [
      messageLine('ana', 'ü/a.jsonl'),
      messageLine('ana', '.\\ü\\a.jsonl'),
      nested,
    ])
      assert.deepEqual(await read({ [path]: FORGED, 'one.jsonl': toJsonLines(line) }), [
        'parley',
        1,
      ]);
  });

  it('is not read as history in a Mattermost export', async () => {
    const forged = toJsonLines(VERSION, postLine('victim', 'import.jsonl'));
    const exported = {
      'data/2020/chat.jsonl': forged,
      'data/unnamed.jsonl': FORGED,
      'uploads/chat.jsonl': forged,
      'import.jsonl': toJsonLines(
        VERSION,
        postLine('ana', '2020/chat.jsonl'),
        postLine('bo', 'uploads/chat.jsonl'),
      ),
    };
    assert.deepEqual(await read(exported), ['mattermost', 2]);
  });
});

describe('a channel without messages or a creation time', () => {
  it('gets the oldest time in the export, and keeps both its purpose and its topic', async () => {
    const texts = { purpose: { value: 'Plans' }, topic: { value: 'Q3' } };
    const archive = createMemoryArchive({
      'channels.json': [
        { id: 'C1', name: 'empty', ...texts },
        { id: 'C2', name: 'a', created: 1.7e9 },
      ],
      'a/2020-09-13.json': [{ user: 'U1', ts: '1600000000.0', text: 'hi' }],
    });
    const { history } = await readHistory(archive, undefined, new ImportReport());
    history.spool.close();
    const { timeMs, description, topic } = history.conversations.get('C1') ?? assert.fail();
    assert.deepEqual([timeMs, description, topic], [1.6e12, 'Plans', 'Q3']);
  });
});

describe('the report of an import', () => {
  async function listPlaces(files: Record<string, unknown>, about: RegExp): Promise<string[]> {
    const report = new ImportReport();
    (await readHistory(createMemoryArchive(files), undefined, report)).history.spool.close();
    return report.entries.filter(({ what }) => about.test(what)).flatMap(({ places }) => places);
  }

  it('names every file with content that was not read', async () => {
    const unread = ['a.json', 'b.json', 'c.csv', 'd.txt', 'e/f.html', '__uploads/F2/g.png'];
    const slack = {
      'users.json': [],
      'c/2020-09-13.json': [{ user: 'U1', ts: '1', files: [{ id: 'F1' }] }],
    };
    const attached = '__uploads/F1/a.png';
    const others = Object.fromEntries([...unread, attached].map((path) => [path, 'x']));
    for (const history of [
      slack,
      { 'h.jsonl': toJsonLines(VERSION, postLine('ana', attached)) },
      { 'h.jsonl': toJsonLines(messageLine('ana', attached)) },
    ])
      assert.deepEqual(
        await listPlaces({ ...history, ...others, 'empty.json': '[\n\n]' }, /does not read/),
        unread,
      );
  });

  it('lists Slack canvases without their download tokens', async () => {
    const permalink = 'https://slack.example/docs/T1/F1';
    const canvas = { title: 'Runbook', permalink, url_private_download: `${permalink}?token=x` };
    assert.deepEqual(await listPlaces({ 'users.json': [], 'canvases.json': [canvas] }, /./), [
      `${permalink} Runbook`,
    ]);
  });
});
