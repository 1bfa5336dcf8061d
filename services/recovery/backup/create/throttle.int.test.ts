import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'mocha';
import { VirtualTime } from '../../../../core/testing/virtual-time.ts';
import { BACKUP_FOLDER } from '../store/open-backups.ts';
import { Throttle } from './throttle.ts';
import { isServerBusy, startBusySignal } from './busy-signal.ts';

const PIECE_BYTES = 8e6;

/** Returns how many seconds a backup takes if each chunk takes `pieceMs`. */
async function measureSeconds(bytes: number, isBusy: boolean, pieceMs = 20): Promise<number> {
  let nowMs = 5000;
  const throttle = new Throttle({
    isBusy: () => isBusy,
    monotonicMs: () => nowMs,
    sleep: async (ms) => void (nowMs += ms),
  });
  for (let done = 0; done < bytes; done += PIECE_BYTES) {
    nowMs += pieceMs;
    await throttle.wait(PIECE_BYTES);
  }
  return Math.round((nowMs - 5000) / 1000);
}

describe('backup throttling', () => {
  it('limits the rate to 20 MB/s while users are writing, and runs at full speed otherwise', async () => {
    assert.equal(await measureSeconds(400e6, true), 20);
    assert.equal(await measureSeconds(400e6, false), 1);
  });

  it('does not slow down a machine that is already slow', async () => {
    assert.equal(await measureSeconds(400e6, true, 1000), 50);
  });

  it('raises the rate so that a terabyte finishes within four hours on a server that is always busy', async () => {
    assert.ok((await measureSeconds(1e12, true)) < 4 * 3600);
  });
});

describe("the server's busy signal to its backup", () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'parley-busy-'));
  after(() => rmSync(dataDir, { recursive: true }));

  it('is set only while many rows are arriving', async () => {
    mkdirSync(join(dataDir, BACKUP_FOLDER));
    const time = new VirtualTime();
    let rows = 0;
    const end = startBusySignal({
      dataDir,
      countRows: async () => rows,
      clock: time,
      timers: time,
    });
    const until = async (isBusy: boolean, perSecond: number): Promise<void> => {
      for (; isServerBusy(dataDir) !== isBusy; rows += perSecond / 4) await time.advance(250);
    };
    await until(true, 120);
    await until(false, 80);
    await until(true, 10_000);
    await end();
    assert.equal(isServerBusy(dataDir), false);
  });

  it('no longer applies once the server is killed', () => {
    const file = join(dataDir, BACKUP_FOLDER, 'busy');
    mkdirSync(join(dataDir, BACKUP_FOLDER), { recursive: true });
    writeFileSync(file, '');
    utimesSync(file, new Date(), new Date(Date.now() - 11_000));
    assert.equal(isServerBusy(dataDir), false);
  });
});
