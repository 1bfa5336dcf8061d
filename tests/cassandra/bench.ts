/**
 * `npm run bench:cassandra` runs a store with RocksDB and a real Cassandra through twelve months by advancing its clock.
 * It prints the size of the state store after each month and the latency of uncached pages of archived history. The
 * WAL, whose size has its own limit, is in memory, and no gateway is involved.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildSendCommand, testId } from '../../broker/conversation/test-kit.ts';
import { ARCHIVE_LIMITS } from '../../broker/runtime/archive/archiver.ts';
import { SHARD_PART } from '../../broker/runtime/flush/shard-meta.ts';
import { ANA } from '../../broker/runtime/testing/test-commands.ts';
import { TestGateway } from '../../broker/runtime/testing/test-gateway.ts';
import { TestNode } from '../../broker/runtime/testing/test-node.ts';
import type { Store } from '../../broker/runtime/store.ts';
import { text } from '../../core/bytes.ts';
import { directConversationRaw } from '../../core/ids.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { RowView } from '../../core/commands/row.ts';
import { MemoryLink } from '../../core/testing/memory-link.ts';
import { seededRandom } from '../../core/testing/seeded-random.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { openHistoryTable } from '../../platform/data-directory/open-history.ts';
import { createStoreFiles } from '../../platform/data-directory/store-storage.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../platform/system/real-time.ts';
import { EncryptedArchive } from '../../storage-engine/archive/encrypted-archive.ts';
import type { SegmentTable } from '../../storage-engine/contract.ts';
import { BUCKET_MS, shardKey } from '../../storage-engine/keys.ts';
import { testKek } from '../../storage-engine/testing.ts';
import { CassandraUnderTest } from './cassandra-under-test.ts';

const MONTHS = 12;
const LOCAL_MONTHS = 3;
const CONVERSATIONS = 10;
const MESSAGES_PER_MONTH = 500;
const MESSAGE_BYTES = 1024;
const PAGES = 1000;
const PAGE_SIZE = 50;
const DAY_MS = 86_400_000;
const PATIENCE = { timeoutMs: 120_000 };

const getPeer = (conversation: number): Uint8Array => testId(conversation + 2);
const getText = (conversation: number, sequence: number): string =>
  `${conversation} ${sequence}`.padEnd(MESSAGE_BYTES, '.');

async function sendMonth(store: Store, month: number): Promise<void> {
  const [ours, theirs] = MemoryLink.createPair(REAL_TIMERS);
  store.attach(theirs);
  const gateway = new TestGateway(ours, REAL_TIMERS);
  for (let conversation = 0; conversation < CONVERSATIONS; conversation++) {
    const peer = getPeer(conversation);
    const route = {
      to: directConversationRaw(ANA, peer),
      from: ANA,
      peer,
      outbox: testId(month + 1, 7),
    };
    let request = 0;
    for (let i = 0; i < MESSAGES_PER_MONTH; i++) {
      const sequence = month * MESSAGES_PER_MONTH + i + 1;
      const message = {
        text: getText(conversation, sequence),
        clientMessageId: testId(sequence, 9),
      };
      request = gateway.command(
        buildSendCommand({ ...route, ...message, clientSeq: i + 1, after: i }),
      );
    }
    await waitFor(() => gateway.findResponse(request) !== undefined, 'the commits', PATIENCE);
    gateway.expectCommit(request);
    gateway.got.length = 0;
  }
  ours.close();
  await waitFor(() => store.hotTail.unflushedBytes === 0, 'the flush', PATIENCE);
}

async function measurePages(store: Store): Promise<object> {
  const random = seededRandom(1);
  const starts = (MONTHS - LOCAL_MONTHS - 1) * MESSAGES_PER_MONTH;
  const times: number[] = [];
  for (let page = 0; page < PAGES; page++) {
    const conversation = page % CONVERSATIONS;
    const raw = directConversationRaw(ANA, getPeer(conversation));
    const from = 1 + Math.floor(random.unit() * starts);
    const range = { from, through: Infinity, limit: PAGE_SIZE, newest: false };
    store.cache.invalidate(raw);
    const reads = store.blockReads?.archive.reads;
    const startMs = performance.now();
    const rows = await store.reads.readRows(raw, range);
    times.push(performance.now() - startMs);
    assert.notEqual(store.blockReads?.archive.reads, reads, 'the page came from Cassandra');
    assert.deepEqual(
      rows.map(({ row }) => text(new RowView(row).body)),
      Array.from({ length: PAGE_SIZE }, (_, i) => getText(conversation, from + i)),
    );
  }
  times.sort((a, b) => a - b);
  const getPercentile = (share: number): number => Number(times[PAGES * share]?.toFixed(1));
  return { pages: PAGES, pageP50Ms: getPercentile(0.5), pageP99Ms: getPercentile(0.99) };
}

function measureMegabytes(folder: string): number {
  const sizes = readdirSync(folder).map(
    (name) => statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0,
  );
  return Math.round(sizes.reduce((sum, size) => sum + size, 0) / 1e5) / 10;
}

async function runYear(table: SegmentTable, directory: string): Promise<object> {
  let skippedMs = 0;
  const keyFile = testKek();
  const { state } = createStoreFiles({
    directory,
    keyFile,
    stateCacheBytes: 8 << 20,
    log: NOOP_LOGGER,
  });
  const archive = new EncryptedArchive(table, keyFile.secret);
  const { store } = new TestNode({
    state,
    walBytesMax: 0,
    limits: { flushIntervalMs: 300 },
    realTime: {
      ...REAL_TIMERS,
      nowMs: () => REAL_CLOCK.nowMs() + skippedMs,
      monotonicMs: () => REAL_CLOCK.monotonicMs() + skippedMs,
    },
    history: () => ({
      ...ARCHIVE_LIMITS,
      archive,
      mode: 'archive',
      afterMs: LOCAL_MONTHS * BUCKET_MS,
    }),
  });
  const skip = async (ms: number): Promise<void> => {
    const passes = store.archiver?.passes;
    skippedMs += ms;
    await waitFor(() => store.archiver?.passes !== passes, 'an archive pass', PATIENCE);
  };
  const isCompacted = async (): Promise<boolean> => {
    const keys = store.units.map((_, shard) => shardKey(shard, SHARD_PART.erased));
    return (await state.getMany(keys)).every((marker) => marker === undefined);
  };
  await store.start();
  await skip(0);
  const stateStoreMb: number[] = [];
  for (let month = 0; month < MONTHS; month++) {
    await sendMonth(store, month);
    // The store compacts itself within a day of a move.
    await skip(DAY_MS);
    await waitFor(isCompacted, 'the compaction', PATIENCE);
    stateStoreMb.push(measureMegabytes(join(directory, 'state')));
    process.stderr.write(`Month ${month + 1}: ${stateStoreMb.at(-1)} MB\n`);
    await skip(BUCKET_MS - DAY_MS);
  }
  const pages = await measurePages(store);
  await store.stop();
  const messages = MONTHS * CONVERSATIONS * MESSAGES_PER_MONTH;
  return { messages, stateStoreMb, segments: store.archiver?.movedSegments, ...pages };
}

const cassandra = new CassandraUnderTest();
const directory = mkdtempSync(join(tmpdir(), 'parley-bench-history-'));
try {
  await cassandra.prepare();
  await cassandra.start();
  const table = await openHistoryTable(cassandra.getUrl('bench'));
  assert.ok(table);
  await table.check();
  process.stdout.write(`${JSON.stringify(await runYear(table, directory))}\n`);
  await table.close();
} finally {
  await cassandra.remove();
  rmSync(directory, { recursive: true, force: true });
}
