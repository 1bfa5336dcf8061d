/** Manages a store's Links to its gateways and notifies the gateways about its shards. */
import type { Clock, Timers } from '../../../core/clock.ts';
import type { Link } from '../../../core/wire/link.ts';
import { prependNodeIds } from '../../../core/wire/node-ids.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import { RELAY_QUERY } from '../../../core/wire/query.ts';
import { RECORD, type RecordHeader } from '../../../core/wire/record.ts';
import type { Planner } from '../../fanout/planner.ts';
import { Replay } from '../../fanout/replay.ts';
import { Routes } from '../../fanout/routes.ts';
import { getBrokers, type ClusterMap } from '../../placement/cluster-map.ts';
import { encodeClusterMap } from '../map-codec.ts';
import type { ShardMap } from '../../placement/shard-map.ts';
import type { Responder } from '../commands/pending-responses.ts';
import { REJECTIONS } from '../commands/rejections.ts';
import type { StoreBudget } from '../commands/store-budget.ts';
import type { QueryHandler } from '../contract.ts';
import { isQuiet } from '../peers/near-peers.ts';
import type { LocalShards } from '../shard/local-shards.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';
import { GatewayLink } from './gateway-link.ts';
import type { GroupCounts } from './group-counts.ts';
import { UserRelay } from './user-relay.ts';
import { sameBytes } from '../../../core/bytes.ts';

interface GatewaysOptions {
  readonly map: ShardMap;
  /** From this many brokers on, gateways receive the map's version instead of the map. */
  readonly quietBrokersMin: number | undefined;
  readonly budget: StoreBudget;
  readonly log: Logger;
  readonly clock: Clock;
  readonly timers: Timers;
  /** Schedules `flush` to run at the end of the current event loop iteration. */
  readonly schedule: (flush: () => void) => void;
  readonly submit: (command: Uint8Array, from: Responder, request: number) => void;
}

/** The components that are available once a store has recovered. */
interface RecoveredStore {
  readonly units: readonly ShardUnit[];
  readonly local: LocalShards;
  readonly planner: Planner;
  readonly counts: GroupCounts;
  readonly queries: QueryHandler;
}

/** With scoped routes, Links take turns to receive progress. Resumes then repeat more, and journal consumers wake later. */
export const PROGRESS_LINKS_MAX = 16;

interface EncodedMap {
  readonly map: ClusterMap;
  readonly header: RecordHeader;
  readonly payload: Uint8Array;
}

export class Gateways {
  readonly routes: Routes = new Routes();
  readonly links: Set<GatewayLink> = new Set();
  readonly #options: GatewaysOptions;
  readonly #relay: UserRelay;
  #store: RecoveredStore | undefined;
  #isClosed = false;
  #clusterMap: ClusterMap | undefined;
  #encoded: EncodedMap | undefined;
  readonly #initialShards: number;
  #isQuiet = false;
  /** The Links that the next round visits even if it is not their turn. */
  readonly #behind = new Set<GatewayLink>();
  /** The Links whose turn has not come yet. */
  #rotation: Iterator<GatewayLink, undefined> = this.links.values();
  /** Any Link that has had scoped routes. It may have closed. */
  #scopedLink: GatewayLink | undefined;
  /** The shards whose joins were confirmed in the last round, each with the shard count at that time. */
  #confirmedJoins = new Map<number, number>();
  /** Undefined after a leadership change, until the list is needed again. */
  #ledShards: readonly number[] | undefined;

  constructor(options: GatewaysOptions) {
    this.#options = options;
    this.#initialShards = options.map.shards;
    this.#relay = new UserRelay({
      ...options,
      routes: this.routes,
      getShard: (key) => options.map.getShard(key),
      isLeading: (shard) => this.#store?.units[shard]?.shard.isLeading === true,
    });
  }

  /** Called when the store has recovered. Queries are rejected until then. */
  serve(store: RecoveredStore): void {
    this.#store = store;
    this.#ledShards = undefined;
    for (const link of this.links) this.#behind.add(link);
  }

  attach(link: Link, clusterMap: ClusterMap | undefined): void {
    // When the gateway retries, it will connect to this store's replacement.
    if (this.#isClosed) return link.close();
    const { budget, log, schedule, submit } = this.#options;
    this.#setMap(clusterMap);
    const isMapDelayed = this.#isQuiet;
    let replay: Replay | undefined;
    const gateway: GatewayLink = new GatewayLink({
      link,
      listLedShards: () => this.#listLedShards(),
      routes: this.routes,
      queries: {
        query: (query, reply) => {
          const { method, caller, request } = query;
          if (this.#store === undefined) reply.error(REJECTIONS.starting);
          else if (method === RELAY_QUERY.hint) this.#relay.sendHint(caller, request, reply);
          else if (method === RELAY_QUERY.devices) this.#relay.findDevices(caller, request, reply);
          else this.#store.queries.query(query, reply);
        },
      },
      log,
      timers: this.#options.timers,
      schedule,
      onCommand: submit,
      onTyping: (conversation, user, state) => this.#handleTyping(conversation, user, state),
      onDeviceReport: (request, report) => this.#relay.onReport(gateway, request, report),
      onMapVersions: () => {
        if (isMapDelayed) this.#announceMap([gateway]);
      },
      onMapRequest: () => this.#writeMap(gateway),
      onBehind: () => void this.#behind.add(gateway),
      onClose: (ended) => {
        this.links.delete(ended);
        this.#behind.delete(ended);
        this.#relay.onGatewayClose(ended);
      },
      getLeaderTerm: (shard) => {
        const unit = this.#store?.units[shard];
        return unit?.shard.isLeading === true ? unit.log.leaderTerm : 0;
      },
      getSource: (shard) => this.#store?.units[shard]?.feedSource,
      replay: (source, cursor, replayBudget) => {
        if (this.#store === undefined) return 'lost';
        replay ??= new Replay({ planner: this.#store.planner, routes: this.routes, gateway });
        return replay.run(source, cursor, replayBudget);
      },
      onResume: (shard) => this.#store?.counts.repeatUnreadCounts(shard),
      countRejection: (kind) => budget.countRejection(kind),
    });
    this.links.add(gateway);
    this.sendShardCount([gateway]);
    gateway.listen();
    if (!isMapDelayed) this.#writeMap(gateway);
  }

  sendShardCount(links: Iterable<GatewayLink> = this.links): void {
    const { shards } = this.#options.map;
    if (shards === this.#initialShards) return;
    for (const link of links) link.out.begin({ kind: RECORD.shardCount, extra: shards }, 0);
  }

  sendMap(map: ClusterMap): void {
    this.#setMap(map);
    this.#announceMap(this.links);
  }

  #setMap(map: ClusterMap | undefined): void {
    if (map === this.#clusterMap) return;
    this.#clusterMap = map;
    this.#isQuiet = map !== undefined && isQuiet(map, this.#options.quietBrokersMin);
  }

  #announceMap(links: Iterable<GatewayLink>): void {
    const header = { kind: RECORD.mapVersion, position: this.#clusterMap?.version ?? 0 };
    for (const link of links)
      if (this.#isQuiet) link.out.begin(header, 0);
      else this.#writeMap(link);
  }

  #writeMap(link: GatewayLink): void {
    const map = this.#clusterMap;
    if (map === undefined) return;
    if (this.#encoded?.map !== map) this.#encoded = this.#encodeMap(map);
    link.out.write(this.#encoded.header, this.#encoded.payload);
  }

  #encodeMap(map: ClusterMap): EncodedMap {
    const { payload, ...list } = prependNodeIds(getBrokers(map.members), encodeClusterMap(map));
    const header = { kind: RECORD.clusterMap, position: map.version, ...list };
    return { map, header, payload };
  }

  /** Called when the store gains or loses leadership of the shard. */
  onLeadershipChange(shard: number): void {
    if (this.#store?.units[shard]?.shard.isLeading === true) this.#store.queries.onLeading?.(shard);
    this.#relay.onLeadershipChange(shard);
    this.#ledShards = undefined;
    for (const link of this.links) {
      link.notifyLeadership(shard);
      link.feed.onLeadershipChange(shard);
      this.#behind.add(link);
    }
  }

  /** Reports the index up to which everything has been sent, along with any gaps. */
  reportProgress(): void {
    this.#store?.queries.expire?.();
    this.#confirmJoins();
    for (const link of [...this.#behind]) {
      for (const [shard, shards] of this.#confirmedJoins) link.confirmJoins(shard, shards);
      if (!link.isWritable) continue;
      this.#behind.delete(link);
      link.catchUp();
    }
    const units = this.#store?.local.units ?? [];
    // Only a shard's leader knows what it has sent.
    const led = units.filter(({ shard }) => shard.isLeading);
    for (const link of this.#takeTurn()) {
      if (!link.isWritable) continue;
      link.catchUp();
      for (const { shard } of led) link.feed.reportProgress(shard.shard, shard.applied);
    }
    for (const unit of units) if (!unit.shard.isLeading) this.#reportOutage(unit);
  }

  /** Returns the Links that receive progress in this round. */
  #takeTurn(): Iterable<GatewayLink> {
    const { size } = this.links;
    if (size <= PROGRESS_LINKS_MAX || !this.#hasScopedRoutes()) return this.links;
    const count = size / Math.ceil(size / PROGRESS_LINKS_MAX);
    const due: GatewayLink[] = [];
    while (due.length < count) {
      const { value } = this.#rotation.next();
      if (value === undefined) this.#rotation = this.links.values();
      else due.push(value);
    }
    return due;
  }

  #hasScopedRoutes(): boolean {
    if (this.#scopedLink === undefined || !this.links.has(this.#scopedLink))
      this.#scopedLink = [...this.links].find((link) => link.hasScopedRoutes);
    return this.#scopedLink !== undefined;
  }

  /** Gateways forget an outage unless every round repeats it, so this cannot wait for a Link's turn. */
  #reportOutage({ shard, log }: ShardUnit): void {
    const isEngineAway = log.isEngineAway && log.leader === 0;
    // After a storage error, the other replicas continue without this one.
    if (!isEngineAway && !(shard.isHalted && (shard.fault !== undefined || log.isAlone))) return;
    for (const link of this.links) {
      if (!link.isWritable) continue;
      if (isEngineAway) link.notifyEngineUnavailable(shard.shard);
      else link.notifyStopped(shard.shard);
    }
  }

  /** Holds commits in the shards that this store leads, and finds those that directory reads need not wait for. */
  #confirmJoins(): void {
    const { shards } = this.#options.map;
    const confirmed = new Map<number, number>();
    for (const number of this.#isQuiet ? this.#listLedShards() : []) {
      const unit = this.#store?.units[number];
      if (unit?.shard.isServing !== true || unit.modulus !== shards) continue;
      if (unit.heldCommits.confirm(unit.shard.applied, shards)) confirmed.set(number, shards);
    }
    if ([...confirmed.keys()].some((shard) => this.#confirmedJoins.get(shard) !== shards))
      for (const link of this.links) this.#behind.add(link);
    this.#confirmedJoins = confirmed;
  }

  close(): void {
    this.#isClosed = true;
    for (const link of [...this.links]) link.close();
  }

  #listLedShards(): readonly number[] {
    const units = this.#store?.units ?? [];
    return (this.#ledShards ??= units
      .filter(({ shard }) => shard.isLeading)
      .map(({ shard }) => shard.shard));
  }

  #handleTyping(conversation: Uint8Array, user: Uint8Array, state: number): void {
    const unit = this.#store?.units[this.#options.map.getShard(conversation)];
    if (unit?.shard.isServing !== true || unit.quarantine.get(conversation) !== undefined) return;
    // It is not worth loading a conversation just for a typing event. If users are typing in it, it should already be
    // in memory.
    const view = unit.machine.view(conversation);
    if (view === undefined || view.closed || view.blocked) return;
    if (view.getMembership(user) !== 'member') return;
    const restriction = view.listRestrictions().find((each) => sameBytes(each.user, user));
    if (
      restriction &&
      (restriction.isBanned || restriction.mutedUntilMs > this.#options.clock.nowMs())
    )
      return;
    this.#store?.planner.sendTyping(unit.effects.place, view, { user, isTyping: state === 1 });
  }
}
