// @gate
// @group storage-engine
/** Checks the calls made to RocksDB, for guarantees that cannot be verified just by looking at the results. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { describe, it } from 'mocha';
import { FLUSH_EVERY_BATCHES, RING_SLOTS } from './batch-ring.ts';
import { RocksStateStore } from './rocks-state-store.ts';
import { loadRocks, type OpenRocks, type Rocks } from './rocks.ts';
import { TEST_KEYS, testDataKey } from './testing.ts';

/** An empty database that completes every call immediately, unless the test is holding back flushes and reads. */
class FakeRocks implements Rocks {
  readonly calls: string[] = [];
  /** Callbacks that complete the flushes and reads that are being held back. */
  readonly held: (() => void)[] = [];
  isHolding = false;

  async getMany(keys: readonly Uint8Array[]): Promise<undefined[]> {
    await this.#end('get');
    return keys.map(() => undefined);
  }

  range(): Promise<[]> {
    return Promise.resolve([]);
  }

  setView(): Promise<void> {
    return Promise.resolve();
  }

  async write(_: unknown, { sync }: { readonly sync: boolean }): Promise<void> {
    await this.#end(sync ? 'write synced' : 'write');
  }

  async flush(): Promise<void> {
    await this.#end('flush');
  }

  async compactRange(): Promise<void> {
    await this.#end('compact');
  }

  async checkpoint(): Promise<void> {
    await this.#end('checkpoint');
  }

  getProperty(): string {
    return '';
  }

  async close(): Promise<void> {
    await this.#end('close');
  }

  #end(what: string): Promise<void> {
    this.calls.push(what);
    if (!this.isHolding || (what !== 'flush' && what !== 'get')) return Promise.resolve();
    return new Promise((resolve) => this.held.push(resolve));
  }
}

function createStore(root: string, openRocks: OpenRocks): RocksStateStore {
  return new RocksStateStore({
    openRocks,
    path: path.join(root, 'state'),
    keys: TEST_KEYS,
    createDataKey: () => testDataKey('state', 1),
    cacheBytes: 1,
    onMigrate: () => undefined,
  });
}

async function withRoot(body: (root: string) => Promise<void>): Promise<void> {
  const root = fs.mkdtempSync(path.join(os.tmpdir(), 'parley-LOCK-Corruption-'));
  try {
    await body(root);
  } finally {
    fs.rmSync(root, { recursive: true, force: true });
  }
}

const withStore = (body: (store: RocksStateStore, fake: FakeRocks) => Promise<void>) =>
  withRoot(async (root) => {
    const fake = new FakeRocks();
    const store = createStore(root, () => fake);
    await store.open();
    await body(store, fake);
  });

const KEY = Uint8Array.of(1);

describe('a state store without an options file', () => {
  async function prepare(root: string, hasData: boolean): Promise<RocksStateStore> {
    const store = createStore(root, loadRocks());
    await store.open();
    if (hasData) await store.newBatch().write({ sync: true });
    await store.close();
    for (const file of fs.globSync(`${root}/state/OPTIONS-*`)) fs.renameSync(file, `${file}.dbtmp`);
    return createStore(root, loadRocks());
  }

  it('is created again if a kill interrupted its creation', () =>
    withRoot(async (root) => {
      const store = await prepare(root, false);
      assert.equal((await store.open()).isNew, true);
      await store.close();
    }));

  it('is reported as damaged if it has data', () =>
    withRoot(async (root) => {
      await assert.rejects((await prepare(root, true)).open(), /is damaged/);
    }));
});

describe('rocksdb', () => {
  it('is asked to sync exactly the writes that require it', () =>
    withStore(async (store, { calls }) => {
      await store.newBatch().write({ sync: true });
      await store.newBatch().write({ sync: false });
      assert.deepEqual(calls, ['write synced', 'write']);
    }));

  it('is closed only when nothing is in flight, and never called afterwards', () =>
    withStore(async (store, fake) => {
      fake.isHolding = true;
      const read = store.get(KEY);
      const closed = store.close();
      await new Promise(setImmediate);
      assert.deepEqual(fake.calls, ['get']);
      await assert.rejects(store.get(KEY), { reason: 'BACKEND_UNAVAILABLE' });
      fake.held.shift()?.();
      assert.equal(await read, undefined);
      await closed;
      assert.deepEqual(fake.calls, ['get', 'close']);
      await assert.rejects(store.get(KEY), { reason: 'BACKEND_UNAVAILABLE' });
      assert.throws(() => store.newBatch(), { reason: 'BACKEND_UNAVAILABLE' });
    }));

  it('receives no more writes than the ring can cover while a memtable flush hangs', () =>
    withStore(async (store, fake) => {
      fake.isHolding = true;
      for (let batch = 0; batch < RING_SLOTS - 1024; batch++)
        await store.newBatch().write({ sync: true });
      assert.equal(fake.held.length, 1);
      let isWritten = false;
      const next = store.newBatch().write({ sync: true });
      void next.then(() => {
        isWritten = true;
      });
      await new Promise(setImmediate);
      assert.ok(!isWritten);
      fake.isHolding = false;
      fake.held.shift()?.();
      await next;
      assert.ok(FLUSH_EVERY_BATCHES < RING_SLOTS - 1024);
    }));
});

describe('a RocksDB error is classified by its cause, regardless of the path name', () => {
  // Error messages as RocksDB 11 produces them. `%` is the path.
  for (const [problem, text, code] of [
    ['in_use', 'Database is already open by another process (IO error: …)', 'ERR_DATABASE_LOCKED'],
    ['io', 'IO error: While open a file for lock: %/LOCK: Permission denied', undefined],
    ['io', 'Corruption: IO error: While open a file: %/000009.sst: Too many open files', undefined],
    ['io', 'Get failed: IO error: While pread: %/000009.sst: Input/output error', 'ERR_IO_ERROR'],
    ['disk_full', 'IO error: While appending to file: %/000008.log: No space left on device'],
    ['corrupt', 'Corruption: IO error: No such file or directory: %/000009.sst', undefined],
    [
      'corrupt',
      'Get failed: Corruption: block checksum mismatch in %/000009.sst',
      'ERR_CORRUPTION',
    ],
  ] as const)
    it(`${problem}: ${text}`, () =>
      withRoot(async (root) => {
        const store = createStore(root, () => {
          const message = text.replace('%', path.join(root, 'state'));
          throw Object.assign(new Error(message), code === undefined ? {} : { code });
        });
        await assert.rejects(store.open(), (error: { details: { problem: string } }) => {
          assert.equal(error.details.problem, problem);
          return true;
        });
      }));
});
