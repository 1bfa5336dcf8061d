/** The client that the main thread uses to talk to the stores on all nodes. It has its own Links. */
import type { MessagePort } from 'node:worker_threads';
import type { Link } from '../../core/wire/link.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import { RECORD, idAt, positionAt, shardAt } from '../../core/wire/record.ts';
import { Stores } from '../../api/store-client/stores.ts';
import type { Cluster } from '../../platform/data-directory/cluster.ts';
import { createLinkSource } from '../links/link-source.ts';
import type { StoreDialer } from '../links/store-dialer.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../platform/system/real-time.ts';

export interface MainStoresOptions {
  readonly log: Logger;
  readonly cluster: Cluster;
  /** One end of a Link to the first store. */
  readonly port: MessagePort;
  /** The numbers of all nodes that have a store, starting with the node that `port` is connected to. */
  readonly nodes: readonly number[];
  /** Connects an additional Link to the store of the given node. */
  readonly connectStore: (port: MessagePort, node: number) => Promise<void>;
  /** If set, Links to other nodes do not use `connectStore`. */
  readonly dialer?: StoreDialer | undefined;
  readonly onSplit?: (shards: number) => void;
  /** Receives each new cluster map. Absent on a standalone server. */
  readonly onMap?: ((bytes: Uint8Array) => void) | undefined;
}

/** Handlers for unsolicited notifications. */
interface StoreNotifications {
  readonly onRow: (conversation: Uint8Array, head: number) => void;
  /** Called when pushes were missed: in one shard, or in any shard after a new Link. */
  readonly onResync: (shard?: number) => void;
  /** While a service waits for rows, quiet Links ping as often as those of a gateway. */
  readonly hasSubscribers: () => boolean;
}

const NOTHING: StoreNotifications = {
  onRow: () => undefined,
  onResync: () => undefined,
  hasSubscribers: () => false,
};

export class MainStores extends Stores {
  readonly #listeners: Set<() => void>;

  /** The constructor does not start the Links. */
  constructor(options: MainStoresOptions, notifications: StoreNotifications = NOTHING) {
    const { cluster, log, nodes, port, connectStore, dialer, onMap } = options;
    const listeners = new Set<() => void>();
    const stirred = (): void => {
      for (const listener of listeners) listener();
    };
    const createSource = (node: number, first?: MessagePort): (() => Link) => {
      const connectPort = createLinkSource(first, (further) => connectStore(further, node));
      return () => dialer?.dial(node, () => !notifications.hasSubscribers()) ?? connectPort();
    };
    super({
      connect: nodes.map((node, i) => createSource(node, i === 0 ? port : undefined)),
      nodes,
      ...(onMap && { cluster: { connectNode: (node: number) => createSource(node)(), onMap } }),
      shardCount: cluster.shards,
      onSplit: options.onSplit,
      clock: REAL_CLOCK,
      timers: REAL_TIMERS,
      log,
      onPush: (kind, at, slab) => {
        if (kind === RECORD.row) notifications.onRow(idAt(slab, at), positionAt(slab, at));
        else if (kind === RECORD.resync) notifications.onResync(shardAt(slab, at));
        if (kind === RECORD.progress || kind === RECORD.resync) stirred();
      },
      onSlabDone: () => undefined,
      onConnected: (_, isFirst) => {
        if (!isFirst) notifications.onResync();
        stirred();
      },
    });
    this.#listeners = listeners;
  }

  /**
   * Calls `heard` whenever a store reports that a shard has advanced, which happens five times per second. Returns a
   * function that unsubscribes.
   */
  listen(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }
}
