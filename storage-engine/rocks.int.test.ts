/** Tests the behavior that Parley relies on in RocksDB and its binding. Run these tests when upgrading either one. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { describe, it } from 'mocha';
import { loadRocks, type Rocks } from './rocks.ts';

const openRocks = loadRocks();

async function withRocks(body: (rocks: Rocks, directory: string) => Promise<void>): Promise<void> {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'parley-rocks-'));
  const rocks = openRocks(directory, { cacheBytes: 5 * 2 ** 30 });
  try {
    await body(rocks, directory);
  } finally {
    await rocks.close();
    fs.rmSync(directory, { recursive: true, force: true });
  }
}

describe('the RocksDB binding', () => {
  it('creates a cache larger than 4 GiB at the requested size', () =>
    withRocks((rocks) => {
      assert.equal(rocks.getProperty('rocksdb.block-cache-capacity'), String(5 * 2 ** 30));
      return Promise.resolve();
    }));

  it('yields its thread to other work during a large batch, even while the memtable is being flushed', () =>
    withRocks(async (rocks) => {
      let turns = 0;
      let isWritten = false;
      const count = (): void => {
        turns++;
        if (!isWritten) setImmediate(count);
      };
      const toKey = (i: number): Buffer => Buffer.from(`k${i}`);
      const operations = Array.from({ length: 30_000 }, (_, i) => ({
        key: toKey(i),
        value: Buffer.alloc(100, i),
      }));
      let turnsAtLast = 0;
      const last = {
        key: toKey(-1),
        get value(): undefined {
          turnsAtLast = turns;
          return undefined;
        },
      };
      setImmediate(count);
      const written = rocks.write([...operations, last], { sync: true });
      await rocks.flush();
      await written;
      isWritten = true;
      assert.ok(turnsAtLast > 2, `${turnsAtLast} turns`);
      const found = await rocks.getMany([toKey(0), toKey(29_999)]);
      assert.deepEqual(found, [Buffer.alloc(100, 0), Buffer.alloc(100, 29_999)]);
    }));
});
