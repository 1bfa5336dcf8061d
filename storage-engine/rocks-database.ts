/**
 * Wraps the @harperfast/rocksdb-js binding and opens databases with Parley's options. Within a process, the binding
 * keeps a single database instance per directory, which is shared by every thread that opens it.
 */
import { createRequire } from 'node:module';
import type * as Binding from '@harperfast/rocksdb-js';
import { storageError } from './storage-error.ts';

export interface RocksOptions {
  /** The size of the block cache, which all databases in the process share. */
  readonly cacheBytes: number;
  readonly writeBufferBytes?: number | undefined;
  readonly compactionThreads?: number | undefined;
}

type OpenDatabase = (path: string, options: RocksOptions) => Binding.RocksDatabase;

const WRITE_BUFFER_BYTES: number = 64 << 20;
const OPEN_FILES_MAX = 4096;
/** The size at which RocksDB rotates its `LOG` file (the info log). RocksDB keeps five of these files. */
const INFO_LOG_BYTES: number = 2 << 20;

/** Loads the binding in this thread. */
export function loadBinding(): OpenDatabase {
  const { RocksDatabase } = load();
  return (path, { cacheBytes, writeBufferBytes = WRITE_BUFFER_BYTES, compactionThreads = 1 }) => {
    RocksDatabase.config({
      blockCacheSize: cacheBytes,
      // A single owner writes batches one at a time, so there are no conflicts to guard against.
      commitThreads: 1,
      occValidation: 'serial',
      verificationTableEntries: 0,
      // A process that exits on an error must not wait for a flush. All data is already in the log.
      shutdownOnExit: false,
    });
    return RocksDatabase.open(path, {
      keyEncoding: 'binary',
      encoding: 'binary',
      // Ciphertext does not compress.
      compression: 'none',
      // Existing stores have this layout. Without the option, compaction would copy their large values into the tables.
      minBlobSize: 2048,
      writeBufferSize: writeBufferBytes,
      // The binding's default is half of the host's cores, whatever the container's limit.
      parallelismThreads: compactionThreads,
      maxWriteBufferNumber: 2,
      // The in-memory history of written keys is used only by transactions that can conflict.
      maxWriteBufferSizeToMaintain: 1,
      maxOpenFiles: OPEN_FILES_MAX,
      maxLogFileSize: INFO_LOG_BYTES,
    });
  };
}

/** Returns a read-only transaction. Its first read pins the snapshot that all later reads use. */
export function openView(database: Binding.RocksDatabase): Binding.Transaction {
  const view = new (load().Transaction)(database.store);
  view.getBinarySync(Buffer.of(0));
  return view;
}

function load(): typeof Binding {
  const require = createRequire(import.meta.url);
  try {
    return require('@harperfast/rocksdb-js') as typeof Binding;
  } catch (thrown) {
    const { platform, arch, version } = process;
    throw storageError(
      'io',
      `RocksDB cannot be loaded on ${platform} ${arch} with Node ${version}; see docs/install/options.md for supported platforms; if yours is listed, remove node_modules, run npm install and start again`,
      { platform, arch },
      thrown,
    );
  }
}

/** Takes a kernel file lock, which is released when the process exits. Returns undefined if the lock is already held. */
export function lockFile(file: string): (() => void) | undefined {
  const { fileLockRelease, tryFileLock } = load();
  const token = tryFileLock(file);
  return token === 0 ? undefined : () => fileLockRelease(token);
}

/** The binding treats other array types as text. */
export function toBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes)
    ? bytes
    : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
