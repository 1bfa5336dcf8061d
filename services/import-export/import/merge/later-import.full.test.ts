// @gate
// @group services
/** `ImportServer.import` also checks that the dry run predicts each report, and that a repeat writes nothing. */
import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'mocha';
import { COMMAND_KIND, NO_ID } from '../../../../core/commands/command.ts';
import { SYSTEM_USER } from '../../../../core/rules/system-user.ts';
import type { ImportReport } from '../import-report.ts';
import { ImportServer } from '../../testing/import-server.ts';

type Line = Readonly<Record<string, unknown>>;

const DAY_MS = 86_400_000;
const PEOPLE = ['ann', 'bob', 'cid'];
const KEEP = { missingMessages: 'keep' } as const;
const LONG = 'long words '.repeat(1000);

describe('a later import', () => {
  let server: ImportServer;
  /** Recent enough for the edit window. */
  let startMs: number;

  beforeEach(async () => {
    server = await ImportServer.start();
    startMs = server.nowMs - 30_000;
  });

  /** Ann's message, written `at` milliseconds after the start. */
  const post = (at: number, text: string, more: Line = {}): Line => ({
    ...{ type: 'message', conversation: 'c', sender: 'ann', id: `m${at}`, timeMs: startMs + at },
    ...{ text, ...more },
  });
  const edit = (at: number, text: string, more: Line = {}): Line =>
    post(at, text, { editTimeMs: startMs + at + 1, ...more });
  const react = (emoji: string, ...people: string[]): Line => ({ emoji, people });
  const attach = (...names: string[]): Line => ({ files: names.map((path) => ({ path })) });

  function toExport(lines: readonly Line[], group: Line = {}, files: Line = {}): Line {
    const all = [
      ...PEOPLE.map((id) => ({ type: 'person', id })),
      { type: 'conversation', id: 'c', name: 'team', members: PEOPLE, timeMs: 1000, ...group },
      ...lines,
    ];
    return { 'history.jsonl': all.map((line) => JSON.stringify(line)).join('\n'), ...files };
  }

  const run = (...args: Parameters<typeof toExport>) => server.import(toExport(...args), KEEP);

  /** Returns each message as its text, followed by its files, reactions and pin. */
  async function read(key = 'c'): Promise<readonly string[]> {
    const { pins } = await server.readConversation(key);
    return (await server.listMessages(key)).map(({ sequence, content, reactions }) =>
      [
        content?.message?.text?.body ?? '',
        ...(content?.message?.attachments ?? []).map(({ name }) => `[${name}]`),
        ...reactions.map(({ emoji, count }) => emoji + count),
        ...(pins.includes(sequence) ? ['📌'] : []),
      ].join(' '),
    );
  }

  async function find(text: string): Promise<{ sequence: number }> {
    const messages = await server.listMessages('c');
    const found = messages.find(({ content }) => content?.message?.text?.body === text);
    return { sequence: found?.sequence ?? assert.fail(text) };
  }

  function assertEntries(report: ImportReport, ...starts: readonly string[]): void {
    const lines = report.entries.map(({ count, what }) => `${count} ${what}`);
    const shortened = lines.map((line) => starts.find((start) => line.startsWith(start)) ?? line);
    assert.deepEqual(shortened.sort(), starts.toSorted());
  }

  const header = (caller = NO_ID, key = 'c') => ({
    timeMs: 0,
    key: server.getConversation(key),
    caller,
  });
  const update = (person: string, fields: object): Promise<void> =>
    server.propose({
      ...{ kind: COMMAND_KIND.updateConversation, ...header(server.getUser(person)) },
      ...{ ifVersion: 0, ...fields },
    });
  const trim = (through: number): Promise<void> =>
    server.propose({
      kind: COMMAND_KIND.trim,
      ...header(),
      deletes: false,
      from: 1,
      through,
      dueMs: 0,
    });

  it('applies edits, reactions and pins to messages that already had some', async () => {
    await run([
      post(1, 'code 4711', { reactions: [react('👍', 'bob')] }),
      edit(2, 'at 3', { pinned: true }),
      post(3, 'look', { reactions: [react('👀', 'bob'), react('🎉', 'bob')] }),
      post(4, 'same'),
    ]);
    const report = await run([
      edit(1, 'ask me', { pinned: true }),
      edit(2, 'at 4'),
      post(3, 'look', { reactions: [react('👀', 'bob', 'cid'), react('🎉', 'bob')] }),
      post(4, 'same'),
      post(5, 'new'),
    ]);
    assert.deepEqual(await read(), ['ask me 📌', 'at 4', 'look 👀2 🎉1', 'same', 'new']);
    const { messages, reactions, pins } = report.changes;
    assert.deepEqual(messages, { added: 1, unchanged: 2, updated: 2, removed: 0 });
    assert.deepEqual(reactions, { added: 1, unchanged: 2, updated: 0, removed: 1 });
    assert.deepEqual(pins, { added: 1, unchanged: 0, updated: 0, removed: 1 });
    assertEntries(report);
  });

  it('follows a message that changes back and forth', async () => {
    const [a, b] = [edit(1, 'A', { pinned: true, reactions: [react('👍', 'bob')] }), edit(1, 'B')];
    for (const line of [a, b, a, b, a]) {
      await run([line]);
      assert.deepEqual(await read(), [line === a ? 'A 👍1 📌' : 'B']);
    }
  });

  it('changes the oldest of thousands of messages, and replies to one of hundreds in a millisecond', async () => {
    const many = Array.from({ length: 2100 }, (_, i) =>
      post(i < 300 ? 2 : i, `n${i}`, { id: `n${i}` }),
    );
    await server.run(toExport([post(1, 'first'), ...many]));
    const reply = post(5000, 'reply', { replyTo: 'n0', thread: 'reply' });
    const report = await server.run(toExport([edit(1, 'edited'), ...many, reply]));
    const messages = await server.listMessages('c');
    assert.equal(messages[0]?.content?.message?.text?.body, 'edited');
    assert.equal(messages.at(-1)?.content?.message?.threadRoot, messages[1]?.sequence);
    assert.deepEqual(report.changes.messages, {
      added: 1,
      unchanged: 2100,
      updated: 1,
      removed: 0,
    });
  });

  it('stores everything once if it is killed after any command', async () => {
    const trial = toExport([post(1, 'one', { reactions: [react('👍', 'bob')] }), post(2, LONG)]);
    const final = toExport([
      edit(1, 'uno', { reactions: [react('🎉', 'cid')] }),
      edit(2, 'short'),
      edit(3, LONG, { pinned: true }),
      post(4, '', { deleted: true }),
      post(5, 'orphan', { replyTo: 'gone', thread: 'reply' }),
    ]);
    for (let commands = 0, isDone = false; !isDone; commands++) {
      server = await ImportServer.start();
      await server.run(trial);
      server.commandsLeft = commands;
      isDone = await server.run(final).then(
        () => true,
        () => false,
      );
      server.commandsLeft = Infinity;
      await server.run(final);
      const texts = (await read()).map((text) =>
        text.replace(/(long words ?)+|^\w* ?words ?/g, '…').replace(/…+( ?long ?)?/, '…'),
      );
      assert.deepEqual(texts, ['uno 🎉1', 'short', '… 📌', '…', 'orphan'], `after ${commands}`);
    }
  });

  it('keeps what people did in Parley', async () => {
    const marked = { pinned: true, reactions: [react('👍', 'bob')] };
    await run([
      post(1, 'edited'),
      post(2, 'deleted', marked),
      post(3, 'marked', marked),
      post(4, 'plain'),
    ]);
    const [marks, plain] = [await find('marked'), await find('plain')];
    await server.send('ann', 'c', {
      edit: { target: await find('edited'), message: { text: { body: 'mine' } } },
    });
    await server.send('ann', 'c', { delete: { target: await find('deleted') } });
    await server.send('bob', 'c', { reaction: { target: marks, emoji: '👍', op: 'remove' } });
    await server.send('ann', 'c', { pin: { target: marks, op: 'remove' } });
    await server.send('cid', 'c', { reaction: { target: plain, emoji: '🎉', op: 'add' } });
    await server.send('ann', 'c', { pin: { target: plain, op: 'add' } });
    const report = await run([
      edit(1, 'theirs'),
      edit(2, 'back', marked),
      post(3, 'marked', marked),
      post(4, 'plain'),
    ]);
    assert.deepEqual(await read(), ['mine', 'marked', 'plain 🎉1 📌']);
    assertEntries(
      report,
      ...['1 messages that were edited in Parley', '1 messages that were deleted in Parley'],
      ...['1 reactions that were removed in Parley', '1 pins that were removed in Parley'],
      ...['1 reactions of skipped messages', '1 pins of skipped messages'],
    );
    assert.ok(report.isComplete);
  });

  it('does not overwrite an edit that someone makes during the import', async () => {
    await run([post(1, 'old')]);
    const target = await find('old');
    server.onCall = async (method) => {
      if (method === 'importRows')
        await server.send('ann', 'c', { edit: { target, message: { text: { body: 'mine' } } } });
    };
    const report = await server.run(toExport([edit(1, 'theirs')]));
    assert.deepEqual(await read(), ['mine']);
    assertEntries(report, '1 edits that were rejected: the message was changed in Parley');
  });

  it('adds and deletes the parts of a message that grows and shrinks', async () => {
    const getLengths = async () => (await read()).map(({ length }) => length);
    await run([edit(1, 'short', { reactions: [react('👍', 'bob')] }), post(2, 'next')]);
    for (let round = 0; round < 2; round++) {
      assertEntries(await run([edit(1, LONG), post(2, 'next')]), '1 messages that grew');
      assert.deepEqual(await getLengths(), [7997, 4, 3003]);
      await run([edit(1, 'short'), post(2, 'next')]);
      assert.deepEqual(await read(), ['short', 'next']);
    }
  });

  it('attaches a missing file, keeps files through edits, and does not restore a deleted one', async () => {
    const files = { 'a.txt': 'a', 'b.txt': 'bb' };
    await run([post(1, 'see', attach('a.txt', 'b.txt'))], {}, { 'a.txt': 'a' });
    assert.deepEqual(await read(), ['see\n📎 b.txt [a.txt]']);
    const added = await run([post(1, 'see', attach('a.txt', 'b.txt'))], {}, files);
    assert.deepEqual(added.changes.files, { added: 1, unchanged: 1, updated: 0, removed: 0 });
    assertEntries(added, '1 messages that changed without an edit');
    const lacking = await run([edit(1, 'read', attach('a.txt'))]);
    assert.deepEqual(await read(), ['read [a.txt] [b.txt]']);
    assertEntries(lacking, '2 files that the export no longer has');
    server.files.delete([...server.files.keys()][0] ?? '');
    const report = await run([edit(1, 'again', attach('a.txt', 'b.txt'))], {}, files);
    assert.deepEqual([await read(), server.files.size], [['again [b.txt]'], 1]);
    assertEntries(report, '1 files that were deleted in Parley');
  });

  it('adds another file that has the size of a removed one', async () => {
    await run([post(1, 'see', attach('a.txt'))], {}, { 'a.txt': 'a' });
    await run([edit(1, 'see', attach('b.txt'))], {}, { 'b.txt': 'b' });
    assert.deepEqual(await read(), ['see [b.txt] [a.txt]']);
  });

  it('replaces a file that has another size', async () => {
    await run([post(1, 'see', attach('a.txt'))], {}, { 'a.txt': 'a' });
    const [before] = await server.listMessages('c');
    await run([edit(1, 'see', attach('a.txt'))], {}, { 'a.txt': 'longer' });
    const attachments = (await server.listMessages('c'))[0]?.content?.message?.attachments ?? [];
    assert.deepEqual(
      attachments.map(({ sizeBytes }) => sizeBytes),
      [6],
    );
    assert.notEqual(attachments[0]?.mediaId, before?.content?.message?.attachments[0]?.mediaId);
  });

  it('reports the files that it cannot attach as an error', async () => {
    const forward = post(1, 'see', { ...attach('a.txt'), forwardedFrom: 'bob' });
    await run([forward]);
    const report = await run([forward], {}, { 'a.txt': 'a' });
    assertEntries(
      report,
      '1 changes to messages that cannot be edited',
      '1 files of messages that were not updated',
    );
    assert.deepEqual(
      [report.counts.files.imported, report.isComplete, server.files.size],
      [0, false, 0],
    );
  });

  it('keeps a poll, and does not add a second vote for someone who voted in Parley', async () => {
    const ask = (options: string[], more: Line = {}): Line =>
      post(1, `Go? ${options.join(' ')}`, { poll: { question: 'Go?', options }, ...more });
    await run([ask(['yes', 'no'])]);
    await server.send('bob', 'c', {
      reaction: { target: await find('Go? yes no'), emoji: '1️⃣', op: 'add' },
    });
    const report = await run([ask(['yes', 'never'], { reactions: [react('2️⃣', 'bob', 'cid')] })]);
    assert.deepEqual(await read(), ['Go? yes no 1️⃣1 2️⃣1']);
    assertEntries(
      report,
      ...['1 changes to messages that cannot be edited', '1 messages whose author, thread, poll'],
      '1 reactions that were removed in Parley',
    );
  });

  it('makes room before it reaches the limits of pins and reactions', async () => {
    const emoji = (from: number) =>
      Array.from({ length: 20 }, (_, i) => react(`:e${from + i}:`, 'bob'));
    const lines = (unpinned: number, reactions: readonly Line[]) =>
      Array.from({ length: 51 }, (_, i) =>
        post(i, `n${i}`, { pinned: i !== unpinned, ...(i === 0 && { reactions }) }),
      );
    await run(lines(0, emoji(0)));
    assertEntries(await run(lines(50, emoji(1))));
    assertEntries(
      await run(lines(-1, [...emoji(1), react('👍', 'cid')])),
      '1 pins over the limit',
      '1 reactions over the limit',
    );
  });

  it('tells messages of one millisecond apart when their order shifts', async () => {
    const at = (text: string): Line => post(1, text, { id: text });
    await run([at('a'), at('b'), at('c')]);
    await server.send('ann', 'c', { delete: { target: await find('b') } });
    assertEntries(
      await run([at('b'), at('c')]),
      '1 messages that were deleted in Parley',
      '1 messages that the export no longer has',
    );
    const added = post(1, 'new', { id: 'new', sender: 'bob' });
    await run([at('a'), at('b'), added, at('c'), post(2, 'reply', { replyTo: 'new' })]);
    assert.deepEqual(await read(), ['a', 'c', 'new', 'reply']);
    const reply = (await server.listMessages('c')).at(-1);
    assert.equal(reply?.content?.message?.replyTo, (await find('new')).sequence);
  });

  for (const [texts, sender] of [
    [['a', 'new', 'secret'], 'ann'],
    [['secret', 'new'], 'ann'],
    [['a', 'new', 'secret'], 'bob'],
  ] as const)
    it(`does not restore a deleted message from ${sender}’s ${texts.join(', ')} in one millisecond`, async () => {
      await run(['a', 'secret'].map((id) => post(1, id, { id })));
      await server.send('ann', 'c', { delete: { target: await find('secret') } });
      const report = await run(texts.map((id) => post(1, id, { id, sender })));
      assert.deepEqual(await read(), ['a']);
      const entry = report.entries.find(({ what }) => what.startsWith('messages that cannot be'));
      assert.equal(entry?.count, 2);
    });

  it('does not restore text that was edited away as another message of its millisecond', async () => {
    await run([post(1, 'secret')]);
    const message = { text: { body: 'mine' } };
    await server.send('ann', 'c', { edit: { target: await find('secret'), message } });
    await run([post(1, 'new', { id: 'new' }), edit(1, 'secret!')]);
    assert.deepEqual(await read(), ['mine']);
  });

  it('does not attach a deleted message’s file to another with the same time and text', async () => {
    const files = { 'a.txt': 'a', 'secret.txt': 'secret' };
    const lines = Object.keys(files).map((id) => post(1, 'see', { id, ...attach(id) }));
    await run(lines, {}, files);
    const { sequence } = (await server.listMessages('c'))[1] ?? assert.fail();
    await server.send('ann', 'c', { delete: { target: { sequence } } });
    assertEntries(
      await run(lines.toReversed(), {}, files),
      ...['1 messages that were deleted in Parley', '1 files of skipped messages'],
    );
    assert.deepEqual(await read(), ['see [a.txt]']);
  });

  for (const history of ['from_join', 'all'])
    it(`adds a part only if a member who was added in Parley can read the rest (${history})`, async () => {
      const group = { members: ['ann', 'bob'], settings: { history } };
      await run([post(1, 'short')], group);
      await server.propose({
        ...{ kind: COMMAND_KIND.addMembers, ...header(server.getUser('ann')) },
        ...{ users: [server.getUser('cid')], role: 1 },
      });
      await run([edit(1, LONG)], group);
      const lengths = (await read()).map(({ length }) => length);
      assert.deepEqual(lengths, history === 'all' ? [7997, 3003] : [5]);
    });

  it('changes nothing from an export that seems older than an earlier one, unless the operator insists', async () => {
    await run([edit(1, 'new text'), post(9, 'newest')], { name: 'new name' });
    const older = toExport([post(1, 'old text', { reactions: [react('👍', 'bob')] })]);
    const getState = async () => [await read(), (await server.readConversation('c')).name];
    for (const olderExport of [undefined, 'keep'] as const) {
      const report = await server.import(older, { ...KEEP, olderExport });
      assert.deepEqual(await getState(), [['new text', 'newest'], 'new name']);
      assertEntries(
        report,
        '2 changes in an export that is older',
        '1 groups with another name',
        '1 messages that the export no longer has',
      );
      assert.equal(report.isComplete, olderExport === 'keep');
    }
    assert.ok((await server.import(older, { ...KEEP, olderExport: 'apply' })).isComplete);
    assert.deepEqual(await getState(), [['old text 👍1', 'newest'], 'team']);
  });

  it('applies an export that lacks the newest message only if it was written after that message', async () => {
    await run([post(1, 'hi'), post(9, 'test')]);
    for (const at of [8, 9]) {
      const head = { type: 'history', version: 1, timeMs: startMs + at };
      await run([head, post(1, 'hi', { pinned: true })]);
      assert.deepEqual(await read(), [at === 9 ? 'hi 📌' : 'hi', 'test']);
    }
  });

  it('adds nothing for an erased account', async () => {
    await run([post(1, 'old'), post(2, 'other', { sender: 'bob' })]);
    server.erased.add('ann');
    const lines = [
      edit(1, 'edited'),
      post(2, 'other', { sender: 'bob', reactions: [react('👍', 'ann')] }),
      post(3, 'new', attach('a.txt')),
    ];
    await server.import(toExport(lines, {}, { 'a.txt': 'a' }), { isJob: true });
    assert.deepEqual([await read(), server.files.size], [['old', 'other'], 0]);
  });

  it('does not restore a conversation that was deleted', async () => {
    await run([post(1, 'old')]);
    await server.propose({
      kind: COMMAND_KIND.setLifecycle,
      ...header(SYSTEM_USER),
      state: 'deleted',
    });
    const { head } = await server.readConversation('c');
    const report = await run([post(1, 'old'), post(2, 'new')]);
    assert.equal((await server.readConversation('c')).head, head);
    assertEntries(
      report,
      '1 conversations that were deleted in Parley',
      '2 messages in skipped conversations',
    );
  });

  it('does not restore trimmed messages, although no retention period applies any more', async () => {
    // A sender's key ring also recognizes the 64 latest names.
    const old = Array.from({ length: 70 }, (_, i) =>
      post(i + 1, `old ${i}`, i === 0 ? attach('a.txt') : {}),
    );
    await run(old, {}, { 'a.txt': 'a' });
    await trim((await server.readConversation('c')).head);
    server.files.clear();
    const lines = [post(0, 'older'), ...old, post(99, 'reply', { replyTo: 'm1', thread: 'reply' })];
    const report = await server.import(toExport(lines, {}, { 'a.txt': 'a' }), { isJob: true });
    assert.deepEqual([await read(), server.files.size], [['reply'], 0]);
    assert.deepEqual(report.counts.messages, { read: 72, imported: 1, skipped: 71 });
    assert.ok(report.isComplete);
  });

  it('skips messages that are past the retention period or their timer, also at first', async () => {
    const aged = (days: number, more: Line = {}): Line =>
      post(days, `${days} days`, { timeMs: Date.now() - days * DAY_MS, ...more });
    const lines = [aged(11, attach('a.txt')), aged(9), aged(3, { expireAfterMs: DAY_MS })];
    const report = await server.import(toExport(lines, {}, { 'a.txt': 'a' }), {
      historyMs: 10 * DAY_MS,
      isJob: true,
    });
    assert.deepEqual([await read(), server.files.size], [['9 days'], 0]);
    assertEntries(
      report,
      '2 messages that are past their retention period',
      '1 files of skipped messages',
    );
    await update('ann', { keepMs: 5 * DAY_MS });
    assert.equal((await run([aged(6), aged(4)])).changes.messages.added, 1);
  });

  it('updates the details of a group, except those that were changed in Parley', async () => {
    const lines = [post(1, 'hi')];
    await run(lines, { channel: true, topic: 'old', description: 'old', archived: true });
    const report = await run(lines, { channel: true, name: 'second', topic: 'new' });
    assert.equal(report.changes.conversations.updated, 1);
    await update('ann', { properties: { topic: 'mine' } });
    assertEntries(
      await run(lines, { channel: true, name: 'third', topic: 'newer', archived: true }),
      '1 groups with another name in the export (applied)',
      '1 groups with another archive state in the export (applied)',
      '1 groups with another topic in the export (kept, because it was changed in Parley)',
    );
    const { name, topic, description, archived } = await server.readConversation('c');
    assert.deepEqual([name, topic, description, archived], ['third', 'mine', '', true]);
  });

  it('keeps a name that was changed in Parley after retention has trimmed the notice', async () => {
    await run([post(1, 'hi')]);
    await update('ann', { name: 'mine' });
    await run([post(1, 'hi')]);
    await trim((await server.readConversation('c')).head);
    await run([post(1, 'hi')]);
    assert.equal((await server.readConversation('c')).name, 'mine');
  });

  it('frees a name before another channel takes it, and keeps a name if the new one is taken', async () => {
    const other = (id: string, name: string): Line => ({
      type: 'conversation',
      id,
      name,
      channel: true,
      members: PEOPLE,
      timeMs: 1000,
    });
    const getNames = (...keys: string[]) =>
      Promise.all(keys.map(async (key) => (await server.readConversation(key)).name));
    await run([other('d', 'b')], { channel: true, name: 'a' });
    await run([other('d', 'c'), other('e', 'a')], { channel: true, name: 'b' });
    assert.deepEqual(await getNames('c', 'd', 'e'), ['b', 'c', 'a']);
    assertEntries(
      await run([other('f', 'a')], { channel: true, name: 'c' }),
      '1 groups with another name in the export (kept, because another channel has the name)',
      '1 channels with the same name',
    );
    assert.deepEqual(await getNames('c', 'f'), ['b', 'a-2']);
  });

  it('keeps a file that Slack has hidden since, without editing its message', async () => {
    const toSlack = (file: Line, more: Line = {}): Line => ({
      'users.json': [{ id: 'ann', name: 'ann' }],
      'channels.json': [{ id: 'c', name: 'team', members: ['ann'] }],
      'team/2020-09-13.json': [
        { user: 'ann', text: 'see', ts: '1600000000.000100', files: [file] },
      ],
      ...more,
    });
    const missing = await server.import(
      toSlack({ id: 'F1', name: 'a.txt', permalink: 'https://x/F1' }),
    );
    const { body, entities = [] } =
      (await server.listMessages('c'))[0]?.content?.message?.text ?? {};
    assert.deepEqual([body, entities.map(({ url }) => url)], ['see\n📎 a.txt', ['https://x/F1']]);
    assertEntries(missing, '1 files that are not in the export (the links are kept)');
    await server.import(toSlack({ id: 'F1', name: 'a.txt' }, { '__uploads/F1/a.txt': 'a' }));
    const report = await server.import(toSlack({ id: 'F1', mode: 'hidden_by_limit' }));
    assert.deepEqual([await read(), report.changes.messages.updated], [['see [a.txt]'], 0]);
    assertEntries(report, '1 files that the export no longer has');
  });

  it('keeps the reactions that Slack no longer lists, and reads the pins of a channel', async () => {
    const toSlack = (users: string[], second: Line): Line => ({
      'users.json': [...PEOPLE, 'USLACKBOT'].map((id) => ({ id, name: id })),
      'channels.json': [{ id: 'c', name: 'team', members: PEOPLE, pins: [{ id: '1.000100' }] }],
      'team/1970-01-01.json': [
        {
          user: 'ann',
          text: 'one',
          ts: '1.000100',
          reactions: [{ name: 'tada', users, count: 2 }],
        },
        { ts: '2.000100', reply_count: 1, ...second },
      ],
    });
    const reactions = [{ name: 'tada', users: ['bob'] }];
    await server.import(toSlack(['bob', 'cid'], { user: 'ann', text: 'two', reactions }));
    await server.import(
      toSlack(['bob'], { user: 'USLACKBOT', subtype: 'tombstone', text: 'gone' }),
    );
    assert.deepEqual(await read(), ['one 🎉2 📌']);
  });

  describe('from Slack', () => {
    const toSlack = (messages: readonly Line[], channel: Line = {}, files: Line = {}): Line => ({
      'users.json': PEOPLE.map((id) => ({ id, name: id })),
      'channels.json': [{ id: 'c', name: 'team', members: PEOPLE, ...channel }],
      'team/1970-01-01.json': messages.map((each) => ({ user: 'ann', ts: '1.000100', ...each })),
      ...files,
    });

    for (const [evidence, messages, channel] of [
      ['a join notice', [{ subtype: 'channel_join', ts: '10.000000' }], {}],
      ['a pin', [], { pins: [{ id: '0.1', created: 10 }] }],
      ['a topic', [], { topic: { value: '', last_set: 10 } }],
    ] as const)
      it(`applies an export that lacks the newest message, but has ${evidence} that is newer`, async () => {
        await server.import(toSlack([{ text: 'hi' }, { text: 'test', ts: '9.000000' }]));
        await server.import(
          toSlack([{ text: 'hi', pinned_to: ['c'] }, ...messages], channel),
          KEEP,
        );
        assert.deepEqual(await read(), ['hi 📌', 'test']);
      });

    it('keeps the link to a file that is now hidden, until the text changes', async () => {
      const edited = { text: 'see', edited: { ts: '2.000000' } };
      const file = { id: 'F1', name: 'plan.pdf', permalink: 'https://x/F1' };
      await server.import(toSlack([{ ...edited, files: [file] }]));
      const files = [{ id: 'F1', mode: 'hidden_by_limit' }];
      const report = await server.import(toSlack([{ ...edited, files }]));
      assert.deepEqual(await read(), ['see\n📎 plan.pdf']);
      assertEntries(report, '1 files that were deleted in Slack', '1 messages whose mentions');
      await server.import(toSlack([{ ...edited, text: 'read', files }]));
      assert.deepEqual(await read(), ['read\n📎 file']);
    });

    it('does not attach a renamed file again', async () => {
      const toNamed = (name: string): Line =>
        toSlack(
          [{ text: 'see', files: [{ id: 'F1', name }] }],
          {},
          { [`__uploads/F1/${name}`]: 'a' },
        );
      await server.import(toNamed('a.txt'));
      assertEntries(await server.import(toNamed('b.txt')), '1 files with another name');
      assert.deepEqual(await read(), ['see [a.txt]']);
    });
  });

  it('recognizes a group whose creator differs', async () => {
    await run([post(1, 'hi')]);
    const before = server.getConversation('c');
    assertEntries(await run([post(1, 'hi')], { creator: 'ann' }), '1 groups with other settings');
    assert.deepEqual(server.getConversation('c'), before);
  });

  it('notices someone who joins a channel while the import makes it private', async () => {
    await run([post(1, 'hi')], { channel: true, members: ['ann', 'bob'] });
    server.onCall = async (method) => {
      if (method !== 'narrowImportedGroup') return;
      server.onCall = () => undefined;
      await server.propose({
        kind: COMMAND_KIND.joinChannel,
        isAutomatic: false,
        ...header(server.getUser('cid')),
      });
    };
    const final = toExport([post(1, 'hi'), post(2, 'secret')], { members: ['ann', 'bob'] });
    await assert.rejects(server.run(final), /cid \(members who joined a public channel/);
    assert.deepEqual(await read(), ['hi']);
    await server.run(final, { unclearAccess: 'remove' });
    assert.deepEqual(await server.listMembers('c'), ['ann', 'bob']);
  });

  describe('from Mattermost', () => {
    type Channel = { name: string; members: string[]; posts: number[]; text?: string };

    function toMattermost(...channels: readonly Channel[]): Line {
      const user = (username: string) => ({
        username,
        teams: [
          { name: 't', channels: channels.filter(({ members }) => members.includes(username)) },
        ],
      });
      const lines = [
        { type: 'version', version: 1 },
        ...channels.map(({ name }) => ({
          type: 'channel',
          channel: { team: 't', name, type: 'P' },
        })),
        ...PEOPLE.map((username) => ({ type: 'user', user: user(username) })),
        ...channels.flatMap(({ name: channel, posts, text = 'p' }) =>
          posts.map((at) => ({
            type: 'post',
            post: { team: 't', channel, user: 'ann', message: text + at, create_at: startMs + at },
          })),
        ),
      ];
      return { 'import.jsonl': lines.map((line) => JSON.stringify(line)).join('\n') };
    }

    it('renames a channel, and keeps the new owner of its name apart', async () => {
      await server.import(toMattermost({ name: 'launch', members: ['ann', 'bob'], posts: [1, 2] }));
      const before = server.getConversation('t/launch');
      const final = toMattermost(
        { name: 'launch', members: ['ann', 'cid'], posts: [4] },
        { name: 'release', members: ['ann'], posts: [1, 2, 3] },
      );
      await server.run(final, { unclearAccess: 'keep' });
      await server.import(final);
      assert.deepEqual(server.getConversation('t/release'), before);
      assert.equal((await server.readConversation('t/release')).name, 'release');
      assert.deepEqual(
        [await read('t/release'), await server.listMembers('t/release')],
        [['p1', 'p2', 'p3'], ['ann']],
      );
      assert.deepEqual(
        [await read('t/launch 2'), await server.listMembers('t/launch 2')],
        [['p4'], ['ann', 'cid']],
      );
    });

    const toPosts = (
      channel: string,
      user: string,
      posts: readonly Line[],
      info: Line = {},
    ): Line => ({
      'import.jsonl': [
        { type: 'version', version: 1, info },
        ...['c', channel].map((name) => ({
          type: 'channel',
          channel: { team: 't', name, type: 'O' },
        })),
        ...['ann', user].map((username) => ({ type: 'user', user: { username, nickname: 'A B' } })),
        ...posts.map((each) => ({
          type: 'post',
          post: { team: 't', channel: 'c', user: 'ann', create_at: startMs, ...each },
        })),
      ]
        .map((line) => JSON.stringify(line))
        .join('\n'),
    });

    it('keeps links and mentions after a rename, until the text changes', async () => {
      const old = { message: 'ask @bob. See ~old', edit_at: startMs + 1 };
      const options = { unclearAccess: 'keep' };
      await server.import(toPosts('old', 'bob', [old]));
      await server.import(toPosts('new', 'rob', [old]), options);
      assert.deepEqual(await read('t/c'), ['ask @A B. See #old']);
      await server.import(toPosts('new', 'rob', [{ ...old, message: 'tell @bob' }]), options);
      assert.deepEqual(await read('t/c'), ['tell @bob']);
    });

    it('applies an export that lacks the newest message, but was created after it', async () => {
      const newest = { message: 'test', create_at: startMs + 9 };
      await server.import(toPosts('d', 'bob', [{ message: 'hi' }, newest]));
      const created = new Date(startMs + 10).toISOString();
      await server.import(
        toPosts('d', 'bob', [{ message: 'hi', is_pinned: true }], { created }),
        KEEP,
      );
      assert.deepEqual(await read('t/c'), ['hi 📌', 'test']);
    });

    it('does not mistake a channel with other texts, or either of two copies', async () => {
      const secret = { name: 'secret', members: ['ann'], posts: [1, 2] };
      await server.import(toMattermost(secret));
      const other = { ...secret, members: ['ann', 'cid'] };
      await server.import(toMattermost({ ...other, name: 'other', text: 'q' }));
      await server.import(toMattermost({ ...other, name: 'one' }, { ...other, name: 'two' }));
      assert.deepEqual(await server.listMembers('t/secret'), ['ann']);
    });

    it('does not mistake a channel that shares only half of the posts', async () => {
      await server.import(toMattermost({ name: 'secret', members: ['ann'], posts: [1, 2] }));
      await server.import(toMattermost({ name: 'other', members: ['ann', 'cid'], posts: [2, 3] }));
      assert.deepEqual(await server.listMembers('t/secret'), ['ann']);
    });
  });
});
