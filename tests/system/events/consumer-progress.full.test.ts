// @covers services/backend/events api/runtime/topic-stream gateways/grpc/topics-service cli/consumer-
/** Members that stream a topic keep their share while they make progress, and operators see each group's lag. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { createClient } from '@connectrpc/connect';
import { createGrpcTransport } from '@connectrpc/connect-node';
import { after, afterEach, before, beforeEach, describe, it } from 'mocha';
import { deliberatePause } from '../../../core/testing/deliberate-pause.ts';
import { findFreePort } from '../../../core/testing/free-port.ts';
import { waitFor, waitForSuccess } from '../../../core/testing/wait-for.ts';
import { TopicsService } from '../../../proto/gen/parley/events/v1/events_pb.ts';
import { ApplicationsFixture, type TestApplication } from '../applications/fixture.ts';
import { describeCommitPatterns } from './commit-patterns.ts';
import { TopicReader } from '../../harness/users/topic-reader.ts';

const PARLEY = fileURLToPath(new URL('../../../tools/parley.ts', import.meta.url));
const topic = 'message-events';

describe('the members of a consumer group', () => {
  let fixture: ApplicationsFixture;
  let app: TestApplication;
  let grpcUrl = '';
  let group = '';
  let groups = 0;
  let ended: AbortController;

  const getName = () => `${topic} ${app.id}/${group}`;
  const send = (text: string) => app.backend.call('POST messages', { conversation: 'chat', text });
  const listHolders = async () => {
    const rows = await fixture.runSql(`select distinct holder from parley_consumers.positions
      where consumer = 'events ${getName()}' and held_until > now() order by 1`);
    return rows.map((row) => row['holder']).join();
  };
  const waitForHolders = (holders: string) =>
    waitForSuccess(async () => assert.equal(await listHolders(), holders));

  /** Backdates the last progress, and waits until the server has acted on it for every member. */
  async function stall(seconds: number): Promise<void> {
    const own = `name = '${getName()}'`;
    await fixture.runSql(
      `update parley_events.streams set progress_at = now() - interval '${seconds} s',
        committed_at = committed_at - interval '${seconds} s' where ${own}`,
    );
    await waitForChecks();
  }

  async function waitForChecks(): Promise<void> {
    // The second check starts after the result of the first has been applied.
    for (let i = 0; i < 2; i++) {
      const [row] = await fixture.runSql('select now()::text as now');
      const unchecked = `select from parley_events.streams where name = '${getName()}' and seen_at < '${String(row?.['now'])}'`;
      await waitFor(async () => (await fixture.runSql(unchecked)).length === 0, 'a check');
    }
  }

  function subscribe(member: string, baseUrl: string, progressTimeoutMs: bigint) {
    const client = createClient(TopicsService, createGrpcTransport({ baseUrl }));
    const options = { headers: { authorization: `Bearer ${app.token}` }, signal: ended.signal };
    const subscription = { topic, group, member };
    const state = {
      member,
      texts: [] as unknown[],
      position: '',
      error: '',
      /** The member receives no further pages until this resolves. */
      pause: Promise.resolve(),
      commit: () => client.commit({ topic, group, position: state.position }, options),
      renew: () => client.renew(subscription, options),
    };
    const run = async () => {
      for await (const { events, position } of client.subscribe(
        { ...subscription, progressTimeoutMs },
        options,
      )) {
        state.texts.push(...events.map(({ data }) => data['content']));
        if (events.length > 0) state.position = position;
        await state.pause;
      }
    };
    run().catch((error: unknown) => (state.error = String(error)));
    return state;
  }

  /** Returns the member that has received a first message, and then the other member. */
  async function startPair(baseUrl = grpcUrl, timeoutMs = 0n) {
    const [a, b] = [subscribe('a', baseUrl, timeoutMs), subscribe('b', baseUrl, timeoutMs)];
    await waitForHolders('a,b');
    await send('first');
    await waitFor(() => a.texts.length + b.texts.length > 0, 'the first message');
    return a.texts.length > 0 ? ([a, b] as const) : ([b, a] as const);
  }

  before(async () => {
    const port = await findFreePort();
    grpcUrl = `http://127.0.0.1:${port}`;
    fixture = await ApplicationsFixture.start({ PARLEY_GRPC_PORT: String(port) });
    app = await fixture.createApplication('shop');
    await app.signIn('ana');
    await app.backend.call('PUT conversations/chat', { members: [{ user: 'ana' }] });
  });
  beforeEach(async () => {
    group = `group-${++groups}`;
    ended = new AbortController();
    await new TopicReader(fixture.server.url, app.token, group).read(topic);
  });
  afterEach(() => ended.abort());
  after(() => fixture?.stop());

  describeCommitPatterns(() => fixture);

  it('lose their share after a minute without a commit, and get more time after a late commit', async () => {
    const [owner, other] = await startPair();
    await owner.commit();
    await send('also first');
    await waitFor(() => owner.texts.length === 2);
    await owner.commit();
    await stall(600);
    assert.equal(await listHolders(), 'a,b', 'an idle member is not stalled');
    await send('second');
    await waitFor(() => owner.texts.includes('second'));
    await stall(40);
    assert.equal(await listHolders(), 'a,b');
    await stall(61);
    await waitFor(() => other.texts.includes('second'), 'the takeover');
    await other.commit();
    await waitForChecks();
    assert.deepEqual([await listHolders(), other.texts], [other.member, ['second']]);
    await owner.commit();
    await waitForHolders('a,b');
    const patient = await fixture.runSql(
      `select member from parley_events.streams where timeout > '122 s'`,
    );
    assert.deepEqual([patient.map((row) => row['member']), owner.error], [[owner.member], '']);
  });

  it('keep their share if they commit rarely or never', async () => {
    const [owner, other] = await startPair();
    await stall(300);
    await owner.commit();
    await send('second');
    await waitFor(() => owner.texts.includes('second'));
    await stall(3600);
    assert.deepEqual([await listHolders(), other.texts], ['a,b', []]);
  });

  it('keep their share if no other member can take it', async () => {
    const alone = subscribe('a', grpcUrl, 1000n);
    await send('first');
    await waitFor(() => alone.texts.length === 1);
    await stall(600);
    await send('second');
    await waitFor(() => alone.texts.includes('second'));
    assert.deepEqual(alone.texts, ['first', 'second']);
  });

  it('keep their share while they renew, and lose it after their own timeout, also on the HTTP port', async () => {
    const [owner, other] = await startPair(fixture.server.url, 5000n);
    for (let i = 0; i < 20; i++) {
      await owner.renew();
      await deliberatePause(500, 'the handler outlasts the timeout');
    }
    assert.equal(other.texts.length, 0);
    await waitFor(() => other.texts.includes('first'), 'the takeover');
  });

  it('keep their share while their stream is full, until they stall', async () => {
    const [owner, other] = await startPair();
    await owner.commit();
    owner.pause = new Promise(() => undefined);
    for (let i = 0; i < 60; i++) await send('語'.repeat(4000));
    await deliberatePause(12_000, 'the handler outlasts the lease');
    assert.deepEqual([await listHolders(), other.texts.length], ['a,b', 0]);
    await stall(61);
    await waitFor(() => other.texts.length === 60, 'the takeover');
  });

  it('cannot set a timeout outside its range', async () => {
    for (const timeoutMs of [999n, 3_600_001n]) {
      const member = subscribe('a', grpcUrl, timeoutMs);
      assert.match(await waitFor(() => member.error), /must be from 1000 to 3600000/);
    }
  });

  it('have a lag until they commit, which the command and the metric report', async () => {
    const runCli = async (...args: string[]) =>
      (
        await promisify(execFile)(process.execPath, [
          PARLEY,
          '--data-dir',
          fixture.server.dataDir,
          'consumer',
          ...args,
        ])
      ).stdout;
    const quiet = await fixture.createApplication('quiet');
    await new TopicReader(fixture.server.url, quiet.token, group).read(topic);
    await fixture.admin.addWebhook({ url: `${fixture.server.url}/hook`, topics: ['media-events'] });
    await send('waiting');
    const name = `shop/${topic}/${group}`;
    const listed = await runCli('list');
    assert.match(listed, RegExp(`^${name} +\\d`, 'm'));
    assert.match(listed, RegExp(`^quiet/${topic}/${group} +none`, 'm'));
    assert.doesNotMatch(listed, /media-events/);
    const metric = RegExp(
      `^parley_consumer_lag_seconds{application="shop",topic="${topic}",group="${group}"} (.*)`,
      'm',
    );
    const readMetric = async () =>
      Number(metric.exec(await (await fetch(`${fixture.server.url}/metrics`)).text())?.[1]);
    await waitFor(async () => (await readMetric()) > 0, 'the metric', {
      timeoutMs: 90_000,
      intervalMs: 1000,
    });
    await new TopicReader(fixture.server.url, app.token, group).readUntil(topic, 'message_sent');
    assert.match(await runCli('list'), RegExp(`^${name} +none`, 'm'));
    await runCli('remove', name);
    await assert.rejects(runCli('remove', name), /no consumer group with this name/);
  });
});
