/** Splits a real server to the highest shard count, with deferred records. */
import assert from 'node:assert/strict';
import { after, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { BackupRunner } from '../backup/backup-runner.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';
import { SplitTraffic } from './split-traffic.ts';
import { createServiceToken, TopicReader } from '../../harness/users/topic-reader.ts';

const TOPIC = 'message-events';
const WAIT_MS = 120_000;

describe('a server with 1,024 shards', () => {
  const server = new ServerUnderTest({
    env: {
      PARLEY_SHARDS: '256',
      PARLEY_RATE_LIMITS: 'off',
      PARLEY_DEFERRED_RECORDS_NODES_MIN: '1',
    },
  });
  const parley = new BackupRunner(server);
  let traffic: SplitTraffic;
  let events: TopicReader;
  let oldPosition = '';
  const run = async (...args: string[]): Promise<string> => {
    const { code, output } = await parley.run(args);
    assert.equal(code, 0, output);
    return output;
  };
  after(() => server.remove());

  it('keeps its messages and sync tokens after a split from 256', async () => {
    await server.start({}, WAIT_MS);
    events = new TopicReader(server.url, await createServiceToken(server, 'events:read'), 'slow');
    oldPosition = (await events.read(TOPIC)).position;
    traffic = new SplitTraffic(server.url, 1);
    await traffic.prepare(8);
    await run('shard', 'split', '--to', '1024', '--yes');
    await traffic.sendDuring(async () => undefined);
    await traffic.checkSyncToken();
    await traffic.checkMessages();
  });

  it('continues from an old event position, and accepts new positions in a URL', async () => {
    let seen = '';
    let page = await events.read(TOPIC, { after: oldPosition });
    for (; page.events?.length; page = await events.read(TOPIC, { after: page.position }))
      seen += JSON.stringify(page.events);
    assert.match(page.position, /^z/);
    assert.deepEqual(
      seen.match(/(?<=traffic )[\w-]+/g)?.sort(),
      traffic.sent.map(({ id }) => id).sort(),
    );
  });

  it('searches messages and channels', async () => {
    const { reader, busy } = traffic;
    assert.equal((await reader.request('GET', '/v1/channels'))['status'], 200);
    for (const group of busy) await reader.sendText(group, 'zeppelin');
    const isIndexed = async (): Promise<boolean> => {
      const { hits } = await reader.request('GET', '/v1/search/messages?query=zeppelin');
      return Array.isArray(hits) && hits.length === busy.length;
    };
    await waitFor(isIndexed, 'the messages to be found', { timeoutMs: WAIT_MS, intervalMs: 1000 });
  });

  it('creates a backup that can be restored', async () => {
    await parley.create();
    await run('backup', 'test', parley.place);
  });
});
