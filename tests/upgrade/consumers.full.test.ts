// @requires git-history
// @covers services/backend/events clients/server-node/src/event
import assert from 'node:assert/strict';
import { createParley } from '@parley/server';
import { after, describe, it } from 'mocha';
import { getRelease } from '../../tools/releases.ts';
import { ApplicationsFixture } from '../system/applications/fixture.ts';
import { createServiceToken, TopicReader } from '../harness/users/topic-reader.ts';
import { RollingCluster } from './rolling-cluster.ts';
import { startVersion } from './upgrade-steps.ts';
import { CURRENT_VERSION, extractRelease } from './versions.ts';

const topic = 'message-events';

describe('a consumer group beside a 0.6.0 node', () => {
  const cluster = new RollingCluster();
  after(() => cluster.remove());

  it('rejects a seek, and serves a concurrent consumer through either version', async () => {
    await cluster.start(await extractRelease(getRelease('0.6.0').commit));
    const [upgraded = assert.fail(), released = assert.fail()] = cluster.nodes;
    await cluster.restart(upgraded, (node) => startVersion(node, CURRENT_VERSION));
    const fixture = new ApplicationsFixture(upgraded, await createServiceToken(upgraded, 'admin'));
    const { backend, token } = await fixture.createApplication('mixed');
    await backend.call('PUT users/ana', {});
    await backend.call('PUT conversations/a', { members: [{ user: 'ana' }] });
    await backend.call('POST messages', { conversation: 'a', sender: 'ana', text: 'Hello' });
    for (const [i, { url }] of [upgraded, released].entries()) {
      const stop = new AbortController();
      const options = { topic, group: `g${i}`, member: 'm', concurrency: 2, signal: stop.signal };
      await createParley({ url, token }).consumeEvents(
        { ...options, from: 'earliest' },
        ({ data }) => {
          if (data['content'] === 'Hello') stop.abort();
        },
      );
    }
    const reader = new TopicReader(upgraded.url, token, 'g0');
    const page = await reader.read(topic, { 'readAhead.shardCount': '0' });
    assert.deepEqual(['position' in page, 'assignment' in page], [true, false]);
    const seek = fixture.admin.seekConsumerGroup({ name: `mixed/${topic}/g0`, to: 'earliest' });
    await assert.rejects(seek, /FEATURE_DISABLED|upgrade/);
  });
});
