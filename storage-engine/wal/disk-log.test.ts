import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { seededRandom } from '../../core/testing/seeded-random.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { RECORD_KIND, type CommittedLog } from '../contract.ts';
import { MemoryDisk } from '../memory-disk.ts';
import { TEST_KEYS, testDataKey } from '../testing.ts';
import { DiskLog } from './disk-log.ts';
import { FrameWriter, getFrameBody } from './frame.ts';
import { recoverWal } from './recovery.ts';
import { segmentPath } from './segment.ts';
import { WalWriter } from './wal-writer.ts';

const OPTIONS = {
  segmentBytes: 16_384,
  rollMs: 3_600_000,
  retentionBytes: 1 << 30,
  retentionMs: 24 * 3_600_000,
  reserveBytes: 0,
  freeShareMin: 0.05,
};
const NONE: ReadonlyMap<number, number> = new Map();

interface WriteOptions {
  readonly shard?: number;
  readonly term?: number;
  readonly committed?: number;
  /** The last entry to keep, as [term, index]. */
  readonly truncate?: readonly [number, number];
}

class Fixture {
  readonly disk = new MemoryDisk({ random: seededRandom(1) });
  #keys = 0;
  #writer!: WalWriter;

  constructor() {
    this.start();
  }

  /** Simulates killing the current process and starting a new one that picks up where it left off. */
  start(): void {
    this.disk.kill();
    const { tail } = recoverWal({ disk: this.disk, keys: TEST_KEYS });
    const key = testDataKey('wal', ++this.#keys);
    const clock = new VirtualTime();
    this.#writer = new WalWriter({ disk: this.disk, clock, options: OPTIONS, tail, key });
    this.#writer.start();
  }

  /** Writes one frame the way a replica does, with the commit index before the entries. */
  write(from: number, through: number, more: WriteOptions = {}): void {
    const { shard = 1, term = 1, committed, truncate } = more;
    const frame = new FrameWriter();
    if (committed !== undefined)
      frame.add(RECORD_KIND.hardState, shard, { term, index: committed }, new Uint8Array(8));
    if (truncate !== undefined) {
      const [last, index] = truncate;
      frame.add(RECORD_KIND.truncate, shard, { term: last, index }, new Uint8Array(0));
    }
    for (let index = from; index <= through; index++)
      frame.add(RECORD_KIND.entry, shard, { term, index }, new Uint8Array(1000).fill(index));
    this.#writer.append(getFrameBody(frame.take()));
  }

  open(after: Readonly<Record<number, number>>): Promise<DiskLog> {
    const wanted = new Map(Object.entries(after).map(([shard, index]) => [Number(shard), index]));
    return DiskLog.open({ disk: this.disk, keys: TEST_KEYS }, wanted);
  }
}

/** Returns all currently available entries as `index/term`, starting with the position that precedes them. */
async function readAvailable(
  log: CommittedLog,
  shard = 1,
  committed: ReadonlyMap<number, number> = NONE,
): Promise<string[]> {
  const entries: string[] = [];
  for (;;) {
    const runs = await log.next(committed);
    if (runs === undefined) return entries;
    for (const run of runs) {
      if (run.shard !== shard) continue;
      const { previous } = run;
      if (entries.length === 0) entries.push(`${previous.index}/${previous.term}`);
      else assert.equal(entries.at(-1), `${previous.index}/${previous.term}`);
      for (const { index, term, payload } of run.records) {
        assert.equal(payload[999], index & 255);
        entries.push(`${index}/${term}`);
      }
    }
  }
}

const formatRange = (from: number, through: number, term = 1): string[] =>
  Array.from({ length: through - from + 1 }, (_, i) => `${from + i}/${term}`);

describe('reading the on-disk log while it is being written', () => {
  it('returns each shard’s entries after its index, across segments and restarts, and then continues', async () => {
    const bench = new Fixture();
    for (let frame = 0; frame < 20; frame++) {
      bench.write(frame * 5 + 1, frame * 5 + 5, { committed: frame * 5 });
      bench.write(frame * 2 + 1, frame * 2 + 2, { shard: 2, committed: frame * 2 });
      if (frame === 9) bench.start();
    }
    assert.ok(bench.disk.list('wal').length > 5);
    const log = await bench.open({ 1: 42, 2: 38 });
    assert.deepEqual(await readAvailable(log), formatRange(42, 95));
    bench.write(101, 103, { committed: 100 });
    assert.deepEqual(await readAvailable(log), formatRange(95, 100));
    assert.deepEqual(await readAvailable(await bench.open({ 2: 36 }), 2), formatRange(36, 38));
    assert.equal(log.missing.size, 0);
  });

  it('omits entries that another leader replaced, even if the replacement started earlier', async () => {
    const bench = new Fixture();
    bench.write(1, 10, { committed: 0 });
    bench.write(11, 12, { committed: 8 });
    bench.write(9, 10, { term: 3, committed: 8, truncate: [1, 8] });
    bench.write(11, 30, { term: 3, committed: 10 });
    bench.write(31, 31, { term: 3, committed: 30 });
    const all = ['8/1', ...formatRange(9, 30, 3)];
    assert.deepEqual(await readAvailable(await bench.open({ 1: 8 })), all);
    assert.deepEqual(await readAvailable(await bench.open({ 1: 0 })), [
      '0/0',
      ...formatRange(1, 7),
      ...all,
    ]);
  });

  it('relies on the replica for which entries at the end are committed', async () => {
    const bench = new Fixture();
    bench.write(1, 10, { committed: 0 });
    const log = await bench.open({ 1: 4 });
    assert.deepEqual(await readAvailable(log), []);
    assert.deepEqual(await readAvailable(log, 1, new Map([[1, 7]])), formatRange(4, 7));
    assert.deepEqual(await readAvailable(log, 1, new Map([[1, 10]])), formatRange(7, 10));
  });

  it('reports shards for which the log does not reach back far enough', async () => {
    const bench = new Fixture();
    for (let i = 0; i < 40; i++) bench.write(i + 1, i + 1, { committed: i });
    bench.write(1, 1, { shard: 2 });
    bench.write(2, 2, { shard: 2, committed: 1 });
    bench.disk.remove(segmentPath(1));
    const log = await bench.open({ 1: 3, 2: 0 });
    assert.deepEqual([...log.missing], [1]);
    assert.deepEqual(await readAvailable(log, 2), ['0/0', '1/1']);
  });

  it('rejects data that was corrupted in the meantime', async () => {
    const bench = new Fixture();
    for (let i = 0; i < 40; i++) bench.write(i + 1, i + 1, { committed: i });
    bench.disk.corrupt(segmentPath(1), (bytes) => {
      bytes[9000] = (bytes[9000] ?? 0) ^ 4;
    });
    await assert.rejects(readAvailable(await bench.open({ 1: 0 })), (error: unknown) => {
      assert.ok(error instanceof ParleyError);
      return error.reason === 'CORRUPT_ENTRY' && error.message.includes(segmentPath(1));
    });
  });
});
