/** A store consists of its shards, their shared components, the Links to gateways, and the loop that drives them. */
import { commandKey } from '../../core/commands/command.ts';
import { IdleTimer } from '../../core/concurrency/idle-timer.ts';
import { toParleyError, type ParleyError } from '../../core/errors.ts';
import type { ReplicaId } from '../../core/ids.ts';
import type { Link } from '../../core/wire/link.ts';
import type { Metered, MetricSample } from '../../core/monitoring/observe.ts';
import { Tasks } from '../../core/concurrency/tasks.ts';
import type { Wal } from '../../storage-engine/contract.ts';
import type { AccountMachine } from '../account/contract.ts';
import type { RestoredReplica } from '../consensus/contract.ts';
import type { ConversationMachine } from '../conversation/contract.ts';
import { FeedHistories } from '../fanout/feed-history.ts';
import { Planner } from '../fanout/planner.ts';
import type { ClusterMap, MapChange } from '../placement/cluster-map.ts';
import { ShardMap } from '../placement/shard-map.ts';
import { Splitter } from './split/splitter.ts';
import { waitWithTimeout } from './wait-with-timeout.ts';
import { ArchiveReader } from './archive/archive-reader.ts';
import { Archiver } from './archive/archiver.ts';
import type { Responder } from './commands/pending-responses.ts';
import { CommandArena } from './commands/command-arena.ts';
import { REJECTIONS } from './commands/rejections.ts';
import { Residency } from './commands/residency.ts';
import { StoreBudget } from './commands/store-budget.ts';
import { SettingsReconciler } from './settings-reconciler.ts';
import { ErasedShards } from './flush/compaction.ts';
import type { Flusher } from './flush/flusher.ts';
import { DeliveryBarrier } from './journal/delivery-barrier.ts';
import { refillHeads, resumeCourier } from './journal/journal-scan.ts';
import { Gateways } from './links/gateways.ts';
import { GroupCounts } from './links/group-counts.ts';
import { EngineManager } from './log/engine-manager.ts';
import { StampClock } from './log/stamp-clock.ts';
import { TransitionLog } from './log/transition-log.ts';
import type { PeerCounts } from './peers/peer-counts.ts';
import { Peers } from './peers/peers.ts';
import type { StoreReport } from './peers/store-report.ts';
import { BlockCache } from './rows/block-cache.ts';
import { BlockReads } from './rows/block-reads.ts';
import { HotTail } from './rows/hot-tail.ts';
import { LocalShards } from './shard/local-shards.ts';
import { ShardReloader, type ShardArrays } from './shard/shard-reloader.ts';
import { ShardUnit, type StoreDependencies } from './shard/shard-unit.ts';
import { RetentionScanner } from './trims/retention-scanner.ts';
import { Trimmer } from './trims/trimmer.ts';
import { CLOSE_MS, DRAIN_MS, FLUSH_AT_STOP_MS, POLL_MS, PROGRESS_MS } from './store-bounds.ts';
import { COUNTS_EVERY_PROGRESS, TASKS_MAX } from './store-bounds.ts';
import { createFlusher } from './store-flusher.ts';
import { StoreLoop } from './store-loop.ts';
import { collectStoreMetrics } from './store-metrics.ts';
import { getLogSettings, type StoreOptions } from './store-options.ts';
import { StoreReads } from './store-reads.ts';
import { loadSettings, recoverStore, restoreShard, type StoredShard } from './store-recovery.ts';

export class Store implements Metered {
  readonly options: StoreOptions;
  readonly map: ShardMap;
  readonly loop: StoreLoop;
  readonly budget: StoreBudget;
  readonly hotTail: HotTail;
  readonly cache: BlockCache;
  readonly gateways: Gateways;
  readonly engines: EngineManager;
  archiver: Archiver | undefined;
  /** Available once the store has recovered. */
  splitter: Splitter | undefined;
  readonly #tasks: Tasks;
  readonly #stamps: StampClock;
  readonly #peers: Peers;
  readonly #transitions: TransitionLog;
  #units: readonly ShardUnit[] = [];
  readonly #local = new LocalShards(() => this.#units);
  #residency: Residency | undefined;
  #flusher: Flusher | undefined;
  #reads: StoreReads | undefined;
  #blockReads: BlockReads | undefined;
  #counts: GroupCounts | undefined;
  #settings: SettingsReconciler | undefined;
  #wal: Wal | undefined;
  #progressTimer: IdleTimer | undefined;
  #trimmer: Trimmer | undefined;
  #progressRuns = 0;
  #isFatal = false;
  #isClosing = false;
  /** A log failure that occurred during shutdown. */
  #failure: ParleyError | undefined;
  #opening: Promise<unknown> | undefined;

  constructor(options: StoreOptions) {
    const { limits, clock, timers, log } = options;
    this.options = options;
    this.map = new ShardMap(limits.shards);
    this.hotTail = new HotTail({ shards: limits.shards, bytesMax: limits.hotTailBytesMax });
    this.cache = new BlockCache(limits.blockCacheBytesMax);
    this.#stamps = new StampClock(clock, (aheadMs) =>
      log.warn('a clock was ahead: new messages use the current time again', { aheadMs }),
    );
    this.#transitions = new TransitionLog({ timers, log });
    this.#peers = new Peers(options, () => this.loop.arm(), this.#onClusterMap);
    this.#tasks = new Tasks({
      max: TASKS_MAX,
      log,
      onError: (name, error) => this.#onFatal(name, error),
    });
    this.budget = new StoreBudget({
      shards: limits.shards,
      shardBytesMax: limits.uncommittedShardBytesMax,
      storeBytesMax: limits.uncommittedStoreBytesMax,
      unflushedBytes: () => this.hotTail.unflushedBytes,
      unflushedBytesMax: limits.unflushedBytesMax ?? 2 * limits.flushBytesMax,
    });
    this.loop = new StoreLoop({
      clock,
      timers,
      tickMs: limits.tickMs,
      electionTicks: limits.electionTicks,
      rounds: options.rounds,
      canIdle: () => this.#canIdle(),
      onApplied: () => {
        this.#progressTimer?.wake();
        this.#flusher?.onApplied();
      },
      onFatal: (error) => this.#onFatal('wal', error),
      onSpaceChange: (isLow) => {
        this.budget.isDiskLow = isLow;
        this.#peers.isDiskLow = isLow;
        log.warn(
          isLow ? 'the disk is nearly full: sends are rejected' : 'the disk has free space again',
        );
      },
    });
    this.engines = new EngineManager({
      options,
      countShards: () => this.map.shards,
      getLogs: () => this.#units.map((unit) => unit.log),
      hearsMost: () => this.#peers.hearsMost,
      isBehind: () => this.budget.isBehind,
      schedule: this.loop.arm,
      onFatal: (error) => this.#onFatal('engine', error),
    });
    this.gateways = new Gateways({
      clock,
      timers,
      map: this.map,
      quietBrokersMin: limits.scopedRoutesNodesMin,
      budget: this.budget,
      log,
      schedule: this.loop.schedule,
      submit: (command, from, request) => this.submit(command, from, request),
    });
  }

  /**
   * Opens the state store, which takes a lock that prevents other processes from accessing the data. `start` also does
   * this, but you can call this method earlier if you need the lock to protect other files stored alongside it.
   * Idempotent.
   */
  async open(): Promise<void> {
    this.#opening ??= this.options.storage.state.open();
    await this.#opening;
  }

  /** Recovers the store and waits until every shard has a leader. On a single node, this store leads all shards. */
  async start(): Promise<void> {
    await this.recover();
    await this.waitForLeaders();
  }

  /** Resolves when every shard has a local or remote leader. Resolves to false if the store stops first. */
  async waitForLeaders(): Promise<boolean> {
    while (!this.#hasLeaders && !this.#isClosing)
      await new Promise<void>((done) => this.options.timers.after(POLL_MS, done));
    return this.#hasLeaders;
  }

  /**
   * Opens and recovers the store, then starts taking part in its shards' elections. Rejects without changing anything
   * if storage returns an error. A shard may remain leaderless while a majority of its replicas are unavailable.
   */
  async recover(): Promise<void> {
    const { storage } = this.options;
    const { state } = storage;
    await this.open();
    const { found, recovery, lacking } = await recoverStore(this.options, this.#peers.maps);
    this.map.shards = found.length;
    this.gateways.sendShardCount();
    const machines = found.map(() => this.options.createMachine());
    await loadSettings(state, machines, (shard) => !lacking.has(shard));
    const accounts = found.map(() => this.options.createAccounts());
    const deps = this.#assemble(machines);
    const arrays: ShardArrays = { units: [], local: this.#local, machines, accounts };
    for (const [number, shard] of found.entries()) {
      const restored = restoreShard(number, shard, recovery, this.options.engines?.url);
      arrays.units.push(this.#createUnit({ deps, ...arrays }, number, shard, restored));
    }
    this.#units = arrays.units;
    this.#serve(deps, arrays, found);
    await this.#settings?.start(this.options.nodes.length === 1);
    this.#wal = await storage.openWal(recovery, this.loop);
    this.#transitions.start(found.length - lacking.size);
    this.loop.start(this.#wal, this.#local);
    this.#flusher?.start();
    this.#trimmer?.start();
    this.archiver?.start();
    for (const [shard, { courier }] of this.#units.entries()) {
      const applied = found[shard]?.applied.at.index ?? 0;
      this.#tasks.run('store.resume-courier', () =>
        resumeCourier(state, { shard, applied }, courier),
      );
    }
    this.#tasks.run('store.refill-heads', () => this.#refill());
    if (this.options.limits.isIsolated !== true) this.#peers.start(lacking);
    this.splitter?.start();
  }

  /** Serves a gateway's Link. Commands and queries are rejected until the store has recovered. */
  attach(link: Link): void {
    this.#progressTimer?.wake();
    this.gateways.attach(link, this.clusterMap);
  }

  /** The read interface for broker/service. Available once `start` has completed. */
  get reads(): StoreReads {
    return this.#reads as StoreReads;
  }
  get units(): readonly ShardUnit[] {
    return this.#units;
  }
  get flusher(): Flusher | undefined {
    return this.#flusher;
  }
  get residency(): Residency | undefined {
    return this.#residency;
  }
  get blockReads(): BlockReads | undefined {
    return this.#blockReads;
  }

  /** Routes a command to the shard that owns its key. The caller receives exactly one response. */
  submit(bytes: Uint8Array, from: Responder, request: number): void {
    const shard = this.map.getShard(commandKey(bytes));
    const unit = this.#units[shard];
    if (unit === undefined) from.refused(request, REJECTIONS.starting);
    else unit.shard.receive(bytes, from, request);
  }

  /** Accepts a Link from a store that holds other replicas of these shards. */
  acceptPeer(link: Link): void {
    this.#peers.accept(link);
  }

  /** The newest cluster map that this store has seen. Undefined if the cluster has no map yet. */
  get clusterMap(): ClusterMap | undefined {
    return this.#peers.maps.map;
  }

  /** Commits a change to the cluster map. Works on any store. */
  changeClusterMap(change: MapChange): Promise<ClusterMap> {
    return this.#peers.maps.change(change);
  }

  get peerCounts(): PeerCounts {
    return this.#peers.counts;
  }

  /** With `held`, the report omits the shards of other nodes, unless this store holds none. */
  report(scope?: 'held'): StoreReport {
    return this.#peers.report(scope);
  }

  /** While a store is drained, it gives up leadership of every shard that another store can lead. */
  drain(isDrained: boolean): void {
    this.#peers.drain(isDrained);
  }

  /** Transfers leadership of a shard from this store to another replica. Rejects if that replica does not take over. */
  transferShard(shard: number, to: ReplicaId): Promise<void> {
    return this.#peers.transfer(shard, to);
  }

  metrics(): readonly MetricSample[] {
    return collectStoreMetrics(this);
  }

  /**
   * Rejects new commands, completes in-flight commands, flushes and closes. Commands that are still pending at the
   * deadline have an unknown outcome. Idempotent.
   */
  async stop(): Promise<void> {
    if (this.#isClosing) return;
    this.#isClosing = true;
    if (!this.#isFatal) await this.#peers.handOver();
    this.budget.isDraining = true;
    const { clock, timers, storage } = this.options;
    const untilMs = clock.monotonicMs() + DRAIN_MS;
    while (!this.#isIdle && !this.#isFatal && clock.monotonicMs() < untilMs)
      await new Promise<void>((done) => timers.after(POLL_MS, done));
    this.#progressTimer?.cancel();
    this.#settings?.stop();
    this.#trimmer?.stop();
    this.splitter?.stop();
    this.archiver?.stop();
    this.#transitions.stop();
    this.loop.flush();
    this.gateways.close();
    this.#peers.stop();
    this.loop.stop();
    const engines = this.engines.stop();
    try {
      if (!this.#isFatal && !this.loop.isInFlight) {
        const flushed = this.#flusher?.stop(clock.monotonicMs() + FLUSH_AT_STOP_MS);
        await waitWithTimeout(this.options, FLUSH_AT_STOP_MS, { what: 'flush', work: flushed });
        await this.#wal?.close();
      }
    } finally {
      await waitWithTimeout(this.options, CLOSE_MS, {
        what: 'state store',
        work: storage.state.close(),
      });
      await waitWithTimeout(this.options, CLOSE_MS, { what: 'log engine', work: engines });
    }
    if (this.#failure !== undefined) throw this.#failure;
  }

  // ---- internals

  get #hasLeaders(): boolean {
    return this.#units.every(
      ({ shard, log }) => shard.isServing || shard.isStopped || log.isFollowing,
    );
  }

  /** Peers and log engines rely on regular ticks. */
  #canIdle(): boolean {
    const { cluster, nodes } = this.options;
    if (cluster !== undefined || nodes.length > 1) return false;
    return this.#units.every(({ shard, log }) => shard.isServing && log.engineState === 'own');
  }

  get #isIdle(): boolean {
    return !this.loop.isInFlight && this.#units.every(({ shard }) => shard.awaited === 0);
  }

  #assemble(machines: readonly ConversationMachine[]): StoreDependencies {
    const { limits, storage, clock, timers, log, render } = this.options;
    const { state } = storage;
    const { hotTail, cache, budget, map } = this;
    const { routes } = this.gateways;
    const tasks = this.#tasks;
    const local = this.#local;
    const bytesMax = limits.residentBytesMax;
    const residency = new Residency({
      state,
      timers,
      tasks,
      bytesMax,
      listShards: () => local.resident,
    });
    const planner = new Planner({ routes, render, headsMembersMin: limits.groupHeadsMembersMin });
    const getEpoch = (shard: number): number => machines[shard]?.settings.epoch ?? 0;
    const isStopped = (shard: number): boolean => this.#units[shard]?.shard.isStopped === true;
    const counts = new GroupCounts({
      machines,
      isStopped,
      loadConversation: (conversation) => this.reads.loadConversation(conversation),
      planner,
      routes,
      getEpoch,
      clock,
      timers,
    });
    const reads = new BlockReads({
      state,
      hotTail,
      cache,
      archive: new ArchiveReader(this.options.history?.archive, clock),
      requestMerge: (request) => this.#flusher?.requestMerge(request),
    });
    counts.setReads(reads);
    this.#residency = residency;
    this.#counts = counts;
    this.#blockReads = reads;
    return {
      map,
      timers,
      tasks,
      log,
      residency,
      reads,
      hotTail,
      cache,
      planner,
      counts,
      budget,
      wrapLog: this.options.wrapLog,
      arena: new CommandArena(),
      histories: new FeedHistories(),
      stamps: this.#stamps,
      schedule: this.loop.arm,
      stopped: (shard) => {
        this.#progressTimer?.wake();
        if (this.#units[shard]?.shard.fault !== undefined) return this.#peers.onFault();
        // The other replicas continue without this replica. Retire its log so that it does not keep growing.
        this.#units[shard]?.log.retire();
      },
      onLeaderChange: (shard, isLeading) => this.#onLeadershipChange(shard, isLeading),
      prepareSplit: (unit, entry) => this.splitter?.onEntry(unit, entry) === true,
      submit: (destination, command, answerer, request) =>
        this.#peers.forwardToLeader(destination, command, answerer, request),
    };
  }

  #createUnit(
    { deps, machines, accounts }: ShardArrays & { readonly deps: StoreDependencies },
    number: number,
    found: StoredShard,
    restored: RestoredReplica,
  ): ShardUnit {
    this.#stamps.observe(found.applied.stampMs);
    const unit = new ShardUnit({
      number,
      store: deps,
      machine: machines[number] as ConversationMachine,
      accounts: accounts[number] as AccountMachine,
      floor: found.applied.at.index,
      modulus: found.modulus,
      split: found.applied.split,
      quarantines: found.quarantines,
      raft: this.#buildRaftOptions(restored),
    });
    unit.courier.restore(found);
    return unit;
  }

  #serve(deps: StoreDependencies, arrays: ShardArrays, found: readonly StoredShard[]): void {
    const { storage, clock, timers, limits, history } = this.options;

    const { state } = storage;
    const { units, local } = arrays;
    const waits = new DeliveryBarrier({
      ...this.options,
      shards: units,
      request: (replica, question, answered) =>
        this.#peers.awaitDelivery(replica, question, answered),
    });
    const { epoch } = this.options.settings;
    const startMs = clock.nowMs();
    // The clock may have been ahead at the start.
    const getStartMs = (): number => Math.min(startMs, clock.nowMs());
    const readable = { state, shards: units, local, waits, epoch, limits, getStartMs };
    this.#reads = new StoreReads({ ...deps, ...readable });
    this.gateways.serve({
      ...deps,
      ...arrays,
      queries: this.options.createQueryHandler(this.#reads),
    });
    const settings = new SettingsReconciler({
      ...this.options,
      units,
      local,
      state,
      getMap: () => this.clusterMap,
      getFeatureLevel: (replicas) => this.#peers.getFeatureLevel(replicas),
      submit: (leader, shard, command, answered) =>
        this.#peers.submit(leader, shard, command, answered),
    });
    if (limits.isIsolated !== true) this.#settings = settings;
    const erased = new ErasedShards();
    for (const [shard, { isErased }] of found.entries()) if (isErased) erased.add(shard);
    const flusher = createFlusher(this.options, {
      ...deps,
      ...arrays,
      erased,
      recordSettings: async () => this.#settings?.recordAdopted(),
      hasView: () => this.#peers.counts.isSending,
      trimWal: (flushed) => this.#wal?.trim(flushed as Parameters<Wal['trim']>[0]),
    });
    this.#flusher = flusher;
    const shared = { ...deps, state, clock, units, flusher, erased, reader: deps.reads.archive };
    this.archiver = history && new Archiver({ ...shared, ...history });
    const reloader = new ShardReloader({
      ...arrays,
      options: this.options,
      deps,
      loop: this.loop,
      flusher,
      createUnit: (...shard) => this.#createUnit({ deps, ...arrays }, ...shard),
      onErase: (shard) => void erased.add(shard),
      onFatal: (error) => this.#onFatal('store.take-state', error),
    });
    const { engines } = this;
    const arrivals = this.#peers.serve({ ...shared, local, reloader, waits, settings, engines });
    this.splitter = new Splitter({ ...shared, store: this, reloader, arrivals });
    const old = new RetentionScanner({ limits, state, reads: this.#reads });
    this.#trimmer = new Trimmer({ ...deps, local, state, clock, old, limits });
    this.#progressTimer = new IdleTimer({ clock, timers }, PROGRESS_MS, () =>
      this.#reportProgress(),
    );
  }

  #buildRaftOptions(restored: RestoredReplica): ConstructorParameters<typeof ShardUnit>[0]['raft'] {
    return {
      ...getLogSettings(this.options),
      restored,
      engines: this.engines,
      send: (shard, messages) => this.#peers.send(shard, messages),
      sendState: (shard, to) => this.#peers.sendState(shard, to),
      onTransition: this.#transitions.onTransition,
    };
  }

  #onLeadershipChange(shard: number, isLeading: boolean): void {
    const unit = this.#units[shard];
    if (unit === undefined) return;
    this.gateways.onLeadershipChange(shard);
    if (!isLeading) {
      unit.courier.stop();
      unit.heldCommits.stop();
      return;
    }
    if (this.options.limits.isIsolated !== true) this.#peers.onLeading(unit);
    unit.courier.activate();
    this.#settings?.onLeadership(shard);
    this.splitter?.proposeSplits();
  }

  readonly #onClusterMap = (map: ClusterMap): void => {
    this.gateways.sendMap(map);
    this.splitter?.grow(map.placement.length);
  };

  #reportProgress(): void {
    if (!this.#canIdle()) this.#progressTimer?.wake();
    this.gateways.reportProgress();
    const counts = this.#counts;
    const isDue =
      ++this.#progressRuns % COUNTS_EVERY_PROGRESS === 0 || this.#progressTimer?.isIdle === true;
    if (!isDue || counts === undefined) return;
    // Keep checking the clock even when there are no writes, so that the next message gets a correct timestamp.
    this.#stamps.now();
    try {
      this.#tasks.run('store.receipt-counts', () => counts.sweep());
    } catch {
      // Too many tasks are running, so skip this sweep. The next one will update the counts.
    }
  }

  async #refill(): Promise<void> {
    for (const [shard, { heads }] of this.#units.entries()) {
      if (this.#isClosing) return;
      await refillHeads(this.options.storage.state, shard, heads);
    }
  }

  #onFatal(what: string, error: unknown): void {
    // Tasks that outlive shutdown may find the state store closed. At that point, only a WAL failure matters.
    if (this.#isFatal || (this.#isClosing && what !== 'wal')) return;
    this.#isFatal = true;
    const cause: ParleyError = toParleyError(error);
    this.options.log.error('the store cannot continue', { task: what, cause: String(error) });
    this.loop.stop();
    if (this.#isClosing) this.#failure = cause;
    else this.options.onFatal(cause);
  }
}
