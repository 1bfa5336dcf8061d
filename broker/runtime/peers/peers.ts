/** All communication between this store and the stores that hold other replicas of its shards. */
import type { Timer } from '../../../core/clock.ts';
import { COMMAND_KIND, commandKind } from '../../../core/commands/command.ts';
import { ParleyError, toParleyError } from '../../../core/errors.ts';
import type { ReplicaId } from '../../../core/ids.ts';
import type { Link } from '../../../core/wire/link.ts';
import {
  RECORD,
  countAt,
  forEachRecord,
  extraAt,
  flagsAt,
  handleAt,
  idAt,
  kindAt,
  payloadAt,
  positionAt,
  requestAt,
  shardAt,
  type Slab,
} from '../../../core/wire/record.ts';
import { LEADERS_FLAG } from '../../../core/wire/record-flags.ts';
import { decodeShardList, encodeShardList } from '../../../core/shard-count.ts';
import type { Tasks } from '../../../core/concurrency/tasks.ts';
import type { Message } from '../../consensus/message.ts';
import type { ClusterMap } from '../../placement/cluster-map.ts';
import { decodeClusterMap } from '../map-codec.ts';
import type { SimpleResponder } from '../commands/pending-responses.ts';
import { CommandArena } from '../commands/command-arena.ts';
import type { StoreBudget } from '../commands/store-budget.ts';
import type { Flusher } from '../flush/flusher.ts';
import type { SettingsReconciler } from '../settings-reconciler.ts';
import type { LackingShard } from '../store-recovery.ts';
import type { DeliveryBarrier } from '../journal/delivery-barrier.ts';
import type { EngineManager } from '../log/engine-manager.ts';
import type { StampClock } from '../log/stamp-clock.ts';
import type { ShardReloader } from '../shard/shard-reloader.ts';
import type { LocalShards } from '../shard/local-shards.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';
import { createSnapshots, type Snapshots } from '../snapshots/snapshots.ts';
import type { StoreOptions } from '../store-options.ts';
import type { PlacementRecord } from './announcements.ts';
import type { InboundTransfers } from './inbound-transfers.ts';
import { LeaderBalancer, handOverLeadership, isHealthy } from './leaders.ts';
import { LeaderPreferences } from './leader-preferences.ts';
import { MapReplica } from './map-replica.ts';
import { Members } from './members.ts';
import { PeerClocks } from './peer-clocks.ts';
import { countTransfers, type PeerCounts } from './peer-counts.ts';
import { PeerLinks, readCheckpoint } from './peer-links.ts';
import { decodePeerMessage } from './peer-message.ts';
import { PeerResponder } from './peer-requests.ts';
import { StateComparison } from './state-comparison.ts';
import { StateTransfers } from './state-transfers.ts';
import { buildShardReports, type StoreReport } from './store-report.ts';
import { FaultHandler } from '../quarantine/fault-handler.ts';

/** How often to check shard membership against the configuration. */
const ALIGN_MS = 1000;
/** How long shutdown waits for other stores to take over this store's shards. */
const HAND_OVER_MS = 1000;
const HANDOVER_POLL_MS = 5;

/** The maximum number of committed entries per shard that can be queued while state is loading. */
const UNAPPLIED_MAX = 8192;

type PeerResponseCallback = (isDone: boolean) => void;

interface ServeDependencies {
  readonly units: readonly ShardUnit[];
  readonly local: LocalShards;
  readonly flusher: Flusher;
  readonly reloader: ShardReloader;
  readonly tasks: Tasks;
  readonly waits: DeliveryBarrier;
  readonly settings: SettingsReconciler;
  readonly stamps: StampClock;
  readonly budget: StoreBudget;
  readonly engines: EngineManager;
}

export class Peers {
  readonly #options: StoreOptions;
  readonly #arm: () => void;
  readonly #links: PeerLinks;
  readonly maps: MapReplica;
  readonly #members: Members;
  #units: readonly ShardUnit[] = [];
  #local: LocalShards | undefined;
  #transfers: StateTransfers | undefined;
  #snapshots: Snapshots | undefined;
  #comparison: StateComparison | undefined;
  #faults: FaultHandler | undefined;
  #waits: DeliveryBarrier | undefined;
  #settings: SettingsReconciler | undefined;
  /** Messages from peers are ignored before the store has started and after it has stopped. */
  #isStarted = false;
  #isStopped = false;
  /** Inbound Links from other stores. */
  readonly #accepted = new Set<Link>();
  #reconcileTimer: Timer | undefined;
  readonly #balancer = new LeaderBalancer();
  readonly #preferences: LeaderPreferences;
  readonly #clocks: PeerClocks;
  /** The supported feature level reported by each peer. */
  readonly #levels = new Map<ReplicaId, number>();
  #stamps: StampClock | undefined;
  #budget: StoreBudget | undefined;
  readonly #copy: (entries: Uint8Array) => Uint8Array;
  /** The number of unreadable slabs received from other stores. */
  #rejectedFrames = 0;

  constructor(options: StoreOptions, arm: () => void, onAdopt: (map: ClusterMap) => void) {
    const { replica, connectPeer, timers, log } = options;
    this.#options = options;
    this.#arm = arm;
    const arena = new CommandArena();
    this.#copy = (entries) => arena.copy(entries);
    this.#preferences = new LeaderPreferences(options.clock);
    this.#clocks = new PeerClocks({
      replica,
      listPeers: () => this.#members.clockPeers,
      clock: options.clock,
      log,
    });
    this.#links = new PeerLinks({
      replica,
      connect: connectPeer,
      timers,
      log,
      onDial: (peer) => this.#members.audience.reset(peer),
      onLost: (peer) => this.#onLost(peer),
    });
    this.maps = new MapReplica(options, {
      getFirstShard: () => this.#units[0],
      countShards: () => this.#units.length,
      sendToPeer: (peer, map) => this.#links.sendMap(peer, map),
      onAdopt,
      submit: (leader, command, answered) => this.submit(leader, 0, command, answered),
    });
    this.#members = new Members(options, this.maps, (record) => this.#links.sendPlacement(record));
  }

  /** Sets up the components that handle traffic from peers. Called before this store starts participating in the cluster. */
  serve({
    units,
    local,
    flusher,
    reloader,
    tasks,
    waits,
    settings,
    stamps,
    budget,
    engines,
  }: ServeDependencies): InboundTransfers {
    const { replica, storage, clock, timers, log } = this.#options;
    this.#units = units;
    this.#local = local;
    this.#waits = waits;
    this.#settings = settings;
    this.#stamps = stamps;
    this.#budget = budget;
    this.#transfers = new StateTransfers({
      replica,
      state: storage.state,
      units,
      flusher,
      tasks,
      clock,
      timers,
      log,
      send: (record) => this.#links.state(record),
      openLog: (after) => storage.openLog(after),
      sendEntries: (shard, message) => this.#links.send(shard, [message], 'state'),
      reloader,
      maps: this.maps,
      initialShards: this.#options.limits.shards,
      isDiskLow: () => budget.isDiskLow,
    });
    const { arrivals } = this.#transfers;
    this.#snapshots = createSnapshots(this.#options, {
      units,
      local,
      flusher,
      tasks,
      arrivals,
      engines,
      maps: this.maps,
    });
    this.#comparison = new StateComparison({
      replica,
      units,
      local,
      log,
      send: (record) => this.#links.sendSpans(record),
      handOver: (unit) => void handOverLeadership([unit], this.#preferences),
      refetch: (unit) => this.#transfers?.arrivals.refetch(unit),
    });
    this.#faults = new FaultHandler({
      ...this.#options,
      units,
      arrivals,
      reloader,
      stamps,
      links: this.#links,
      schedule: this.#arm,
    });
    return arrivals;
  }

  /** Called when `apply` throws in one of this store's shards. */
  onFault(): void {
    this.#faults?.wake();
  }

  /** `lacking` lists the shards that have no local state. */
  start(lacking: ReadonlyMap<number, LackingShard>): void {
    this.#isStarted = true;
    this.#transfers?.arrivals.start(lacking);
    this.maps.readStored();
    this.#snapshots?.start();
    this.#reconcileTimer = this.#options.timers.every(ALIGN_MS, () => {
      const watched = this.#local?.listWatched() ?? [];
      this.#sendTime(this.#members.check(this.#units, watched, this.#preferences));
      for (const [shard, source] of this.#members.findLeaderless(watched))
        this.#transfers?.arrivals.onLeaderContact(shard, source);
      this.#compareClocks();
      this.#comparison?.check();
      this.#transfers?.pins.check();
      // Decline leadership while the engine is unavailable. A shard handed to this store would wait forever for a
      // claim. A failed replica declines too, because it looks healthy to its leader.
      if (watched.some(({ log, shard }) => log.engineState === 'away' || shard.fault !== undefined))
        this.#declineShards();
      if (this.#preferences.leadsNothing) this.#giveUpLeadership();
      else this.#balancer.rebalance(watched, this.maps.placement, this.#preferences);
      this.#links.closeUnused(this.maps.peers);
      this.#arm();
    });
  }

  /** Called when this store becomes the shard's leader. */
  onLeading(unit: ShardUnit): void {
    this.#members.announceLeader(unit);
  }

  /** A drained store hands over leadership of all its shards, including any that it becomes the leader of later. */
  drain(isDrained: boolean): void {
    this.#preferences.isDrained = isDrained;
    if (isDrained) this.#giveUpLeadership();
    this.#arm();
  }

  set isDiskLow(isLow: boolean) {
    this.#preferences.isDiskLow = isLow;
  }

  #sendTime(peers: readonly ReplicaId[]): void {
    const { clock, settings, checkpoints } = this.#options;
    for (const peer of peers)
      this.#links.sendTime(peer, clock.nowMs(), settings.featureLevel, checkpoints?.getOwn());
  }

  #compareClocks(): void {
    if (this.maps.peers.length === 0) return;
    this.#clocks.check();
    this.#preferences.isClockOff = this.#clocks.isOff;
    this.#stamps?.setAgreement(this.#clocks.isRight);
  }

  #giveUpLeadership(): void {
    this.#declineShards();
    handOverLeadership(this.#local?.units ?? [], this.#preferences);
  }

  #declineShards(): void {
    for (const peer of this.maps.peers)
      if (this.#members.audience.isListening(peer))
        this.#links.sendPreference(peer, LEADERS_FLAG.drained);
  }

  /** Transfers leadership of one of this store's shards to another replica. Leadership then stays with that replica. */
  async transfer(shard: number, to: ReplicaId): Promise<void> {
    const unit = this.#units[shard];
    const heir = unit?.log.status.followers.find(({ id }) => id === to);
    if (unit?.shard.isLeading !== true)
      throw new ParleyError('NOT_LEADER', `this node no longer leads shard ${shard}`);
    if (heir === undefined || !isHealthy(heir, unit.log.status) || !this.#preferences.canLead(to))
      throw new ParleyError(
        'SHARD_UNAVAILABLE',
        `node ${to} cannot lead shard ${shard} now: it is drained, unavailable or far behind`,
      );
    this.#links.sendPreference(to, LEADERS_FLAG.keep, shard);
    this.#preferences.unpin(shard);
    unit.log.transferLeader(to);
    const { clock, timers } = this.#options;
    const untilMs = clock.monotonicMs() + HAND_OVER_MS;
    while (unit.log.status.leader !== to) {
      if (clock.monotonicMs() > untilMs)
        throw new ParleyError(
          'SHARD_UNAVAILABLE',
          `node ${to} did not take over shard ${shard} in time`,
        );
      this.#arm();
      await new Promise<void>((done) => timers.after(HANDOVER_POLL_MS, done));
    }
  }

  report(scope?: 'held'): StoreReport {
    const arrivals = this.#transfers?.arrivals;
    const { lacking = 0, silentMs = 0 } = arrivals ?? {};
    const shards = buildShardReports(
      this.#units,
      (shard) => arrivals?.isAbsent(shard) === true,
      (unit) => this.#snapshots?.hasSnapshot(unit) === true,
      scope,
    );
    return { shards, lacking, silentMs, snapshotsFailing: this.#snapshots?.counts.failing ?? 0 };
  }

  get hearsMost(): boolean {
    return this.#clocks.hearsMost;
  }

  get counts(): PeerCounts {
    return {
      ...countTransfers(this.#transfers),
      differences: this.#comparison?.differences ?? 0,
      linksDown: this.#links.down,
      refusedFrames: this.#rejectedFrames,
      snapshots: this.#snapshots?.counts,
    };
  }

  /** Before shutdown, waits until other stores have taken over leadership of this store's shards or the timeout expires. */
  async handOver(): Promise<void> {
    const { clock, timers } = this.#options;
    this.#reconcileTimer?.cancel();
    const untilMs = clock.monotonicMs() + HAND_OVER_MS;
    while (
      handOverLeadership(this.#units, this.#preferences) > 0 &&
      clock.monotonicMs() < untilMs
    ) {
      this.#arm();
      await new Promise<void>((done) => timers.after(HANDOVER_POLL_MS, done));
    }
  }

  stop(): void {
    this.#isStarted = false;
    this.#isStopped = true;
    this.#reconcileTimer?.cancel();
    this.#transfers?.stop();
    this.#faults?.stop();
    this.#snapshots?.stop();
    this.#links.stop();
    for (const link of [...this.#accepted]) link.close();
  }

  send(shard: number, messages: readonly Message[]): void {
    this.#links.send(shard, messages);
  }

  /** Forwards one of the broker's internal commands, which are safe to apply twice. */
  forwardToLeader(
    shard: number,
    command: Uint8Array,
    from: SimpleResponder,
    request: number,
  ): void {
    const unit = this.#units[shard];
    const { replica } = this.#options;
    const leader = unit?.log.leader ?? replica;
    if (leader === 0 || leader === replica) unit?.shard.receive(command, from, request);
    else
      this.submit(leader, shard, command, (isDone) => {
        if (isDone) from.onCommit(request);
        else from.refused(request);
      });
  }

  /** Submits an internal broker command to the store that leads the shard. */
  submit(
    leader: ReplicaId,
    shard: number,
    command: Uint8Array,
    answered: PeerResponseCallback,
  ): void {
    const header = { kind: RECORD.peerCommand, shard };
    this.#links.request(leader, { header, payload: command }, answered);
  }

  /** Returns the highest feature level that all these replicas are known to support. */
  getFeatureLevel(replicas: readonly ReplicaId[]): number {
    const others = replicas.filter((one) => one !== this.#options.replica);
    const levels = others.map((one) => this.#levels.get(one) ?? 0);
    return Math.min(this.#options.settings.featureLevel, ...levels);
  }

  /** Asks the store that leads these shards to wait until their couriers have nothing pending for the user. */
  awaitDelivery(
    leader: ReplicaId,
    { user, shards }: { readonly user: Uint8Array; readonly shards: readonly number[] },
    answered: PeerResponseCallback,
  ): void {
    const header = { kind: RECORD.delivered, id: user, extra: this.#units.length };
    this.#links.request(
      leader,
      { header, payload: encodeShardList(shards, header.extra) },
      answered,
    );
  }

  /** Called when the replica needs entries that this store no longer has in memory. */
  sendState(shard: number, to: ReplicaId): void {
    this.#transfers?.catchUp(shard, to);
  }

  #onLost(replica: ReplicaId): void {
    if (!this.#isStarted) return;
    this.#members.audience.reset(replica);
    for (const { log } of this.#units) log.onDisconnect(replica);
    this.#local?.onLeadersLost();
    this.#arm();
  }

  accept(link: Link): void {
    // If the Link were left open, the peer would mistake it for a connection to the store that replaces this one.
    if (this.#isStopped) return link.close();
    this.#accepted.add(link);
    const answers = new PeerResponder(link, this.#options.timers);
    const onRecord = (at: number, slab: Slab): void => this.#handleRecord(at, slab, answers);
    link.listen({
      onSlab: (slab) => {
        try {
          forEachRecord(slab, onRecord);
          link.recycle(slab);
        } catch (error) {
          const { log } = this.#options;
          this.#rejectedFrames++;
          log.warn('received invalid data from another store', { cause: String(error) });
          link.close(toParleyError(error));
        }
      },
      onWritable: () => undefined,
      closed: () => void this.#accepted.delete(link),
    });
  }

  #handleRecord(at: number, slab: Slab, answers: PeerResponder): void {
    const request = requestAt(slab, at);
    if (!this.#isStarted) {
      if (request !== 0) answers.refused(request);
      return;
    }
    const shard = shardAt(slab, at);
    const payload = payloadAt(slab, at);
    const kind = kindAt(slab, at);
    if (kind === RECORD.raft) {
      this.#step(shard, decodePeerMessage(payload, this.#options.replica, this.#copy));
    } else if (kind === RECORD.leaders)
      this.#handlePlacement({
        peer: handleAt(slab, at) as ReplicaId,
        flags: flagsAt(slab, at),
        shard,
        position: positionAt(slab, at),
        extra: extraAt(slab, at),
        count: countAt(slab, at),
      });
    else if (kind === RECORD.clusterMap) this.maps.adopt(decodeClusterMap(payload));
    else if (kind === RECORD.clock) this.#handleClock(at, slab);
    else if (kind === RECORD.spans)
      this.#comparison?.onSpans({
        shard,
        peer: handleAt(slab, at) as ReplicaId,
        flags: flagsAt(slab, at),
        version: extraAt(slab, at),
        payload,
      });
    else if (kind === RECORD.state)
      this.#transfers?.receive({
        shard,
        peer: handleAt(slab, at) as ReplicaId,
        transfer: extraAt(slab, at),
        flags: flagsAt(slab, at),
        position: positionAt(slab, at),
        payload,
      });
    else if (kind === RECORD.peerCommand && commandKind(payload) === COMMAND_KIND.quarantine)
      answers.respond(
        request,
        this.#faults?.onReport(shard, handleAt(slab, at) as ReplicaId, payload) === true,
      );
    else if (kind === RECORD.peerCommand) this.#handleCommand(shard, payload, answers, request);
    else if (kind === RECORD.delivered) {
      const listed = decodeShardList(payload, extraAt(slab, at));
      const delivery = this.#waits?.waitLocal(idAt(slab, at).slice(), listed);
      // A store that has not learned of a split would not wait for the new shards.
      const shards = extraAt(slab, at) || this.#options.limits.shards;
      void delivery?.then((isDone) =>
        answers.respond(request, isDone && shards >= this.#units.length),
      );
    }
  }

  #handleClock(at: number, slab: Slab): void {
    const peer = handleAt(slab, at) as ReplicaId;
    this.#clocks.addSample(peer, positionAt(slab, at));
    this.#levels.set(peer, extraAt(slab, at));
    const checkpoint = readCheckpoint(payloadAt(slab, at));
    if (checkpoint !== undefined) this.#options.checkpoints?.onPeer(peer, checkpoint);
  }

  #handlePlacement(record: PlacementRecord): void {
    const { peer, flags, shard, position: term } = record;
    this.#preferences.onAnnouncement(peer, flags, shard);
    if (this.#members.onAnnouncement(record)) {
      this.#members.announce(this.#local?.units ?? [], [peer]);
      this.#sendTime([peer]);
    }
    const unit = this.#units[shard];
    const isLeader = flags === LEADERS_FLAG.leads || flags === LEADERS_FLAG.leadsWithoutYou;
    if (unit === undefined || !isLeader) return;
    unit.log.recordLeader(peer, term);
    if (this.#members.isDismissed(record, unit)) this.#transfers?.arrivals.leave(unit);
  }

  #step(shard: number, message: Message): void {
    const unit = this.#units[shard];
    if (unit === undefined) return;
    if (message.kind === 'heartbeat')
      this.#transfers?.arrivals.onLeaderContact(shard, message.from);
    if (unit.log.isForeign(message))
      throw new ParleyError('MALFORMED', 'a replica acknowledged entries that were never written');
    // Entries stay in memory until they are applied and flushed. The leader resends any that are dropped here.
    if (message.kind === 'append' && message.entries.length > 0 && this.#isFull(unit, message.term))
      return;
    try {
      if (unit.log.hasLostEntries(message)) this.#transfers?.arrivals.onWritesLost(unit);
      else unit.log.step(message);
    } catch (error) {
      // The message has already been validated, so this is a local fault. The replica must not keep running with
      // partially updated state.
      this.#options.onFatal(toParleyError(error));
    }
    this.#arm();
  }

  #isFull(unit: ShardUnit, term: number): boolean {
    const { shard, log } = unit;
    // The quarantine decision follows the backlog. A leader that keeps serving pauses this log instead.
    if (log.isApplyBlocked && this.#faults !== undefined)
      return this.#faults.isLogPaused(unit, term);
    return this.#budget?.isBehind === true || log.committed - shard.applied > UNAPPLIED_MAX;
  }

  /** Other stores are only allowed to submit the broker's internal commands. */
  #handleCommand(
    shard: number,
    command: Uint8Array,
    answers: PeerResponder,
    request: number,
  ): void {
    const kind = commandKind(command);
    const unit = this.#units[shard];
    if (kind === COMMAND_KIND.accountMembership && unit !== undefined)
      unit.shard.receive(command, answers, request);
    else if (kind === COMMAND_KIND.shardSettings)
      this.#settings?.handleChange(shard, command, answers, request);
    else if (kind === COMMAND_KIND.clusterMap)
      this.maps.handleCommand(command, (isDone) => answers.respond(request, isDone));
    else answers.refused(request);
  }
}
