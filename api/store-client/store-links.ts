/** A gateway's Links to all stores. In a cluster, Links open and close as brokers join and leave the cluster map. */
import type { Clock, Timers } from '../../core/clock.ts';
import type { Link } from '../../core/wire/link.ts';
import { splitNodeIds } from '../../core/wire/node-ids.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import { countAt, flagsAt, payloadAt, positionAt, type Slab } from '../../core/wire/record.ts';
import { MapFetcher } from './map-fetcher.ts';
import { StoreLink } from './store-link.ts';

export interface ClusterMapHandlers {
  /** Creates a Link to the store of a node that has joined. If it throws, it is called again later. */
  readonly connectNode: (node: number) => Link;
  /** Called with each newer encoded map, before Links to its new brokers are opened. */
  readonly onMap: (map: Uint8Array) => void;
}

export interface StoreLinksOptions {
  /** One factory function per store, which creates a new Link to that store. If it throws, it is called again later. */
  readonly connect: readonly (() => Link)[];
  /** The stores' node numbers. Required if `cluster` is set. */
  readonly nodes?: readonly number[] | undefined;
  /** If absent, the set of stores never changes. */
  readonly cluster?: ClusterMapHandlers | undefined;
  /** Links defer records if the cluster has at least this many brokers. If absent, they never do. */
  readonly deferredRecordsNodesMin?: number;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

interface StoreLinkEvents {
  readonly onSlab: (store: number, slab: Slab) => void;
  readonly onDial: (store: number) => void;
  readonly onConnect: (store: number, isFirst: boolean) => void;
  readonly onDisconnect: (store: number) => void;
}

export class StoreLinks {
  /** Indexed by store. A node keeps its index, with a stopped Link, after it has left. */
  readonly all: StoreLink[];
  /** True if there is one store and there will never be another. */
  readonly isSingle: boolean;
  readonly #options: StoreLinksOptions;
  readonly #events: StoreLinkEvents;
  readonly #nodes: number[];
  readonly #removed = new Set<number>();
  /** The stores whose Links may have records to flush. */
  readonly #buffered = new Set<number>();
  readonly maps: MapFetcher;
  #version = 0;
  #isDeferring = false;

  constructor(options: StoreLinksOptions, events: StoreLinkEvents) {
    const { connect, nodes, cluster } = options;
    this.#options = options;
    this.#events = events;
    this.maps = new MapFetcher({
      ...options,
      getVersion: () => this.#version,
      request: (store) => this.all[store]?.requestMap(),
    });
    this.#nodes = connect.map((_, store) => nodes?.[store] ?? store);
    this.isSingle = connect.length === 1 && cluster === undefined;
    this.all = connect.map((connectOne, store) => this.#create(store, connectOne, true));
    this.#updateDeferral();
  }

  get brokerCount(): number {
    return this.#nodes.length - this.#removed.size;
  }

  flush(): void {
    if (this.isSingle) return this.all[0]?.flush();
    for (const store of this.#buffered) {
      this.#buffered.delete(store);
      this.all[store]?.flush();
    }
  }

  /** Handles a `clusterMap` record. */
  onMap(at: number, slab: Slab): void {
    const { cluster } = this.#options;
    if (cluster === undefined || positionAt(slab, at) <= this.#version) return;
    this.#version = positionAt(slab, at);
    const header = { flags: flagsAt(slab, at), count: countAt(slab, at) };
    const { ids, rest } = splitNodeIds(payloadAt(slab, at), header);
    const [brokers, known] = [new Set(ids), new Set(this.#nodes)];
    cluster.onMap(rest.slice());
    for (const [store, node] of this.#nodes.entries()) {
      if (brokers.has(node) || this.#removed.has(node)) continue;
      this.#removed.add(node);
      this.all[store]?.stop();
      this.#events.onDisconnect(store);
    }
    for (const node of brokers) {
      if (!known.has(node)) this.#nodes.push(node);
      else if (!this.#removed.delete(node)) continue;
      const store = this.#nodes.indexOf(node);
      const link = this.#create(store, () => cluster.connectNode(node), false);
      this.all[store] = link;
      link.connect();
    }
    this.#updateDeferral();
  }

  #updateDeferral(): void {
    const isOn = this.brokerCount >= (this.#options.deferredRecordsNodesMin ?? Infinity);
    if (isOn === this.#isDeferring) return;
    this.#isDeferring = isOn;
    for (const [store, node] of this.#nodes.entries())
      if (!this.#removed.has(node)) this.all[store]?.setDeferral(isOn);
  }

  /** A Link that is added later never counts as a first connection, because its store has missed the subscriptions. */
  #create(store: number, connect: () => Link, isInitial: boolean): StoreLink {
    const { timers, log } = this.#options;
    const events = this.#events;
    return new StoreLink({
      to: this.isSingle ? 'the store' : `node ${this.#nodes[store]}`,
      connect,
      // In a cluster, a store receives requests only after it has announced that it leads a shard.
      waitsForPeer: !this.isSingle,
      timers,
      log,
      onSlab: (slab) => events.onSlab(store, slab),
      onDial: () => {
        events.onDial(store);
        if (this.#options.cluster !== undefined) this.all[store]?.acceptMapVersions();
        if (this.#isDeferring) this.all[store]?.setDeferral(true);
      },
      onConnect: (isFirst) => events.onConnect(store, isFirst && isInitial),
      onDisconnect: () => {
        this.maps.onDisconnect(store);
        events.onDisconnect(store);
      },
      onBuffered: () => void this.#buffered.add(store),
    });
  }
}
