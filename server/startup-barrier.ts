/** Connects the level barrier (cluster/membership/level-barrier.ts) to a starting node. */
import type { ClusterService } from '../admin/cluster-service.ts';
import { FEATURE_LEVEL_MIN } from '../broker/conversation/features.ts';
import { getSettingsKey } from '../broker/placement/shard-settings.ts';
import { MainStores, type MainStoresOptions } from '../cluster/links/main-stores.ts';
import { waitForMinimumLevel } from '../cluster/membership/level-barrier.ts';
import type { Membership } from '../cluster/membership/membership.ts';
import type { Logger } from '../core/monitoring/observe.ts';
import { BrokerClient } from '../platform/broker-client/broker-client.ts';
import type { Cluster } from '../platform/data-directory/cluster.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../platform/system/real-time.ts';
import type { StoreCalls } from './threads/store-host.ts';

interface StartupBarrierOptions {
  readonly cluster: Cluster;
  readonly hasOldData: boolean;
  readonly store: StoreCalls | undefined;
  readonly membership: Membership;
  readonly nodes: ClusterService;
  readonly buildStoresOptions: () => Promise<MainStoresOptions>;
  readonly onWaiting: (reason: string) => Promise<void>;
  readonly isStopping: () => boolean;
  readonly log: Logger;
}

/** Call after the store has started. Rejects if the node stops first. */
export async function passStartupBarrier(options: StartupBarrierOptions): Promise<void> {
  const { cluster, store, membership, nodes } = options;
  // A node that holds every shard usually needs no Links.
  let connecting: Promise<MainStores> | undefined;
  const connect = async (): Promise<MainStores> => {
    const stores = new MainStores(await options.buildStoresOptions());
    stores.start();
    return stores;
  };
  try {
    await waitForMinimumLevel({
      ...options,
      countShards: () => cluster.shards,
      readLocalLevels: async () => (await store?.getFeatureLevels()) ?? [],
      confirmShard: async (shard) => {
        const broker = new BrokerClient(await (connecting ??= connect()));
        await broker.requireLevel(getSettingsKey(shard), FEATURE_LEVEL_MIN);
      },
      listOtherNodes: () => nodes.listOtherNodes(),
      isBroker: (node) => membership.brokers.includes(node),
      fetchNodeLevel: async (node) => (await nodes.getCalls(node).getFeatureLevel({})).level,
      clock: REAL_CLOCK,
      timers: REAL_TIMERS,
    });
  } finally {
    (await connecting)?.stop();
  }
}
