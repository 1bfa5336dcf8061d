/**
 * A node is one process that stores conversations (broker), serves clients (gateway), or both. It uses embedded
 * components unless configured otherwise. Components start in dependency order and stop in reverse order.
 *
 *   main      lifecycle, metrics; gateway: accounts (PostgreSQL), broker.v1
 *   store-0   broker: shards, state (RocksDB)      store-0-sync  its log
 *   gateway   gateway: WebSockets, REST, the web client; a large machine also runs gateway-1 and so on
 */
import { listJobMetrics } from '../platform/jobs/job.ts';
import {
  MessageChannel,
  type MessagePort,
  type Transferable,
  type Worker,
} from 'node:worker_threads';
import { hex } from '../core/bytes.ts';
import { ParleyError } from '../core/errors.ts';
import { invariant } from '../core/invariant.ts';
import type { Logger, MetricSample } from '../core/monitoring/observe.ts';
import type { TokenLookup } from '../api/admission/service-tokens.ts';
import type { Stores } from '../api/store-client/stores.ts';
import { NodeDirectory } from '../services/accounts/applications/node-directory.ts';
import { AuditWriter } from '../services/accounts/audit/audit-writer.ts';
import type { VerificationKeys } from '../services/accounts/identity/contract.ts';
import { Media } from '../services/media/media.ts';
import { openKeyFile, type KeyEncryptionKey } from '../storage-engine/key-file.ts';
import { loadRocks } from '../storage-engine/rocks.ts';
import { recordSplit, warnIfShardsIgnored } from '../platform/data-directory/shard-count.ts';
import { AccountWatcher } from './workers/account-watcher.ts';
import { AdminApi } from '../admin/admin-api.ts';
import { ClusterService } from '../admin/cluster-service.ts';
import { createListHandler } from '../admin/settings-service.ts';
import type { NodeState } from '../admin/server-status.ts';
import {
  type Cluster,
  formatIdentity,
  openCluster,
  saveFeatureLevel,
  saveShardLevel,
} from '../platform/data-directory/cluster.ts';
import { ClusterLinks } from '../cluster/membership/cluster-links.ts';
import type { Membership } from '../cluster/membership/membership.ts';
import { createMembership } from './create-membership.ts';
import { decodeClusterMap } from '../broker/runtime/map-codec.ts';
import { hasRole, type ConfigOrigins } from '../platform/config/config.ts';
import { divideMemory } from '../platform/config/memory-budget.ts';
import { readNodeShare } from '../platform/config/node-share.ts';
import { getPoolSizes } from '../platform/system/pool-sizes.ts';
import { setPeakHeapGrowth } from './threads/heap-flags.ts';
import { trackPeakLoad } from './threads/peak-heaps.ts';
import type { Config } from '../platform/config/config-table.ts';
import type { Backups } from '../services/recovery/backup/backups.ts';
import { settleBoth } from './settle-both.ts';
import {
  lockDataDirectory,
  type DataDirectory,
} from '../platform/data-directory/data-directory.ts';
import { releaseReserveIfFull } from '../platform/data-directory/disk-reserve.ts';
import { StoreWatch } from './monitoring/store-watch.ts';
import { GatewayLinks } from '../cluster/links/gateway-links.ts';
import type { HealthPort } from './health-port.ts';
import { Members } from '../admin/members.ts';
import { hasMarker, pinNodeNumber, removeMarker } from '../cluster/membership/cluster-discovery.ts';
import { createSecretWrap, type SecretWrap } from '../platform/data-directory/key-wrap.ts';
import { DeferredAccounts, createDeferredProxy } from './accounts/deferred-accounts.ts';
import {
  assertNoVanishedData,
  recordInstallation,
} from '../services/recovery/ownership/installation-record.ts';
import { StoreGuard } from '../services/recovery/ownership/store-guard.ts';
import { NodeSettings } from './live/node-settings.ts';
import { MainStores, type MainStoresOptions } from '../cluster/links/main-stores.ts';
import { MetricsPage, collectWithTimeout } from './monitoring/metrics.ts';
import { buildGatewayOptions, buildStoreOptions } from './threads/node-options.ts';
import { REAL_CLOCK, REAL_RANDOM, REAL_TIMERS } from '../platform/system/real-time.ts';
import { markTransferable } from '../cluster/links/rpc.ts';
import { startGrpcFrontend, type GrpcFrontend } from './grpc-frontend.ts';
import type { NodeGateway } from './threads/gateway-fanout.ts';
import type { NodeCalls } from './threads/gateway-thread.ts';
import { GatewayThreads } from './threads/gateway-threads.ts';
import type { StoreCalls } from './threads/store-host.ts';
import { restoreClusterFile } from '../cluster/membership/restore-cluster.ts';
import { CLIENTS_SHARE, REVOCATIONS_SHARE, stopAccounts, stopWorkers } from './shutdown-budget.ts';
import { spawnThread, type Thread } from './threads/spawn.ts';
import { startStore } from './threads/start-store.ts';
import { assertCanHold, assertCanHoldCopy, withLevel } from '../cluster/membership/upgrade.ts';
import { FEATURE_LEVEL_MIN } from '../broker/conversation/features.ts';
import { passStartupBarrier } from './startup-barrier.ts';
import { recordUsedParts } from '../services/recovery/inventory/used-parts.ts';
import { getAddresses, type Addresses } from './threads/web-socket-url.ts';
import { waitForRemoteHolds } from './workers/hold-wait.ts';
import { Workers } from './workers/workers.ts';
import { createBackups } from './workers/backups.ts';
import { WorkProbe } from '../platform/database/work-probe.ts';
import { copyPolicies } from '../services/accounts/access/policies.ts';
import { LossWatch } from '../services/recovery/losses/loss-watch.ts';
import { createChannelNames } from './workers/service-context.ts';
import type { ConversationFinder } from '../services/indexes/queries/contract.ts';
import { isDependencyLost } from '../platform/system/dependency-state.ts';
import { DependencyWatch } from './monitoring/dependency-watch.ts';
import { listRevokedSessions } from '../services/recovery/revocations/accounts/revoked-sessions.ts';
import { setLeaseHolder } from '../platform/jobs/lease-records.ts';

export interface NodeOptions {
  readonly config: Config;
  readonly origins: ConfigOrigins;
  readonly log: Logger;
  /** Called as soon as a key file is created, because startup may still fail or be interrupted. */
  readonly onNewKeyFile: (path: string) => void;
  /** Called when a component has failed permanently. The process exits with this code. */
  readonly onFatal: (code: number) => void;
}

type SharedComponents = {
  readonly audit: AuditWriter;
  readonly membership: Membership;
  readonly applications: NodeDirectory;
};

export class ParleyNode {
  /** Always reflects the current configuration. */
  readonly #options: NodeOptions & SharedComponents;
  readonly #accountWatcher: AccountWatcher;
  #data: DataDirectory | undefined;
  #accounts: DeferredAccounts | undefined;
  #store: Thread<StoreCalls> | undefined;
  #links: ClusterLinks | undefined;
  #gateway: GatewayThreads | undefined;
  readonly #gatewayLinks: GatewayLinks;
  readonly #settings: NodeSettings;
  #grpc: GrpcFrontend | undefined;
  readonly #workers = new Workers();
  #backups: Backups | undefined;
  readonly #files = createDeferredProxy(
    Media,
    () => (this.#accounts?.opened ? this.#workers.running.media?.service : undefined),
    'file lookups are temporarily unavailable',
  );
  #keyFile: KeyEncryptionKey | undefined;
  /** Used by a node that runs workers but does not serve clients. */
  #stores: Stores | undefined;
  #health: HealthPort | undefined;
  #admin: AdminApi | undefined;
  #cluster: Cluster | undefined;
  readonly #clusterService: ClusterService;
  #members: Members | undefined;
  /** Set once the node starts serving requests. */
  #addresses: Addresses | undefined;
  readonly #startTimeMs = REAL_CLOCK.nowMs();
  readonly #probe = new WorkProbe(
    () => this.#accounts?.opened?.database,
    REAL_TIMERS,
    () => ({
      node: this.#options.config.nodeId,
      nodeCount: this.#options.membership.map?.members.length ?? 1,
    }),
  );
  #storeWatch: StoreWatch | undefined;
  #losses: LossWatch | undefined;
  #dependencies: DependencyWatch | undefined;
  #starting: Promise<unknown> | undefined;
  /** The reason for not being ready until the node starts serving. */
  #startupState = 'starting';
  #isStopping = false;
  #awaitsHolds = true;

  constructor(given: NodeOptions) {
    const audit = new AuditWriter({ clock: REAL_CLOCK, timers: REAL_TIMERS, log: given.log });
    this.#settings = new NodeSettings({
      ...given,
      audit,
      accounts: () => this.#accounts?.opened,
      fetchRemote: () => this.#clusterService.fetchRemoteSettings(),
      cluster: () => this.#cluster,
      secret: () => this.#keyFile?.secret,
      gateway: () => this.#gateway?.calls,
      store: () => this.#store?.calls,
      workers: () => this.#workers,
    });
    const membership = createMembership(given, {
      store: () => this.#store?.calls,
      service: () => this.#clusterService,
      links: () => this.#links,
    });
    const applications = new NodeDirectory();
    const parts = { ...given, applications, audit, membership, config: this.#settings.live.config };
    this.#options = parts;
    this.#clusterService = new ClusterService({
      ...parts,
      cluster: () => this.#cluster,
      state: () => this.#getState(),
      identity: () => this.#accounts?.identity,
      storedData: () => {
        const [database, secret] = [this.#accounts?.opened?.database, this.#keyFile?.secret];
        return database && secret && { database, secret, applications, stores: this.#grpc?.stores };
      },
      providerStatus: () => this.#accounts?.opened?.providerChecks?.getStatus(),
      providerFailure: () => this.#accounts?.opened?.provider?.failure,
      store: () => this.#store?.calls,
      gateway: () => this.#gateway?.calls,
      workers: () => this.#workers,
      links: () => this.#links,
      nowMs: () => REAL_CLOCK.nowMs(),
      backups: () => this.#backups,
      losses: () => this.#losses,
      canServe: () => this.#gateway && this.#dependencies?.canServe(),
      awaitsHolds: () => this.#awaitsHolds,
      listSettings: createListHandler(this.#settings.live),
    });
    this.#gatewayLinks = new GatewayLinks({
      node: parts.config.nodeId,
      gateways: () => this.#gateway?.threads.map(({ calls }) => calls) ?? [],
      links: () => this.#links,
    });
    this.#accountWatcher = new AccountWatcher({
      identity: () => this.#requireAccounts().identity,
      accounts: () => this.#requireAccounts().requireOpen(),
      gateway: () => this.#gateway?.calls,
      stores: () => this.#grpc?.stores ?? this.#stores,
      clock: REAL_CLOCK,
      cacheKeys: (keys) => this.#requireAccounts().cacheKeys(keys),
      preloadsBackends: parts.config.outageRefresh === 'on',
      tokenTtlMs: parts.config.accessTokenTtlMs,
      log: parts.log,
    });
  }

  start(): Promise<Addresses> {
    const starting = this.#start();
    this.#starting = starting.catch(() => undefined);
    return starting;
  }

  async #start(): Promise<Addresses> {
    const { config, log } = this.#options;
    const isServing = hasRole(config, 'gateway');
    const runsServices = isServing || hasRole(config, 'worker');
    // Do this first, so that on a machine without a RocksDB binary, startup fails before it has created anything.
    if (hasRole(config, 'broker')) loadRocks();
    // Loading modules blocks the thread, so it must not overlap a call with a deadline, such as opening the database.
    if (runsServices) await this.#workers.load(config);
    const assertIsNew = (): Promise<void> => assertNoVanishedData(config, process.env);
    // Other nodes or a log engine can supply the data. They are queried first, and the check follows if they have none.
    if (config.clusterNodes.length === 0 && config.logUrl.isEmpty()) await assertIsNew();
    releaseReserveIfFull(config.dataDir, log);
    const data = lockDataDirectory(config.dataDir, { unseenOwner: 'left' });
    this.#data = data;
    const keyFile = openKeyFile(config.keyFile, {
      isDataDirectoryNew: data.isNew,
      random: REAL_RANDOM,
    });
    this.#keyFile = keyFile;
    if (keyFile.created) this.#options.onNewKeyFile(keyFile.path);
    const wrap = createSecretWrap(keyFile.secret);
    if (!hasMarker(data.path, 'joining')) assertCanHold(config, wrap);
    this.#settings.restore();
    pinNodeNumber(data.path, config.nodeId);
    const links = this.#startLinks(keyFile);
    await (links?.discover(assertIsNew) ?? restoreClusterFile(config, keyFile.secret, assertIsNew));
    await assertCanHoldCopy(config, wrap, () =>
      this.#options.membership.knownBrokers.map(
        async (node) => (await this.#clusterService.getCalls(node).getFeatureLevel({})).level,
      ),
    );
    const place = { dataDir: data.path, isNew: data.isNew, shards: config.shards };
    const made = { beginsOnEngine: !config.logUrl.isEmpty(), brokers: config.clusterNodes.length };
    const stored = openCluster({ ...place, ...made, wrap, clock: REAL_CLOCK, random: REAL_RANDOM });
    const cluster = withLevel(stored, config.upgrade, log);
    this.#cluster = stored;
    const guard = await this.#checkStorage(cluster, keyFile);
    await links?.setCluster(cluster);
    if (hasRole(config, 'broker')) warnIfShardsIgnored(cluster, config.shards, log);
    // The lock file uses PIDs, which are meaningless across containers, whereas the kernel's lock on the store is
    // reliable. Do not replace a lock file or touch anything else until the kernel's lock is held.
    const store = hasRole(config, 'broker') ? this.#spawnStore(keyFile, cluster) : undefined;
    await store?.open();
    data.claim();
    setLeaseHolder(`node ${config.nodeId} of ${formatIdentity(cluster)} in epoch ${cluster.epoch}`);
    if (store !== undefined) await links?.startCheckpoints();
    saveFeatureLevel(data.path, cluster, wrap);
    this.#cluster = cluster;
    if (cluster.level > stored.level) await links?.updateIntroduction();
    const stores = (): Promise<Stores> => this.#createStores(cluster);
    const nodes = this.#clusterService;
    const table = { database: () => this.#accounts?.opened?.database, probe: this.#probe };
    this.#backups = createBackups({ ...this.#options, ...table, cluster, store, stores, nodes });
    this.#admin = new AdminApi({
      ...this.#options,
      cluster: this.#clusterService,
      members: this.#createMembers(cluster, keyFile),
      state: () => this.#getState(),
      accounts: () => this.#accounts,
      workers: this.#workers,
      settings: this.#settings,
      backups: () => this.#backups,
      isStopping: () => this.#isStopping,
    });
    await this.#admin.start();
    let storeStart: Promise<void> | undefined;
    const startStoreOnce = async (): Promise<void> =>
      (storeStart ??= store?.start().then(() => {
        removeMarker(data.path, 'joining');
        void links?.finishBootstrap(store.waitForLeaders());
      }));
    // Opening the accounts migrates their database and starts jobs, so it must also wait.
    if ((cluster.shardLevel ?? 0) < FEATURE_LEVEL_MIN) {
      await startStoreOnce();
      await this.#passBarrier(cluster, cluster.shardLevel === 0, wrap);
    }
    const keys = runsServices ? this.#openAccounts(wrap, guard) : undefined;
    if (keys !== undefined) this.#watchLosses(cluster, guard);
    // Wait for both promises to settle before throwing, so that `stop` can find everything that was started.
    await settleBoth(keys, startStoreOnce());
    recordUsedParts(data.path);
    recordInstallation(config, log);
    await Promise.all([this.#settings.start(this.#probe), this.#storeWatch?.start()]);
    // The fetched settings can enable or disable uploads.
    if (keys !== undefined) await this.#workers.load(config);
    this.#addresses =
      keys !== undefined && isServing
        ? await this.#startFrontends(cluster, await keys, guard)
        : await this.#startHealth();
    if (keys !== undefined && !isServing) this.#connectWorkers(cluster, await stores(), guard);
    if (keys !== undefined) this.#workers.start();
    if (keys !== undefined) this.#watchDependencies(guard);
    void this.#awaitHolds(store);
    this.#backups.start();
    links?.followMap();
    return this.#addresses;
  }

  /**
   * During a long wait, the HTTP port reports the reason. It then stays open until the node serves, because Kubernetes
   * kills a pod whose /livez stops responding, and the database's migrations can take minutes.
   */
  async #passBarrier(cluster: Cluster, hasOldData: boolean, wrap: SecretWrap): Promise<void> {
    const { config, log } = this.#options;
    await passStartupBarrier({
      ...this.#options,
      cluster,
      hasOldData,
      store: this.#store?.calls,
      nodes: this.#clusterService,
      buildStoresOptions: () => this.#buildStoresOptions(cluster),
      onWaiting: async (reason) => {
        this.#startupState = reason;
        if (this.#health === undefined) await this.#startHealth();
      },
      isStopping: () => this.#isStopping,
    });
    this.#startupState = 'starting';
    try {
      saveShardLevel(config.dataDir, FEATURE_LEVEL_MIN, wrap);
    } catch (error) {
      log.warn('cannot record the feature level of the shards: check the disk', {
        cause: String(error),
      });
    }
    await this.#links?.updateIntroduction();
  }

  /** Returns '' unless this node serves clients and the server still needs its first admin. */
  async createSetupCode(): Promise<string> {
    return (this.#gateway && (await this.#admin?.setup.createSetupCode())) ?? '';
  }

  /** Lets the store delete expired messages once the shards have the current legal holds. */
  async #awaitHolds(store: StoreCalls | undefined): Promise<void> {
    const { privacy } = this.#workers.running;
    const { membership, log } = this.#options;
    const nodes = this.#clusterService;
    const isBroker = (node: number): number => Number(membership.brokers.includes(node));
    await (privacy?.waitForShardHolds() ??
      waitForRemoteHolds({
        listNodes: () => nodes.listOtherNodes().toSorted((a, b) => isBroker(a) - isBroker(b)),
        queryNode: async (node) => nodes.getCalls(node).probeDependencies({}),
        isStopping: () => this.#isStopping,
        timers: REAL_TIMERS,
        log,
      }));
    if (this.#isStopping) return;
    this.#awaitsHolds = false;
    // The call fails only while the node is stopping.
    await store?.configure({ limits: { awaitsHolds: false }, settings: {} }).catch(() => undefined);
  }

  async #checkStorage({ clusterId }: Cluster, { secret }: KeyEncryptionKey): Promise<StoreGuard> {
    const guard = new StoreGuard({
      ...this.#options,
      ...{ clusterId: hex(clusterId), secret },
      listNodes: () => this.#clusterService.getCalls(this.#options.config.nodeId).getCluster({}),
      isServing: () => this.#addresses !== undefined,
      onFileStored: (file) => this.#losses?.onFileStored(file),
    });
    await guard.start();
    return guard;
  }

  #openAccounts(keyWrap: SecretWrap, { checkStores }: StoreGuard): Promise<VerificationKeys> {
    const accounts = new DeferredAccounts({
      ...this.#options,
      keyWrap,
      checkStores,
      clock: REAL_CLOCK,
      onRevoked: (revocations) => this.#accountWatcher.onRevoked(revocations),
      onDisabled: async (userIds) => this.#accountWatcher.preload?.markDisabled(userIds),
      onTokenRevoked: (tokenId) => void this.#accountWatcher.backends.revokeToken(tokenId),
      propagateContact: (contact) => this.#accountWatcher.propagateContact(contact),
      chats: () => this.#grpc?.stores,
      onOutage: (startMs) => this.#accountWatcher.grace.setOutage(startMs),
      isAlone: () => this.#dependencies?.status.isAlone === true,
      countNodes: () => this.#options.membership.map?.members.length ?? 1,
    });
    this.#accounts = accounts;
    this.#accountWatcher.followApplications(this.#probe, this.#options.applications);
    return accounts.start();
  }

  #watchLosses(cluster: Cluster, guard: StoreGuard): void {
    this.#losses = new LossWatch({
      ...this.#options,
      database: () => this.#accounts?.opened?.database,
      stores: () => this.#grpc?.stores ?? this.#stores,
      files: guard.getFileStore(),
      getCalls: (node) => this.#clusterService.getCalls(node),
    });
    this.#losses.start(formatIdentity(cluster), this.#probe);
  }

  #watchDependencies(guard: StoreGuard): void {
    const nodes = this.#clusterService;
    this.#dependencies = new DependencyWatch({
      isLost: isDependencyLost,
      probe: async () => {
        const [canCommit, { notReady }, fileOutage] = await Promise.all([
          this.#requireAccounts().canCommit(),
          this.#getState(),
          guard.getFileHealth()?.check(),
        ]);
        return canCommit && fileOutage === undefined && notReady.length === 0;
      },
      listPeers: () => (this.#gateway === undefined ? [] : nodes.listOtherNodes()),
      queryPeer: async (node) => (await nodes.getCalls(node).probeDependencies({})).canServe,
      onChange: async (status) => this.#gateway?.calls.setDependencyStatus(status),
      timers: REAL_TIMERS,
      log: this.#options.log,
    });
  }

  async #startHealth(): Promise<Addresses> {
    const { config, log } = this.#options;
    // Import lazily, because this module pulls in the entire HTTP layer, which this thread does not otherwise need.
    const { HealthPort } = await import('./health-port.ts');
    this.#health?.stop();
    this.#health = new HealthPort({
      config,
      log,
      notReady: () => this.#getNotReadyReasons(),
      warnings: () => [
        ...(this.#storeWatch?.warnings ?? []),
        ...(this.#dependencies?.status.problems ?? []),
      ],
      metrics: () => this.#metricsPage.render(),
    });
    return { url: await this.#health.start(), webSocketUrl: '', grpc: '' };
  }

  async #startFrontends(
    cluster: Cluster,
    keys: VerificationKeys,
    guard: StoreGuard,
  ): Promise<Addresses> {
    const { log } = this.#options;
    // Start the gRPC port and the media service first, so that they accept calls by the time the gateway reports that it is ready.
    this.#grpc = await this.#startGrpc(cluster);
    const gateway = await this.#startGateway(cluster, keys);
    this.#gateway = gateway;
    this.#connectWorkers(cluster, this.#grpc.stores, guard);
    await copyPolicies(this.#options.applications, gateway.calls, log);
    this.#health?.stop();
    this.#health = undefined;
    const ports = await gateway.start();
    this.#accountWatcher.start(this.#probe);
    this.#clusterService.watchGateways((others) => gateway.calls.setRemoteGateways(others));
    this.#clusterService.balanceConnections(log);
    return getAddresses(this.#options.config, ports, this.#grpc.port);
  }

  /** Drains and stops everything, after waiting for any startup in progress. Idempotent. */
  async stop(): Promise<void> {
    if (this.#isStopping) return;
    this.#isStopping = true;
    this.#options.membership.stop();
    await this.#starting;
    this.#probe.stop();
    this.#storeWatch?.stop();
    this.#dependencies?.stop();
    this.#clusterService.stop();
    this.#backups?.stop();
    const { config, log } = this.#options;
    const stopMs = config.drainDeadlineMs;
    const drained = this.#gateway?.calls.drainAndWait(stopMs * CLIENTS_SHARE);
    await Promise.all([drained, this.#clusterService.announceGateway()]);
    // The conversation follower is one of the workers.
    await this.#backups?.revocations.stop(stopMs * REVOCATIONS_SHARE);
    await Promise.all([
      stopWorkers(stopMs, log, [this.#settings.stop(), this.#workers.stop()]),
      this.#grpc?.stop(),
      this.#gateway?.calls.stop(),
    ]);
    this.#stores?.stop();
    try {
      await stopAccounts(stopMs, async (deadlineMs) => {
        await Promise.all([this.#accountWatcher.stop(), this.#losses?.stop()]);
        await this.#accounts?.stop(deadlineMs);
      });
    } finally {
      // Close the admin socket before releasing the kernel's lock, because once the lock is released, another server
      // may create a socket with the same name.
      await this.#admin?.stop();
      await this.#links?.stopCheckpoints();
      // Stop the store last, because the next holder of the kernel's lock may start PostgreSQL on the same files.
      await this.#store?.calls.stop();
      this.#health?.stop();
      // uWebSockets.js aborts the process if its thread ends while it still holds a handle. The process exits right after
      // this, which also ends its threads.
      for (const { worker } of this.#gateway?.threads ?? []) worker.unref();
      await (this.#links?.stop() ?? this.#store?.worker.terminate());
    }
    this.#data?.release();
  }

  #createMembers(cluster: Cluster, keyFile: KeyEncryptionKey): Members {
    this.#members = new Members({
      ...this.#options,
      secret: keyFile.secret,
      admin: this.#clusterService.getCalls(this.#options.config.nodeId),
      shards: () => cluster.shards,
      getCaFingerprint: async () => (await this.#links?.getCaFingerprint()) ?? new Uint8Array(),
      nowMs: () => REAL_CLOCK.nowMs(),
      random: REAL_RANDOM,
    });
    return this.#members;
  }

  async #getState(): Promise<NodeState> {
    const gateway =
      this.#addresses === undefined ? undefined : await this.#gateway?.calls.getState();
    return {
      startTimeMs: this.#startTimeMs,
      addresses: this.#addresses,
      administration: this.#accounts?.opened?.administration,
      ...(gateway ?? { notReady: this.#getNotReadyReasons(), connections: 0 }),
    };
  }

  /** Only used if the node does not run a gateway. Otherwise the gateway reports readiness in more detail. */
  #getNotReadyReasons(): readonly string[] {
    if (this.#isStopping) return ['stopping'];
    if (this.#addresses === undefined) return [this.#startupState];
    return this.#clusterService.isDrained ? ['draining'] : (this.#storeWatch?.notReady ?? []);
  }

  readonly #metricsPage: MetricsPage = new MetricsPage(() => this.#collectMetrics());

  async #collectMetrics(): Promise<readonly MetricSample[]> {
    const requests = [
      this.#store?.calls.metrics(),
      this.#gateway?.calls.metrics(),
      this.#links?.metrics(),
      this.#accounts?.metrics(),
      this.#backups?.revocations.metrics(),
    ];
    const parts = [
      this.#grpc,
      this.#workers,
      this.#options.audit,
      this.#backups,
      this.#dependencies,
    ];
    const here = parts.flatMap((part) => part?.metrics() ?? []);
    return [
      ...(await collectWithTimeout(requests)),
      ...here,
      ...listJobMetrics(),
      ...this.#clusterService.health.metrics(),
    ];
  }

  /** Returns undefined on a standalone node. */
  #startLinks(keyFile: KeyEncryptionKey): ClusterLinks | undefined {
    if (this.#options.config.clusterNodes.length === 0) return undefined;
    this.#links = new ClusterLinks({
      ...this.#options,
      secret: keyFile.secret,
      spawn: (name, options, transfer) => this.#spawn(name, options, transfer),
      isStopping: () => this.#isStopping,
      onLink: async (lane, port) => this.#gatewayLinks.accept(lane, port) ?? port.close(),
      onRequest: (method, request) => this.#clusterService.handle(method, request),
      onGatewayChange: (node) => this.#clusterService.refreshGateway(node),
      onHint: (hint) => this.#clusterService.deliverHint(hint),
      redeem: async (proof) => {
        if (this.#members !== undefined) return this.#members.redeem(proof);
        throw new ParleyError('BACKEND_UNAVAILABLE', 'that node is starting: try again');
      },
    });
    return this.#links;
  }

  #spawnStore(keyFile: KeyEncryptionKey, cluster: Cluster): StoreCalls {
    const { config, origins, log, membership } = this.#options;
    const isJoining = hasMarker(config.dataDir, 'joining');
    const peakBytes =
      origins.memoryBytes === 'default'
        ? getPoolSizes(readNodeShare(config)).peakBudgetBytes
        : config.memoryBytes;
    const built = buildStoreOptions({ config, cluster, keyFile, membership, isJoining, peakBytes });
    this.#store = startStore({
      options: { ...built, limits: { ...built.limits, awaitsHolds: true } },
      onClusterMap: async (map) => membership.accept(map),
      onShardCount: async (shards) => recordSplit(cluster, shards, { ...config, log }),
      waitForEngineAccess: async () => this.#links?.waitForEngineAccess(),
      spawn: (name, options, transfer) =>
        this.#links?.hostStore(options, transfer) ?? this.#spawn(name, options, transfer),
      log,
    });
    const threads = { store: this.#store.calls, gateway: () => this.#gateway?.calls };
    const isClustered = this.#links !== undefined;
    const getGrowth = trackPeakLoad(config, peakBytes, () => process.memoryUsage.rss());
    const onPoll = async (): Promise<void> =>
      setPeakHeapGrowth(getGrowth(await threads.store.getUnflushedBytes()));
    this.#storeWatch = new StoreWatch({ ...threads, isClustered, onPoll, timers: REAL_TIMERS });
    return this.#store.calls;
  }

  async #startGateway(cluster: Cluster, keys: VerificationKeys): Promise<GatewayThreads> {
    const { config, log } = this.#options;
    const { identity, signIn, opened, refresh } = this.#requireAccounts();
    const [admin, grpc] = [this.#admin, this.#grpc];
    invariant(admin !== undefined && grpc !== undefined, 'node.admin-started');
    const own: NodeCalls = {
      endGrpcStreams: async () => grpc.endStreams(),
      renderMetrics: () => this.#metricsPage.render(),
      connectStore: (port, node) => this.#connectStore(port, node),
      connectGateway: (port, place) => this.#gatewayLinks.connect(port, place),
      authorizeOperatorCall: (call) => admin.authorizeOperatorCall(call),
      authorizeServerCall: (call) => grpc.serverApi.authorizeServerCall(call),
      handleOperatorCall: (call) => admin.handleOperatorCall(call),
      handleServerCall: (call) => grpc.serverApi.handleServerCall(call),
      waitForApplication: (id, isRead) => grpc.work.waitForApplication(id, isRead),
      chargeApplication: (id, cost, isRead) => grpc.work.chargeApplication(id, cost, isRead),
      ...this.#workers.gatewayCalls,
    };
    const { backends, preload } = this.#accountWatcher;
    const verifyServiceToken: TokenLookup = (token) =>
      (preload ? backends : identity).verifyServiceToken(token);
    return GatewayThreads.create({
      config,
      log,
      services: [own, this.#files, { refresh, verifyServiceToken }, identity, signIn, admin.setup],
      activity: grpc.work.activity.memory,
      common: buildGatewayOptions({
        config,
        cluster,
        secret: this.#keyFile?.secret,
        nodes: this.#options.membership.brokers,
        keys,
        // Limitation: if the accounts database is unavailable, a session that was revoked shortly before startup is still
        // accepted until its token expires. Older revocations are not needed, because an expired token gets no grace period.
        revoked: opened
          ? await listRevokedSessions(opened, REAL_CLOCK.nowMs() - config.accessTokenTtlMs)
          : [],
      }),
      createDialPort: async () => this.#links?.createDialPort(),
      spawn: (options, transfer) => this.#spawn('gateway-thread', options, transfer),
    });
  }

  #connectWorkers(cluster: Cluster, stores: Stores, guard: StoreGuard): void {
    const { identity } = this.#requireAccounts();
    const secret = this.#keyFile?.secret;
    invariant(this.#admin !== undefined && secret !== undefined, 'node.admin-started');
    const own = { identity, secret, nodes: this.#clusterService, files: this.#files };
    const getRowCount = async (): Promise<number> => (await this.#store?.calls.getRowCount()) ?? 0;
    this.#workers.connect({
      ...this.#options,
      ...own,
      keyWrap: createSecretWrap(secret),
      fileStore: guard.getFileStore(),
      fileHealth: guard.getFileHealth(),
      admin: this.#admin,
      stores,
      getRowCount,
      accounts: this.#requireAccounts(),
      gateway: this.#gateway?.calls,
      probe: this.#probe,
      cluster,
    });
  }

  /** Reuses the `Stores` of the broker.v1 server if this node runs one. */
  async #createStores(cluster: Cluster): Promise<Stores> {
    if (this.#grpc !== undefined) return this.#grpc.stores;
    const options = await this.#buildStoresOptions(cluster);
    if (this.#stores === undefined) {
      this.#stores = new MainStores(options);
      this.#stores.start();
    }
    return this.#stores;
  }

  async #startGrpc(cluster: Cluster): Promise<GrpcFrontend> {
    const accounts = this.#requireAccounts();
    const stores = await this.#buildStoresOptions(cluster);
    const gateway = (): NodeGateway | undefined => this.#gateway?.calls;
    const [media, workers] = [this.#files, this.#workers];
    const { backends } = this.#accountWatcher;
    const services = {
      accounts,
      backends,
      media,
      getWebhooks: () => workers.running.webhooks,
      getPush: () => workers.running.push,
      topics: workers.gatewayCalls,
      search: workers.gatewayCalls,
      channelNames: createChannelNames(workers),
      index: {
        find: async (query) => workers.services.queries.find(query),
        markChanged: (conversation) => workers.running.queries?.markChanged(conversation),
      } satisfies ConversationFinder,
    };
    return startGrpcFrontend({ ...this.#options, ...stores, ...services, gateway });
  }

  async #buildStoresOptions(cluster: Cluster): Promise<MainStoresOptions> {
    const { config, log, membership } = this.#options;
    return {
      log,
      cluster,
      port: await this.#createLink(),
      dialer: await this.#links?.createMainDialer(),
      nodes: membership.brokers,
      onSplit: (shards) => recordSplit(cluster, shards, { ...config, log }),
      onMap: this.#links && ((bytes) => membership.accept(decodeClusterMap(bytes))),
      connectStore: (port, node) => this.#connectStore(port, node),
    };
  }

  /** Creates a Link to the first store and returns the caller's end. */
  async #createLink(): Promise<MessagePort> {
    const { port1, port2 } = new MessageChannel();
    await this.#connectStore(port2);
    return port1;
  }

  async #connectStore(
    port: MessagePort,
    node = this.#options.membership.brokers[0],
  ): Promise<void> {
    if (node === this.#options.config.nodeId)
      await this.#store?.calls.connect(markTransferable(port));
    else if (node !== undefined) await this.#links?.dial(node, 'gateway', port);
  }

  #spawn(name: string, workerData: object, transferList: Transferable[]): Worker {
    const { config, log, onFatal } = this.#options;
    const { youngGenerationMb } = divideMemory(config);
    const onExit = (code: number): void => {
      if (!this.#isStopping) onFatal(code);
    };
    return spawnThread(
      { name, workerData, transferList, youngGenerationMb },
      { log, onFatal, onExit },
    );
  }

  #requireAccounts(): DeferredAccounts {
    invariant(this.#accounts !== undefined, 'node.accounts-started');
    return this.#accounts;
  }
}
