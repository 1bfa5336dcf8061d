/** The thread of a standalone store. In a cluster, the store runs on the thread that owns the Links (nodes-thread.ts). */
import { flushCompileCache } from 'node:module';
import { workerData } from 'node:worker_threads';
import { ParleyError } from '../../core/errors.ts';
import { StoreHost, type StoreThreadOptions } from './store-host.ts';

// The options come from the main thread, which is the worker's only caller.
// oxlint-disable-next-line typescript/no-unsafe-type-assertion
new StoreHost(workerData as StoreThreadOptions, (node) => {
  throw new ParleyError('SHARD_UNAVAILABLE', `a standalone store cannot reach node ${node}`);
});
// Node only saves a thread's compile cache when the thread exits on its own, but this thread gets terminated.
flushCompileCache();
