import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'mocha';
import { ImportServer } from '../../testing/import-server.ts';

interface Channel {
  readonly name: string;
  readonly members: readonly string[];
  /** The times of Ann's posts. */
  readonly posts: readonly number[];
  /** The text of the post at time 2. */
  readonly text?: string;
}

const PEOPLE = ['ann', 'cid'];
const OWN = 'written in Parley';
const KEEP = { missingMessages: 'keep' } as const;

describe('recognizing a private channel by its posts', () => {
  let server: ImportServer;
  let startMs: number;

  beforeEach(async () => {
    server = await ImportServer.start();
    startMs = server.nowMs - 30_000;
  });

  const toFile = (lines: readonly object[]): string =>
    lines.map((line) => JSON.stringify(line)).join('\n');
  const toMattermost = (...channels: readonly Channel[]) => ({
    'import.jsonl': toFile([
      { type: 'version', version: 1 },
      ...channels.map(({ name }) => ({ type: 'channel', channel: { team: 't', name, type: 'P' } })),
      ...PEOPLE.map((username) => {
        const own = channels.filter(({ members }) => members.includes(username));
        const teams = [{ name: 't', channels: own.map(({ name }) => ({ name })) }];
        return { type: 'user', user: { username, teams } };
      }),
      ...channels.flatMap(({ name: channel, posts, text }) =>
        posts.map((at) => ({
          type: 'post',
          post: {
            team: 't',
            channel,
            user: 'ann',
            message: (at === 2 && text) || `p${at}`,
            create_at: startMs + at,
          },
        })),
      ),
    ]),
  });
  const toParley = (creator: string, ...channels: readonly Channel[]) => ({
    'history.jsonl': toFile([
      ...PEOPLE.map((id) => ({ type: 'person', id })),
      ...channels.flatMap(({ name: id, members, posts }) => [
        { type: 'conversation', kind: 'group', id, name: id, members, creator, timeMs: 1000 },
        ...posts.map((at) => ({
          ...{ type: 'message', conversation: id, sender: 'ann', id: `m${at}` },
          ...{ timeMs: startMs + at, text: `p${at}` },
        })),
      ]),
    ]),
  });
  const secret = (...posts: number[]): Channel => ({ name: 'secret', members: ['ann'], posts });
  const other = (...posts: number[]): Channel => ({ name: 'other', members: PEOPLE, posts });
  const read = async (key: string) =>
    (await server.listMessages(key)).map(({ content }) => content?.message?.text?.body);

  async function importTrial(): Promise<void> {
    await server.run(toMattermost(secret(1, 2, 3)));
    await server.send('ann', 't/secret', { message: { text: { body: OWN } } });
  }

  for (const name of ['secret', 'renamed'])
    it(`keeps a group from a channel that got most of its posts, if "${name}" has the rest`, async () => {
      await importTrial();
      const later = toMattermost({ ...secret(3), name }, other(1, 2));
      const { entries } = await server.import(later, { ...KEEP, unclearAccess: 'keep' });
      assert.deepEqual(await read('t/other'), ['p1', 'p2']);
      assert.ok(entries.some(({ what }) => what.startsWith('channels that share the posts')));
    });

  for (const [title, channels] of [
    ['another channel has its name', [secret(), other(1, 2, 3)]],
    ['some posts are missing', [other(1, 2)]],
  ] as const)
    for (const unclearAccess of ['keep', 'remove'])
      it(`admits new members only by choice if ${title}: ${unclearAccess}`, async () => {
        await importTrial();
        const later = toMattermost(...channels);
        await assert.rejects(server.run(later), /may have been renamed/);
        await server.import(later, { ...KEEP, unclearAccess });
        assert.equal((await read('t/other')).includes(OWN), unclearAccess === 'keep');
      });

  it('marks unclear access with a reason code in a dry run', async () => {
    await importTrial();
    const { entries } = await server.run(toMattermost(other(1, 2)), {}, true);
    assert.ok(entries.some(({ reason }) => reason === 'unclear-access'));
  });

  it('recognizes a channel with an edited post, although another channel has a post of that time', async () => {
    await importTrial();
    const renamed = { ...secret(1, 2, 3), name: 'renamed', text: 'edited' };
    await server.import(toMattermost(renamed, { ...other(2), text: 'unrelated' }));
    assert.deepEqual(await read('t/renamed'), ['p1', 'edited', 'p3', OWN]);
  });

  it('needs no choice if the channel has every post, or the same members', async () => {
    await importTrial();
    await server.import(toMattermost({ ...secret(1, 2), name: 'second' }), KEEP);
    await server.import(toMattermost(other(1, 2, 3)));
    assert.deepEqual(await read('t/other'), ['p1', 'p2', 'p3', OWN]);
  });

  it('keeps a group from a conversation with its ID and another creator, if its posts are split', async () => {
    await server.run(toParley('ann', secret(1, 2, 3)));
    await server.send('ann', 'secret', { message: { text: { body: OWN } } });
    const [reused, moved] = [
      { ...other(1, 2), name: 'secret' },
      { ...secret(3), name: 'moved' },
    ];
    await server.import(toParley('cid', reused, moved));
    assert.deepEqual(await read('secret'), ['p1', 'p2']);
  });
});
