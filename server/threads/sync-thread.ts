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
import { createLogger, type LogLevel } from '../monitoring/log.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../platform/system/real-time.ts';
import { toSyncPort } from './port.ts';

export interface SyncThreadOptions {
  readonly port: MessagePort;
  readonly directory: string;
  readonly key: DataKey;
  readonly tail: WalTail;
  readonly wal: WalOptions;
  readonly logLevel: LogLevel;
  readonly name: string;
}

/** The process exit code used when the log can no longer be written. */
const EXIT_LOG_FAILED = 70;

function main(options: SyncThreadOptions): void {
  const log = createLogger(options.logLevel, options.name);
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
    exit: (error) => {
      log.error('the log could not be written; exiting so that no unsynced write is acknowledged', {
        cause: String(error),
      });
      process.exit(EXIT_LOG_FAILED);
    },
  });
  loop.start();
}

// The options come from the store thread, which is the worker's only caller.
// oxlint-disable-next-line typescript/no-unsafe-type-assertion
main(workerData as SyncThreadOptions);
// Without a saved compile cache, every start would load the TypeScript stripper into this thread.
flushCompileCache();
