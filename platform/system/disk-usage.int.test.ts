import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { DiskUsageCache, measureDiskUsage } from './disk-usage.ts';
import { Drive } from './drives.ts';

describe('the disk usage of a running server', () => {
  const lstat = Reflect.get(Drive.prototype, 'lstat');
  let [folder, examined, nowMs] = ['', 0, 0];
  const createCache = (sumBytes: () => Promise<number>): DiskUsageCache =>
    new DiskUsageCache(
      folder,
      { monotonicMs: () => nowMs },
      { path: join(folder, 'media'), sumBytes },
    );

  beforeEach(() => {
    [folder, examined] = [mkdtempSync(join(tmpdir(), 'parley-usage-')), 0];
    mkdirSync(join(folder, 'media'));
    for (const name of ['log', ...Array.from({ length: 50 }, (_, i) => `media/${i}`)])
      writeFileSync(join(folder, name), 'content');
    Drive.prototype.lstat = function (path) {
      examined++;
      return lstat.call(this, path);
    };
  });
  afterEach(() => {
    Drive.prototype.lstat = lstat;
    rmSync(folder, { recursive: true });
  });

  it('examines no uploaded file, and the other files once a minute', async () => {
    const cache = createCache(async () => 1e9);
    const [first, second] = await Promise.all([cache.measure(), cache.measure()]);
    assert.ok(first.usedBytes >= 1e9 && first.usedBytes < 1.001e9);
    nowMs += 59_000;
    assert.equal((await cache.measure()).usedBytes, second.usedBytes);
    assert.equal(examined, 1);
    nowMs += 2_000;
    await cache.measure();
    assert.equal(examined, 2);
  });

  it('examines the uploaded files if their total is unavailable', async () => {
    const { usedBytes } = await createCache(() => Promise.reject(new Error('down'))).measure();
    assert.equal(examined, 51);
    assert.equal(usedBytes, (await measureDiskUsage(folder)).usedBytes);
  });
});
