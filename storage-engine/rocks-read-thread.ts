/**
 * The worker thread that reads from a RocksDB database on behalf of the owning thread, using its own handle to the
 * shared database. Long ranges are read in chunks, yielding to other requests in between.
 */
import { flushCompileCache } from 'node:module';
import { toErrorMessage } from '../core/errors.ts';
import { EMPTY } from '../core/bytes.ts';
import { parentPort, workerData } from 'node:worker_threads';
import type { RocksDatabase, Transaction } from '@harperfast/rocksdb-js';
import { invariant } from '../core/invariant.ts';
import type { StateEntry } from './contract.ts';
import { loadBinding, openView } from './rocks-database.ts';
import {
  pack,
  unpack,
  type ReadReply,
  type ReadRequest,
  type ReadThreadOptions,
} from './rocks-reader.ts';
import { getErrno } from './storage-error.ts';

const PIECE_BYTES: number = 256 << 10;

async function getMany(database: RocksDatabase, keys: readonly Buffer[]): Promise<ArrayBuffer> {
  return pack(await database.getManyBinary([...keys]));
}

async function readRange(
  database: RocksDatabase | Transaction,
  [gte, lt]: readonly Buffer[],
  { reverse, limit, values }: NonNullable<ReadRequest['range']>,
): Promise<ArrayBuffer> {
  invariant(gte !== undefined && lt !== undefined, 'rocks.range-has-bounds');
  // The binding iterates from `start` to `end`, even in reverse. In reverse, these two options are needed to include
  // `gte` and exclude `lt`.
  const ends = reverse
    ? { start: lt, end: gte, exclusiveStart: false, inclusiveEnd: false }
    : { start: gte, end: lt };
  const parts: Uint8Array[] = [];
  let bytes = 0;
  const found: unknown = database.getRange({ ...ends, reverse, limit, values });
  const iterator = (found as Iterable<StateEntry>)[Symbol.iterator]();
  try {
    for (let next = iterator.next(); next.done !== true; next = iterator.next()) {
      const { key, value } = next.value;
      parts.push(key, values ? value : EMPTY);
      bytes += key.length + (values ? value.length : 0);
      if (bytes < PIECE_BYTES) continue;
      bytes = 0;
      await new Promise(setImmediate);
    }
  } finally {
    // Close the iterator explicitly. Otherwise, even when exhausted, it pins all the files in its snapshot on disk
    // until it is garbage collected.
    iterator.return?.();
  }
  return pack(parts);
}

function main({ path, options }: ReadThreadOptions): void {
  const port = parentPort;
  invariant(port !== null, 'rocks.read-thread-has-an-owner');
  const database = loadBinding()(path, options);
  const views = new Map<number, Transaction>();
  const read = ({
    keys,
    range: rangeOptions,
    view,
  }: ReadRequest): ArrayBuffer | Promise<ArrayBuffer> => {
    if (view !== undefined) {
      views.get(view.number)?.abort();
      views.delete(view.number);
      if (view.isOpen) views.set(view.number, openView(database));
      return pack([]);
    }
    const parts = unpack(keys).filter((key) => key !== undefined);
    if (rangeOptions === undefined) return getMany(database, parts);
    const source = rangeOptions.view === undefined ? database : views.get(rangeOptions.view);
    invariant(source !== undefined, 'rocks.view-is-open');
    return readRange(source, parts, rangeOptions);
  };
  const answer = async (request: ReadRequest): Promise<void> => {
    const { id } = request;
    try {
      const found = await read(request);
      port.postMessage({ id, found } satisfies ReadReply, [found]);
    } catch (thrown) {
      const message = toErrorMessage(thrown);
      port.postMessage({ id, failed: { message, code: getErrno(thrown) } } satisfies ReadReply);
    }
  };
  port.on('message', (request: ReadRequest | undefined) => {
    if (request !== undefined) {
      void answer(request);
      return;
    }
    for (const view of views.values()) view.abort();
    database.close();
    port.close();
  });
}

// The cast is safe because only the owning thread starts this worker, and it always passes these options.
// oxlint-disable-next-line typescript/no-unsafe-type-assertion
main(workerData as ReadThreadOptions);
// Without a saved compile cache, every start would load the TypeScript stripper into this thread.
flushCompileCache();
