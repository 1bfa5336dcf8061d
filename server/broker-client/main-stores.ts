/** The main thread's client for the stores of all nodes, using its own Links. */
import type { MessagePort } from 'node:worker_threads';
import type { Logger } from '../../core/observe.ts';
import { RECORD, idAt, positionAt } from '../../core/record.ts';
import { Stores } from '../../gateways/stores.ts';
import type { Cluster } from '../storage/cluster.ts';
import { linkSource } from '../links/link-source.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../services/system/real-time.ts';

export interface MainStoresParts {
  readonly log: Logger;
  readonly cluster: Cluster;
  /** One end of a Link to the first store. */
  readonly port: MessagePort;
  /** The numbers of all nodes that have a store, starting with the node of `port`. */
  readonly nodes: readonly number[];
  /** Connects an additional Link to the store of the given node. */
  readonly connectStore: (port: MessagePort, node: number) => Promise<void>;
}

/** Handlers for unsolicited notifications. */
interface Told {
  readonly row: (conversation: Uint8Array, head: number) => void;
  readonly resync: () => void;
}

const NOTHING: Told = { row: () => undefined, resync: () => undefined };

export class MainStores extends Stores {
  readonly #listeners: Set<() => void>;

  /** Does not start the Links. */
  constructor(parts: MainStoresParts, told: Told = NOTHING) {
    const { cluster, log, nodes, port, connectStore } = parts;
    const listeners = new Set<() => void>();
    const stirred = (): void => {
      for (const heard of listeners) heard();
    };
    super({
      connect: nodes.map((node, i) =>
        linkSource(i === 0 ? port : undefined, (further) => connectStore(further, node)),
      ),
      shardCount: cluster.shards,
      clock: REAL_CLOCK,
      timers: REAL_TIMERS,
      log,
      pushed: (kind, at, slab) => {
        if (kind === RECORD.row) told.row(idAt(slab, at), positionAt(slab, at));
        else if (kind === RECORD.resync) told.resync();
        if (kind === RECORD.progress || kind === RECORD.resync) stirred();
      },
      slabDone: () => undefined,
      connected: (_, isFirst) => {
        if (!isFirst) told.resync();
        stirred();
      },
    });
    this.#listeners = listeners;
  }

  /**
   * Calls `heard` whenever a store reports that a shard has advanced (five times per second), until the returned
   * function is called.
   */
  listen(heard: () => void): () => void {
    this.#listeners.add(heard);
    return () => void this.#listeners.delete(heard);
  }
}
