import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { closeSync, mkdtempSync, openSync, renameSync, rmSync } from 'node:fs';
import { open, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MessageChannel, Worker } from 'node:worker_threads';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { waitFor } from '../../core/testing/wait-for.ts';
import { RECORD_KIND } from '../../storage-engine/contract.ts';
import { FrameWriter } from '../../storage-engine/wal/frame.ts';
import { RemoteWal } from '../../storage-engine/wal/remote-wal.ts';
import { WAL_OPTIONS } from '../../storage-engine/wal/wal-writer.ts';
import { toSyncPort } from './port.ts';
import type { SyncThreadOptions } from './sync-thread.ts';

const SEGMENT_BYTES = 64 * 1024;
const POOL_THREADS = Number(process.env['UV_THREADPOOL_SIZE'] ?? 4);

describe('the sync thread', () => {
  let directory: string;
  let thread: Worker;
  let wal: RemoteWal;
  let outcomes: string[];

  beforeEach(async () => {
    directory = mkdtempSync(join(tmpdir(), 'parley-sync-'));
    outcomes = [];
    const { port1, port2 } = new MessageChannel();
    const workerData: SyncThreadOptions = {
      port: port2,
      directory,
      key: { purpose: 'wal', number: 1, secret: randomBytes(32) },
      tail: { segment: 0, endOffset: 0, frames: 0, segments: [], carried: [] },
      wal: { ...WAL_OPTIONS, segmentBytes: SEGMENT_BYTES, reserveBytes: 0 },
    };
    const file = new URL('./sync-thread.ts', import.meta.url);
    thread = new Worker(file, { workerData, transferList: [port2] });
    wal = new RemoteWal(toSyncPort(port1), {
      synced: () => void outcomes.push('synced'),
      failed: () => void outcomes.push('failed'),
      onSpaceChanged: () => undefined,
    });
    await wal.start();
  });

  afterEach(async () => {
    await thread.terminate();
    rmSync(directory, { recursive: true, force: true });
  });

  /** Each entry fills a segment. */
  function append(index: number): Promise<string> {
    const frame = new FrameWriter();
    frame.add(RECORD_KIND.entry, 0, { index, term: 1 }, new Uint8Array(SEGMENT_BYTES));
    wal.submit(frame.take());
    return waitFor(() => outcomes.shift(), `the outcome of entry ${index}`);
  }

  it('syncs frames and starts segments while the whole thread pool is blocked', async () => {
    const fifo = join(directory, 'fifo');
    execFileSync('mkfifo', [fifo]);
    // Opening a FIFO for reading blocks until it has a writer.
    const readers = Array.from({ length: POOL_THREADS }, () => open(fifo, 'r'));
    let isPoolBlocked = true;
    const probe = stat(fifo).then(() => (isPoolBlocked = false));
    try {
      for (const index of [1, 2, 3]) assert.equal(await append(index), 'synced');
      assert.ok(isPoolBlocked);
    } finally {
      const writer = openSync(fifo, 'r+');
      for (const reader of await Promise.all(readers)) await reader.close();
      closeSync(writer);
      await probe;
    }
  });

  it('reports a disk error to the store before it exits', async () => {
    assert.equal(await append(1), 'synced');
    const moved = `${directory}-moved`;
    renameSync(directory, moved);
    directory = moved;
    assert.equal(await append(2), 'failed');
    await waitFor(() => thread.threadId === -1, 'the thread to exit');
  });
});
