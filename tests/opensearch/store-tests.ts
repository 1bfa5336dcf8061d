/** Tests OpenSearchStore and the connection check against a running engine. */
import assert from 'node:assert/strict';
import { before, it } from 'mocha';
import type { IndexStep } from '../../services/indexes/search/contract.ts';
import { packHashes } from '../../services/indexes/search/opensearch/documents.ts';
import { OpenSearchStore } from '../../services/indexes/search/opensearch/opensearch-store.ts';
import { checkSearchEngine } from '../../services/indexes/search/opensearch/rest-client.ts';
import type { EngineUnderTest } from './engine-under-test.ts';
import { IndexedConversation, testIndexStore } from './index-store-contract.ts';
import { LeaseLostError } from '../../platform/jobs/lease.ts';

export function testStore(engine: EngineUnderTest): void {
  let store: OpenSearchStore;
  let epochChanges = 0;
  const create = (): IndexedConversation =>
    new IndexedConversation({ store, encode: packHashes, refresh: () => store.refresh() });
  before(async () => {
    store = new OpenSearchStore(engine.createClient(), 'parley-store-1', async () => {
      epochChanges++;
    });
    await store.create({ shards: 2, replicas: 2 });
    await store.create({ shards: 2, replicas: 2 });
  });

  testIndexStore(create);

  it('ignores a delayed write that arrives after its retry', async () => {
    const delayed: IndexStep[] = [];
    const chat = await create()
      .send('lighthouse')
      .index(async (step) => delayed.push(step) > 0);
    await chat.send('marmalade').index();
    for (const step of delayed) await store.put(step);
    assert.equal(await chat.findRanges('marmalade'), '1-2');
    await chat.edit(1).index();
    for (const step of delayed) await store.put(step);
    assert.equal(await chat.findRanges(''), '2-2');
  });

  it('removes a deleted message that an interrupted step indexed without its progress', async () => {
    const chat = await create()
      .send('lighthouse', 'marmalade')
      .index((step) => store.put({ ...step, through: [] }));
    assert.equal(await chat.findRanges('lighthouse'), '1-2');
    await chat.edit(1).index();
    assert.equal(await chat.findRanges(''), '2-2');
  });

  it('requests a new index when the epoch of the log has changed', async () => {
    const chat = await create().send('lighthouse').index();
    await assert.rejects(chat.index(undefined, 2), LeaseLostError);
    assert.equal(epochChanges, 1);
  });

  it('fails a step while the index is read-only, and writes it afterwards', async () => {
    const setBlock = (isBlocked: boolean): Promise<unknown> =>
      engine
        .createClient()
        .request('PUT', '/parley-store-1/_settings', { 'index.blocks.write': isBlocked });
    const chat = create().send('lighthouse');
    await setBlock(true);
    await assert.rejects(chat.index(), /cluster_block_exception.*disk space/);
    await setBlock(false);
    await chat.index();
    assert.equal(await chat.findRanges('lighthouse'), '1-1');
  });

  it('does not recreate an index that is deleted during a step', async () => {
    const indexed = create()
      .send('lighthouse')
      .index((step) => store.remove().then(() => store.put(step)));
    await assert.rejects(indexed, /index_not_found_exception/);
    assert.equal(await store.exists(), false);
    assert.deepEqual(await engine.createClient('parley-store').listIndexes(), []);
  });
}

export function testZoneBalance(engine: EngineUnderTest): void {
  it('names the option to change when the replica count does not match the zones', async () => {
    const store = new OpenSearchStore(engine.createClient(), 'parley-zones-1', async () => {});
    await assert.rejects(store.create({ shards: 2, replicas: 1 }), /set replicas= in the URL/);
  });
}

export function testConnectionCheck(engine: EngineUnderTest): void {
  it('diagnoses a wrong password, an untrusted certificate, a missing CA file and a wrong scheme', async () => {
    const url = engine.getUrl();
    const withoutCa = url.replace(/&ca=.*/, '');
    const cases = [
      [url.replace('s%40cret', 'secret'), /401.*user and password/],
      [withoutCa, /not trusted.*add ca=/],
      [`${url}.missing`, /cannot read the CA file/],
      [withoutCa.replace('https', 'http'), /expects (https|TLS)/],
    ] as const;
    for (const [wrong, expected] of cases) {
      const diagnosis = JSON.stringify(await checkSearchEngine(wrong));
      assert.match(diagnosis, expected);
      assert.doesNotMatch(diagnosis, /cret/);
    }
  });
}
