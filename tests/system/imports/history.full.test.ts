// @gate
// @no-rerun
/**
 * Tests import and export on real servers. Imported Slack history behaves like native history, and one Parley server
 * can import another's export.
 */
import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { openArchive } from '../../../services/import-export/formats/archive.ts';
import { readLines, readText } from '../../../platform/system/file-text.ts';
import { CLEAN_ENV } from '../../harness/clean-env.ts';
import type { Json } from '../../harness/users/media-client.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';
import { PARLEY, spawnParley, waitForExit } from '../../harness/cli.ts';

const PASSWORD = 'correct horse battery';
const START_S = 1_500_000_000;
/** Startup can take this long on a busy machine. */
const START_MS = 300_000;
const PNG =
  'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==';

const SETTINGS = { history: 'from_join', send: 'admins', add: 'all', slowModeMs: 5000 };
const JOIN_MS = (START_S + 60) * 1000;
/** A restricted group with two messages, whose owner joined after the first one. Zed only added a reaction and has since left. */
const BOARD = [
  {
    ...{ type: 'conversation', id: 'board', settings: SETTINGS, keepMs: 3e12 },
    members: [
      'eve',
      { id: 'lea', role: 'owner', historyFromMs: JOIN_MS },
      { id: 'gus', role: 'guest' },
    ],
  },
  {
    ...{ type: 'conversation', id: 'lobby', description: 'Hello', keepMs: 3e12 },
    members: [{ id: 'gus', role: 'guest' }, 'eve'],
  },
  ...['before', 'after'].map((text, i) => ({
    ...{ type: 'message', conversation: 'board', sender: 'eve', text },
    ...{ timeMs: JOIN_MS - 1000 + i * 2000, reactions: [{ emoji: '🎉', people: ['zed'] }] },
  })),
];

function getField(object: Json | undefined, name: string): Json {
  return (object?.[name] ?? {}) as Json;
}

function getList(object: Json | undefined, name: string): readonly Json[] {
  return (object?.[name] ?? []) as readonly Json[];
}

const waitForClose = (child: ChildProcess): Promise<unknown> => once(child, 'close');

interface CommandResult {
  readonly status: number | null;
  readonly out: string;
  readonly output: string;
}

describe('imported history', function () {
  this.timeout(600_000);
  const program = [PARLEY, 'start'];
  const first = new ServerUnderTest({ program, env: { PARLEY_SIGNUP: 'closed' } });
  const second = new ServerUnderTest({ program, env: { PARLEY_GROUP_MEMBERS_MAX: '3' } });
  before(() => first.start({}, START_MS));
  after(() => Promise.all([first.remove(), second.remove()]));

  function begin(server: ServerUnderTest, args: readonly string[]): ChildProcess {
    const env = { ...CLEAN_ENV, ...server.settings };
    return spawnParley(args, { env });
  }

  async function parley(
    server: ServerUnderTest,
    ...args: readonly string[]
  ): Promise<CommandResult> {
    const { code, out, output } = await waitForExit(begin(server, args));
    return { status: code, out, output };
  }

  async function call(line: string, token = '', body?: object): Promise<Json> {
    const [method = '', path = ''] = line.split(' ');
    const headers = { 'content-type': 'application/json', authorization: `Bearer ${token}` };
    const response = await fetch(first.url + path, {
      ...{ method, headers },
      ...(body && { body: JSON.stringify(body) }),
    });
    const text = await response.text();
    assert.ok(response.ok, `${line}: ${text}`);
    return JSON.parse(text) as Json;
  }

  function write(path: string, content: unknown): void {
    mkdirSync(dirname(join(first.root, path)), { recursive: true });
    writeFileSync(
      join(first.root, path),
      content instanceof Buffer ? content : JSON.stringify(content),
    );
  }

  function writeSlack(): string {
    write('slack/users.json', [
      { id: 'U1', name: 'ana', profile: { real_name: 'Ana' } },
      { id: 'U2', name: 'bob', profile: { real_name: ' =Bob' } },
      { id: 'U3', name: 'old', deleted: true, profile: { real_name: 'Old friend' } },
    ]);
    const members = ['U1', 'U2'];
    write('slack/channels.json', [
      {
        id: 'C1',
        name: 'general',
        created: START_S,
        creator: 'U3',
        members,
        topic: { value: 'News' },
      },
    ]);
    write('slack/dms.json', [{ id: 'D1', created: START_S, members }]);
    const file = { id: 'F1', name: 'dot.png', mimetype: 'image/png', original_w: 1, original_h: 1 };
    write('slack/__uploads/F1/dot.png', Buffer.from(PNG, 'base64'));
    const at = (seconds: number): string => `${START_S + seconds}.000100`;
    write('slack/general/2017-07-14.json', [
      { user: 'U3', text: 'Does *anybody* read this, <@U1>?', ts: at(1), thread_ts: at(1) },
      {
        user: 'U1',
        text: 'I do',
        ts: at(90_000),
        thread_ts: at(1),
        reactions: [{ name: 'tada', users: ['U2', 'U1'] }],
      },
      { user: 'U2', text: 'look', ts: at(90_001), files: [file] },
    ]);
    write('slack/D1/2017-07-14.json', [{ user: 'U2', text: 'psst', ts: at(5) }]);
    return join(first.root, 'slack');
  }

  let token = '';

  it('keeps its times and authors, is marked as read, and goes to accounts that users can claim', async () => {
    const links = join(first.root, 'links.csv');
    const ran = await parley(first, 'import', writeSlack(), '--links', links);
    assert.equal(ran.status, 0, ran.output);
    assert.equal(ran.out, 'Imported 4 messages in 2 conversations from 3 users.\n');
    const [header, ana = '', bob] = readFileSync(links, 'utf8').split('\r\n');
    assert.equal(header, '\ufeffusername,name,link,email');
    assert.match(bob ?? '', /^bob,"' =Bob",/);
    const link = new URL(ana.split(',')[2] ?? '');
    const [inviteCode, username] = ['invite', 'username'].map((name) =>
      link.searchParams.get(name),
    );
    assert.equal(username, 'ana');
    const signedUp = await call('POST /v1/auth/signup', '', {
      username,
      password: PASSWORD,
      inviteCode,
    });
    token = String((signedUp['tokens'] as Json)['accessToken']);
    const { conversations } = await call('GET /v1/conversations', token);
    const [general, direct] = conversations as Json[];
    assert.deepEqual([general?.['name'], direct?.['kind']], ['general', 'direct']);
    const me = general?.['me'] as Json;
    assert.deepEqual([me['unreadCount'] ?? 0, me['readThrough']], [0, general?.['head']]);
    const last = general?.['lastMessage'] as Json;
    assert.equal(last['timeMs'], (START_S + 90_001) * 1000);
    const page = await call(
      `GET /v1/conversations/${String(general?.['conversationId'])}/messages`,
      token,
    );
    const [created, , anybody, reply, picture] = page['messages'] as Json[];
    assert.equal(created?.['timeMs'], START_S * 1000);
    const getContent = (message: Json | undefined): Json =>
      getField(getField(message, 'content'), 'message');
    const text = getContent(anybody)['text'] as Json;
    assert.equal(text['body'], 'Does anybody read this, @Ana?');
    assert.deepEqual(
      [getContent(reply)['replyTo'], getList(reply, 'reactions')[0]],
      [anybody?.['sequence'], { emoji: '🎉', count: 2, me: true }],
    );
    assert.deepEqual([general?.['channel'], general?.['topic']], [true, 'News']);
    assert.equal(getContent(reply)['threadRoot'], anybody?.['sequence']);
    const { replyCount, unreadCount = 0 } = getField(anybody, 'thread');
    assert.deepEqual([replyCount, unreadCount], [1, 0]);
    const [attachment] = getContent(picture)['attachments'] as Json[];
    assert.equal(attachment?.['name'], 'dot.png');
  });

  it('is imported once, however often the import is killed', async () => {
    const lines = [
      { type: 'conversation', id: 'big', members: ['ana', 'eve'] },
      ...BOARD,
      ...Array.from({ length: 3000 }, (_, i) => ({
        ...{ type: 'message', conversation: 'big', id: String(i), sender: i % 2 ? 'ana' : 'eve' },
        ...{ timeMs: START_S * 1000 + i * 3_600_000, text: `number ${i}` },
        ...(i % 9 === 0 ? { reactions: [{ emoji: '👍', people: ['ana'] }] } : {}),
      })),
    ];
    const path = join(first.root, 'big.jsonl');
    writeFileSync(path, lines.map((line) => JSON.stringify(line)).join('\n'));
    const importResult = await parley(first, 'import', path);
    assert.match(importResult.output, /usernames already exist: ana\. .*--existing same/);
    const options = ['--existing', 'new', '--source'];
    const once = await parley(first, 'import', path, ...options, 'one');
    assert.equal(once.status, 0, once.output);
    for (let i = 0; i < 2; i++) {
      const killed = begin(first, ['import', path, ...options, 'two']);
      killed.stderr?.on('data', () => setTimeout(() => killed.kill('SIGKILL'), 600 + i * 500));
      await waitForClose(killed);
    }
    // On the second run, everything already exists.
    for (let i = 0; i < 2; i++) {
      const ended = await parley(first, 'import', path, ...options, 'two');
      assert.equal(ended.status, 0, ended.output);
    }
    const saved = join(first.root, 'all.zip');
    assert.equal((await parley(first, 'export', '--everything', '--output', saved)).status, 0);
    const { messages } = await read(saved);
    const texts = messages.flatMap(({ text }) => (String(text).startsWith('number') ? [text] : []));
    assert.equal(texts.length, 6000);
    assert.equal(new Set(texts).size, 3000);
  });

  interface Export {
    readonly messages: readonly Json[];
    readonly conversations: readonly Json[];
    readonly files: ReadonlyMap<string, number>;
  }

  /** Replaces IDs with usernames, because each server has its own IDs. */
  async function read(path: string): Promise<Export> {
    const archive = await openArchive(path, () => undefined);
    const lines: Json[] = [];
    for (const name of archive.files.keys())
      if (name.endsWith('.jsonl'))
        for await (const { text = '' } of readLines(await archive.open(name)))
          if (text !== '') lines.push(JSON.parse(text) as Json);
    archive.close();
    const ofType = (type: string): Json[] => lines.filter((line) => line['type'] === type);
    const names = new Map(ofType('person').map(({ id, username }) => [id, username]));
    const named = JSON.parse(
      JSON.stringify(lines, (_, value: unknown) => names.get(value) ?? value),
    ) as Json[];
    const of = (type: string): Json[] => named.filter((line) => line['type'] === type);
    return { messages: of('message'), conversations: of('conversation'), files: archive.files };
  }

  it('is unchanged after export from one server and import into another', async () => {
    const saved = join(first.root, 'all.zip');
    await second.start({}, START_MS);
    const refused = await parley(first, 'import', saved);
    assert.match(refused.output, /created by this server/);
    const taken = await parley(second, 'import', saved);
    assert.equal(taken.status, 0, taken.output);
    assert.ok(!/WARNING|ERROR/.test(taken.output), taken.output);
    const again = join(second.root, 'all.zip');
    assert.equal((await parley(second, 'export', '--everything', '--output', again)).status, 0);
    const [before, now] = await Promise.all([read(saved), read(again)]);
    const shape = ({ messages, conversations }: Export): readonly string[] => {
      const kinds = new Map(conversations.map(({ id, name, kind }) => [id, name ?? kind]));
      return messages
        .map(({ conversation, files, replyTo, editTimeMs, ...rest }) => {
          const sizes = getList({ files: files ?? [] }, 'files').map(({ name }) => name);
          const place = kinds.get(conversation);
          return JSON.stringify({
            ...rest,
            id: '',
            sizes,
            isReply: replyTo !== undefined,
            isEdited: editTimeMs !== undefined,
            place,
          });
        })
        .sort();
    };
    assert.deepEqual(shape(now), shape(before));
    assert.equal([...now.files.keys()].filter((name) => name.endsWith('/dot.png')).length, 1);
  });

  it('keeps the settings, roles and history limits of a group through export and import', async () => {
    const path = join(second.root, 'of-lea.zip');
    const made = await parley(second, 'export', '--user', 'lea', '--output', path);
    assert.equal(made.status, 0, made.output);
    const { conversations, messages } = await read(path);
    assert.deepEqual(
      messages.map(({ text, reactions }) => [text, reactions]),
      [['after', [{ emoji: '🎉', people: ['zed'] }]]],
    );
    assert.deepEqual(conversations[0]?.['settings'], SETTINGS);
    assert.equal(conversations[0]?.['keepMs'], 3e12);
    assert.notEqual(conversations[0]?.['keptByOperator'], true);
    const getMembers = (group: Json | undefined): Json[] =>
      getList(group, 'members').toSorted((a, b) => String(a['id']).localeCompare(String(b['id'])));
    assert.deepEqual(getMembers(conversations[0]), [
      { id: 'eve', role: 'member' },
      { id: 'gus', role: 'guest' },
      { id: 'lea', role: 'owner', historyFromMs: JOIN_MS },
    ]);
    const all = await read(join(second.root, 'all.zip'));
    const lobby = all.conversations.find(({ name }) => name === 'lobby');
    assert.deepEqual(
      [lobby?.['description'], lobby?.['keepMs'], getMembers(lobby).map(({ role }) => role)],
      ['Hello', 3e12, ['owner', 'guest']],
    );
  });

  it('reports the same skipped items in a dry run and a real run, and both exit with an error', async () => {
    const members = Array.from({ length: 4 }, (_, i) => `crowd${i}`);
    const message = { type: 'message', sender: 'crowd0', timeMs: JOIN_MS, text: 'hi' };
    const path = join(second.root, 'crowd.jsonl');
    const lines = [
      { type: 'conversation', id: 'crowd', members },
      { type: 'conversation', id: 'pair', members: members.slice(1) },
      { ...message, conversation: 'crowd' },
      { ...message, conversation: 'pair', files: [{ path: 'lost.png' }] },
    ];
    writeFileSync(path, lines.map((line) => JSON.stringify(line)).join('\n'));
    const predicted = await parley(second, 'import', path, '--json', '--dry-run');
    const real = await parley(second, 'import', path, '--json');
    assert.deepEqual([predicted.status, real.status], [1, 1], real.output);
    const summary = JSON.parse(real.out) as Json;
    assert.deepEqual(JSON.parse(predicted.out), { ...summary, newAccounts: 0 });
    assert.deepEqual([summary['messages'], summary['conversations']], [1, 1]);
    assert.match(predicted.out, /PARLEY_GROUP_MEMBERS_MAX/);
  });

  it('can be exported by each user through a link that only they receive', async () => {
    const { url } = await call('POST /v1/export', token);
    const response = await fetch(first.url + String(url));
    assert.equal(response.headers.get('content-type'), 'application/zip');
    const path = join(first.root, 'mine.zip');
    writeFileSync(path, Buffer.from(await response.arrayBuffer()));
    const { conversations, messages } = await read(path);
    assert.deepEqual(
      new Set(conversations.map(({ name }) => name)),
      new Set([undefined, 'general']),
    );
    assert.ok(messages.some(({ text }) => text === 'psst'));
    const archive = await openArchive(path, () => undefined);
    const account = JSON.parse((await readText(await archive.open('account.json'))) ?? '') as Json;
    assert.equal((account['user'] as Json)['username'], 'ana');
    archive.close();
    const forOperator = join(first.root, 'of-ana.zip');
    const made = await parley(first, 'export', '--user', 'ana', '--output', forOperator);
    assert.equal(made.status, 0, made.output);
    const operatorArchive = await openArchive(forOperator, () => undefined);
    const users = (await readText(await operatorArchive.open('people.jsonl'))) ?? '';
    operatorArchive.close();
    assert.match(
      users,
      /"username":"old",.*"gone":true/,
      'an import gives nobody a link who is gone',
    );
    const forged = await fetch(first.url + String(url).replace(/userId=usr_./, 'userId=usr_1'));
    assert.equal(forged.status, 401);
  });
});
