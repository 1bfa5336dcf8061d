// @gate
// @group services
/** `ImportServer.import` also checks that the dry run predicts each report, and that a repeat writes nothing. */
import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'mocha';
import { COMMAND_KIND } from '../../../../core/commands/command.ts';
import { ImportServer } from '../../testing/import-server.ts';

type Line = Readonly<Record<string, unknown>>;

const PEOPLE = ['ann', 'bob'];
const DAY_S = 86_400;
const toLines = (lines: readonly Line[]): string =>
  lines.map((line) => JSON.stringify(line)).join('\n');

describe('a later import whose export lacks a message', () => {
  let server: ImportServer;
  /** Recent enough for the edit window. */
  let startS: number;

  beforeEach(async () => {
    server = await ImportServer.start();
    startS = Math.floor(server.nowMs / 1000) - 100;
  });

  const read = async (key = 'c'): Promise<readonly string[]> =>
    (await server.listMessages(key)).map(({ content }) => content?.message?.text?.body ?? '');

  async function find(text: string): Promise<{ sequence: number }> {
    const messages = await server.listMessages('c');
    const found = messages.find(({ content }) => content?.message?.text?.body === text);
    return { sequence: found?.sequence ?? assert.fail(text) };
  }

  /** The import must stop without a write, the dry run must predict that, and `keep` must delete nothing. */
  async function assertAsks(files: Line, cause: RegExp, key = 'c'): Promise<void> {
    const [texts, { head }] = [await read(key), await server.readConversation(key)];
    await assert.rejects(server.run(files), cause);
    assert.equal((await server.readConversation(key)).head, head);
    const { entries } = await server.run(files, {}, true);
    assert.match(entries.find(({ reason }) => reason === 'missing-messages')?.what ?? '', cause);
    await server.import(files, { missingMessages: 'keep' });
    assert.deepEqual((await read(key)).slice(0, texts.length), texts);
  }

  describe('from Slack', () => {
    const ts = (at: number): string => `${startS + at}.000100`;
    const post = (at: number, text: string, more: Line = {}): Line => ({
      ...{ user: 'ann', ts: ts(at), text },
      ...more,
    });
    /** `folders` has the messages of each conversation. The files are named after days in Los Angeles. */
    function toSlack(folders: Readonly<Record<string, readonly Line[]>>, more: Line = {}): Line {
      const days = Object.entries(folders).flatMap(([folder, messages]) => [
        ...Map.groupBy(messages, (message) => {
          const local = new Date((Number(message['ts']) - 8 * 3600) * 1000);
          return `${folder}/${local.toISOString().slice(0, 10)}.json`;
        }),
      ]);
      const list = (...ids: string[]) =>
        ids.filter((id) => id in folders).map((id) => ({ id, name: id, members: PEOPLE }));
      return {
        'users.json': [...PEOPLE, 'USLACKBOT'].map((id) => ({ id, name: id })),
        ...{ 'channels.json': list('c', 'other'), 'dms.json': list('dm') },
        ...Object.fromEntries(days),
        ...more,
      };
    }
    const abc = (): [Line, Line, Line] => [post(1, 'a'), post(2, 'password'), post(3, 'c')];

    for (const key of ['c', 'dm'])
      it(`deletes a password that was deleted in Slack (${key})`, async () => {
        const [a, secret, c] = abc();
        await server.import(toSlack({ [key]: [a, secret, c] }));
        const report = await server.import(toSlack({ [key]: [a, c] }));
        assert.deepEqual(await read(key), ['a', 'c']);
        assert.deepEqual([report.changes.messages.removed, report.isComplete], [1, true]);
        await server.import(toSlack({ [key]: [a, secret, c] }));
        assert.deepEqual(await read(key), ['a', 'c'], 'the earlier export must not restore it');
      });

    it('asks if the file of a day may be missing, also at the end of a channel', async () => {
      const [first, alone] = [post(-4 * DAY_S, 'first'), post(-2 * DAY_S, 'alone')];
      const [last, other] = [post(1, 'last'), [post(2, 'later')]];
      await server.import(toSlack({ c: [first, alone, last], other }));
      await assertAsks(toSlack({ c: [first, last], other }), /whole day/);
      await assertAsks(toSlack({ c: [first, alone], other }), /whole day/);
    });

    // The shortest day has 23 hours.
    for (const quarters of [91, 92])
      it(`${quarters > 91 ? 'asks about' : 'deletes'} a message in a gap of ${quarters / 4} hours`, async () => {
        const [a, secret] = [post(-2 * DAY_S, 'a'), post(-1.5 * DAY_S, 'password')];
        const added = post(-2 * DAY_S + (quarters + 1) * 900, 'new');
        await server.import(toSlack({ c: [a, secret] }));
        if (quarters > 91) return assertAsks(toSlack({ c: [a, added] }), /whole day/);
        await server.import(toSlack({ c: [a, added] }));
        assert.deepEqual(await read(), ['a', 'new']);
      });

    it('deletes a channel’s last message if a join notice follows on the same day', async () => {
      const [a, secret] = [post(-9000, 'a'), post(-5000, 'password')];
      await server.import(toSlack({ c: [a, secret] }));
      await server.import(toSlack({ c: [a, post(1, '', { subtype: 'channel_join' })] }));
      assert.deepEqual(await read(), ['a']);
    });

    it('deletes a channel’s first message if an older join notice is still there', async () => {
      const [joined, [, secret, c]] = [post(0, '', { subtype: 'channel_join' }), abc()];
      await server.import(toSlack({ c: [joined, secret, c] }));
      await server.import(toSlack({ c: [joined, c] }));
      assert.deepEqual(await read(), ['c']);
    });

    it('deletes a thread’s first message, and keeps old and new replies in its thread', async () => {
      const reply = (at: number): Line => post(at, `reply ${at}`, { thread_ts: ts(1) });
      await server.import(toSlack({ c: [post(1, 'password', { pinned_to: ['c'] }), reply(2)] }));
      const { sequence } = await find('password');
      const gone = post(1, 'deleted', { user: 'USLACKBOT', subtype: 'tombstone', reply_count: 2 });
      await server.import(toSlack({ c: [gone, reply(2), reply(3)] }));
      const messages = await server.listMessages('c');
      assert.deepEqual(
        messages.map(({ content }) => content?.message?.threadRoot),
        [sequence, sequence],
      );
      assert.deepEqual((await server.readConversation('c')).pins, []);
    });

    it('deletes every part of a long message, even if the import is killed', async () => {
      const [a, , c] = abc();
      for (let commands = 0, isDone = false; !isDone; commands++) {
        server = await ImportServer.start();
        await server.run(toSlack({ c: [a, post(2, 'long words '.repeat(1000)), c] }));
        server.commandsLeft = commands;
        isDone = await server.run(toSlack({ c: [a, c] })).then(Boolean, () => false);
        server.commandsLeft = Infinity;
        await server.run(toSlack({ c: [a, c] }));
        assert.deepEqual(await read(), ['a', 'c'], `after ${commands}`);
      }
    });

    it('deletes in an archived channel, and for an author who has left and was erased', async () => {
      const [a, , c] = abc();
      const archived = (members: string[]): Line => ({
        'channels.json': [{ id: 'c', name: 'c', members, is_archived: true }],
      });
      const secret = post(2, 'password', { user: 'bob' });
      await server.import(toSlack({ c: [a, secret, c] }, archived(PEOPLE)));
      server.erased.add('bob');
      await server.run(toSlack({ c: [a, c] }, archived(['ann'])));
      assert.deepEqual(await read(), ['a', 'c']);
    });

    for (const [what, change] of Object.entries({
      edited: (target: object) => ({ edit: { target, message: { text: { body: 'mine' } } } }),
      pinned: (target: object) => ({ pin: { target, op: 'add' } }),
      'reacted to': (target: object) => ({ reaction: { target, emoji: '👍', op: 'add' } }),
    }))
      it(`asks about a message that someone ${what} in Parley`, async () => {
        const [a, secret, c] = abc();
        await server.import(toSlack({ c: [a, secret, c] }));
        await server.send('ann', 'c', change(await find('password')));
        await assertAsks(toSlack({ c: [a, c] }), /changed in Parley/);
        await server.import(toSlack({ c: [a, c] }), { missingMessages: 'delete' });
        assert.deepEqual(await read(), ['a', 'c']);
      });

    it('keeps a message that someone edits during the import', async () => {
      const [a, secret, c] = abc();
      await server.import(toSlack({ c: [a, secret, c] }));
      const edit = { target: await find('password'), message: { text: { body: 'mine' } } };
      server.onCall = (method) =>
        method === 'importRows' ? server.send('ann', 'c', { edit }) : undefined;
      const report = await server.run(toSlack({ c: [a, c] }));
      assert.deepEqual(await read(), ['a', 'mine', 'c']);
      assert.deepEqual([report.changes.messages.removed, report.isComplete], [0, false]);
    });

    it('asks about what a date range, the free plan or a channel’s retention cut off on the same day', async () => {
      const [a, b, c] = abc();
      const [other, pinned] = [[post(-DAY_S, 'old')], post(0, 'pinned', { pinned_to: ['c'] })];
      await server.import(toSlack({ c: [pinned, a, b, c], other }));
      await assertAsks(toSlack({ c: [pinned, c], other }), /before the export’s first/);
    });

    it('asks about messages after the end of a date range, although its user list is newer', async () => {
      const [a, b, c] = abc();
      await server.import(toSlack({ c: [a, b, c] }));
      const users = PEOPLE.map((id) => ({ id, name: id, updated: startS + 50 }));
      await assertAsks(toSlack({ c: [a] }, { 'users.json': users }), /after the export’s last/);
    });

    it('asks if the export is older, unless the operator chose to keep the stored content', async () => {
      const [a, b, c] = abc();
      await server.import(toSlack({ c: [a, b, c], other: [post(9, 'newest')] }));
      const older = toSlack({ c: [a, c], other: [] });
      await assertAsks(older, /older than an earlier one/);
      assert.ok((await server.import(older, { olderExport: 'keep' })).isComplete);
      assert.deepEqual(await read(), ['a', 'password', 'c']);
    });

    it('asks if the export is damaged, or has the message without its content', async () => {
      const [a, b, c] = abc();
      await server.import(toSlack({ c: [a, b, c] }));
      await assertAsks(toSlack({ c: [a, c] }, { 'c/2020-01-01.json': '[{"ts' }), /damaged/);
      await assertAsks(toSlack({ c: [a, post(2, ''), c] }), /without their content/);
    });

    it('asks about a DM that has no message left, and ignores conversations that the export omits', async () => {
      const other = [post(9, 'later')];
      await server.import(toSlack({ c: abc(), dm: [post(1, 'password')], other }));
      await server.import(toSlack({ other }));
      await assertAsks(toSlack({ dm: [], other }), /before the export’s first/, 'dm');
      await server.import(toSlack({ dm: [], other }), { missingMessages: 'delete' });
      assert.deepEqual([await read('dm'), await read()], [[], ['a', 'password', 'c']]);
    });

    for (const count of [20, 21])
      it(`${count > 20 ? 'asks about' : 'deletes'} ${count} messages in a row`, async () => {
        const all = Array.from({ length: count + 2 }, (_, i) => post(i, `n${i}`));
        await server.import(toSlack({ c: all }));
        const ends = toSlack({ c: all.toSpliced(1, count) });
        if (count > 20) return assertAsks(ends, /more than 20 in a row/);
        await server.import(ends);
        assert.equal((await read()).length, 2);
      });

    it('keeps a long gap on every repeat, although the import adds a message to it', async () => {
      const all = Array.from({ length: 23 }, (_, i) => post(2 * i, `n${i}`));
      await server.import(toSlack({ c: all }));
      await assertAsks(toSlack({ c: all.toSpliced(1, 21, post(21, 'late')) }), /in a row/);
    });

    it('releases the files of the messages that it deletes or edits', async () => {
      const [a, secret, c] = abc();
      await server.import(toSlack({ c: [a, secret, c] }));
      const sequences = [(await find('password')).sequence, (await find('c')).sequence];
      await server.import(toSlack({ c: [a, post(3, 'edited')] }));
      assert.deepEqual(server.changedMessages, new Set(sequences));
    });

    it('detaches a file that was deleted in Slack, but not one that its free plan hides', async () => {
      const files = ['F1', 'F2'].map((id) => ({ id, name: `${id}.txt` }));
      const uploads = { '__uploads/F1/F1.txt': 'one', '__uploads/F2/F2.txt': 'two' };
      await server.import(toSlack({ c: [post(1, 'see', { files })] }, uploads));
      const gone = ['hidden_by_limit', 'tombstone'].map((mode, i) => ({ id: `F${i + 1}`, mode }));
      const report = await server.import(toSlack({ c: [post(1, 'see', { files: gone })] }));
      const { attachments = [] } = (await server.listMessages('c'))[0]?.content?.message ?? {};
      assert.deepEqual(
        [attachments.map(({ name }) => name), report.changes.files.removed],
        [['F1.txt'], 1],
      );
    });

    it('does not remove a member before it stops', async () => {
      const [a, b, c] = abc();
      await server.import(toSlack({ c: [a, b, c] }));
      const channels = [{ id: 'c', name: 'c', members: ['ann'] }];
      await assert.rejects(
        server.run(toSlack({ c: [c] }, { 'channels.json': channels })),
        /must choose whether to keep or delete/,
      );
      assert.deepEqual(await server.listMembers('c'), PEOPLE);
    });

    it('deletes in a conversation that is now encrypted', async () => {
      const [a, b, c] = abc();
      await server.import(toSlack({ dm: [a, b, c] }));
      await server.propose({
        ...{ kind: COMMAND_KIND.updateConversation, timeMs: 0, ifVersion: 0, encrypt: true },
        ...{ key: server.getConversation('dm'), caller: server.getUser('ann') },
      });
      await server.import(toSlack({ dm: [a, c] }));
      assert.deepEqual(await read('dm'), ['a', 'c']);
    });
  });

  describe('from Mattermost', () => {
    const post = (at: number, message: string, ...replies: Line[]): Line => ({
      ...{ team: 't', channel: 'c', user: 'ann', create_at: startS * 1000 + at },
      ...{ message, replies },
    });
    const toMattermost = (...posts: Line[]): Line => ({
      'import.jsonl': toLines([
        { type: 'version', version: 1, info: { created: new Date(server.nowMs).toISOString() } },
        { type: 'channel', channel: { team: 't', name: 'c', type: 'O' } },
        { type: 'user', user: { username: 'ann' } },
        ...posts.map((each) => ({ type: 'post', post: each })),
      ]),
    });

    it('deletes a reply, a whole thread and the newest post', async () => {
      const thread = post(3, 'root', post(4, 'reply'));
      await server.import(toMattermost(post(1, 'a', post(2, 'x')), thread, post(5, 'newest')));
      await server.import(toMattermost(post(1, 'a')));
      assert.deepEqual(await read('t/c'), ['a']);
    });

    it('asks about a recent reply that the export omits because retention removed its root', async () => {
      await server.import(toMattermost(post(1, 'root', post(3, 'reply')), post(2, 'a')));
      await assertAsks(toMattermost(post(2, 'a')), /before the export’s first/, 't/c');
    });

    it('asks if another channel has the same name', async () => {
      await server.import(toMattermost(post(2, 'a'), post(4, 'b')));
      await assertAsks(toMattermost(post(1, 'x'), post(5, 'y')), /may be another one/, 't/c');
    });

    it('tells the posts of one millisecond apart by their text, and otherwise asks', async () => {
      const first = post(1, 'first');
      await server.import(toMattermost(first, post(2, 'a'), post(2, 'password'), post(2, 'c')));
      await server.import(toMattermost(first, post(2, 'a'), post(2, 'c')));
      assert.deepEqual(await read('t/c'), ['first', 'a', 'c']);
      await assertAsks(toMattermost(first, post(2, 'a'), post(2, 'edited')), /same time/, 't/c');
    });
  });

  describe('in Parley’s format', () => {
    const post = (at: number, more: Line = {}): Line => ({
      ...{ type: 'message', conversation: 'c', sender: 'ann', timeMs: startS * 1000 + at },
      ...{ id: `m${at}`, text: `n${at}`, ...more },
    });
    const toExport = (lines: readonly Line[], files: Line = {}): Line => ({
      'history.jsonl': toLines([
        ...lines,
        ...PEOPLE.map((id) => ({ type: 'person', id })),
        { type: 'conversation', id: 'c', members: PEOPLE, timeMs: 1000, settings: {} },
      ]),
      ...files,
    });
    const HEAD = { type: 'history', version: 1, server: 'old' };

    beforeEach(() => server.import(toExport([HEAD, post(1), post(2), post(3)])));

    it('deletes what a server’s export lacks', async () => {
      await server.import(toExport([HEAD, post(1), post(3)]));
      assert.deepEqual(await read(), ['n1', 'n3']);
    });

    it('asks if a user or a script wrote the export, unless it marks the message as deleted', async () => {
      const own = toExport([HEAD, post(1), post(3)], { 'account.json': {} });
      await assertAsks(own, /may be incomplete/);
      await assertAsks(toExport([post(1), post(3)]), /may be incomplete/);
      await server.import(toExport([post(1), post(2, { deleted: true }), post(3)]));
      assert.deepEqual(await read(), ['n1', 'n3']);
    });
  });
});
