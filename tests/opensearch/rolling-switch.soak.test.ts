// @requires jdk maven openssl
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../core/testing/wait-for.ts';
import { SeparateNodes } from '../cluster/separate-nodes.ts';
import { MediaClient } from '../harness/users/media-client.ts';
import { searchIndexed } from '../system/search/search-indexing.ts';
import type { ServerUnderTest } from '../harness/server-under-test.ts';
import { EngineUnderTest } from './engine-under-test.ts';

const SLOW = { timeoutMs: 60_000, intervalMs: 1_000 };

describe('a rolling switch to OpenSearch', () => {
  const engine = new EngineUnderTest('opensearch');
  const nodes = new SeparateNodes();
  before(() => Promise.all([engine.install().then(() => engine.start()), nodes.start()]));
  after(() => Promise.all([nodes.remove(), engine.remove()]));

  it('keeps search complete on both gateways, which end up sharing one index', async () => {
    const [east, west] = nodes.gateways;
    assert.ok(east !== undefined && west !== undefined);
    const ana = await MediaClient.signUp(east, 'ana');
    const bob = await MediaClient.signUp(east, 'bob');
    let sent = 0;
    const findsAll = async (node: ServerUnderTest): Promise<boolean> => {
      const { results } = await ana.withServer(node).requestOk('GET /search-messages?q=lighthouse');
      return (results as readonly unknown[]).length === sent;
    };
    const sendAndFind = async (): Promise<void> => {
      await ana.requestOk('POST /messages', {
        receiver_id: bob.userId,
        content: `lighthouse ${++sent}`,
      });
      for (const node of nodes.gateways)
        await waitFor(() => searchIndexed([node], () => findsAll(node)), 'all hits', SLOW);
    };
    const hasLogged = async (node: ServerUnderTest, text: string): Promise<boolean> => {
      const isLogged = node.log.includes(text);
      assert.deepEqual(await Promise.all(nodes.gateways.map(findsAll)), [true, true]);
      return isLogged;
    };

    await sendAndFind();
    for (const node of nodes.gateways) {
      assert.doesNotMatch(east.log, /deleted the previous/);
      await node.stop();
      await node.start({ PARLEY_SEARCH_URL: engine.getUrl() });
      await waitFor(
        // If the last node restarts slowly, the first deletes the unused index, which leaves nothing to switch from.
        async () =>
          (await hasLogged(node, 'switched the search index')) ||
          east.log.includes('deleted the previous'),
        () => node.log,
        SLOW,
      );
      await sendAndFind();
    }
    await waitFor(
      () => hasLogged(east, 'deleted the previous'),
      () => east.log,
      SLOW,
    );
    assert.equal((await engine.createClient().listIndexes()).length, 1);
  });
});
