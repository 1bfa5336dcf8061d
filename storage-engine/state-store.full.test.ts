// @gate
// @group storage-engine
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { describe, it } from 'mocha';
import { ParleyError } from '../core/errors.ts';
import { seededRandom } from '../core/testing/seeded-random.ts';
import { listFixedAndDerivedSeeds } from '../core/testing/test-seed.ts';
import { FLUSH_EVERY_BATCHES, RING_SLOTS, createRingEntry, verifyRing } from './batch-ring.ts';
import type { DataKeys } from './key-ring.ts';
import { MemoryStateStore, StateMedium } from './memory-state-store.ts';
import { RocksStateStore } from './rocks-state-store.ts';
import { loadRocks, type OpenRocks, type Rocks } from './rocks.ts';
import { createStateStoreCases, type StateStoreFixture } from './state-store-contract.ts';
import { TEST_KEYS, testDataKey } from './testing.ts';

const openRocks = loadRocks();
/** Matches a key written by `filled`. */
const WHOLE_KEY = /j\d\d\d/g;
const CHILD = new URL('./state-store-child.ts', import.meta.url).pathname;
const bytes = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text, 'latin1'));

/** Creates real stores in a temporary directory, each with its own data key. */
class RocksFixture implements StateStoreFixture {
  readonly path: string = fs.mkdtempSync(path.join(os.tmpdir(), 'parley-state-'));
  dataKeys = 0;

  create(keys: DataKeys = TEST_KEYS, over: OpenRocks = openRocks): RocksStateStore {
    return new RocksStateStore({
      openRocks: over,
      path: path.join(this.path, 'state'),
      keys,
      createDataKey: () => testDataKey('state', ++this.dataKeys),
      cacheBytes: 8 << 20,
      onMigrate: () => undefined,
    });
  }

  /** Flips a bit in a way that keeps RocksDB's own checksums valid. */
  async corrupt(key: Uint8Array): Promise<void> {
    const rocks = openRocks(path.join(this.path, 'state'), { cacheBytes: 8 << 20 });
    const [found] = await rocks.getMany([key]);
    const value = Buffer.from(found ?? []);
    value[value.length - 1] = (value.at(-1) ?? 0) ^ 1;
    await rocks.write([{ key: Buffer.from(key), value }], { sync: true });
    await rocks.close();
  }

  /** Returns the database files with this suffix. */
  files(ending: string): string[] {
    const state = path.join(this.path, 'state');
    return fs
      .readdirSync(state)
      .filter((name) => name.endsWith(ending))
      .sort()
      .map((name) => path.join(state, name));
  }

  dispose(): Promise<void> {
    fs.rmSync(this.path, { recursive: true, force: true });
    return Promise.resolve();
  }
}

class MemoryFixture implements StateStoreFixture {
  readonly medium = new StateMedium();

  create(): MemoryStateStore {
    return new MemoryStateStore({ medium: this.medium });
  }

  corrupt(key: Uint8Array): Promise<void> {
    this.medium.corrupt(key);
    return Promise.resolve();
  }

  dispose(): Promise<void> {
    return Promise.resolve();
  }
}

async function put(store: RocksStateStore | MemoryStateStore, key: string, sync = true) {
  const batch = store.newBatch();
  batch.put(bytes(key), bytes(`value of ${key}`));
  await batch.write({ sync });
}

/** Wraps the database so that a test can override one of its methods. */
function wrapRocks(rocks: Rocks): Rocks {
  return {
    getMany: (keys) => rocks.getMany(keys),
    range: (range) => rocks.range(range),
    setView: (number, isOpen) => rocks.setView(number, isOpen),
    write: (operations, options) => rocks.write(operations, options),
    flush: () => rocks.flush(),
    compactRange: (gte, lt) => rocks.compactRange(gte, lt),
    checkpoint: (to) => rocks.checkpoint(to),
    getProperty: (name) => rocks.getProperty(name),
    close: () => rocks.close(),
  };
}

const isCorrupt =
  (...words: string[]) =>
  (error: unknown): boolean =>
    error instanceof ParleyError &&
    error.reason === 'CORRUPT_ENTRY' &&
    words.every((word) => error.message.includes(word));

describe('state store contract: RocksDB', () => {
  for (const { title, run } of createStateStoreCases(() => Promise.resolve(new RocksFixture())))
    it(title, run);
});

describe('state store contract: in-memory store', () => {
  for (const { title, run } of createStateStoreCases(() => Promise.resolve(new MemoryFixture())))
    it(title, run);
});

describe('rocks state store: damage that RocksDB would hide', () => {
  const withBench = async (body: (bench: RocksFixture) => Promise<void>): Promise<void> => {
    const bench = new RocksFixture();
    try {
      await body(bench);
    } finally {
      await bench.dispose();
    }
  };
  /**
   * Writes 200 single-value batches. They are either left in the log, as if the process had been killed, or flushed to
   * tables.
   */
  const filled = async (
    bench: RocksFixture,
    { inLog = false, valueBytes = 4096 }: { inLog?: boolean; valueBytes?: number } = {},
  ): Promise<void> => {
    const store = bench.create();
    await store.open();
    for (let i = 0; i < 200; i++) {
      const batch = store.newBatch();
      batch.put(bytes(`j${String(i).padStart(3, '0')}`), new Uint8Array(valueBytes).fill(i));
      await batch.write({ sync: i % 50 === 49 });
    }
    const state = path.join(bench.path, 'state');
    const killed = `${state}-killed`;
    if (inLog) fs.cpSync(state, killed, { recursive: true });
    else await store.compact();
    await store.close();
    if (!inLog) return;
    fs.rmSync(state, { recursive: true });
    fs.renameSync(killed, state);
  };

  it('fails to open if the RocksDB log has a hole in the middle', () =>
    withBench(async (bench) => {
      await filled(bench, { inLog: true });
      const [log] = bench.files('.log');
      assert.ok(log !== undefined);
      const content = fs.readFileSync(log);
      const middle = Math.floor(content.length / 2);
      content.fill(0x5a, middle, middle + 64);
      fs.writeFileSync(log, content);
      const store = bench.create();
      await assert.rejects(store.open(), isCorrupt('incomplete', 'is missing'));
      assert.equal(store.health, 'suspect');
      await assert.rejects(store.get(bytes('j001')), isCorrupt('incomplete'));
      await store.close();
    }));

  it('opens at an older batch and reports it if the RocksDB log is truncated', () =>
    withBench(async (bench) => {
      await filled(bench, { inLog: true });
      const [log] = bench.files('.log');
      assert.ok(log !== undefined);
      fs.truncateSync(log, Math.floor(fs.statSync(log).size / 2));
      const store = bench.create();
      const { lastBatch } = await store.open();
      assert.ok(lastBatch > 50 && lastBatch < 150, `${lastBatch}`);
      assert.ok(
        (await store.get(bytes(`j${String(lastBatch - 1).padStart(3, '0')}`))) !== undefined,
      );
      await store.close();
    }));

  it('fails to open if a table file is missing, and names the file', () =>
    withBench(async (bench) => {
      await filled(bench);
      const [table] = bench.files('.sst');
      assert.ok(table !== undefined);
      fs.renameSync(table, `${table}.lost`);
      const store = bench.create();
      await assert.rejects(store.open(), isCorrupt(path.basename(table), 'No such file'));
      await store.close();
    }));

  it('fails to open if a value file is missing, and names the file', () =>
    withBench(async (bench) => {
      await filled(bench);
      const [values] = bench.files('.blob');
      assert.ok(values !== undefined);
      fs.renameSync(values, `${values}.lost`);
      const store = bench.create();
      await assert.rejects(store.open(), isCorrupt(path.basename(values), 'missing'));
      await store.close();
    }));

  it('does not report a value file as missing if it was rewritten during the check', () =>
    withBench(async (bench) => {
      await filled(bench);
      const lists = ['blob_file_number: 999999 total_blob_count: 1\n'];
      const late: OpenRocks = (place, options) => {
        const rocks = openRocks(place, options);
        return {
          ...wrapRocks(rocks),
          getProperty: (name) => lists.pop() ?? rocks.getProperty(name),
        };
      };
      const store = bench.create(TEST_KEYS, late);
      await store.open();
      assert.equal(lists.length, 0);
      await store.close();
    }));

  it('detects a truncated table file on open or on its first read', () =>
    withBench(async (bench) => {
      await filled(bench);
      const [table] = bench.files('.sst');
      assert.ok(table !== undefined);
      fs.truncateSync(table, fs.statSync(table).size - 100);
      const store = bench.create();
      await assert.rejects(store.open(), ParleyError);
      await store.close();
    }));

  /**
   * Flips one bit `distance` bytes after the start of a key in the only file with this suffix, and returns the key.
   * Full keys appear at the start of each table block and before every value stored in a separate file.
   */
  const flipNear = (bench: RocksFixture, ending: string, distance: number): Uint8Array => {
    const [file] = bench.files(ending);
    assert.ok(file !== undefined);
    const content = fs.readFileSync(file);
    const places = [...content.toString('latin1').matchAll(WHOLE_KEY)];
    const place = places[20];
    assert.ok(place !== undefined);
    const at = place.index + distance;
    content[at] = (content[at] ?? 0) ^ 16;
    fs.writeFileSync(file, content);
    return bytes(place[0]);
  };

  /** Range reads and `get` must not return the corrupted data or silently omit it. */
  const refused = async (bench: RocksFixture, key: Uint8Array): Promise<void> => {
    const byRange = bench.create();
    await byRange.open();
    await assert.rejects(byRange.range({ gte: bytes('j'), lt: bytes('k') }), isCorrupt('mismatch'));
    assert.equal(byRange.health, 'suspect');
    await byRange.close();
    const byKey = bench.create();
    await byKey.open();
    await assert.rejects(byKey.get(key), isCorrupt('mismatch'));
    await byKey.close();
  };

  for (const [size, valueBytes, ending] of [
    ['small', 900, '.sst'],
    ['large', 4096, '.blob'],
  ] as const)
    it(`never serves a ${size} value with a flipped bit`, () =>
      withBench(async (bench) => {
        await filled(bench, { valueBytes });
        await refused(bench, flipNear(bench, ending, 200));
      }));

  it('never reports a key with a flipped bit as "not found", in a get or a range', () =>
    withBench(async (bench) => {
      await filled(bench, { valueBytes: 900 });
      await refused(bench, flipNear(bench, '.sst', 0));
    }));

  it('reports the conflict to a second process on the same directory', () =>
    withBench(async (bench) => {
      const store = bench.create();
      await store.open();
      const child = spawn(process.execPath, [CHILD, path.join(bench.path, 'state')]);
      let output = '';
      child.stderr.on('data', (chunk: Buffer) => {
        output += chunk.toString();
      });
      const code = await new Promise((resolve) => child.on('close', resolve));
      assert.notEqual(code, 0);
      assert.match(output, /is in use by another process; stop that server first/);
      await put(store, 'h1');
      await store.close();
    }));

  it('rejects a second open in the same process without creating a data key', () =>
    withBench(async (bench) => {
      const store = bench.create();
      await store.open();
      const second = bench.create();
      await assert.rejects(
        second.open(),
        (error) =>
          error instanceof ParleyError &&
          error.details['problem'] === 'in_use' &&
          error.message.includes('already in use by this process'),
      );
      await second.close();
      assert.equal(bench.dataKeys, 1);
      await put(store, 'h1');
      await store.close();
      const third = bench.create();
      await third.open();
      assert.ok((await third.get(bytes('h1'))) !== undefined);
      await third.close();
    }));

  it('leaves no deleted or replaced value, small or large, in any file after compaction', () =>
    withBench(async (bench) => {
      // Leave the data unencrypted so that the files can be searched. Write enough for two tables, whose large values
      // share a separate file.
      const rocks = openRocks(path.join(bench.path, 'state'), { cacheBytes: 8 << 20 });
      const toKey = (i: number): Buffer => Buffer.from(`j${String(i).padStart(6, '0')}`);
      const marked = (i: number): Buffer =>
        Buffer.alloc(i % 500 === 0 ? 9000 : 2040, `marked ${i};`);
      for (let i = 0; i < 36_000; i += 1000) {
        const part = Array.from({ length: 1000 }, (_, j) => ({
          key: toKey(i + j),
          value: marked(i + j),
        }));
        await rocks.write(part, { sync: false });
      }
      await rocks.compactRange(toKey(0), toKey(36_000));
      await rocks.close();
      const filesWith = (i: number): string[] =>
        bench.files('').filter((file) => fs.readFileSync(file).includes(`marked ${i};`));
      assert.equal(bench.files('.sst').length, 2);
      assert.deepEqual([filesWith(500).length, filesWith(501).length], [1, 1]);
      const store = bench.create();
      await store.open();
      const batch = store.newBatch();
      batch.del(toKey(500));
      batch.put(toKey(501), bytes('new'));
      await batch.write({ sync: true });
      await store.compact();
      assert.deepEqual([...filesWith(500), ...filesWith(501)], []);
      assert.deepEqual([filesWith(1000).length, filesWith(502).length], [1, 1]);
      await store.close();
    }));

  it('closes without waiting for all files to be rewritten', () =>
    withBench(async (bench) => {
      await filled(bench);
      const store = bench.create();
      await store.open();
      const compacted = assert.rejects(
        store.compact(),
        (error) => error instanceof ParleyError && error.details['problem'] === 'closed',
      );
      await store.close();
      await compacted;
    }));

  it('reads values encrypted with the data keys of earlier starts', () =>
    withBench(async (bench) => {
      for (let i = 0; i < 3; i++) {
        const store = bench.create();
        await store.open();
        await put(store, `h${i}`);
        await store.close();
      }
      const store = bench.create();
      await store.open();
      const found = await store.range({ gte: bytes('h'), lt: bytes('i') });
      assert.deepEqual(
        found.map(({ value }) => Buffer.from(value).toString()),
        ['value of h0', 'value of h1', 'value of h2'],
      );
      await store.close();
    }));

  it('names the missing key file instead of reporting corruption if a data key is absent', () =>
    withBench(async (bench) => {
      const first = bench.create();
      await first.open();
      await put(first, 'h');
      await first.close();
      const keys = { find: (): undefined => undefined };
      const store = bench.create(keys);
      await store.open();
      await assert.rejects(
        store.get(bytes('h')),
        isCorrupt('restore keys/00000001.state.key from a backup'),
      );
      await store.close();
    }));

  it('flushes the memtable every 8,192 batches, and leaves an empty log after opening', () =>
    withBench(async (bench) => {
      const store = bench.create();
      await store.open();
      const before = bench.files('.log');
      let last: Promise<void> = Promise.resolve();
      for (let i = 0; i < FLUSH_EVERY_BATCHES + 10; i++) {
        const batch = store.newBatch();
        batch.del(bytes('h'));
        last = batch.write({ sync: false });
        if (i % 8 === 7) await last;
      }
      await last;
      while (bench.files('.sst').length === 0) await store.get(bytes('h'));
      assert.notDeepEqual(bench.files('.log'), before, 'RocksDB began a new log');
      await store.close();
      const again = bench.create();
      assert.equal((await again.open()).lastBatch, FLUSH_EVERY_BATCHES + 10);
      for (const log of bench.files('.log')) assert.equal(fs.statSync(log).size, 0);
      await again.close();
    }));

  it('loses no acknowledged batch when killed during a write', () =>
    withBench(async (bench) => {
      const child = spawn(process.execPath, [CHILD, path.join(bench.path, 'state')]);
      let acknowledged = 0;
      await new Promise<void>((resolve) => {
        child.stdout.on('data', (chunk: Buffer) => {
          acknowledged += chunk.length;
          if (acknowledged > 60) child.kill('SIGKILL');
        });
        child.on('close', () => resolve());
      });
      assert.ok(acknowledged > 60);
      const store = bench.create();
      const { lastBatch } = await store.open();
      assert.ok(lastBatch >= acknowledged, `${lastBatch} of ${acknowledged}`);
      const found = await store.range({ gte: bytes('h'), lt: bytes('i') });
      assert.ok(found.length >= acknowledged);
      await store.close();
    }));
});

describe('batch ring', () => {
  const entries = (from: number, through: number) =>
    Array.from({ length: through - from + 1 }, (_, i) => createRingEntry(from + i));

  it('returns the last batch of an intact ring, even after wrapping around', () => {
    assert.equal(verifyRing([], 'x'), 0);
    assert.equal(verifyRing(entries(1, 5), 'x'), 5);
    assert.equal(verifyRing(entries(10_000, 10_000 + RING_SLOTS - 1), 'x'), 26_383);
  });

  it('rejects a missing batch, a stale batch in its slot, and a flipped bit', () => {
    assert.throws(
      () => verifyRing([...entries(1, 5), ...entries(7, 9)], 'x'),
      isCorrupt('batch 6'),
    );
    const round = entries(30_000, 30_000 + RING_SLOTS - 1);
    round[77] = createRingEntry(30_077 - RING_SLOTS);
    assert.throws(() => verifyRing(round, 'x'), isCorrupt('batch 30077'));
    const flipped = entries(1, 5);
    flipped[2]?.value.fill(1, 1, 2);
    assert.throws(() => verifyRing(flipped, 'x'), isCorrupt('damaged'));
  });
});

describe('memory state store: power failures and errors', () => {
  it('keeps every synced batch and any subset of the others, or fails to open because of a hole', async () => {
    let holes = 0;
    let whole = 0;
    for (const seed of listFixedAndDerivedSeeds(200)) {
      const medium = new StateMedium();
      const store = new MemoryStateStore({ medium });
      await store.open();
      for (let i = 0; i < 6; i++) await put(store, `h${i}`, i === 2);
      medium.crash(seededRandom(seed));
      await assert.rejects(store.get(bytes('h0')), /crashed/);
      const again = new MemoryStateStore({ medium });
      try {
        await again.open();
      } catch (error) {
        assert.ok(isCorrupt('incomplete')(error));
        holes++;
        continue;
      }
      whole++;
      const found = await again.range({ gte: bytes('h'), lt: bytes('i') });
      assert.ok(found.length >= 3);
      assert.ok(found.every(({ key }, i) => Buffer.from(key).toString() === `h${i}`));
    }
    assert.ok(holes > 20 && whole > 20, `${holes} holes, ${whole} whole`);
  });

  it('makes the previous process’s batches durable on open, so that no hole can form there', async () => {
    for (const seed of listFixedAndDerivedSeeds(40)) {
      const medium = new StateMedium();
      const killed = new MemoryStateStore({ medium });
      await killed.open();
      for (let i = 0; i < 3; i++) await put(killed, `h${i}`, false);
      medium.kill();
      const next = new MemoryStateStore({ medium });
      await next.open();
      await put(next, 'h3', false);
      medium.crash(seededRandom(seed));
      const last = new MemoryStateStore({ medium });
      await last.open();
      assert.ok((await last.range({ gte: bytes('h'), lt: bytes('i') })).length >= 3);
    }
  });

  it('keeps an in-flight batch entirely or not at all', async () => {
    const seen = new Set<number>();
    for (const seed of listFixedAndDerivedSeeds(40)) {
      const medium = new StateMedium();
      const turns: (() => void)[] = [];
      const store = new MemoryStateStore({ medium, defer: (run) => turns.push(run) });
      const opening = store.open();
      turns.shift()?.();
      await opening;
      const batch = store.newBatch();
      batch.put(bytes('h1'), bytes('a'));
      batch.put(bytes('h2'), bytes('b'));
      const writing = batch.write({ sync: true });
      await new Promise((resolve) => setImmediate(resolve));
      medium.crash(seededRandom(seed));
      turns.shift()?.();
      await assert.rejects(writing, /crashed/);
      const again = new MemoryStateStore({ medium });
      await again.open();
      const found = (await again.range({ gte: bytes('h'), lt: bytes('i') })).length;
      assert.ok(found === 0 || found === 2);
      seen.add(found);
    }
    assert.deepEqual(
      [...seen].sort((a, b) => a - b),
      [0, 2],
    );
  });

  it('marks the store suspect and the outcome unknown after an injected error', async () => {
    const medium = new StateMedium();
    const store = new MemoryStateStore({ medium });
    await store.open();
    await put(store, 'h1');
    medium.faults = {
      beforeWrite: () => {
        throw new ParleyError('BACKEND_UNAVAILABLE', 'injected');
      },
    };
    await assert.rejects(put(store, 'h2'), ParleyError);
    assert.equal(store.health, 'suspect');
    medium.faults = {};
    await assert.rejects(put(store, 'h3'), ParleyError);
  });
});
