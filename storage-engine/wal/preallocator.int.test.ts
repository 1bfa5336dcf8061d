import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { seededRandom } from '../../core/testing/seeded-random.ts';
import { DiskFault, MemoryDisk } from '../memory-disk.ts';
import { Preallocator } from './preallocator.ts';
import { SegmentFiles } from './segment-files.ts';

const KIB = 1 << 10;
const MIB: number = 1 << 20;
const nextTurn = (): Promise<void> => new Promise((resolve) => void setImmediate(resolve));

/** A disk that records the size of each chunk that it was allowed to write. */
class CountingDisk extends MemoryDisk {
  readonly pieces: number[] = [];
  override prepare(
    path: string,
    bytes: number,
    piece: (left: number) => Promise<number>,
  ): Promise<void> {
    return super.prepare(path, bytes, async (left) => {
      const size = await piece(left);
      this.pieces.push(size);
      return size;
    });
  }
}

const newDisk = (capacityBytes: number = 4096 * MIB): CountingDisk =>
  new CountingDisk({ random: seededRandom(1), capacityBytes });

const rethrow = (thrown: unknown): never => {
  throw thrown;
};

const isEio = (thrown: unknown): boolean => String(thrown).includes('EIO');

function throwEio(): never {
  throw new DiskFault('EIO');
}

describe('a preallocated file', () => {
  it('is written only as far as allowed, in chunks large enough to justify a sync', async () => {
    const disk = newDisk();
    const file = new Preallocator(disk, 'wal/spare', rethrow);
    file.begin(10 * MIB);
    await nextTurn();
    assert.deepEqual(disk.pieces, []);
    file.allowUpTo(MIB);
    await nextTurn();
    assert.deepEqual(disk.pieces, [MIB]);
    for (const bytes of [MIB + 1000, MIB + 255 * KIB]) {
      file.allowUpTo(bytes);
      await nextTurn();
      assert.equal(disk.pieces.length, 1, 'a little waits for more');
    }
    for (let i = 0; i < 4; i++) {
      file.grant(64 * KIB);
      await nextTurn();
    }
    assert.deepEqual(disk.pieces, [MIB, 319 * KIB], 'what is granted adds up');
    assert.equal(disk.getSize('wal/spare'), undefined);
    file.allowUpTo(20 * MIB);
    await nextTurn();
    assert.equal(disk.pieces.at(-1), 4 * MIB, 'never all at once');
    for (let i = 0; i < 3; i++) {
      file.allowUpTo(20 * MIB);
      await nextTurn();
    }
    await file.settled;
    assert.equal(disk.getSize('wal/spare'), 10 * MIB);
    assert.equal(disk.getSize('wal/spare.tmp'), undefined);
    assert.equal(file.isRunning, false);
  });

  it('stops waiting for its next chunk when it is closed', async () => {
    const disk = newDisk();
    const file = new Preallocator(disk, 'wal/spare', rethrow);
    file.begin(10 * MIB);
    await nextTurn();
    file.close();
    await nextTurn();
    assert.equal(file.isRunning, false);
    assert.equal(disk.getSize('wal/spare'), undefined);
  });

  it('writes a smaller last chunk without waiting for a full one', async () => {
    const disk = newDisk();
    const file = new Preallocator(disk, 'wal/spare', rethrow);
    file.begin(MIB + 10);
    file.allowUpTo(MIB);
    file.allowUpTo(MIB + 10);
    await file.settled;
    assert.equal(disk.getSize('wal/spare'), MIB + 10);
  });

  it('uses only the space that it has written, and frees it when abandoned', async () => {
    const disk = newDisk(10 * MIB);
    const file = new Preallocator(disk, 'wal/spare', rethrow);
    file.begin(8 * MIB);
    file.grant(3 * MIB);
    await nextTurn();
    assert.equal(file.leftBytes, 5 * MIB);
    assert.equal(disk.getSpace().freeBytes, 7 * MIB);
    file.abandon();
    await file.settled;
    assert.equal(file.leftBytes, 0);
    assert.equal(disk.getSpace().freeBytes, 10 * MIB);
    file.begin(MIB);
    file.grant(MIB);
    await file.settled;
    assert.equal(disk.getSize('wal/spare'), MIB);
  });

  it('tolerates a full disk and can restart, but fails on other errors', async () => {
    const disk = newDisk(2 * MIB);
    const failures: unknown[] = [];
    const file = new Preallocator(disk, 'wal/spare', (thrown) => failures.push(thrown));
    file.begin(3 * MIB);
    file.grant(3 * MIB);
    await file.settled;
    assert.deepEqual(disk.list('wal'), []);
    file.begin(MIB);
    file.grant(MIB);
    await file.settled;
    assert.equal(disk.getSize('wal/spare'), MIB);
    assert.deepEqual(failures, []);
    disk.faults = { beforeWrite: throwEio };
    file.begin(MIB);
    await file.settled;
    assert.ok(failures.length === 1 && isEio(failures[0]));
  });

  it('is discarded by the next process if a killed process left it unfinished', async () => {
    const disk = newDisk();
    const file = new Preallocator(disk, 'wal/spare', rethrow);
    file.begin(2 * MIB);
    file.grant(MIB);
    await nextTurn();
    assert.deepEqual(disk.list('wal'), ['spare.tmp']);
    disk.kill();
    createFiles(disk).start();
    assert.deepEqual(disk.list('wal'), []);
    file.grant(MIB);
    await file.settled;
    assert.deepEqual(disk.list('wal'), []);
  });
});

function createFiles(disk: CountingDisk, reserveBytes = 0): SegmentFiles {
  return new SegmentFiles(disk, { segmentBytes: 64 * MIB, reserveBytes, freeShareMin: 0.05 });
}

describe('a log’s spare and reserve files', () => {
  const begun = async (
    disk: CountingDisk = newDisk(),
    reserveBytes = 0,
  ): Promise<{ disk: CountingDisk; files: SegmentFiles }> => {
    const files = createFiles(disk, reserveBytes);
    files.start();
    files.take();
    files.renameTaken('wal/000000000001.wal');
    if (reserveBytes > 0) files.ensureReserve();
    await nextTurn();
    return { disk, files };
  };
  const ticks = async (
    files: SegmentFiles,
    count: number,
    filled: number,
    isIdle: boolean,
  ): Promise<void> => {
    for (let tick = 0; tick < count; tick++) {
      files.preallocate(filled, isIdle);
      await nextTurn();
    }
  };
  const getSize = (disk: CountingDisk, name: string): number => disk.getSize(`wal/${name}`) ?? 0;

  it('keep the spare ahead of the active segment, so it is ready when that segment is half full', async () => {
    const { disk, files } = await begun();
    for (let percent = 0; percent < 50; percent++) {
      await ticks(files, 1, percent / 100, false);
      const due = (2 * percent * 64 * MIB) / 100;
      const written = getSize(disk, 'spare.tmp');
      assert.ok(written >= due - MIB / 4, `${percent} %: ${written}`);
      assert.ok(written <= Math.max(2 * MIB, due), `${percent} %: ${written}`);
    }
    await ticks(files, 1, 0.5, false);
    await files.settled;
    assert.equal(getSize(disk, 'spare'), 64 * MIB);
  });

  it('write at most 4 MiB per tick, however late the tick is', async () => {
    const { disk, files } = await begun();
    await ticks(files, 1, 1, false);
    assert.ok(disk.pieces.every((size) => size <= 4 * MIB));
    assert.ok(getSize(disk, 'spare.tmp') <= 6 * MIB);
    await ticks(files, 16, 1, false);
    assert.equal(getSize(disk, 'spare'), 64 * MIB);
  });

  it('are prepared in the background while the log is idle', async () => {
    const { disk, files } = await begun(newDisk(), 16 * MIB);
    await ticks(files, 32, 0, true);
    assert.equal(getSize(disk, 'spare'), 64 * MIB);
    assert.equal(getSize(disk, 'reserve'), 16 * MIB);
  });

  it('include the non-urgent reserve while the log is in use', async () => {
    const { disk, files } = await begun(newDisk(), 8 * MIB);
    await ticks(files, 16, 0.5, false);
    assert.equal(getSize(disk, 'spare'), 64 * MIB);
    assert.equal(getSize(disk, 'reserve.tmp'), 4 * MIB, '2 MiB at once, then 128 KiB a tick');
    await ticks(files, 32, 0.5, false);
    assert.equal(getSize(disk, 'reserve'), 8 * MIB);
  });

  it('together leave the low-disk threshold of space free', async () => {
    const { disk, files } = await begun(newDisk(200 * MIB), 120 * MIB);
    await ticks(files, 128, 1, true);
    await files.settled;
    assert.deepEqual(disk.list('wal'), ['000000000001.wal', 'spare']);
  });

  it('free the partly prepared space when the disk runs low', async () => {
    const { disk, files } = await begun(newDisk(), 128 * MIB);
    await ticks(files, 3, 0, true);
    assert.ok(getSize(disk, 'spare.tmp') > 0 && getSize(disk, 'reserve.tmp') > 0);
    files.abandon();
    await files.settled;
    assert.deepEqual(disk.list('wal'), ['000000000001.wal']);
    await ticks(files, 3, 1, true);
    assert.deepEqual(disk.list('wal'), ['000000000001.wal']);
  });

  it('throw background failures at the next tick', async () => {
    const { disk, files } = await begun();
    await ticks(files, 32, 0, true);
    disk.faults = { beforeRemove: throwEio };
    files.discard('wal/000000000001.wal');
    await files.settled;
    assert.throws(() => files.preallocate(0, true), isEio);
  });
});
