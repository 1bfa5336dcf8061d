/**
 * Reconciles the membership of each shard that this store leads with the shard's placement. A new member joins as a
 * learner and becomes a voter once it has nearly caught up. A member that is no longer in the placement is removed.
 * Changes happen one step at a time, because Raft rejects a change until the previous one is committed.
 *
 * The placement comes from the cluster map. Until a cluster has a map, each node computes the placement from its own
 * list, and the lists differ during a rolling restart. Membership then does not change while any node is known to
 * disagree, and a listed node loses a shard only after all nodes have reported that they use the same list.
 */
import { crc32 } from 'node:zlib';
import type { ReplicaId } from '../../../core/ids.ts';
import { LEADERS_FLAG } from '../../../core/wire/record-flags.ts';
import type { ConfigurationTarget, FollowerStatus } from '../../consensus/contract.ts';
import type { Configuration } from '../../consensus/message.ts';
import type { ClusterMap } from '../../placement/cluster-map.ts';
import type { Placement } from '../../placement/replica-placement.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';
import { isSplitPending } from '../split/split-progress.ts';
import type { StoreOptions } from '../store-options.ts';
import {
  Announcements,
  getListChecksum,
  packProgress,
  unpackVersion,
  type PlacementRecord,
} from './announcements.ts';
import { Audience } from './audience.ts';
import type { LeaderPreferences } from './leader-preferences.ts';
import { coordinate } from './map-coordinator.ts';
import type { MapReplica } from './map-replica.ts';
import { isQuiet, NearPeers } from './near-peers.ts';

export class Members {
  readonly #options: StoreOptions;
  readonly #maps: MapReplica;
  readonly #send: (record: PlacementRecord) => void;
  readonly #heard: Announcements;
  readonly #placementChecksum: number;
  readonly #listChecksum: number;
  readonly audience: Audience;
  /** Undefined in a small cluster. */
  #near: NearPeers | undefined;
  /** The map that this store had at the check before the last. */
  #earlierMap: ClusterMap | undefined;

  constructor(options: StoreOptions, maps: MapReplica, send: (record: PlacementRecord) => void) {
    this.#options = options;
    this.#maps = maps;
    this.#send = send;
    this.audience = new Audience(options.replica);
    this.#heard = new Announcements(options.replica);
    this.#placementChecksum = crc32(JSON.stringify(maps.listPlacement));
    this.#listChecksum = options.cluster === undefined ? 0 : getListChecksum(options.cluster.list);
  }

  /** The peers whose clocks this store compares with its own. */
  get clockPeers(): readonly ReplicaId[] {
    return this.#near === undefined ? this.#maps.peers : [...this.#near.peers];
  }

  /** Returns true if the peer has started to listen again, and should not have to wait for the next `check`. */
  onAnnouncement(record: PlacementRecord): boolean {
    const { peer, flags, position: version, count } = record;
    this.#heard.record(record);
    if (flags !== LEADERS_FLAG.places) return false;
    // A restarted store announces its old version to all, and must not receive a map from each.
    if (this.audience.needs(peer) && !this.#isMapInFlight) this.#maps.onPeerVersion(peer, version);
    return this.audience.recordReceived(peer, count === 1, version);
  }

  /**
   * Whether a leader's announcement allows this store to delete its copy of the shard. The leader has committed a
   * configuration without this replica, and both stores use the same map, which places the shard elsewhere.
   */
  isDismissed({ flags, position: term, extra }: PlacementRecord, { log }: ShardUnit): boolean {
    // A leader from an earlier term may not know about members that were added later.
    if (flags !== LEADERS_FLAG.leadsWithoutYou || term < log.lastLeaderTerm) return false;
    return this.#maps.map === undefined || unpackVersion(extra) === this.#version;
  }

  /** Called once per second, with all shards and with those that are local or leaderless. Returns the peers that were sent an announcement. */
  check(
    units: readonly ShardUnit[],
    watched: readonly ShardUnit[],
    preferences: LeaderPreferences,
  ): readonly ReplicaId[] {
    const [options, maps, heard] = [this.#options, this.#maps, this.#heard];
    maps.readStored();
    const { map, peers } = maps;
    this.#earlierMap = this.#near?.map;
    if (map === undefined || !isQuiet(map, options.limits.scopedRoutesNodesMin))
      this.#near = undefined;
    else if (this.#near?.map !== map)
      this.#near = new NearPeers(map, options.replica, options.cluster?.list);
    const needed = this.#near?.findNeeded(watched, () =>
      peers.filter((peer) => !this.audience.hasConfirmed(peer, this.#version)),
    );
    heard.tick(peers, needed);
    const checksum = this.#checksum;
    // A peer whose map predates this store does not announce itself here, and the brokers that it knows may be gone.
    for (const peer of heard.listSilent()) maps.onPeerVersion(peer, 0);
    const isDisputed = maps.map === undefined && heard.isDisputed(maps.peers, checksum);
    for (const unit of watched) {
      if (!unit.shard.isServing) continue;
      const mayChange = !isDisputed || this.#hasLostVoter(unit);
      if (mayChange && !isSplitPending(unit, units)) this.#reconcile(unit);
    }
    const audience = this.audience.tick(peers, needed);
    this.announce(watched, audience);
    const settings = units[0]?.machine.settings;
    if (settings !== undefined)
      coordinate({ options, maps, heard, preferences, checksum, settings });
    return audience;
  }

  /** Announces this store's map version and all shards that it leads. */
  announce(units: readonly ShardUnit[], peers: readonly ReplicaId[]): void {
    const own = {
      flags: LEADERS_FLAG.places,
      shard: 0,
      position: this.#version,
      extra: this.#checksum,
    };
    for (const peer of peers)
      this.#send({ ...own, peer, count: Number(this.audience.recordSent(peer)) });
    for (const unit of units) if (unit.shard.isServing) this.announceLeader(unit, peers);
  }

  /**
   * Lists the leaderless shards that the map places on this store, each with another of its brokers. If logs are on an
   * engine and all disks were lost, no leader contacts this store, so it must fetch these shards by itself.
   */
  *findLeaderless(units: readonly ShardUnit[]): Iterable<readonly [number, ReplicaId]> {
    const { replica, engines } = this.#options;
    if (engines?.url === undefined) return;
    for (const { log } of units) {
      const place = this.#maps.map?.placement[log.shard] ?? [];
      if (place.includes(replica) && log.leader === 0)
        yield [log.shard, place.find((node) => node !== replica) ?? replica];
    }
  }

  /** Announces the shard's leader and its progress, by default to all other stores, including those without a replica. */
  announceLeader(
    { shard: { shard }, log }: ShardUnit,
    peers: readonly ReplicaId[] = this.#maps.peers,
  ): void {
    const place = this.#getPlacement(shard);
    const isSettled = [log.status.configuration, log.appliedConfiguration].every(
      (one) => one.outgoing.length === 0 && computeNextStep(one, place) === undefined,
    );
    const extra = packProgress(this.#version, isSettled);
    const count = log.appliedConfiguration.voters.find((id) => !place.includes(id)) ?? 0;
    const record = { flags: LEADERS_FLAG.leads, shard, position: log.leaderTerm, extra, count };
    this.#heard.record({ ...record, peer: this.#options.replica });
    const isAgreed = this.#isAgreed;
    for (const peer of peers) {
      const isKept = !isAgreed || place.includes(peer) || log.hasMember(peer);
      this.#send({ ...record, peer, flags: isKept ? record.flags : LEADERS_FLAG.leadsWithoutYou });
    }
  }

  #reconcile({ shard: { shard }, log }: ShardUnit): void {
    const { replica, nodes } = this.#options;
    const { configuration, followers } = log.status;
    // A leader that is not in the placement remains a voter until it has transferred leadership (leaders.ts).
    const staying = configuration.voters.filter(
      (id) => id === replica || (nodes.includes(id) && !this.#isAgreed),
    );
    const wanted = [...new Set([...this.#getPlacement(shard), ...staying])];
    const target = computeNextStep(configuration, wanted);
    if (target !== undefined && canCommit(target.voters, followers)) log.reconfigure(target);
  }

  /** Whether a large cluster's map is so new that announcements may have crossed the coordinator's copies. */
  get #isMapInFlight(): boolean {
    return this.#earlierMap !== undefined && this.#earlierMap !== this.#maps.map;
  }

  get #version(): number {
    return this.#maps.map?.version ?? 0;
  }

  get #checksum(): number {
    return this.#maps.map === undefined ? this.#placementChecksum : this.#listChecksum;
  }

  get #isAgreed(): boolean {
    const { map, peers } = this.#maps;
    return map !== undefined || this.#heard.countAgreeing(peers, this.#checksum) === peers.length;
  }

  /**
   * Whether any member is both unresponsive and no longer in the node list. If so, the shard would not survive the next
   * restart.
   */
  #hasLostVoter({ log }: ShardUnit): boolean {
    const { nodes } = this.#options;
    return log.status.followers.some(({ id, isActive }) => !isActive && !nodes.includes(id));
  }

  #getPlacement(shard: number): Placement {
    return this.#maps.placement[shard] ?? [];
  }
}

/**
 * Whether most of these voters work. A follower that has acknowledged nothing may be waiting for its state, although it
 * counts as active. It cannot vote until a leader sends that state, so a majority that needs it would never form.
 */
export function canCommit(
  voters: readonly ReplicaId[],
  followers: readonly FollowerStatus[],
): boolean {
  const down = followers.filter(({ isActive, match }) => !isActive || match === 0);
  return down.filter(({ id }) => voters.includes(id)).length * 2 < voters.length;
}

/** Returns undefined if the membership already matches the target or is in the process of changing to it. */
export function computeNextStep(
  { voters, outgoing, learners }: Configuration,
  wanted: readonly ReplicaId[],
): ConfigurationTarget | undefined {
  if (outgoing.length > 0) return undefined;
  const fresh = wanted.filter((id) => !voters.includes(id));
  const isSame = fresh.length === 0 && voters.length === wanted.length && learners.length === 0;
  if (isSame) return undefined;
  const doLearn = fresh.every((id) => learners.includes(id));
  return doLearn ? { voters: wanted, learners: [] } : { voters, learners: fresh };
}
