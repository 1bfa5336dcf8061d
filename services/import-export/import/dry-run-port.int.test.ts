/** Tests complete exports, from the reader through the importer to the server's validation. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { getCodec } from '../../../proto/codec.ts';
import * as admin from '../../../proto/gen/parley/admin/v1/admin_pb.ts';
import type { ImportPort } from './import-port.ts';
import { ImportReport } from './import-report.ts';
import { Importer, type ImporterOptions } from './importer.ts';
import { readHistory } from './read-history.ts';
import { createMemoryArchive } from '../testing/memory-archive.ts';
import { DryRunPort } from './dry-run-port.ts';

const LIMITS = {
  ...{ groupMembersMax: 3, mediaFileBytesMax: 10, mediaUserBytesMax: 15 },
  ...{ mediaTypes: ['*'], historyMs: 0 },
};

/** Records what the importer sends, with usernames in place of ids. */
class Recorder {
  readonly report = new ImportReport();
  readonly disabled: string[] = [];
  /** Members as "username role" strings, keyed by group name. */
  readonly members: Record<string, readonly string[]> = {};
  readonly texts: string[] = [];
  readonly fileNames: string[] = [];
  readonly requestBytes: number[] = [];
  readonly #usernames = new Map<string, string>();
  readonly #server = new DryRunPort(LIMITS);
  readonly port: ImportPort = {
    isDryRun: true,
    importFile: (request) => this.#server.importFile(request),
    listImportedRows: (request) => this.#server.listImportedRows(request),
    importItems: (request) => this.#server.importItems(request),
    endImport: (request) => this.#server.endImport(request),
    importPeople: async (fields) => {
      const codec = getCodec(admin.ImportPeopleRequestSchema);
      const answer = await this.#server.importPeople(fields);
      for (const [i, { username, gone }] of codec.decode(codec.encode(fields)).people.entries()) {
        this.#usernames.set(answer.accounts[i]?.userId ?? '', username);
        if (gone) this.disabled.push(username);
      }
      return answer;
    },
    importConversation: (fields) => {
      const codec = getCodec(admin.ImportConversationRequestSchema);
      const { name, members } = codec.decode(codec.encode(fields));
      this.members[name] = members.map(
        ({ userId, role }) => `${this.#usernames.get(userId)} ${role}`,
      );
      return this.#server.importConversation(fields);
    },
    importRows: (fields) => {
      const codec = getCodec(admin.ImportRowsRequestSchema);
      this.requestBytes.push(codec.encode(fields).length);
      for (const { body } of codec.decode(codec.encode(fields)).rows) {
        if (body?.message === undefined) continue;
        this.texts.push(body.message.text?.body ?? '');
        this.fileNames.push(...body.message.attachments.map(({ name }) => name));
      }
      return this.#server.importRows(fields);
    },
  };

  get reasons(): string {
    return this.report.entries.map(({ count, what }) => `${count} ${what}`).join('\n');
  }
}

async function run(
  files: Record<string, unknown>,
  options: Partial<ImporterOptions> = {},
): Promise<Recorder> {
  const recorder = new Recorder();
  const archive = createMemoryArchive(files);
  const { kind: source, history } = await readHistory(archive, undefined, recorder.report);
  const importer = new Importer({
    ...{ port: recorder.port, archive, history, source, existing: 'new', ...options },
    ...{ pause: async () => undefined, onProgress: () => undefined },
  });
  await importer.run().finally(() => history.spool.close());
  for (const [kind, { read, imported, skipped }] of Object.entries(recorder.report.counts))
    assert.equal(read, imported + skipped, `${kind} do not add up:\n${recorder.reasons}`);
  return recorder;
}

const toJsonLines = (...objects: readonly object[]): string =>
  objects.map((object) => JSON.stringify(object)).join('\n');
const createSlackDay = (...users: readonly string[]): object[] =>
  users.map((user, i) => ({ user, text: `by ${user}`, ts: `${1_600_000_000 + i}.000100` }));
const USERS = [
  { id: 'U1', name: 'ana' },
  { id: 'U2', name: 'bob' },
  { id: 'U3', name: 'gus', is_restricted: true },
];
const SLACK = {
  'users.json': USERS,
  'channels.json': [{ id: 'C1', name: 'general', members: ['U1', 'U2'] }],
};
const MATTERMOST = [
  { type: 'version', version: 1 },
  { type: 'channel', channel: { team: 't', name: 'town', type: 'P' } },
];
const userLine = (username: string, roles: string, channels: readonly string[]): object => ({
  type: 'user',
  user: { username, roles, teams: [{ name: 't', channels: channels.map((name) => ({ name })) }] },
});
const postLine = (more: object): object => ({
  type: 'post',
  post: { team: 't', channel: 'town', user: 'ana', message: 'hi', create_at: 1e12, ...more },
});
const GROUP = { type: 'conversation', id: 'c', members: ['ana'] };
const messageLine = (id: number, more: object = {}): object => ({
  ...{ type: 'message', conversation: 'c', id, sender: 'ana', timeMs: 1e12 + id, text: 'hi' },
  ...more,
});

describe('access after an import', () => {
  it('leaves Slack guests and external members without active accounts', async () => {
    const files = {
      'users.json': USERS,
      'channels.json': [
        { id: 'C1', name: 'shared', creator: 'U3', members: ['U3', 'W9', 'U1'] },
        { id: 'C2', name: 'guests', members: ['U3'] },
      ],
    };
    const { disabled, members } = await run(files);
    assert.deepEqual(disabled.toSorted(), ['gus']);
    assert.deepEqual(members, {
      shared: ['ana owner', 'gus guest'],
      guests: ['slack-import owner', 'gus guest'],
    });
    assert.deepEqual((await run(files, { enableGuests: true })).disabled, []);
  });

  it('adds past authors only to public channels, unless the operator requests otherwise', async () => {
    const files = {
      'users.json': USERS,
      'channels.json': [{ id: 'C1', name: 'open', members: [] }],
      'groups.json': [{ id: 'G1', name: 'private', members: [] }],
      'open/2020-09-13.json': createSlackDay('U3', 'U1'),
      'private/2020-09-13.json': createSlackDay('U2'),
      'unlisted/2020-09-13.json': createSlackDay('U2'),
    };
    const importerOnly = ['slack-import owner'];
    const { members, reasons } = await run(files);
    assert.deepEqual(members, {
      open: ['ana owner'],
      private: importerOnly,
      unlisted: importerOnly,
    });
    assert.match(reasons, /2 groups without members.*--add-authors/);
    assert.deepEqual((await run(files, { addAuthors: true })).members['private'], ['bob owner']);
  });

  it('keeps past authors out of an empty Mattermost channel or Parley group', async () => {
    const mattermost = toJsonLines(...MATTERMOST, userLine('ana', '', []), postLine({}));
    assert.deepEqual((await run({ 'a.jsonl': mattermost })).members, {
      town: ['mattermost-import owner'],
    });
    const head = { type: 'history', version: 1, server: 'elsewhere' };
    const exported = toJsonLines(
      head,
      { type: 'person', id: 'ana' },
      { type: 'conversation', id: 'c' },
      messageLine(1),
    );
    const { members, reasons } = await run({ 'a.jsonl': exported });
    assert.deepEqual(members, { c: ['parley-import owner'] });
    assert.match(reasons, /1 groups exported without settings/);
  });
});

describe('the summary of an import', () => {
  it('warns of unknown fields, undescribed members, changed usernames and undated groups', async () => {
    const unknown = { reply_to: 1, edited: null, reactions: [{ emoji: '🎉', users: ['ana'] }] };
    const { report } = await run({
      'a.jsonl': toJsonLines(
        { type: 'person', id: 'ana', username: 'Ana' },
        { type: 'person', id: 'tanaka', username: '田中' },
        { ...GROUP, members: ['ana', 'ghost'] },
        { ...GROUP, id: 'empty' },
        messageLine(1, unknown),
      ),
    });
    const entries = report.entries.map(
      ({ what, places }) => `${what.split(' (')[0]}: ${places.join()}`,
    );
    assert.deepEqual(entries, [
      'groups without messages or a creation time: empty',
      'members that the export does not describe: ghost',
      'messages with the unknown field "reactions.users": a.jsonl:5',
      'messages with the unknown field "reply_to": a.jsonl:5',
      'users who get a different username: 田中 → user',
    ]);
    assert.equal(report.isComplete, true);
  });

  it('names an error after hundreds of different warnings', async () => {
    const fields = Object.fromEntries(Array.from({ length: 300 }, (_, i) => [`f${i}`, 1]));
    const { reasons } = await run({
      'a.jsonl': toJsonLines(GROUP, messageLine(1, fields), messageLine(2, { sender: '' })),
    });
    assert.match(reasons, /1 messages whose sender is missing/);
  });

  const file = {
    id: 'F1',
    name: 'a.txt',
    size: 5,
    url_private: 'https://x/?t=xoxe-1',
    permalink: 'https://x/F1',
  };
  const LINKING = {
    'users.json': [{ id: 'U1', name: 'ana', profile: { image_original: 'https://x/ana.png' } }],
    'channels.json': [{ id: 'C1', name: 'general', members: ['U1'] }],
    'emoji.json': { shipit: 'https://x/shipit.png' },
    'general/2020-01-01.json': [{ user: 'U1', text: 'see', ts: '1577836800', files: [file] }],
  };

  it('counts linked content, and keeps the links unless fetching is on', async () => {
    const { report, texts } = await run(LINKING);
    const counts = { found: 1, fetched: 0 };
    assert.deepEqual(report.linked, { files: counts, photos: counts, emoji: counts });
    assert.deepEqual([texts, report.linkedBytes, report.isComplete], [['see\n📎 a.txt'], 5, true]);
    assert.doesNotMatch(JSON.stringify(report.entries), /xoxe/);
  });

  it('predicts what is fetched, and downloads only a sample to check the access', async () => {
    const urls: string[] = [];
    const { report, reasons } = await run(LINKING, {
      fetchLinks: {
        listEmoji: async () => undefined,
        download: async ({ url }) => (urls.push(url), { kind: 'blocked', cause: 'denied' }),
      },
    });
    const counts = { found: 1, fetched: 1 };
    assert.deepEqual(report.linked, { files: counts, photos: counts, emoji: counts });
    assert.deepEqual(urls, [file.url_private]);
    assert.equal(reasons, '1 problems that stop the whole import');
  });

  it('counts Mattermost’s custom emoji without images as a warning', async () => {
    const emoji = ['aa', 'bb'].map((name) => ({ type: 'emoji', emoji: { name } }));
    const { report, reasons } = await run({ 'a.jsonl': toJsonLines(...MATTERMOST, ...emoji) });
    assert.match(reasons, /2 custom emoji/);
    assert.equal(report.isComplete, true);
  });

  it('counts nothing as imported from a group that is too large', async () => {
    const crowd = { ...GROUP, members: ['ana', 'bob', 'cem', 'dan'] };
    const more = { pinned: true, reactions: [{ emoji: '🎉', people: ['bob', 'cem'] }] };
    const { report, reasons } = await run({ 'a.jsonl': toJsonLines(crowd, messageLine(1, more)) });
    assert.deepEqual(report.counts.messages, { read: 1, imported: 0, skipped: 1 });
    assert.deepEqual(report.counts.reactions, { read: 2, imported: 0, skipped: 2 });
    assert.match(reasons, /1 groups with more members than PARLEY_GROUP_MEMBERS_MAX/);
    assert.equal(report.isComplete, false);
  });

  it('keeps a message whose file is skipped, has a long name or has an invalid type', async () => {
    const name = `${'long '.repeat(80)}\u0007.pdf`;
    const { report, reasons, texts, fileNames } = await run({
      ...{ big: '01234567890', ok: '0123456789', quota: '0123456789', empty: '' },
      'a.jsonl': toJsonLines(
        GROUP,
        messageLine(1, { text: '', files: [{ path: 'big' }] }),
        messageLine(2, { files: [{ path: './ok', name, mimeType: 'pdf' }, { path: 'quota' }] }),
        messageLine(3, { files: [{ path: 'empty' }, { path: 'lost' }] }),
      ),
    });
    assert.deepEqual(texts, ['📎 big', 'hi\n📎 quota', 'hi\n📎 empty\n📎 lost']);
    assert.match(fileNames.join(), /^long long .*\.pdf$/);
    assert.deepEqual([report.counts.messages.imported, report.counts.files.imported], [3, 1]);
    assert.match(reasons, /PARLEY_MEDIA_FILE_BYTES_MAX[^]*PARLEY_MEDIA_USER_BYTES_MAX/);
  });

  it('accounts for rejected messages, pins and reactions', async () => {
    const reactions = Array.from({ length: 21 }, (_, i) => ({ emoji: `:${i}:`, people: ['zed'] }));
    const pinned = Array.from({ length: 51 }, (_, i) => messageLine(i + 10, { pinned: true }));
    const link = { type: 'link', length: 2, url: 'javascript:1' };
    const { report, reasons } = await run({
      'a.jsonl': toJsonLines(
        GROUP,
        messageLine(1, { reactions, entities: [link] }),
        messageLine(2, { custom: { schema: '?' }, reactions: reactions.slice(0, 1) }),
        messageLine(1, { text: 'other' }),
        ...pinned,
      ),
    });
    const { messages, pins } = report.counts;
    assert.deepEqual([messages.skipped, pins.skipped, report.counts.reactions.skipped], [2, 1, 2]);
    assert.match(reasons, /1 reactions of skipped messages/);
    assert.match(reasons, /1 messages with the id and time of a different message/);
  });

  it('imports the text of a message whose link hides a script scheme behind whitespace', async () => {
    const entities = [{ type: 'link', length: 2, url: 'java\tscript:1' }];
    const { report, reasons } = await run({
      'a.jsonl': toJsonLines(GROUP, messageLine(1, { entities })),
    });
    assert.equal(report.counts.messages.imported, 1);
    assert.match(reasons, /1 messages with invalid links/);
  });

  it('skips only the message that is too large for one request', async () => {
    const files = Array.from({ length: 5001 }, () => ({ path: 'f' }));
    const { report, reasons, texts } = await run({
      'a.jsonl': toJsonLines(GROUP, messageLine(1, { files }), messageLine(2)),
      f: 'f',
    });
    assert.deepEqual(texts, ['hi']);
    assert.match(reasons, /1 messages that are too large/);
    assert.equal(report.isComplete, false);
  });

  it('counts links towards the size of a request', async () => {
    const link = { type: 'link', length: 2, url: `https://a.example/${'x'.repeat(2000)}` };
    const entities = Array.from({ length: 15 }, () => link);
    const messages = Array.from({ length: 40 }, (_, i) => messageLine(i, { entities }));
    const { requestBytes } = await run({ 'a.jsonl': toJsonLines(GROUP, ...messages) });
    assert.equal(requestBytes.length, 2);
  });

  it('counts the forms of one emoji as one of the 20 different reactions', async () => {
    const names = ['\u2764', '\u2764\ufe0f', ...Array.from({ length: 19 }, (_, i) => `:${i}:`)];
    const reactions = names.map((emoji, i) => ({ emoji, people: [`u${i}`] }));
    const { report } = await run({ 'a.jsonl': toJsonLines(GROUP, messageLine(1, { reactions })) });
    assert.equal(report.counts.reactions.skipped, 0);
  });

  it('reports an id that is described twice differently, and a user without a name', async () => {
    const ana = { type: 'person', id: 'ana' };
    assert.equal(
      (await run({ 'a.jsonl': toJsonLines(ana, ana, GROUP, GROUP, messageLine(1)) })).reasons,
      '',
    );
    const { reasons } = await run({
      'a.jsonl': toJsonLines(ana, { ...ana, name: 'Bob' }, GROUP, { ...GROUP, members: ['bob'] }),
    });
    assert.match(reasons, /1 users with the id of a different user/);
    assert.match(reasons, /1 conversations with the id of a different one/);
    const { report } = await run({ 'a.jsonl': toJsonLines(...MATTERMOST, userLine('', '', [])) });
    assert.equal(report.counts.people.skipped, 1);
  });

  it('keeps distinct Mattermost posts from the same millisecond, and reports a duplicate', async () => {
    const posts = [
      ...['1', '2'].map((end) => postLine({ message: 'x'.repeat(300) + end })),
      ...['a', 'b'].map((path) => postLine({ message: '', attachments: [{ path }] })),
      ...['up', 'down', 'down'].map((text) => postLine({ props: { attachments: [{ text }] } })),
    ];
    const exported = toJsonLines(...MATTERMOST, userLine('ana', '', ['town']), ...posts);
    const { report } = await run({ 'a.jsonl': exported, 'data/a': 'a', 'data/b': 'b' });
    assert.deepEqual(report.counts.messages, { read: 7, imported: 6, skipped: 1 });
    assert.equal(report.isComplete, true);
  });
});

describe('import bugs that were reported for other products', () => {
  // https://github.com/zulip/zulip/issues/12011
  it('reports files that Slack deleted or hides as an expected loss', async () => {
    const files = [
      { id: 'F1', mode: 'hidden_by_limit' },
      { id: 'F2', mode: 'tombstone' },
    ];
    const { report, reasons } = await run({
      ...SLACK,
      'general/2020-09-13.json': [{ ...createSlackDay('U1')[0], text: '', files }],
    });
    assert.equal(
      reasons.split('\n')[0],
      '2 files that were deleted in Slack or are hidden by its free plan',
    );
    assert.deepEqual([report.counts.messages.imported, report.isComplete], [1, true]);
  });

  // https://github.com/zulip/zulip/issues/39650
  it('skips only the messages with malformed timestamps', async () => {
    const entries = ['NaN', 'inf', '1e30', null, '-1', 1_600_000_000.5].map((ts) => ({
      user: 'U1',
      text: 'hi',
      ts,
    }));
    const reply = { user: 'U2', text: 'yes', ts: 1_600_000_001, thread_ts: '1600000000.500000' };
    const { report, reasons } = await run({
      ...SLACK,
      'channels.json': [
        { id: 'C1', name: 'general', members: ['U1'], created: '1e30' },
        { id: 'C2', name: 'b', members: ['U1'], created: 1e30 },
        { id: 'C3', name: 'c', members: ['U1'], created: 1_500_000_000.0005 },
      ],
      'general/2020-09-13.json': [...entries, reply],
    });
    assert.deepEqual(report.counts.messages, { read: 7, imported: 2, skipped: 5 });
    assert.deepEqual(report.counts.conversations, { read: 3, imported: 3, skipped: 0 });
    assert.doesNotMatch(reasons, /replies/);
  });

  // https://github.com/hfaran/slack-export-viewer/issues/224
  it('reads the users and workspace folders of an Enterprise Grid export', async () => {
    const { members, report } = await run({
      'org_users.json': USERS,
      'teams/acme/groups.json': [{ id: 'G1', name: 'board', members: ['U1', 'U2'] }],
      'teams/acme/board/2020-09-13.json': createSlackDay('U1'),
    });
    assert.deepEqual(members, { board: ['ana owner', 'bob member'] });
    assert.equal(report.counts.messages.imported, 1);
  });

  // https://github.com/timescale/tiger-slack/pull/1
  it('creates no group for the comments on a canvas', async () => {
    const { members, reasons } = await run({
      ...SLACK,
      'FC:F07AB:Plan/2020-09-13.json': createSlackDay('U1'),
    });
    assert.deepEqual(Object.keys(members), ['general']);
    assert.match(reasons, /1 comments on canvases/);
  });

  // https://github.com/mattermost/mattermost/issues/30460
  it('does not promote a Mattermost guest whose roles are inconsistent', async () => {
    const users = [
      userLine('gus', 'system_guest', ['town']),
      userLine('ana', 'system_user', ['town']),
    ];
    const { members, disabled } = await run({ 'a.jsonl': toJsonLines(...MATTERMOST, ...users) });
    assert.deepEqual([members, disabled], [{ town: ['ana owner', 'gus guest'] }, ['gus']]);
  });

  // https://github.com/mattermost/mattermost/issues/11971
  it('imports direct messages from a user to themselves', async () => {
    const post = { channel_members: ['ana', 'ana'], user: 'ana', message: 'note', create_at: 1e12 };
    const line = { type: 'direct_post', direct_post: post };
    const { report } = await run({
      'a.jsonl': toJsonLines(...MATTERMOST, userLine('ana', '', []), line),
    });
    assert.deepEqual(report.counts.messages, { read: 1, imported: 1, skipped: 0 });
  });
});
