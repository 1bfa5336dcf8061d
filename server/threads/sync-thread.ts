/**
 * A store's sync thread, whose only job is to write and sync WAL frames. Any write or sync error exits the process,
 * because the outcome of the write is unknown. Errors are never retried.
 */
import { flushCompileCache } from 'node:module';
import { workerData, type MessagePort } from 'node:worker_threads';
import type { WalTail } from '../../storage-engine/contract.ts';
import type { DataKey } from '../../storage-engine/key-ring.ts';
import { NodeDisk } from '../../storage-engine/node-disk.ts';
import { SyncLoop, type SyncReply, type SyncRequest } from '../../storage-engine/wal/sync-loop.ts';
import { WalWriter, type WalOptions } from '../../storage-engine/wal/wal-writer.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../platform/system/real-time.ts';
import { toSyncPort } from './port.ts';

export interface SyncThreadOptions {
  readonly port: MessagePort;
  readonly directory: string;
  readonly key: DataKey;
  readonly tail: WalTail;
  readonly wal: WalOptions;
}

function main(options: SyncThreadOptions): void {
  const disk = new NodeDisk(options.directory);
  const writer = new WalWriter({
    disk,
    key: options.key,
    tail: options.tail,
    clock: REAL_CLOCK,
    options: options.wal,
  });
  const loop = new SyncLoop({
    port: toSyncPort<SyncReply, SyncRequest>(options.port),
    writer,
    timers: REAL_TIMERS,
    // This ends only the thread. The store logs the reported failure and ends the process.
    exit: () => process.exit(1),
  });
  loop.start();
}

// The options come from the store thread, which is the worker's only caller.
// oxlint-disable-next-line typescript/no-unsafe-type-assertion
main(workerData as SyncThreadOptions);
// Without a saved compile cache, every start would load the TypeScript stripper into this thread.
flushCompileCache();
