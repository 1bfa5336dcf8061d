// @covers services/import-export cli/import- services/accounts/identity/users/imported-users
// @no-rerun
/** Imports threads without their first message, and data at the server's own limits. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { after, before, describe, it } from 'mocha';
import { THREAD_REPLIES_MAX } from '../../../broker/conversation/thread-state.ts';
import { waitForSuccess } from '../../../core/testing/wait-for.ts';
import { CLEAN_ENV } from '../../harness/clean-env.ts';
import { RestUser, type Json } from '../../harness/users/rest-user.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

interface Message {
  readonly sequence: number;
  readonly deleted?: boolean;
  readonly content?: { message?: { text?: { body: string }; threadRoot?: number } };
  readonly reactions?: readonly { readonly count: number }[];
  readonly thread?: { readonly replyCount: number };
}

const PARLEY = fileURLToPath(new URL('../../../tools/parley.ts', import.meta.url));
const START_S = 1_600_000_000;
const MEMBERS_MAX = 3;
const ANA = { type: 'person', id: 'ana' };

describe('an import', function () {
  this.timeout(600_000);
  const env = { PARLEY_GROUP_MEMBERS_MAX: String(MEMBERS_MAX), PARLEY_RATE_LIMITS: 'off' };
  const server = new ServerUnderTest({ program: [PARLEY, 'start'], env });
  let ana: RestUser;
  let exports = 0;

  before(async () => {
    await server.start({}, 300_000);
    ana = await new RestUser(server.url, 'ana').signUp();
  });
  after(() => server.remove());

  /** A `.jsonl` file gets one line for each item. The import must report no error. */
  async function runImport(files: Readonly<Record<string, readonly object[]>>): Promise<void> {
    const folder = join(server.root, `export-${exports++}`);
    for (const [path, items] of Object.entries(files)) {
      mkdirSync(dirname(join(folder, path)), { recursive: true });
      const lines = path.endsWith('.jsonl') ? items : [items];
      writeFileSync(join(folder, path), lines.map((line) => JSON.stringify(line)).join('\n'));
    }
    const args = [PARLEY, 'import', folder, '--existing=same', '--missing-messages=keep'];
    await new Promise<void>((done, fail) =>
      execFile(process.execPath, args, { env: { ...CLEAN_ENV, ...server.settings } }, (error) =>
        error ? fail(error) : done(),
      ),
    );
  }

  async function findPath(name: string): Promise<string> {
    const { conversations } = await ana.request('GET', '/v1/conversations');
    const found = (conversations as Json[]).find((each) => (each['name'] ?? 'direct') === name);
    return `/v1/conversations/${String(found?.['conversationId'])}`;
  }

  async function readMessages(name: string): Promise<Message[]> {
    const { messages } = await ana.request(
      'GET',
      `${await findPath(name)}/messages?after=0&limit=200`,
    );
    return (messages as Message[]).filter(({ deleted, content }) => deleted ?? content?.message);
  }

  /** Returns each message that is not in a thread, followed by its replies. */
  async function readThreads(name: string): Promise<string[]> {
    const messages = await readMessages(name);
    const list = (root?: number): Message[] =>
      messages.filter(({ content }) => content?.message?.threadRoot === root);
    return list().map((root) =>
      [root, ...list(root.sequence)]
        .map(({ content }) => content?.message?.text?.body ?? '(deleted)')
        .join(' '),
    );
  }

  const toMessage = (conversation: string, second: number, fields: object): object => ({
    ...{ type: 'message', conversation, sender: 'ana', id: second, text: `m${second}` },
    ...{ timeMs: (START_S + second) * 1000, ...fields },
  });

  it('keeps Slack threads together if their first message is older than the export', async () => {
    const toTs = (second: number): string => `${START_S + second}.000100`;
    const importRange = (...messages: [second: number, root: number][]): Promise<void> =>
      runImport({
        'users.json': [{ id: 'U1', name: 'ana' }],
        'channels.json': [{ id: 'C1', name: 'slack', members: ['U1'], created: START_S }],
        'slack/2020-09-13.json': messages.map(([second, root]) => ({
          user: 'U1',
          text: `m${second}`,
          ts: toTs(second),
          thread_ts: toTs(root),
        })),
      });
    const first: [number, number][] = [
      [10, 1],
      [11, 2],
      [12, 12],
      [13, 1],
    ];
    await importRange(...first);
    await importRange(...first);
    assert.deepEqual(await readThreads('slack'), ['(deleted) m10 m13', '(deleted) m11', 'm12']);
    await importRange([20, 12], [21, 1]);
    assert.deepEqual(await readThreads('slack'), [
      '(deleted) m10 m13 m21',
      '(deleted) m11',
      'm12 m20',
    ]);
  });

  it('keeps a Mattermost thread together if its first post is skipped', async () => {
    const replies = [1, 2].map((i) => ({
      user: 'ana',
      message: `m${i}`,
      create_at: (START_S + i) * 1000,
    }));
    const post = {
      team: 't',
      channel: 'matter',
      user: 'ana',
      message: '',
      create_at: START_S * 1000,
      replies,
    };
    await runImport({
      'import.jsonl': [
        { type: 'version', version: 1 },
        {
          type: 'channel',
          channel: { team: 't', name: 'matter', display_name: 'matter', type: 'P' },
        },
        {
          type: 'user',
          user: { username: 'ana', teams: [{ name: 't', channels: [{ name: 'matter' }] }] },
        },
        { type: 'post', post },
      ],
    });
    assert.deepEqual(await readThreads('matter'), ['Thread from Mattermost m1 m2']);
  });

  it('keeps a thread together in a DM from an earlier release’s export', async () => {
    const reply = { replyTo: 'lost', thread: 'reply' };
    await runImport({
      'a.jsonl': [
        { type: 'history', version: 1 },
        ...[ANA, { type: 'person', id: 'bob' }],
        { type: 'conversation', id: 'dm', kind: 'direct', members: ['ana', 'bob'] },
        ...[toMessage('dm', 1, { ...reply, sender: 'bob' }), toMessage('dm', 2, reply)],
      ],
    });
    assert.deepEqual(await readThreads('direct'), ['(deleted) m1 m2']);
  });

  it('keeps every vote, and continues after a message with more reactions than a call holds', async () => {
    const people = Array.from({ length: 240 }, (_, i) => `voter${i}`);
    const counts = [210, 240, 240, 240, 240, 240, 240];
    const reactions = counts.map((count, i) => ({
      emoji: `${i + 1}️⃣`,
      people: people.slice(0, count),
    }));
    const lines = [
      ANA,
      { type: 'conversation', id: 'votes', members: ['ana'] },
      toMessage('votes', 1, {}),
    ];
    // The first file has the effect of an import that stops within the reactions.
    await runImport({
      'a.jsonl': [...lines, toMessage('votes', 2, { reactions: reactions.slice(0, -1) })],
    });
    await runImport({
      'a.jsonl': [...lines, toMessage('votes', 2, { reactions }), toMessage('votes', 3, {})],
    });
    const messages = await readMessages('votes');
    assert.deepEqual(
      messages.map((message) => message.reactions?.map(({ count }) => count)),
      [undefined, counts, undefined],
    );
  });

  it('keeps the longest thread, text and username that the server allows', async () => {
    const [text, username] = ['🛶'.repeat(8000), 'a'.repeat(50)];
    const replies = Array.from({ length: THREAD_REPLIES_MAX }, (_, i) =>
      toMessage('long', i + 2, { replyTo: 1, thread: 'reply' }),
    );
    await runImport({
      'a.jsonl': [
        ...[ANA, { type: 'person', id: username }],
        { type: 'conversation', id: 'long', members: ['ana', username] },
        ...[toMessage('long', 1, { text }), ...replies],
      ],
    });
    const [root] = await readMessages('long');
    const { users } = await ana.request('GET', '/v1/users?query=aaaa');
    assert.deepEqual(
      [
        root?.content?.message?.text?.body.length,
        root?.thread?.replyCount,
        (users as Json[])[0]?.['username'],
      ],
      [text.length, THREAD_REPLIES_MAX, username],
    );
  });

  it('keeps a removed user out of a full group, but not after an owner has added them again', async () => {
    const dan = await new RestUser(server.url, 'dan').signUp();
    const restrictions = [{ id: 'dan', removed: true }];
    const groups = { full: ['ana', 'bob', 'cem'], roomy: ['ana'] };
    const lines = [
      ...['ana', 'bob', 'cem', 'dan'].map((id) => ({ type: 'person', id })),
      ...Object.entries(groups).map(([id, members]) => ({
        type: 'conversation',
        id,
        members,
        restrictions,
      })),
    ];
    await runImport({ 'a.jsonl': lines });
    const [full, roomy] = [await findPath('full'), await findPath('roomy')];
    const addDan = (path: string): Promise<Json> =>
      ana.request('POST', `${path}/members`, { userIds: [dan.userId] });
    assert.equal((await addDan(full))['reason'], 'BLOCKED');
    assert.equal((await dan.request('GET', `${roomy}/messages`))['reason'], 'NOT_A_MEMBER');
    await addDan(roomy);
    await runImport({ 'a.jsonl': lines });
    assert.equal((await dan.request('GET', `${roomy}/messages`))['status'], 200);
  });

  it('does not send a scheduled message whose time has passed', async () => {
    const item = { type: 'scheduled', person: 'ana', conversation: 'later', text: 'Hello' };
    await runImport({
      'a.jsonl': [
        ...[ANA, { type: 'conversation', id: 'later', members: ['ana'] }],
        { ...item, id: 'overdue', dueTimeMs: START_S * 1000 },
        { ...item, id: 'future', dueTimeMs: Date.now() + 86_400_000 },
      ],
    });
    await waitForSuccess(async () => {
      const { items } = await ana.request('GET', '/v1/scheduled');
      assert.deepEqual((items as Json[]).map(({ state }) => String(state)).sort(), [
        'failed',
        'pending',
      ]);
      assert.equal((await readMessages('Reminders')).length, 1);
    });
    assert.deepEqual(await readMessages('later'), []);
  });
});
