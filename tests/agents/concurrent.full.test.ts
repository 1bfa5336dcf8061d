// @requires python
// @covers clients/server-node clients/server-python services/backend/events cli/consumer- docs/examples/agent
/** Concurrent consumers that use the packed Node and Python libraries, against a real server. */
import assert from 'node:assert/strict';
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { after, afterEach, before, describe, it } from 'mocha';
import { deliberatePause } from '../../core/testing/deliberate-pause.ts';
import { seededRandom } from '../../core/testing/seeded-random.ts';
import { TEST_SEED } from '../../core/testing/test-seed.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { EventTables } from '../../services/backend/events/event-tables.ts';
import { encodeStream } from '../../services/team/assistant/testing/fake-openai.ts';
import { installLibraries, type Library } from '../languages/server-libraries/installations.ts';
import { ROOT } from '../manual/blocks.ts';
import { ApplicationsFixture, type TestApplication } from '../system/applications/fixture.ts';
import { TopicReader } from '../harness/users/topic-reader.ts';
import { listAnswers, startExampleAgent } from './example-agent.ts';

const TOPIC = 'message-events';
const WAIT = { timeoutMs: 90_000 };
const KINDS = ['quick', 'quick', 'quick', 'slow', 'slow', 'flaky', 'poison'];
const getChat = (question: string): string => question.split('-')[0] ?? '';

describe('a concurrent consumer', () => {
  const folder = mkdtempSync(join(tmpdir(), 'parley-concurrent-'));
  const children: ChildProcess[] = [];
  let installed: Promise<Library[]> | undefined;
  let fixture: ApplicationsFixture;

  /** `chats` has each conversation's slow mode. As an admin, `ana` is exempt from it. */
  async function createApp(name: string, chats: Record<string, number>): Promise<TestApplication> {
    const app = await fixture.createApplication(name);
    for (const user of ['ana', 'agent']) await app.backend.call(`PUT users/${user}`, {});
    const members = [{ user: 'ana', role: 'admin' }, { user: 'agent' }];
    for (const [chat, slowModeMs] of Object.entries(chats))
      await app.backend.call(`PUT conversations/${chat}`, { members, settings: { slowModeMs } });
    await new TopicReader(fixture.server.url, app.token, 'agent').read(TOPIC);
    return app;
  }

  /** A question's text is `CHAT-NUMBER-KIND`. */
  async function ask({ backend }: TestApplication, ...questions: string[]): Promise<void> {
    const entities = [{ type: 'mention', offset: 0, length: 1, userId: 'agent' }];
    for (const question of questions)
      await backend.call('POST messages', {
        conversation: getChat(question),
        sender: 'ana',
        body: { message: { text: { body: question, entities } } },
      });
  }

  const listTexts = async (app: TestApplication, chat: string) =>
    (await listAnswers(app, `${chat}/messages`)).map(({ body }) => body);

  /** With `hangs`, a question of the kind `hang` waits for `release`. */
  function startAgent(
    { language, cwd, driver }: Library,
    app: TestApplication,
    { hangs = false, member = 'a', maxUncommitted = 1000 } = {},
  ) {
    const file = `concurrent-agent.${language === 'js' ? 'mjs' : 'py'}`;
    cpSync(new URL(file, import.meta.url), join(cwd, file));
    const args = [
      file,
      fixture.server.url,
      app.token,
      hangs ? 'hang' : 'finish',
      member,
      String(maxUncommitted),
    ];
    const child = spawn(driver[0], args, { cwd, stdio: ['pipe', 'pipe', 'inherit'] });
    children.push(child);
    const lines: string[] = [];
    createInterface(child.stdout).on('line', (line) => lines.push(line));
    const count = (line: string) => lines.filter((one) => one === line).length;
    const isFinished = (question: string) =>
      count(`${question.endsWith('poison') ? 'failure' : 'done'} ${question}`) > 0;
    const waitUntil = (check: () => boolean) =>
      waitFor(check, () => `${language}: ${String(check)} in ${lines.join()}`, WAIT);
    const end = async (signal: NodeJS.Signals) => (child.kill(signal), once(child, 'close'));
    return { lines, count, isFinished, waitUntil, end, release: () => child.stdin.end() };
  }

  async function runEach(test: (library: Library) => Promise<void>): Promise<void> {
    installed ??= installLibraries(folder, false);
    await Promise.all((await installed).map(test));
  }

  before(async () => {
    fixture = await ApplicationsFixture.start();
  });
  afterEach(() => {
    for (const child of children.splice(0)) child.kill('SIGKILL');
  });
  after(async () => {
    rmSync(folder, { recursive: true, force: true });
    await fixture?.stop();
  });

  it('stores one answer per question, in order, with slow, failing and killed handlers', () =>
    runEach(async (library) => {
      const random = seededRandom(TEST_SEED);
      const pick = <T>(items: readonly T[]) => items[Math.floor(random.unit() * items.length)];
      const chats = ['a', 'b', 'c', 'd', 'e', 'f'];
      const settings = Object.fromEntries([...chats, 'x'].map((chat) => [chat, 0]));
      const app = await createApp(`seeded-${library.language}`, settings);
      const questions = ['x-0-hang', 'x-1-quick'];
      await ask(app, ...questions);
      for (const round of [0, 1, 2]) {
        const isLast = round === 2;
        const agent = startAgent(library, app, { hangs: !isLast });
        const added = Array.from(
          { length: 15 },
          (_, i) => `${pick(chats)}-${round}.${i}-${pick(KINDS)}`,
        );
        questions.push(...added);
        await ask(app, ...added);
        const awaited = isLast ? questions : [pick(added) ?? ''];
        await agent.waitUntil(() => awaited.every(agent.isFinished));
        const exit = await agent.end(isLast ? 'SIGTERM' : 'SIGKILL');
        assert.deepEqual(exit, isLast ? [0, null] : [null, 'SIGKILL']);
        const current = new Map<string, string>();
        for (const [step, question = ''] of agent.lines.map((line) => line.split(' '))) {
          const chat = getChat(question);
          assert.equal(current.get(chat) ?? question, question, 'handlers overlapped');
          if (step === 'done' || step === 'failure') current.delete(chat);
          else current.set(chat, question);
          if (step === 'failure') assert.equal(agent.count(`start ${question}`), 2);
        }
      }
      for (const chat of Object.keys(settings))
        assert.deepEqual(
          await listTexts(app, chat),
          questions.filter((one) => getChat(one) === chat && !one.endsWith('poison')),
        );
    }));

  it('waits out slow mode in one conversation, without calling the model again', () =>
    runEach(async (library) => {
      const app = await createApp(`slow-${library.language}`, { a: 600_000, b: 6000, c: 0 });
      const agent = startAgent(library, app);
      await ask(app, 'a-0', 'a-1', 'a-2', 'b-0', 'b-1', 'c-0');
      await agent.waitUntil(() => ['b-1', 'c-0'].every(agent.isFinished));
      assert.deepEqual(await agent.end('SIGTERM'), [0, null]);
      const lines = ['model b-1', 'model a-1', 'failure a-1', 'start a-2'];
      assert.deepEqual(lines.map(agent.count), [1, 1, 0, 0]);
      const { events = [] } = await new TopicReader(fixture.server.url, app.token, 'agent').read(
        TOPIC,
      );
      assert.ok(events.some(({ data }) => data['content'] === 'a-1'));
    }));

  it('keeps each conversation in order when a second member joins', () =>
    runEach(async (library) => {
      const chats = ['a', 'b', 'c', 'd', 'e', 'f', 'g'];
      const app = await createApp(
        `join-${library.language}`,
        Object.fromEntries(chats.map((chat) => [chat, 0])),
      );
      const listHolders = async () =>
        (
          await fixture.runSql(
            `select holder from parley_consumers.positions where consumer = 'events ${TOPIC} ${app.id}/agent'`,
          )
        ).map(({ holder }) => holder);
      const first = startAgent(library, app, { hangs: true });
      await ask(app, ...chats.flatMap((chat) => [`${chat}-1-hang`, `${chat}-2`]));
      await first.waitUntil(() => chats.every((chat) => first.count(`model ${chat}-1-hang`) > 0));
      const second = startAgent(library, app, { member: 'b' });
      const joined = `select from parley_consumers.workers where consumer = 'events ${TOPIC} ${app.id}/agent'`;
      await waitFor(
        async () => (await fixture.runSql(joined)).length === 2,
        'the second member',
        WAIT,
      );
      await ask(app, ...chats.map((chat) => `${chat}-3`));
      await deliberatePause(8000, 'the handlers outlast a rebalance and a lease');
      assert.deepEqual([...second.lines], []);
      first.release();
      await first.waitUntil(() =>
        chats.every((chat) => [first, second].some((one) => one.isFinished(`${chat}-3`))),
      );
      await waitFor(async () => (await listHolders()).includes('b'), 'the handover', WAIT);
      for (const chat of chats) {
        assert.deepEqual(await listTexts(app, chat), [`${chat}-1-hang`, `${chat}-2`, `${chat}-3`]);
        assert.equal(first.count(`start ${chat}-2`) + second.count(`start ${chat}-2`), 1);
      }
    }));

  it('reports an event whose delay is too long or blocks reading, and answers the others', () =>
    runEach(async (library) => {
      const app = await createApp(`blocked-${library.language}`, {
        a: 86_400_000,
        b: 600_000,
        c: 0,
      });
      const agent = startAgent(library, app, { maxUncommitted: 20 });
      await ask(app, 'a-0', 'a-1');
      await agent.waitUntil(() => agent.count('failure a-1') === 1);
      await ask(app, 'b-0', 'b-1');
      for (let i = 0; i < 15; i++) {
        await ask(app, `c-${i}`);
        await agent.waitUntil(() => agent.isFinished(`c-${i}`));
      }
      assert.equal(agent.count('failure b-1'), 1);
    }));

  it('finishes only its running handlers when it stops', () =>
    runEach(async (library) => {
      const app = await createApp(`stop-${library.language}`, { a: 0 });
      await ask(app, 'a-0-hang', 'a-1');
      const agent = startAgent(library, app, { hangs: true });
      await agent.waitUntil(() => agent.count('model a-0-hang') === 1);
      const exit = agent.end('SIGTERM');
      await deliberatePause(1000, 'the handler outlasts the signal');
      agent.release();
      assert.deepEqual([await exit, await listTexts(app, 'a')], [[0, null], ['a-0-hang']]);
    }));

  it('drops its queued events after a seek, even while reading is paused', () =>
    runEach(async (library) => {
      const app = await createApp(`skip-${library.language}`, { a: 0, b: 0 });
      await ask(app, 'a-0-hang', 'a-1');
      const agent = startAgent(library, app, { hangs: true, member: '', maxUncommitted: 2 });
      await agent.waitUntil(() => agent.count('model a-0-hang') === 1);
      await fixture.admin.seekConsumerGroup({ name: `${app.name}/${TOPIC}/agent`, to: 'latest' });
      await ask(app, 'b-0');
      await agent.waitUntil(() => agent.isFinished('b-0'));
      agent.release();
      await ask(app, 'a-2');
      await agent.waitUntil(() => agent.isFinished('a-2'));
      assert.deepEqual(await listTexts(app, 'a'), ['a-0-hang', 'a-2']);
    }));

  it('limits its read-ahead and its retry delays in Python', () =>
    runEach(async ({ language, cwd, driver }) => {
      if (language !== 'python') return;
      const file = fileURLToPath(new URL('read_ahead_limits.py', import.meta.url));
      await promisify(execFile)(driver[0], [file], { env: { ...process.env, PYTHONPATH: cwd } });
    }));

  it('counts concurrent seeks separately, and ignores an older position in a new shard', async () => {
    const databases = Array.from({ length: 4 }, () => fixture.openDatabase());
    try {
      const all = databases.map((database) => new EventTables(database));
      const [tables = assert.fail()] = all;
      const start = { shard: 0, epoch: 1, position: 5 };
      await tables.initPositions('test', [{ ...start, seeks: 0 }]);
      await Promise.all([...all, ...all, ...all].map((one) => one.seek('test', [start])));
      await tables.save(
        'test',
        [0, 1].map((shard) => ({ shard, epoch: 1, position: 9, seeks: 11 })),
      );
      assert.deepEqual(await tables.getPositions('test'), [{ ...start, seeks: 12 }]);
    } finally {
      await Promise.all(databases.map((database) => database.stop()));
    }
  });

  it('keeps the guide’s agent running while one group rejects its answer', async () => {
    const app = await createApp('guide', { a: 600_000, b: 0 });
    let calls = 0;
    const model = createServer((_, response) => (calls++, response.end(encodeStream('OK'))));
    await once(model.listen(0, '127.0.0.1'), 'listening');
    try {
      const modelUrl = `http://127.0.0.1:${(model.address() as AddressInfo).port}/v1`;
      const agent = await startExampleAgent(app, fixture.server.url, modelUrl);
      children.push(agent);
      await ask(app, 'a-0', 'a-1');
      await waitFor(() => calls === 2, 'two calls', WAIT);
      await ask(app, 'b-0', 'b-1');
      await waitFor(async () => (await listTexts(app, 'b')).length === 2, 'the answers', WAIT);
      assert.deepEqual([agent.exitCode, calls], [null, 4]);
      assert.deepEqual(await listTexts(app, 'a'), ['OK']);
    } finally {
      model.close().closeAllConnections();
    }
  });

  it('replays or skips after `parley consumer seek`, whatever it had read before', async () => {
    const app = await createApp('seek', { a: 0 });
    const reader = new TopicReader(fixture.server.url, app.token, 'agent');
    const command = [join(ROOT, 'tools/parley.ts'), '--data-dir', fixture.server.dataDir];
    const name = `seek/${TOPIC}/agent`;
    const seek = (to: string) =>
      promisify(execFile)(process.execPath, [...command, 'consumer', 'seek', name, '--to', to]);
    const read = async (from = '') => {
      const { events = [], position } = await reader.read(TOPIC, { after: from });
      return { texts: events.flatMap(({ data }) => data['content'] ?? []), position };
    };
    await ask(app, 'a-0');
    await reader.commit(TOPIC, (await read()).position);
    await ask(app, 'a-1');
    const stale = await read();
    assert.match((await seek('earliest')).stderr, /oldest retained event/);
    assert.equal(await reader.commit(TOPIC, stale.position), 204);
    const replayed = await read(stale.position);
    assert.deepEqual(replayed.texts, ['a-0', 'a-1']);
    await reader.commit(TOPIC, replayed.position);
    assert.deepEqual((await read()).texts, []);
    await ask(app, 'a-2');
    await seek('latest');
    await ask(app, 'a-3');
    assert.deepEqual((await read(replayed.position)).texts, ['a-3']);
    const { seekConsumerGroup } = fixture.admin;
    await assert.rejects(seekConsumerGroup({ name, to: 'monday' }), /earliest, latest or retained/);
    await assert.rejects(seekConsumerGroup({ name: 'a/b/c', to: 'latest' }), /no consumer group/);
  });
});
