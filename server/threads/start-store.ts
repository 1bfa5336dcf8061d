/** Starts a store thread without opening the store. */
import { mkdirSync } from 'node:fs';
import { MessageChannel, type Transferable, type Worker } from 'node:worker_threads';
import type { Logger } from '../../core/monitoring/observe.ts';
import { createRpcClient, serveCalls } from '../../cluster/links/rpc.ts';
import type { Thread } from './spawn.ts';
import type { StoreEvents, StoreCalls, StoreThreadOptions } from './store-host.ts';

interface StartStoreOptions {
  readonly onShardCount?: StoreEvents['onShardCount'];
  readonly onClusterMap?: StoreEvents['onClusterMap'];
  /** Absent if there are no other nodes to query. */
  readonly waitForEngineAccess?: () => Promise<void>;
  readonly options: Omit<StoreThreadOptions, 'control' | 'main'>;
  readonly log: Logger;
  readonly spawn: (name: string, workerData: object, transferList: Transferable[]) => Worker;
}

export function startStore(start: StartStoreOptions): Thread<StoreCalls> {
  const { options, waitForEngineAccess = () => Promise.resolve(), log, spawn } = start;
  const { onClusterMap = () => Promise.resolve(), onShardCount = () => Promise.resolve() } = start;
  mkdirSync(options.directory, { recursive: true, mode: 0o700 });
  const control = new MessageChannel();
  const main = new MessageChannel();
  serveCalls(main.port1, log, {
    waitForEngineAccess,
    onClusterMap,
    onShardCount,
  } satisfies StoreEvents);
  const workerData = { ...options, control: control.port2, main: main.port2 };
  const worker = spawn('store-thread', workerData satisfies StoreThreadOptions, [
    control.port2,
    main.port2,
  ]);
  const calls = createRpcClient<StoreCalls>(control.port1, {
    // These calls do not have a timeout. Recovery can take minutes, and so can copying files that cannot be shared. The
    // shutdown timeout is enforced in run.ts.
    unbounded: ['open', 'start', 'waitForLeaders', 'stop', 'hold'],
  });
  return { worker, calls };
}
