/** Contract tests that every StateStore implementation must pass, both real and simulated. */
import assert from 'node:assert/strict';
import { ParleyError } from '../core/errors.ts';
import { InvariantViolation } from '../core/invariant.ts';
import { STATE_RANGE_LIMIT_MAX, type StateStore } from './contract.ts';

export interface ContractCase {
  readonly title: string;
  readonly run: () => Promise<void>;
}

/** A fixture for opening and closing stores. Written data persists across `close` and `open`. */
export interface StateStoreFixture {
  /** Returns a new, unopened store backed by the same storage. */
  create(): StateStore;
  /** Corrupts the stored value of a key. Must only be called while the store is closed. */
  corrupt(key: Uint8Array): Promise<void>;
  dispose(): Promise<void>;
}

const toBytes = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text, 'latin1'));
const toText = (value: Uint8Array | undefined): string | undefined =>
  value === undefined ? undefined : Buffer.from(value).toString('latin1');

async function write(store: StateStore, entries: Readonly<Record<string, string | undefined>>) {
  const batch = store.newBatch();
  for (const [key, value] of Object.entries(entries)) {
    if (value === undefined) batch.del(toBytes(key));
    else batch.put(toBytes(key), toBytes(value));
  }
  await batch.write({ sync: true });
}

async function listKeys(
  store: StateStore,
  range: { gte: string; lt: string; reverse?: boolean; limit?: number },
): Promise<(string | undefined)[]> {
  const found = await store.range({ ...range, gte: toBytes(range.gte), lt: toBytes(range.lt) });
  return found.map(({ key }) => toText(key));
}

const hasProblem = (problem: string) => (error: unknown) =>
  error instanceof ParleyError && error.details['problem'] === problem;

type CaseBody = (bench: StateStoreFixture) => Promise<void>;

const CASES: Readonly<Record<string, CaseBody>> = {
  'a view is a point-in-time snapshot that later writes do not affect': async (bench) => {
    const store = bench.create();
    await store.open();
    const large = 'x'.repeat(5000);
    await write(store, { k1: 'one', k2: large });
    const [view, leftOpen] = [await store.openView(), await store.openView()];
    await write(store, { k1: 'other', k2: undefined, k3: 'new' });
    await store.compact();
    const all = { gte: toBytes('k'), lt: toBytes('l') };
    const readValues = async (of: Pick<StateStore, 'range'>): Promise<unknown> =>
      (await of.range(all)).map(({ value }) => toText(value));
    assert.deepEqual(await readValues(view), ['one', large]);
    await view.close();
    assert.deepEqual(await readValues(store), ['other', 'new']);
    await store.close();
    await assert.rejects(leftOpen.range(all), hasProblem('closed'));
    await leftOpen.close();
  },
  'a written batch is fully visible and survives reopening': async (bench) => {
    const store = bench.create();
    assert.deepEqual(await store.open(), { isNew: true, lastBatch: 0 });
    await write(store, { h1: 'one', h2: 'two', h3: '' });
    assert.equal(toText(await store.get(toBytes('h1'))), 'one');
    assert.equal(toText(await store.get(toBytes('h3'))), '');
    await write(store, { h1: 'uno', h2: undefined });
    await store.close();
    const again = bench.create();
    assert.deepEqual(await again.open(), { isNew: false, lastBatch: 2 });
    assert.deepEqual(
      (await again.getMany([toBytes('h2'), toBytes('h1'), toBytes('hx')])).map(toText),
      [undefined, 'uno', undefined],
    );
    await again.close();
  },

  'an unwritten batch has no effect': async (bench) => {
    const store = bench.create();
    await store.open();
    store.newBatch().put(toBytes('h1'), toBytes('never'));
    assert.equal(await store.get(toBytes('h1')), undefined);
    await store.close();
  },

  'later operations in a batch win, and the caller may reuse the key and value buffers': async (
    bench,
  ) => {
    const store = bench.create();
    await store.open();
    const key = toBytes('h1');
    const value = toBytes('first');
    const batch = store.newBatch();
    batch.put(key, value);
    batch.del(key);
    batch.put(key, value);
    assert.equal(batch.operations, 3);
    assert.ok(batch.bytes >= 7);
    key[1] = 0;
    value[0] = 0;
    await batch.write({ sync: true });
    assert.equal(toText(await store.get(toBytes('h1'))), 'first');
    await store.close();
  },

  'ranges are ordered bytewise, bounded, and may run backwards': async (bench) => {
    const store = bench.create();
    await store.open();
    await write(store, { 'h\x00': 'a', h1: 'b', h2: 'c', 'h\xff': 'd', h: 'e', i: 'f', g: 'g' });
    const all = ['h', 'h\x00', 'h1', 'h2', 'h\xff'];
    assert.deepEqual(await listKeys(store, { gte: 'h', lt: 'i' }), all);
    assert.deepEqual(await listKeys(store, { gte: 'h', lt: 'i', reverse: true }), all.toReversed());
    assert.deepEqual(await listKeys(store, { gte: 'h1', lt: 'h2' }), ['h1']);
    assert.deepEqual(await listKeys(store, { gte: 'h', lt: 'i', limit: 2 }), ['h', 'h\x00']);
    assert.deepEqual(await listKeys(store, { gte: 'h', lt: 'i', reverse: true, limit: 1 }), [
      'h\xff',
    ]);
    assert.deepEqual(await listKeys(store, { gte: 'i', lt: 'h' }), []);
    assert.deepEqual(await listKeys(store, { gte: 'j', lt: 'k' }), []);
    await store.close();
  },

  'a range longer than one native step is read completely from one snapshot': async (bench) => {
    const store = bench.create();
    await store.open();
    const batch = store.newBatch();
    for (let i = 0; i < 5000; i++)
      batch.put(toBytes(`j${String(i).padStart(5, '0')}`), new Uint8Array(2000).fill(i));
    await batch.write({ sync: true });
    const found = await store.range({ gte: toBytes('j'), lt: toBytes('k') });
    assert.equal(found.length, 5000);
    assert.ok(found.every(({ value }, i) => value.length === 2000 && value[7] === (i & 255)));
    const lastFirst = await store.range({
      gte: toBytes('j'),
      lt: toBytes('k'),
      reverse: true,
      limit: 1500,
    });
    assert.equal(lastFirst.length, 1500);
    assert.equal(toText(lastFirst[1499]?.key), 'j03500');
    await store.close();
  },

  'clearRange deletes only the given range': async (bench) => {
    const store = bench.create();
    await store.open();
    const batch = store.newBatch();
    for (let i = 0; i < 6000; i++) batch.put(toBytes(`j${i}`), toBytes('x'));
    batch.put(toBytes('i'), toBytes('before'));
    batch.put(toBytes('k'), toBytes('behind'));
    await batch.write({ sync: true });
    assert.equal(await store.clearRange(toBytes('j'), toBytes('k')), 6000);
    await store.compact();
    await store.close();
    const again = bench.create();
    await again.open();
    assert.deepEqual(await listKeys(again, { gte: 'i', lt: 'l' }), ['i', 'k']);
    await again.close();
  },

  'batches are numbered and applied in the order of their write calls': async (bench) => {
    const store = bench.create();
    await store.open();
    const writes = Array.from({ length: 10 }, (_, i) => {
      const batch = store.newBatch();
      batch.put(toBytes('h1'), toBytes(String(i)));
      return batch.write({ sync: i % 2 === 0 });
    });
    await Promise.all(writes);
    assert.equal(toText(await store.get(toBytes('h1'))), '9');
    await store.close();
    const again = bench.create();
    assert.equal((await again.open()).lastBatch, 10);
    await again.close();
  },

  'every call after close is rejected, and closing again has no effect': async (bench) => {
    const store = bench.create();
    await store.open();
    const batch = store.newBatch();
    batch.put(toBytes('h1'), toBytes('late'));
    await Promise.all([store.close(), store.close()]);
    assert.equal(store.health, 'closed');
    await assert.rejects(store.get(toBytes('h1')), hasProblem('closed'));
    await assert.rejects(
      store.range({ gte: toBytes('h'), lt: toBytes('i') }),
      hasProblem('closed'),
    );
    assert.throws(() => store.newBatch(), hasProblem('closed'));
    await assert.rejects(async () => batch.write({ sync: true }), hasProblem('closed'));
    await assert.rejects(store.compact(), hasProblem('closed'));
  },

  'closing waits for the batch that is being written': async (bench) => {
    const store = bench.create();
    await store.open();
    const writing = write(store, { h1: 'in flight' });
    await new Promise((resolve) => setImmediate(resolve));
    await store.close();
    await writing.catch(() => undefined);
    const again = bench.create();
    await again.open();
    assert.equal(toText(await again.get(toBytes('h1'))), 'in flight');
    await again.close();
  },

  'a damaged value is never returned, and the store becomes suspect': async (bench) => {
    const store = bench.create();
    await store.open();
    await write(store, { h1: 'one', h2: 'two' });
    await store.close();
    await bench.corrupt(toBytes('h1'));
    const again = bench.create();
    await again.open();
    await assert.rejects(again.get(toBytes('h1')), hasProblem('corrupt'));
    assert.equal(again.health, 'suspect');
    await assert.rejects(again.get(toBytes('h2')), hasProblem('corrupt'));
    await assert.rejects(async () => write(again, { h3: 'x' }), hasProblem('corrupt'));
    await again.close();
  },

  'a range that contains a damaged value fails entirely': async (bench) => {
    const store = bench.create();
    await store.open();
    await write(store, { h1: 'one', h2: 'two', h3: 'three' });
    await store.close();
    await bench.corrupt(toBytes('h2'));
    const again = bench.create();
    await again.open();
    await assert.rejects(
      again.range({ gte: toBytes('h'), lt: toBytes('i') }),
      hasProblem('corrupt'),
    );
    assert.equal(again.health, 'suspect');
    await again.close();
  },

  'misuse violates an invariant: reserved prefix, empty key, reused batch, limits': async (
    bench,
  ) => {
    const store = bench.create();
    await store.open();
    const batch = store.newBatch();
    assert.throws(() => batch.put(toBytes('b1'), toBytes('x')), InvariantViolation);
    assert.throws(() => batch.put(toBytes(''), toBytes('x')), InvariantViolation);
    assert.throws(() => batch.put(new Uint8Array(256), toBytes('x')), InvariantViolation);
    await batch.write({ sync: true });
    assert.throws(() => batch.put(toBytes('h'), toBytes('x')), InvariantViolation);
    assert.throws(() => void batch.write({ sync: true }), InvariantViolation);
    const range = { gte: toBytes('h'), lt: toBytes('i'), limit: STATE_RANGE_LIMIT_MAX + 1 };
    await assert.rejects(async () => store.range(range), InvariantViolation);
    await store.close();
  },
};

export function createStateStoreCases(make: () => Promise<StateStoreFixture>): ContractCase[] {
  return Object.entries(CASES).map(([title, body]) => ({
    title,
    run: async () => {
      const bench = await make();
      try {
        await body(bench);
      } finally {
        await bench.dispose();
      }
    },
  }));
}
