import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { deleteDB, openDB } from 'idb';
import { describe, it } from 'mocha';
import { useIndexedDb } from '../../test/fake-indexeddb.ts';
import { testStoreContract } from '../../test/store-contract.ts';
import { indexedDbFiles } from '../media/indexeddb-files.ts';
import { indexedDbStore, keepUnsent } from './indexeddb.ts';
import { ResilientStore } from './resilient-store.ts';
import { under } from './store-port.ts';

describe('IndexedDB store', () => {
  useIndexedDb();

  testStoreContract((name) => indexedDbStore(name));

  it('reads what a previous page wrote', async () => {
    const first = indexedDbStore('reopened');
    await first.open();
    await first.writeOwn([{ table: 'outbox', key: [1], value: 'text' }], await first.claim());
    await first.close();
    const second = indexedDbStore('reopened');
    await second.open();
    assert.equal((await second.readOwn('outbox', under()))[0]?.value, 'text');
    await second.close();
  });

  it('keeps drafts and unsent messages while the cache cannot open', async () => {
    const port = keepUnsent(indexedDbStore('uncached'));
    const store = new ResilientStore(port, {
      onLost: () => undefined,
      onFenced: () => assert.fail(),
    });
    await store.open();
    await store.claim();
    (await openDB('uncached.cache', 1_000)).close();
    await store.readCache('messages', under());
    assert.equal(store.isSaved, false);
    const tables = ['drafts', 'outbox'] as const;
    for (const table of tables) await store.writeOwn([{ table, key: [1], value: 'text' }]);
    await store.close();
    await deleteDB('uncached.cache');
    await port.open();
    for (const table of tables)
      assert.equal((await port.readOwn(table, under()))[0]?.value, 'text');
    await port.close();
  });

  it('batches writes that are waiting for the disk into one transaction, in order', async () => {
    const store = indexedDbStore('gathered');
    await store.open();
    const fence = await store.claim();
    const begun = mock.method(IDBDatabase.prototype, 'transaction');
    const writes = Array.from({ length: 20 }, (_, i) =>
      store.writeOwn([{ table: i % 2 === 0 ? 'outbox' : 'drafts', key: [1], value: i }], fence),
    );
    await Promise.all(writes).finally(() => begun.mock.restore());
    assert.equal(begun.mock.callCount(), 1);
    assert.equal((await store.readOwn('outbox', under()))[0]?.value, 18);
    assert.equal((await store.readOwn('drafts', under()))[0]?.value, 19);
    await store.close();
  });

  it('never batches writes across a wipe or under different fences', async () => {
    const store = indexedDbStore('apart');
    await store.open();
    const fence = await store.claim();
    const put = (key: number, held: number): Promise<void> =>
      store.writeOwn([{ table: 'outbox', key: [key], value: key }], held);
    await Promise.all([
      put(1, fence),
      store.wipe('own'),
      put(2, fence),
      assert.rejects(put(3, fence - 1), { reason: 'FENCED' }),
      put(4, fence),
    ]);
    const kept = await store.readOwn('outbox', under());
    assert.deepEqual(
      kept.map(({ value }) => value),
      [2, 4],
    );
    await store.close();
  });

  it('replaces connections that were closed without an event', async () => {
    const [store, files] = [indexedDbStore('dead'), indexedDbFiles('dead-files')];
    await store.open();
    const used = mock.method(IDBDatabase.prototype, 'transaction');
    const fence = await store.claim();
    await files.put('key', []);
    for (const call of used.mock.calls) (call.this as IDBDatabase).close();
    used.mock.restore();
    await assert.rejects(store.readOwn('outbox', under()), { name: 'InvalidStateError' });
    await store.open();
    await store.writeOwn([{ table: 'outbox', key: [1], value: 'text' }], fence);
    assert.deepEqual(await files.get('key'), []);
    await store.close();
  });

  it('rejects calls after the browser closes the database, until it is reopened', async () => {
    const store = indexedDbStore('closed');
    await store.open();
    await store.close();
    await assert.rejects(store.readCache('meta', under()), { name: 'InvalidStateError' });
    await store.open();
    assert.deepEqual(await store.readCache('meta', under()), []);
    await store.close();
  });
});
