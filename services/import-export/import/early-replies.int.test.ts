import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'mocha';
import { ImportServer } from '../testing/import-server.ts';

type Line = Readonly<Record<string, unknown>>;

const START_MS = 1_600_000_000_000;
const toFile = (lines: readonly Line[]): Line => ({
  'import.jsonl': lines.map((line) => JSON.stringify(line)).join('\n'),
});

describe('an imported reply', () => {
  let server: ImportServer;

  beforeEach(async () => {
    server = await ImportServer.start();
  });

  /** Returns each message's text, after that of the message that it replies to. */
  async function read(key = 't/c'): Promise<readonly string[]> {
    const messages = await server.listMessages(key);
    const texts = new Map(messages.map((m) => [m.sequence, m.content?.message?.text?.body]));
    return messages.map(({ sequence, content }) => {
      const parent = content?.message?.replyTo ?? 0;
      return `${parent === 0 ? '' : `${texts.get(parent) ?? 'deleted'} > `}${texts.get(sequence)}`;
    });
  }

  const post = (at: number, message: string, more: Line = {}): Line => ({
    ...{ team: 't', channel: 'c', user: 'ann', create_at: START_MS + at, message },
    ...more,
  });
  const toMattermost = (...posts: Line[]): Line =>
    toFile([
      { type: 'version', version: 1 },
      { type: 'channel', channel: { team: 't', name: 'c', type: 'O' } },
      { type: 'user', user: { username: 'ann' } },
      ...posts.map((each) => ({ type: 'post', post: each })),
    ]);

  it('stays in its thread if Mattermost dates it before its root', async () => {
    const reactions = [{ user: 'ann', emoji_name: 'tada' }];
    const replies = [post(6, 'after'), post(4, 'before', { reactions }), post(5, 'same')];
    const report = await server.import(toMattermost(post(5, 'root', { replies }), post(4, 'a')));
    assert.deepEqual(await read(), ['a', 'root', 'root > before', 'root > same', 'root > after']);
    assert.deepEqual([report.entries, report.counts.reactions.imported], [[], 1]);
  });

  it('joins its stored thread if a later export dates it before its root', async () => {
    await server.import(toMattermost(post(5, 'root')));
    await server.import(toMattermost(post(5, 'root', { replies: [post(4, 'before')] })));
    assert.deepEqual(await read(), ['root', 'root > before']);
  });

  it('stays under a Mattermost root that is empty or a system message', async () => {
    const report = await server.import(
      toMattermost(
        post(1, '', { replies: [post(2, 'a')] }),
        post(3, 'joined', { type: 'system_join_channel', replies: [post(4, 'b')] }),
      ),
    );
    const empty = 'Thread from Mattermost';
    assert.deepEqual(await read(), [empty, `${empty} > a`, 'joined', 'joined > b']);
    assert.deepEqual(report.entries, []);
  });

  it('stays in its thread if the root is repeated, or another thread has an identical reply', async () => {
    await server.import(
      toMattermost(
        post(1, 'one', { replies: [post(5, 'ok')] }),
        post(2, 'two', { replies: [post(5, 'ok')] }),
        post(1, 'one', { replies: [post(5, 'ok'), post(6, 'more')] }),
      ),
    );
    assert.deepEqual(await read(), ['one', 'two', 'one > ok', 'two > ok', 'one > more']);
  });

  it('follows its parent in Parley’s format, and is not lost in a cycle', async () => {
    const parents = { a: 'c', b: 'a', c: '', d: 'e', e: 'd', f: 'f' };
    const lines = Object.entries(parents).map(([id, replyTo], i) => ({
      ...{ type: 'message', conversation: 'c', sender: 'ann', timeMs: START_MS + i },
      ...{ id, text: id, replyTo },
    }));
    await server.run(toFile([{ type: 'conversation', id: 'c', members: ['ann'] }, ...lines]));
    assert.deepEqual((await read('c')).toSorted(), ['a > b', 'c', 'c > a', 'd', 'd > e', 'f']);
  });
});
