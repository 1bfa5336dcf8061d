// @gate
// @group storage-engine
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { describe, it } from 'mocha';
import { ParleyError } from '../core/errors.ts';
import { RocksStateStore } from './rocks-state-store.ts';
import { loadRocks, type OpenRocks } from './rocks.ts';
import { TEST_KEYS, testDataKey } from './testing.ts';

const ENTRIES = 3000;
const CHILD = new URL('./state-store-child.ts', import.meta.url).pathname;
const openRocks = loadRocks();
const toKey = (i: number): Buffer => Buffer.from(`j${String(i).padStart(5, '0')}`);

class Fixture {
  readonly state: string = path.join(
    fs.mkdtempSync(path.join(os.tmpdir(), 'parley-takeover-')),
    'state',
  );
  announced = 0;
  dataKeys = 0;

  make(over: OpenRocks = openRocks): RocksStateStore {
    return new RocksStateStore({
      openRocks: over,
      path: this.state,
      keys: TEST_KEYS,
      createDataKey: () => testDataKey('state', ++this.dataKeys),
      cacheBytes: 8 << 20,
      onMigrate: () => {
        this.announced++;
      },
    });
  }

  /** Creates a store whose version marks it as written by an older server, with tables and a log tail. */
  async fill(): Promise<void> {
    const store = this.make();
    await store.open();
    for (let i = 0; i < ENTRIES; i += 300) {
      const batch = store.newBatch();
      for (let j = i; j < i + 300; j++) batch.put(toKey(j), Buffer.alloc(200, j));
      await batch.write({ sync: true });
      if (i === 900) await store.compact();
    }
    const killed = `${this.state}-killed`;
    fs.cpSync(this.state, killed, { recursive: true });
    await store.close();
    fs.rmSync(this.state, { recursive: true });
    fs.renameSync(killed, this.state);
    this.makeOld();
  }

  makeOld(): void {
    for (const name of this.files().filter((file) => file.startsWith('OPTIONS'))) {
      const file = path.join(this.state, name);
      const text = fs.readFileSync(file, 'utf8');
      fs.writeFileSync(file, text.replace(/rocksdb_version=[\d.]+/, 'rocksdb_version=6.17.3'));
    }
  }

  files(): string[] {
    return fs.readdirSync(this.state).sort();
  }

  /** Opens the store and checks that it contains all the data and that there are no leftover files next to it. */
  async holdsAll(): Promise<void> {
    const store = this.make();
    assert.deepEqual(await store.open(), { isNew: false, lastBatch: ENTRIES / 300 });
    const found = await store.range({ gte: Buffer.from('j'), lt: Buffer.from('k') });
    await store.close();
    assert.equal(found.length, ENTRIES);
    assert.ok(found.every(({ value }, i) => value.length === 200 && value[7] === i % 256));
    assert.deepEqual(fs.readdirSync(path.dirname(this.state)), ['state']);
  }

  dispose(): void {
    fs.rmSync(path.dirname(this.state), { recursive: true, force: true });
  }
}

async function withFixture(body: (bench: Fixture) => Promise<void>): Promise<void> {
  const bench = new Fixture();
  try {
    await bench.fill();
    await body(bench);
  } finally {
    bench.dispose();
  }
}

describe('the state store of an older version', () => {
  it('is migrated once and completely, with one data key per start', () =>
    withFixture(async (bench) => {
      bench.dataKeys = 0;
      await bench.holdsAll();
      assert.deepEqual([bench.announced, bench.dataKeys], [1, 1]);
      await bench.holdsAll();
      assert.deepEqual([bench.announced, bench.dataKeys], [1, 2]);
    }));

  it('is left unchanged, with the damage reported, if any value cannot be read', () =>
    withFixture(async (bench) => {
      const table = bench.files().find((name) => name.endsWith('.sst')) ?? '';
      const file = path.join(bench.state, table);
      const content = fs.readFileSync(file);
      const at = content.indexOf(toKey(600)) + 40;
      content[at] = (content[at] ?? 0) ^ 1;
      fs.writeFileSync(file, content);
      const before = bench.files();
      const store = bench.make();
      await assert.rejects(
        store.open(),
        (error) =>
          error instanceof ParleyError &&
          error.reason === 'CORRUPT_ENTRY' &&
          error.message.includes(`${bench.state} is damaged`),
      );
      assert.equal(store.health, 'suspect');
      await store.close();
      assert.deepEqual(bench.files(), before);
      assert.deepEqual(fs.readdirSync(path.dirname(bench.state)), ['state']);
    }));

  it('is intact after a kill during the copy or during the swap', () =>
    withFixture(async (bench) => {
      const [copy, old] = [`${bench.state}.new`, `${bench.state}.old`];
      fs.mkdirSync(copy);
      fs.writeFileSync(path.join(copy, 'CURRENT'), 'half');
      await bench.holdsAll();
      assert.equal(bench.announced, 1);
      // The old files have been moved away, but the copy is not in place yet.
      fs.cpSync(bench.state, old, { recursive: true });
      fs.renameSync(bench.state, copy);
      await bench.holdsAll();
      // The copy is in place, but the old files are not fully removed.
      fs.mkdirSync(old);
      fs.writeFileSync(path.join(old, '000009.sst'), 'rest');
      await bench.holdsAll();
      assert.equal(bench.announced, 1);
    }));

  it('starts empty instead of using a partial copy if it was removed after a kill', () =>
    withFixture(async (bench) => {
      fs.renameSync(bench.state, `${bench.state}.new`);
      fs.rmSync(path.join(`${bench.state}.new`, 'CURRENT'));
      const store = bench.make();
      assert.deepEqual(await store.open(), { isNew: true, lastBatch: 0 });
      await store.close();
      assert.deepEqual(fs.readdirSync(path.dirname(bench.state)), ['state']);
    }));

  it('is not replaced by the empty store that an older server created after a kill between the renames', () =>
    withFixture(async (bench) => {
      fs.cpSync(bench.state, `${bench.state}.new`, { recursive: true });
      fs.renameSync(bench.state, `${bench.state}.old`);
      const older = new Fixture();
      const empty = older.make();
      await empty.open();
      await empty.close();
      fs.renameSync(older.state, bench.state);
      older.dispose();
      bench.makeOld();
      const store = bench.make();
      await assert.rejects(store.open(), { details: { problem: 'io', file: bench.state } });
      await store.close();
      // Follow the advice in the error message.
      fs.rmSync(bench.state, { recursive: true });
      await bench.holdsAll();
    }));

  it('is not touched while a server is running on it, and that server keeps working', () =>
    withFixture(async (bench) => {
      const child = spawn(process.execPath, [CHILD, bench.state]);
      await once(child.stdout, 'data');
      bench.makeOld();
      const store = bench.make();
      await assert.rejects(store.open(), { details: { problem: 'in_use', file: bench.state } });
      await store.close();
      await once(child.stdout, 'data');
      child.kill('SIGKILL');
      await once(child, 'close');
      assert.deepEqual(fs.readdirSync(path.dirname(bench.state)), ['state']);
    }));
});
