import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import * as fc from 'fast-check';
import { after, before, describe, it } from 'mocha';
import { testStoreContract } from '../../test/store-contract.ts';
import { memoryStore } from './memory.ts';
import { sqliteStore } from './sqlite.ts';
import { type StorePort, under } from './store-port.ts';

function createStore(path: string, pragma = ''): StorePort {
  return sqliteStore(async () => {
    const database = new DatabaseSync(path);
    database.exec(pragma);
    return {
      execAsync: async (sql) => database.exec(sql),
      getAllAsync: async (sql, parameters) => database.prepare(sql).all(...parameters),
      closeAsync: async () => database.close(),
    };
  });
}

describe('SQLite store', () => {
  let folder: string;
  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'parley-sqlite-'));
  });
  after(() => rmSync(folder, { recursive: true }));

  testStoreContract((name) => createStore(join(folder, name)));

  it('returns the same ranges as the memory store for any keys', async () => {
    const unit = fc.constantFrom(...'\0 !"a}~é😀\uffff'.split(''));
    const number = fc.double({ noNaN: true, noDefaultInfinity: true }).map((value) => value + 0);
    const key = fc.array(fc.oneof(number, fc.nat(2), fc.string({ unit, maxLength: 2 })), {
      maxLength: 3,
    });
    const value = fc.oneof(fc.constantFrom(undefined, null), fc.string({ unit }));
    const puts = fc.array(fc.record({ table: fc.constant('meta' as const), key, value }));
    const ranges = fc.record({ from: key, through: key, reverse: fc.boolean() });
    await fc.assert(
      fc.property(fc.array(puts), ranges, async (batches, range) => {
        const run = async (store: StorePort): Promise<unknown> => {
          await store.open();
          const fence = await store.claim();
          for (const batch of batches) await store.writeOwn(batch, fence);
          const found = [await store.readOwn('meta', range), await store.readOwn('meta', under())];
          await store.close();
          return found;
        };
        assert.deepEqual(await run(createStore(':memory:')), await run(memoryStore()));
      }),
    );
  });

  for (const mode of ['delete', 'wal'])
    it(`leaves no text of an erased message in its files in ${mode} mode, while it is open`, async () => {
      const store = createStore(join(folder, mode), `pragma journal_mode = ${mode}`);
      const isStored = (): boolean =>
        readdirSync(folder).some(
          (name) => name.startsWith(mode) && readFileSync(join(folder, name)).includes('door code'),
        );
      await store.open();
      const fence = await store.claim();
      const put = { table: 'messages', key: ['a', 1] } as const;
      await store.writeCache([{ ...put, value: { content: 'door code '.repeat(2_000) } }], fence);
      assert.ok(isStored());
      await store.writeCache([{ ...put, value: { deleted: true } }], fence);
      assert.ok(!isStored());
      await store.close();
    });

  it('keeps its data after a full disk and a restart, and leaves no text in the file after a wipe', async () => {
    const path = join(folder, 'small');
    const store = createStore(path, 'pragma max_page_count = 10');
    await store.open();
    const fence = await store.claim();
    await store.writeOwn([{ table: 'drafts', key: ['a'], value: 'a secret' }], fence);
    const large = { table: 'outbox', key: [1], value: 'x'.repeat(100_000) } as const;
    await assert.rejects(store.writeOwn([{ table: 'drafts', key: ['a'] }, large], fence), /full/);
    await store.close();
    await store.open();
    assert.deepEqual(await store.readOwn('drafts', under()), [{ key: ['a'], value: 'a secret' }]);
    assert.ok(readFileSync(path).includes('a secret'));
    await store.wipe('own');
    await store.close();
    assert.ok(!readFileSync(path).includes('a secret'));
  });
});
