/** A child process that state-store.full.test.ts kills. It writes synced batches and prints one byte for each. */
import fs from 'node:fs';
import { RocksStateStore } from './rocks-state-store.ts';
import { loadRocks } from './rocks.ts';
import { TEST_KEYS, testDataKey } from './testing.ts';

const store = new RocksStateStore({
  openRocks: loadRocks(),
  path: process.argv[2] ?? '',
  keys: TEST_KEYS,
  createDataKey: () => testDataKey('state', 1),
  cacheBytes: 8 << 20,
  onMigrate: () => undefined,
});
await store.open();
for (let i = 0; i < 10_000; i++) {
  const batch = store.newBatch();
  batch.put(Buffer.from(`h${String(i).padStart(6, '0')}`), new Uint8Array(1024).fill(i));
  await batch.write({ sync: true });
  fs.writeSync(1, '.');
}
