// @no-rerun
// @covers broker/runtime/split admin/split cli/shard
/** Runs `parley shard split` on a real server while users send messages. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { ChatTraffic } from '../../cluster/chat-traffic.ts';
import { BackupRunner } from '../backup/backup-runner.ts';
import { searchIndexed } from '../search/search-indexing.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';
import { SplitTraffic } from './split-traffic.ts';
import { createServiceToken, TopicReader } from '../../harness/users/topic-reader.ts';

const TOPIC = 'message-events';
const WAIT_MS = 120_000;

describe('splitting the shards of a running server', function () {
  this.timeout(300_000);
  const server = new ServerUnderTest({ env: { PARLEY_SHARDS: '2', PARLEY_RATE_LIMITS: 'off' } });
  const parley = new BackupRunner(server);
  let traffic: SplitTraffic;
  let chat: ChatTraffic;
  let events: TopicReader;
  let oldPosition = '';

  before(async () => {
    await server.start({}, WAIT_MS);
    events = new TopicReader(server.url, await createServiceToken(server, 'events:read'), 'slow');
    oldPosition = (await events.read(TOPIC)).position;
    traffic = new SplitTraffic(server.url, 2);
    await traffic.prepare(6);
    await parley.create();
    chat = await ChatTraffic.create(server.url);
  });
  after(async () => {
    await Promise.all([traffic?.stop(), chat?.stop()]);
    await server.remove();
  });

  it('doubles twice without a failed send, and keeps old sync tokens exact', async () => {
    traffic.start();
    chat.startSending(200);
    const { output } = await parley.run(['shard', 'split', '--to', '8', '--yes']);
    assert.match(output, /of 4 shards ready.*of 8 shards ready.*There are now 8 shards/s);
    await traffic.waitForRound();
    await Promise.all([traffic.stop(), chat.finish()]);
    assert.deepEqual([...traffic.failures, ...chat.sides.flatMap(({ wrong }) => wrong)], []);
    await traffic.checkSyncToken();
  });

  it('delivers each event once and in order to a reader whose position predates the split', async () => {
    for (const start of [{}, { after: oldPosition }]) {
      const seen: { readonly key: string; readonly data: object }[] = [];
      for (
        let page = await events.read(TOPIC, start);
        page.events?.length;
        page = await events.read(TOPIC, { after: page.position })
      )
        seen.push(...page.events);
      for (const group of traffic.busy)
        assert.deepEqual(
          seen
            .filter(({ key }) => key === group)
            .map(({ data }) => /traffic ([\w-]+)/.exec(JSON.stringify(data))?.[1]),
          traffic.sent.filter((one) => one.group === group).map(({ id }) => id),
        );
    }
  });

  it('indexes new messages of all shards for search', async () => {
    for (const group of traffic.busy) await traffic.reader.sendText(group, 'zeppelin');
    await waitFor(
      async () => {
        const { hits } = await searchIndexed([server], () =>
          traffic.reader.request('GET', '/v1/search/messages?query=zeppelin'),
        );
        return Array.isArray(hits) && hits.length === traffic.busy.length;
      },
      'the messages to be indexed',
      { timeoutMs: WAIT_MS, intervalMs: 1000 },
    );
  });

  it('rejects a lower count and a count that is not a power of two', async () => {
    assert.match(
      (await parley.run(['shard', 'split', '--to', '4', '--yes'])).output,
      /already 8 shards/,
    );
    assert.match(
      (await parley.run(['shard', 'split', '--to', '24', '--yes'])).output,
      /power of two/,
    );
  });

  it('finishes a split by itself after SIGKILL', async () => {
    const interrupted = parley.run(['shard', 'split', '--to', '16', '--yes']);
    await waitFor(
      () => server.log.match(/splitting the shards/g)?.length === 3,
      'the split to begin',
      { timeoutMs: WAIT_MS, intervalMs: 1 },
    );
    await server.kill();
    await interrupted;
    await server.start({}, WAIT_MS);
    await traffic.checkSyncToken();
    await traffic.checkMessages();
    assert.doesNotMatch(server.log, /PARLEY_SHARDS/);
    await waitFor(
      async () => (await parley.run(['shard', 'list'])).out.match(/node 1/g)?.length === 16,
      '16 shards with a leader',
      { timeoutMs: WAIT_MS },
    );
  });

  it('passes the test of a backup that predates the split', async () => {
    const { code, output } = await parley.run(['backup', 'test', parley.place]);
    assert.equal(code, 0, output);
  });

  it('restores up to a split, but not between the split and the next backup', async () => {
    const at = new Date((await parley.create()).timeMs - 1001).toISOString();
    const target = {
      PARLEY_DATA_DIR: `${server.dataDir}-unsplit`,
      PARLEY_KEY_FILE: `${server.dataDir}.key`,
    };
    const { output } = await parley.run(['restore', parley.place, '--at', at], target);
    const split = /shards were split between the backups.* at (\S+Z)/.exec(output);
    const earlier = new Date(Date.parse(split?.[1] ?? assert.fail(output)) - 1).toISOString();
    const restored = await parley.run(['restore', parley.place, '--at', earlier], target);
    assert.equal(restored.code, 0, restored.output);
  });

  it('creates a backup that can be restored', async () => {
    const { code, output } = await parley.run(['backup', 'test', parley.place]);
    assert.equal(code, 0, output);
  });

  it('restores to a time between two backups that follow the split', async () => {
    const at = new Date().toISOString();
    await parley.create();
    const { code, output } = await parley.run(['restore', parley.place, '--at', at], {
      PARLEY_DATA_DIR: `${server.dataDir}-restored`,
      PARLEY_KEY_FILE: `${server.dataDir}.key`,
    });
    assert.equal(code, 0, output);
  });
});
