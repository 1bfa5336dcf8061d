// @gate
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { InvariantViolation } from '../../core/invariant.ts';
import { seededRandom } from '../../core/testing/seeded-random.ts';
import { deriveSeeds } from '../../core/testing/test-seed.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { RECORD_KIND, type WalRecovery } from '../contract.ts';
import { DiskFault, MemoryDisk } from '../memory-disk.ts';
import { TEST_KEYS, testDataKey } from '../testing.ts';
import { FrameWriter, getFrameBody } from './frame.ts';
import { recoverWal } from './recovery.ts';
import { parseSegmentIds, segmentPath } from './segment.ts';
import { WalWriter, type WalOptions } from './wal-writer.ts';

const OPTIONS: WalOptions = {
  segmentBytes: 16_384,
  rollMs: 3_600_000,
  retentionBytes: 0,
  retentionMs: 24 * 3_600_000,
  reserveBytes: 0,
  freeShareMin: 0.05,
};

const toText = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1');
const toBytes = (text: string): Uint8Array => Buffer.from(text, 'latin1');

/** A WAL on an in-memory disk that can simulate every kind of process exit. */
class Fixture {
  readonly disk: MemoryDisk;
  readonly clock = new VirtualTime();
  readonly options: WalOptions;
  #starts = 0;
  writer!: WalWriter;

  constructor(seed = 1, options: WalOptions = OPTIONS, capacityBytes = 2 ** 30) {
    this.options = options;
    this.disk = new MemoryDisk({ random: seededRandom(seed), capacityBytes });
  }

  start(applied?: ReadonlyMap<number, number>): WalRecovery {
    const { disk, clock, options } = this;
    const recovery = this.recover(applied);
    this.writer = new WalWriter({
      disk,
      clock,
      options,
      tail: recovery.tail,
      key: testDataKey('wal', ++this.#starts),
    });
    this.writer.start();
    return recovery;
  }

  recover(applied?: ReadonlyMap<number, number>): WalRecovery {
    return recoverWal({ disk: this.disk, keys: TEST_KEYS, ...(applied ? { applied } : {}) });
  }

  /** Appends a range of term 1 entries for one shard as a single frame. Each entry's payload is `text(index)`. */
  entries(shard: number, from: number, through: number, bytes = 40): void {
    const frame = new FrameWriter();
    for (let index = from; index <= through; index++) {
      const payload = toBytes(`${shard}:${index}`.padEnd(bytes, '.'));
      frame.add(RECORD_KIND.entry, shard, { term: 1, index }, payload);
    }
    this.writer.append(getFrameBody(frame.take()));
  }
}

const flipBit =
  (at: number) =>
  (bytes: Uint8Array): void => {
    bytes[at] = (bytes[at] ?? 0) ^ 4;
  };

const getLog = (recovery: WalRecovery, shard: number): string[] =>
  (recovery.shards.get(shard as never)?.log ?? []).map((entry) =>
    toText(entry.payload).replace(/\.+$/, ''),
  );

const isCorrupt =
  (...words: string[]) =>
  (error: unknown): boolean =>
    error instanceof ParleyError &&
    error.reason === 'CORRUPT_ENTRY' &&
    words.every((word) => error.message.includes(word));

describe('wal: recovering synced data', () => {
  it('treats an empty directory as a new log', () => {
    const recovery = new Fixture().recover();
    assert.equal(recovery.verdict, 'new');
    assert.equal(recovery.shards.size, 0);
    assert.equal(recovery.tail.segment, 0);
  });

  it('keeps the entries, hard state and snapshot marks of several shards across a kill', () => {
    const bench = new Fixture();
    bench.start();
    const frame = new FrameWriter();
    frame.add(RECORD_KIND.hardState, 3, { term: 4, index: 0 }, toBytes('vote'));
    frame.add(RECORD_KIND.entry, 3, { term: 4, index: 1 }, toBytes('one'));
    frame.add(RECORD_KIND.entry, 9, { term: 1, index: 1 }, toBytes('other'));
    frame.add(RECORD_KIND.config, 3, { term: 4, index: 2 }, toBytes('two'));
    bench.writer.append(getFrameBody(frame.take()));
    bench.disk.kill();
    const recovery = bench.recover();
    const three = recovery.shards.get(3 as never);
    assert.deepEqual(getLog(recovery, 3), ['one', 'two']);
    assert.deepEqual(getLog(recovery, 9), ['other']);
    assert.equal(toText(three?.hardState?.payload ?? toBytes('')), 'vote');
    assert.equal(three?.hardState?.term, 4);
    assert.equal(three?.lastIndex, 2);
    assert.equal(three?.log[1]?.kind, RECORD_KIND.config);
    assert.equal(recovery.verdict, 'cut');
    assert.equal(recovery.tornBytes, 0);
  });

  it('reports a closed log as clean and continues in a new segment', () => {
    const bench = new Fixture();
    bench.start();
    bench.entries(1, 1, 3);
    bench.writer.close();
    assert.equal(bench.start().verdict, 'clean');
    bench.entries(1, 4, 5);
    const recovery = bench.recover();
    assert.deepEqual(getLog(recovery, 1), ['1:1', '1:2', '1:3', '1:4', '1:5']);
    assert.equal(recovery.tail.segment, 2);
    assert.deepEqual([...recovery.keyNumbers], [1, 2]);
  });

  it('applies truncate and snapshot records to the recovered log', () => {
    const bench = new Fixture();
    bench.start();
    bench.entries(1, 1, 6);
    const frame = new FrameWriter();
    frame.add(RECORD_KIND.truncate, 1, { term: 1, index: 4 }, toBytes(''));
    frame.add(RECORD_KIND.entry, 1, { term: 2, index: 5 }, toBytes('new five'));
    frame.add(RECORD_KIND.snapshot, 1, { term: 1, index: 3 }, toBytes('mark'));
    frame.add(RECORD_KIND.snapshot, 2, { term: 7, index: 90 }, toBytes('far'));
    frame.add(RECORD_KIND.entry, 2, { term: 7, index: 91 }, toBytes('behind it'));
    bench.writer.append(getFrameBody(frame.take()));
    const recovery = bench.recover();
    assert.deepEqual(getLog(recovery, 1), ['1:4', 'new five']);
    assert.equal(recovery.shards.get(1 as never)?.lastTerm, 2);
    assert.deepEqual(getLog(recovery, 2), ['behind it']);
    assert.equal(recovery.shards.get(2 as never)?.snapshot?.index, 90);
  });

  it('rolls segments by size and hourly, and recovers everything across them', () => {
    const bench = new Fixture();
    bench.start();
    for (let index = 1; index <= 60; index++) bench.entries(1, index, index, 1000);
    const segments = (): number => parseSegmentIds(bench.disk.list('wal')).length;
    const before = segments();
    assert.ok(before >= 4, `${before} segments`);
    bench.clock.skip(OPTIONS.rollMs + 1);
    bench.writer.tick();
    assert.equal(segments(), before + 1);
    bench.clock.skip(OPTIONS.rollMs + 1);
    bench.writer.tick();
    assert.equal(segments(), before + 1, 'an empty segment does not roll');
    const recovery = bench.recover();
    assert.equal(getLog(recovery, 1).length, 60);
  });

  it('accepts a frame larger than a segment without splitting it', () => {
    const bench = new Fixture();
    bench.start();
    bench.entries(1, 1, 1, 100_000);
    bench.entries(1, 2, 2);
    assert.deepEqual(getLog(bench.recover(), 1), ['1:1', '1:2']);
  });
});

describe('wal: trimming', () => {
  const filled = (): Fixture => {
    const bench = new Fixture();
    bench.start();
    const frame = new FrameWriter();
    frame.add(RECORD_KIND.hardState, 2, { term: 3, index: 7 }, toBytes('quiet'));
    frame.add(RECORD_KIND.entry, 2, { term: 3, index: 1 }, toBytes('lonely'));
    frame.add(RECORD_KIND.snapshot, 2, { term: 3, index: 1 }, toBytes('mark'));
    bench.writer.append(getFrameBody(frame.take()));
    for (let index = 1; index <= 60; index++) bench.entries(1, index, index, 1000);
    return bench;
  };

  it('removes only data that every shard has flushed', () => {
    const bench = filled();
    assert.equal(bench.writer.trim(new Map([[1, 60]])), 0, 'shard 2 has not flushed');
    const flushed = new Map([
      [1, 30],
      [2, 1],
    ]);
    assert.ok(bench.writer.trim(flushed) >= 1);
    const log = getLog(bench.recover(flushed), 1);
    assert.equal(log[0], '1:31');
    assert.equal(log.length, 30);
  });

  it('never brings back a segment that recovery did not see, so its key can be deleted', () => {
    for (const seed of deriveSeeds(20)) {
      const bench = new Fixture(seed);
      bench.start();
      for (let index = 1; index <= 60; index++) bench.entries(1, index, index, 1000);
      assert.ok(bench.writer.trim(new Map([[1, 60]])) > 1);
      bench.disk.kill();
      const { tail } = bench.recover(new Map([[1, 60]]));
      bench.disk.crash();
      const again = bench.recover(new Map([[1, 60]]));
      assert.deepEqual(again.tail.segments, tail.segments);
    }
  });

  it('keeps an idle shard’s hard state after its segment is removed', () => {
    const bench = filled();
    const flushed = new Map([
      [1, 60],
      [2, 1],
    ]);
    assert.ok(bench.writer.trim(flushed) >= 3);
    const two = bench.recover(flushed).shards.get(2 as never);
    assert.equal(toText(two?.hardState?.payload ?? toBytes('')), 'quiet');
    assert.equal(two?.hardState?.index, 7);
    assert.equal(toText(two?.snapshot?.payload ?? toBytes('')), 'mark');
    assert.equal(two?.lastIndex, 1);
    assert.equal(two?.lastTerm, 3);
    assert.deepEqual(two?.log, []);
  });

  it('retains flushed segments up to the size and age limits', () => {
    const bench = new Fixture(1, { ...OPTIONS, retentionBytes: 40_000 });
    bench.start();
    for (let index = 1; index <= 100; index++) bench.entries(1, index, index, 1000);
    bench.writer.trim(new Map([[1, 100]]));
    const kept = bench.recover().tail.segments;
    const bytes = kept.slice(0, -1).reduce((sum, segment) => sum + segment.bytes, 0);
    assert.ok(bytes <= 40_000 && bytes > 20_000, `${bytes} bytes`);
    bench.clock.skip(OPTIONS.retentionMs + 1);
    bench.writer.trim(new Map([[1, 100]]));
    assert.equal(bench.recover().tail.segments.length, 1);
  });

  it('rejects a state that lost synced writes that were already trimmed from the log', () => {
    const bench = filled();
    bench.writer.trim(
      new Map([
        [1, 60],
        [2, 1],
      ]),
    );
    const applied = new Map([
      [1, 20],
      [2, 1],
    ]);
    assert.throws(() => bench.recover(applied), isCorrupt('shard 1', 'ends at 20'));
  });

  it('rejects a log that ends before the state, or is missing entirely', () => {
    const bench = filled();
    assert.throws(() => bench.recover(new Map([[1, 61]])), isCorrupt('shard 1', 'ends at 60'));
    assert.throws(() => new Fixture().recover(new Map([[1, 1]])), isCorrupt('shard 1'));
  });
});

describe('wal: torn tails and corruption', () => {
  const LAST = 3;
  /** Writes three frames, with no marker after the third. Returns the end offsets of all frames in segment 1. */
  const written = (): { bench: Fixture; ends: number[] } => {
    const bench = new Fixture();
    bench.start();
    const ends: number[] = [];
    for (let index = 1; index <= LAST; index++) {
      bench.entries(1, index, index, 100);
      ends.push(bench.recover().tail.endOffset);
    }
    return { bench, ends };
  };

  it('treats zeros after the last frame as the end of the log', () => {
    const { bench, ends } = written();
    assert.equal(bench.recover().tornBytes, 0);
    assert.equal(bench.recover().tail.endOffset, ends[2]);
  });

  it('does not reuse a spare in which a segment was started, because its bytes would follow the end', async () => {
    const bench = new Fixture();
    bench.start();
    await bench.writer.settled;
    bench.disk.corrupt('wal/spare', (bytes) => bytes.fill(1));
    bench.disk.kill();
    bench.start();
    bench.entries(1, 1, 1);
    bench.disk.kill();
    assert.equal(bench.recover().tornBytes, 0);
  });

  it('drops a partial frame at the end, and keeps it dropped after the next start', () => {
    const { bench, ends } = written();
    bench.disk.corrupt(segmentPath(1), (bytes) => bytes.fill(0, (ends[1] ?? 0) + 80));
    const recovery = bench.start();
    assert.equal(recovery.verdict, 'cut');
    assert.ok(recovery.tornBytes > 0 && recovery.tornBytes <= 80);
    assert.deepEqual(getLog(recovery, 1), ['1:1', '1:2']);
    bench.entries(1, 3, 3);
    assert.deepEqual(getLog(bench.recover(), 1), ['1:1', '1:2', '1:3']);
    assert.equal(bench.disk.getSize(segmentPath(1)), ends[1]);
  });

  it('reports the file and offset of a flipped bit in a frame that is followed by another', () => {
    const { bench, ends } = written();
    bench.disk.corrupt(segmentPath(1), flipBit((ends[0] ?? 0) + 70));
    assert.throws(
      () => bench.recover(),
      isCorrupt('wal/000000000001.wal', `offset ${ends[0]}`, 'restore a backup'),
    );
  });

  it('treats damage to the last frame as an error instead of a torn tail after an idle mark', () => {
    const { bench, ends } = written();
    bench.writer.tick();
    bench.disk.corrupt(segmentPath(1), flipBit((ends[1] ?? 0) + 70));
    assert.throws(() => bench.recover(), isCorrupt(`offset ${ends[1]}`));
  });

  it('treats a zeroed page in the middle as corruption, not as the end', () => {
    const { bench, ends } = written();
    bench.disk.corrupt(segmentPath(1), (bytes) => bytes.fill(0, ends[0], ends[1]));
    assert.throws(() => bench.recover(), isCorrupt(`offset ${ends[0]}`));
  });

  it('fails to decrypt a frame copied to another position', () => {
    const { bench, ends } = written();
    bench.disk.corrupt(segmentPath(1), (bytes) =>
      bytes.copyWithin(ends[1] ?? 0, ends[0] ?? 0, ends[1]),
    );
    assert.throws(() => bench.recover(), isCorrupt(`offset ${ends[1]}`));
  });

  it('rejects a missing middle segment, a damaged header and a wrong key', () => {
    const bench = new Fixture();
    bench.start();
    for (let index = 1; index <= 60; index++) bench.entries(1, index, index, 1000);
    const wrong = {
      find: (purpose: 'wal' | 'state', number: number) => ({
        ...testDataKey(purpose, number),
        secret: seededRandom(5).bytes(32),
      }),
    };
    assert.throws(() => recoverWal({ disk: bench.disk, keys: wrong }), isCorrupt('wal/'));
    const none = { find: () => undefined };
    assert.throws(() => recoverWal({ disk: bench.disk, keys: none }), /keys\//);
    bench.disk.corrupt(segmentPath(2), flipBit(9));
    assert.throws(() => bench.recover(), isCorrupt('000000000002.wal', 'head'));
    bench.disk.remove(segmentPath(2));
    assert.throws(() => bench.recover(), isCorrupt('000000000002.wal', 'missing'));
  });

  it('rejects a segment that was truncated after its end was finalized', () => {
    const bench = new Fixture();
    bench.start();
    for (let index = 1; index <= 30; index++) bench.entries(1, index, index, 1000);
    const file = bench.disk.open(segmentPath(1));
    file.truncate(file.size() - 8);
    assert.throws(() => bench.recover(), isCorrupt('000000000001.wal'));
  });
});

describe('wal: a failing disk', () => {
  it('writes nothing more after a sync error', () => {
    const bench = new Fixture();
    bench.start();
    bench.entries(1, 1, 1);
    bench.disk.faults = {
      beforeSync: () => {
        throw new DiskFault('EIO');
      },
    };
    assert.throws(() => bench.entries(1, 2, 2), /fdatasync/);
    bench.disk.faults = {};
    assert.throws(() => bench.entries(1, 2, 2), InvariantViolation);
    bench.disk.crash();
    assert.equal(getLog(bench.recover(), 1)[0], '1:1');
  });

  it('writes nothing more after a write error, because the content at that position is unknown', () => {
    const bench = new Fixture();
    bench.start();
    bench.entries(1, 1, 1);
    bench.disk.faults = {
      beforeWrite: () => {
        throw new DiskFault('EIO');
      },
    };
    assert.throws(() => bench.entries(1, 2, 2), /write/);
    bench.disk.faults = {};
    assert.throws(() => bench.entries(1, 3, 3), InvariantViolation);
    assert.throws(() => bench.writer.tick(), InvariantViolation);
    bench.writer.close();
    assert.deepEqual(getLog(bench.recover(), 1), ['1:1']);
  });

  it('releases the reserve first when the disk is full', async () => {
    const options = { ...OPTIONS, reserveBytes: 40_000, freeShareMin: 0.05 };
    const bench = new Fixture(1, options, 3 * 16_384 + 40_000);
    bench.start();
    await bench.writer.settled;
    bench.writer.checkSpace();
    await bench.writer.settled;
    assert.equal(bench.disk.getSize('wal/reserve'), 40_000);
    for (let index = 1; index <= 50; index++) bench.entries(1, index, index, 1000);
    assert.equal(bench.disk.getSize('wal/reserve'), undefined);
    bench.writer.checkSpace();
    assert.ok(bench.writer.isLow || bench.disk.getSpace().freeBytes > 0);
    assert.equal(getLog(bench.recover(), 1).length, 50);
  });

  it('prepares neither a spare nor the reserve if that would leave the disk low on space', async () => {
    const options = { ...OPTIONS, reserveBytes: 40_000 };
    const bench = new Fixture(1, options, 2 * 16_384 + 30_000);
    bench.start();
    await bench.writer.settled;
    for (let turn = 0; turn < 3; turn++) {
      bench.writer.checkSpace();
      await bench.writer.settled;
      assert.ok(bench.disk.getSpace().freeBytes >= 30_000, 'what others need is left alone');
    }
    assert.deepEqual(
      bench.disk.list('wal').filter((name) => !name.endsWith('.wal')),
      ['spare'],
    );
    const small = new Fixture(1, options, 16_384 + 10_000);
    small.start();
    await small.writer.settled;
    assert.deepEqual(small.disk.list('wal'), ['000000000001.wal']);
    const tiny = new Fixture(1, options, 12_000);
    tiny.start();
    assert.ok(
      tiny.disk.getSpace().freeBytes > 11_000,
      'not even the first segment is zeroed there',
    );
  });

  it('abandons a file being prepared when the disk runs low', async () => {
    const bench = new Fixture(1, { ...OPTIONS, segmentBytes: 16 << 20 }, 100 << 20);
    bench.start();
    await new Promise((resolve) => setImmediate(resolve));
    bench.writer.checkSpace();
    assert.ok(bench.disk.list('wal').includes('spare.tmp'));
    const { freeBytes } = bench.disk.getSpace();
    const other = bench.disk.open('other', { create: true });
    other.write(0, [new Uint8Array(freeBytes - (4 << 20))]);
    bench.writer.checkSpace();
    assert.ok(bench.writer.isLow);
    await bench.writer.settled;
    assert.deepEqual(bench.disk.list('wal'), ['000000000001.wal']);
  });

  it('treats less than 5% free space as low', () => {
    const bench = new Fixture(1, OPTIONS, 100_000);
    const filler = bench.disk.open('filler', { create: true });
    filler.write(0, [new Uint8Array(96_000)]);
    bench.start();
    assert.equal(bench.writer.isLow, true);
    const roomy = new Fixture();
    roomy.start();
    assert.equal(roomy.writer.isLow, false);
  });

  it('immediately frees retained flushed segments when the disk runs low', () => {
    const bench = new Fixture(1, { ...OPTIONS, retentionBytes: 2 ** 30 }, 256 * 1024);
    bench.start();
    for (let index = 1; index <= 60; index++) bench.entries(1, index, index, 1000);
    assert.equal(bench.writer.trim(new Map([[1, 60]])), 0, 'all of it is kept');
    const { freeBytes } = bench.disk.getSpace();
    bench.disk.open('filler', { create: true }).write(0, [new Uint8Array(freeBytes - 4096)]);
    assert.equal(bench.writer.checkSpace(), true);
    assert.equal(bench.writer.isLow, true);
    assert.equal(bench.recover().tail.segments.length, 1);
    assert.equal(bench.writer.checkSpace(), true, 'which made room');
    assert.equal(bench.writer.isLow, false);
  });

  it('never writes an out-of-order record to disk', () => {
    const bench = new Fixture();
    bench.start();
    bench.entries(1, 1, 1);
    assert.throws(() => bench.entries(1, 3, 3), InvariantViolation);
    assert.deepEqual(getLog(bench.recover(), 1), ['1:1']);
  });
});
