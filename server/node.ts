/**
 * A node is one process that stores conversations (broker), serves clients (gateway), or both. It uses embedded
 * components unless configured otherwise. Components start in dependency order and stop in reverse order.
 *
 *   main      lifecycle, metrics; gateway: accounts (PostgreSQL), broker.v1
 *   store-0   broker: shards, state (RocksDB)      store-0-sync  its log
 *   gateway   gateway: WebSockets, REST, the web client
 */
import {
  MessageChannel,
  type MessagePort,
  type Transferable,
  type Worker,
} from 'node:worker_threads';
import { FEATURE_LEVEL } from '../broker/conversation/features.ts';
import type { Timer } from '../core/clock.ts';
import { ParleyError } from '../core/errors.ts';
import { invariant } from '../core/invariant.ts';
import type { Logger, MetricSample } from '../core/observe.ts';
import type { Stores } from '../gateways/stores.ts';
import { AuditWriter } from '../services/audit/audit-writer.ts';
import type { IdentityService, VerificationKeys } from '../services/identity/contract.ts';
import type { SignInService } from '../services/identity/sign-in/contract.ts';
import type { MediaService } from '../services/media/contract.ts';
import { openKeyFile, type KeyEncryptionKey } from '../storage-engine/key-file.ts';
import { loadRocks } from '../storage-engine/rocks.ts';
import { AccountNews } from './workers/account-news.ts';
import { AdminHouse } from './admin/admin-house.ts';
import { answerCall, callsVia } from '../services/admin/admin-calls.ts';
import { ClusterService } from './admin/cluster-service.ts';
import { listing } from './admin/settings-service.ts';
import type { NodeState } from './admin/server-status.ts';
import { keepLevel, openCluster, type Cluster } from './storage/cluster.ts';
import { ClusterLinks } from './cluster/cluster-links.ts';
import { hasRole, type ConfigOrigins } from './config/config.ts';
import type { Config } from './config/config-table.ts';
import type { Backups } from '../services/backup/backups.ts';
import { both } from './both.ts';
import { takeDataDirectory, type DataDirectory } from './storage/data-directory.ts';
import { GatewayLinks } from './links/gateway-links.ts';
import type { HealthPort } from './health-port.ts';
import { Members } from './join/members.ts';
import { isMarked, keepNodeNumber, unmark } from './cluster/joining.ts';
import { secretWrap, type SecretWrap } from './storage/key-wrap.ts';
import { LateAccounts } from './accounts/late-accounts.ts';
import { NodeSettings } from './live/node-settings.ts';
import { startMedia, type MediaHouse } from './workers/media-house.ts';
import { laterMedia } from '../services/media/later-media.ts';
import { MainStores, type MainStoresParts } from './broker-client/main-stores.ts';
import { MetricsPage, toldInTime } from './monitoring/metrics.ts';
import { gatewayOptions, storeOptions, storesFor } from './threads/node-options.ts';
import { REAL_CLOCK, REAL_RANDOM, REAL_TIMERS } from '../services/system/real-time.ts';
import { callsTo, serveCalls, transferred } from './links/rpc.ts';
import { grpcFront, type GrpcFront } from './grpc-front.ts';
import type { GatewayCalls, GatewayThreadOptions, MainCalls } from './threads/gateway-thread.ts';
import type { StoreCalls } from './threads/store-thread.ts';
import { recallCluster } from './cluster/recall-cluster.ts';
import { CLIENTS_SHARE, endAccounts, endWorkers } from './stop-times.ts';
import { spawnThread, type Thread } from './threads/spawn.ts';
import { startStore } from './threads/start-store.ts';
import { withLevel } from './cluster/upgrade.ts';
import { checkUsedParts, recordUsedParts } from './storage/used-parts.ts';
import { addressesOf, type Addresses } from './threads/web-socket-url.ts';
import { Workers } from './workers/workers.ts';
import { createBackups } from './workers/backups.ts';

export interface NodeParts {
  readonly config: Config;
  readonly origins: ConfigOrigins;
  readonly log: Logger;
  /** Called when a component has failed permanently. The process exits with this code. */
  readonly fatal: (code: number) => void;
}

const SWEEP_MS = 1000;

export class ParleyNode {
  /** Always reflects the current configuration. */
  readonly #parts: NodeParts & { readonly audit: AuditWriter };
  readonly #accountNews: AccountNews;
  #data: DataDirectory | undefined;
  #accounts: LateAccounts | undefined;
  #store: Thread<StoreCalls> | undefined;
  #links: ClusterLinks | undefined;
  #gateway: Thread<GatewayCalls> | undefined;
  readonly #gatewayLinks: GatewayLinks;
  readonly #settings: NodeSettings;
  #grpc: GrpcFront | undefined;
  #workers: Workers | undefined;
  #backups: Backups | undefined;
  #media: MediaHouse | undefined;
  readonly #files = laterMedia(() => (this.#accounts?.opened ? this.#media?.service : undefined));
  #keyFile: KeyEncryptionKey | undefined;
  /** Used by a node that runs workers but does not serve clients. */
  #stores: Stores | undefined;
  #health: HealthPort | undefined;
  #admin: AdminHouse | undefined;
  #cluster: Cluster | undefined;
  readonly #operated: ClusterService;
  #members: Members | undefined;
  /** Set once the node serves requests. */
  #served: Addresses | undefined;
  readonly #startTimeMs = REAL_CLOCK.nowMs();
  #sweep: Timer | undefined;
  #starting: Promise<void> | undefined;
  #isStopping = false;

  constructor(given: NodeParts) {
    const audit = new AuditWriter({ clock: REAL_CLOCK, timers: REAL_TIMERS, log: given.log });
    this.#settings = new NodeSettings({
      ...given,
      audit,
      accounts: () => this.#accounts?.opened,
      elsewhere: () => this.#operated.settingsElsewhere(),
      cluster: () => this.#cluster,
      secret: () => this.#keyFile?.secret,
      gateway: () => this.#gateway?.calls,
      store: () => this.#store?.calls,
      workers: () => this.#workers,
    });
    const parts = { ...given, audit, config: this.#settings.live.config };
    this.#parts = parts;
    this.#operated = new ClusterService({
      config: parts.config,
      cluster: () => this.#cluster,
      state: () => this.#state(),
      identity: () => this.#accounts?.identity,
      providerFailure: () => this.#accounts?.opened?.provider?.failure,
      store: () => this.#store?.calls,
      gateway: () => this.#gateway?.calls,
      workers: () => this.#workers,
      links: () => this.#links,
      nowMs: () => REAL_CLOCK.nowMs(),
      listSettings: listing(this.#settings.live),
    });
    this.#gatewayLinks = new GatewayLinks({
      node: parts.config.nodeId,
      gateways: () => (this.#gateway === undefined ? [] : [this.#gateway.calls]),
      links: () => this.#links,
    });
    this.#accountNews = new AccountNews({
      identity: () => this.#accountsStarted().identity,
      gateway: () => this.#gateway?.calls,
      stores: () => this.#grpc?.stores,
      clock: REAL_CLOCK,
      tokenTtlMs: parts.config.accessTokenTtlMs,
      log: parts.log,
    });
  }

  /** The path of the key file if this startup created one. It must be shown to the operator. */
  newKeyFile: string | undefined;

  start(): Promise<Addresses> {
    const starting = this.#start();
    this.#starting = starting.then(
      () => undefined,
      () => undefined,
    );
    return starting;
  }

  async #start(): Promise<Addresses> {
    const { config, log } = this.#parts;
    // Do this first, so that startup fails before creating anything on a machine without a RocksDB binary.
    if (hasRole(config, 'broker')) loadRocks();
    const data = takeDataDirectory(config.dataDir, { unseenOwner: 'left' });
    this.#data = data;
    const keyFile = openKeyFile(config.keyFile, {
      isDataDirectoryNew: data.isNew,
      random: REAL_RANDOM,
    });
    this.#keyFile = keyFile;
    if (keyFile.created) this.newKeyFile = keyFile.path;
    const wrap = secretWrap(keyFile.secret);
    this.#settings.restore();
    keepNodeNumber(data.path, config.nodeId);
    const links = this.#startLinks(keyFile);
    await (links?.find() ?? recallCluster(config, keyFile.secret));
    const place = { dataDir: data.path, isNew: data.isNew, shards: config.shards };
    const made = { beginsOnEngine: !config.logUrl.isEmpty(), clock: REAL_CLOCK };
    const stored = openCluster({ ...place, ...made, wrap, random: REAL_RANDOM });
    const cluster = withLevel(stored, config.upgrade, log);
    this.#cluster = stored;
    checkUsedParts(data.path);
    await links?.belong(cluster);
    if (hasRole(config, 'broker') && cluster.shards !== config.shards)
      log.warn(
        `PARLEY_SHARDS is ${config.shards}, but this data directory was created with ${cluster.shards} shards; the setting is ignored`,
      );
    // The lock file uses PIDs, which are meaningless across containers, whereas the kernel's lock on the store is
    // reliable. Do not replace a lock file or touch anything else until the kernel's lock is held.
    const store = hasRole(config, 'broker') ? this.#spawnStore(keyFile, cluster) : undefined;
    await store?.open();
    data.claim();
    keepLevel(data.path, cluster, wrap);
    this.#cluster = cluster;
    this.#admin = new AdminHouse({
      ...this.#parts,
      cluster: this.#operated,
      members: this.#membersOf(cluster, keyFile),
      state: () => this.#state(),
      accounts: () => this.#accounts,
      workers: () => this.#workers,
      settings: this.#settings,
      backups: () => this.#backups,
      isStopping: () => this.#isStopping,
    });
    await this.#admin.start();
    const isServing = hasRole(config, 'gateway');
    const keys = isServing || hasRole(config, 'worker') ? this.#openAccounts(wrap) : undefined;
    // A failure is thrown only after both promises have settled, so that `stop` finds everything that is running.
    await both(
      keys,
      store?.start().then(() => unmark(data.path, 'joining')),
    );
    if (store !== undefined) void links?.founded(store.led());
    recordUsedParts(data.path);
    await this.#settings.start();
    this.#served =
      keys !== undefined && isServing
        ? await this.#startEdge(cluster, await keys)
        : await this.#startHealth();
    if (keys !== undefined) this.#startWorkers(cluster, wrap, await this.#newStores(cluster));
    this.#backups?.start();
    return this.#served;
  }

  #openAccounts(keyWrap: SecretWrap): Promise<VerificationKeys> {
    const accounts = new LateAccounts({
      ...this.#parts,
      keyWrap,
      clock: REAL_CLOCK,
      onRevoked: (revocations) => this.#accountNews.ended(revocations),
      tellLog: (contact) => this.#accountNews.tellLog(contact),
      chats: () => this.#grpc?.stores,
      areNodesUpgraded: (level) => this.#operated.allKnow(level),
    });
    this.#accounts = accounts;
    return accounts.start();
  }

  async #startHealth(): Promise<Addresses> {
    const { config, log } = this.#parts;
    // Import lazily, because this module pulls in the entire edge, which this thread does not otherwise need.
    const { HealthPort } = await import('./health-port.ts');
    this.#health = new HealthPort({
      config,
      log,
      notReady: () => this.#notReady(),
      amiss: () => [],
      metrics: () => this.#page.text(),
    });
    return { url: await this.#health.start(), webSocketUrl: '', grpc: '' };
  }

  async #startEdge(cluster: Cluster, keys: VerificationKeys): Promise<Addresses> {
    const { config, log } = this.#parts;
    const gateway = await this.#startGateway(cluster, keys);
    this.#gateway = gateway;
    const ports = await gateway.calls.start();
    this.#grpc = await this.#startGrpc(cluster);
    const { stores } = this.#grpc;
    this.#media = await startMedia(config, {
      ...{ secret: this.#keyFile?.secret, stores, log },
      areNodesUpgraded: () => this.#operated.allKnow(FEATURE_LEVEL.hardening),
    });
    this.#sweep = REAL_TIMERS.every(SWEEP_MS, () => this.#accountNews.look());
    this.#accountNews.look();
    this.#operated.watchGateways((others) => gateway.calls.others(others));
    return addressesOf(this.#parts.config, ports, this.#grpc.port);
  }

  /** Drains and stops everything, after waiting for any startup in progress. Idempotent. */
  async stop(): Promise<void> {
    if (this.#isStopping) return;
    this.#isStopping = true;
    await this.#starting;
    this.#sweep?.cancel();
    this.#operated.stop();
    this.#backups?.stop();
    const { config, log } = this.#parts;
    const stopMs = config.drainDeadlineMs;
    await this.#gateway?.calls.empty(stopMs * CLIENTS_SHARE);
    await Promise.all([
      endWorkers(stopMs, log, [this.#settings.stop(), this.#workers?.stop(), this.#media?.stop()]),
      this.#grpc?.stop(),
      this.#gateway?.calls.stop(),
    ]);
    this.#stores?.stop();
    try {
      await endAccounts(stopMs, async (deadlineMs) => {
        await this.#accountNews.stop();
        await this.#accounts?.stop(deadlineMs);
      });
    } finally {
      // Close the admin socket before releasing the kernel's lock, because any socket created later under this name
      // belongs to another server.
      await this.#admin?.stop();
      // Stop the store last, because the next holder of the kernel's lock may start PostgreSQL on the same files.
      await this.#store?.calls.stop();
      this.#health?.stop();
      await Promise.all([this.#store?.worker.terminate(), this.#endGateway(), this.#links?.stop()]);
    }
    this.#data?.release();
  }

  #membersOf(cluster: Cluster, keyFile: KeyEncryptionKey): Members {
    const calls = callsVia((method, request) => answerCall(this.#operated, method, request));
    this.#members = new Members({
      config: this.#parts.config,
      secret: keyFile.secret,
      cluster: calls.getCluster,
      shards: cluster.shards,
      authority: async () => (await this.#links?.authority()) ?? new Uint8Array(),
      nowMs: () => REAL_CLOCK.nowMs(),
      random: REAL_RANDOM,
    });
    return this.#members;
  }

  async #state(): Promise<NodeState> {
    const gateway = this.#served === undefined ? undefined : await this.#gateway?.calls.state();
    return {
      startTimeMs: this.#startTimeMs,
      addresses: this.#served,
      administration: this.#accounts?.opened?.administration,
      ...(gateway ?? { notReady: this.#notReady(), connections: 0 }),
    };
  }

  /** Used only if there is no gateway. A gateway reports more detail. */
  #notReady(): readonly string[] {
    if (this.#isStopping) return ['stopping'];
    if (this.#served === undefined) return ['starting'];
    return this.#operated.isDrained ? ['draining'] : [];
  }

  // uWebSockets.js aborts the process if its thread ends while it still holds a handle. The process exits right after
  // this, which also ends its threads.
  #endGateway(): Promise<void> {
    this.#gateway?.worker.unref();
    return Promise.resolve();
  }

  readonly #page: MetricsPage = new MetricsPage(() => this.#collect());

  async #collect(): Promise<readonly MetricSample[]> {
    const asked = [
      this.#store?.calls.metrics(),
      this.#gateway?.calls.metrics(),
      this.#links?.metrics(),
      this.#accounts?.metrics(),
    ];
    const parts = [this.#grpc, this.#workers, this.#parts.audit, this.#backups];
    const here = parts.flatMap((part) => part?.metrics() ?? []);
    return [...(await toldInTime(asked)), ...here];
  }

  /** Returns undefined on a standalone node. */
  #startLinks(keyFile: KeyEncryptionKey): ClusterLinks | undefined {
    const { config, log, fatal } = this.#parts;
    if (config.clusterNodes.length === 0) return undefined;
    this.#links = new ClusterLinks({
      config,
      log,
      fatal,
      secret: keyFile.secret,
      spawn: (name, options, transfer) => this.#spawn(name, options, transfer),
      isStopping: () => this.#isStopping,
      arrived: async (lane, port) => {
        const store = this.#store?.calls;
        const taken = this.#gatewayLinks.arrived(lane, port);
        if (taken !== undefined) await taken;
        else if (store === undefined) port.close();
        else if (lane === 'gateway') await store.connect(transferred(port));
        else await store.connectPeer(transferred(port));
      },
      asked: (method, request) => this.#operated.answer(method, request),
      redeem: async (proof) => {
        if (this.#members !== undefined) return this.#members.redeem(proof);
        throw new ParleyError('BACKEND_UNAVAILABLE', 'that node is starting: try again');
      },
    });
    return this.#links;
  }

  #spawnStore(keyFile: KeyEncryptionKey, cluster: Cluster): StoreCalls {
    const { config, log } = this.#parts;
    const isJoining = isMarked(config.dataDir, 'joining');
    this.#store = startStore({
      options: storeOptions({ config, cluster, keyFile, isJoining }),
      dialPeer: async (node, lane, port) => this.#links?.dial(node, lane, port),
      admitToEngine: async () => this.#links?.admitToEngine(),
      spawn: (name, options, transfer) => this.#spawn(name, options, transfer),
      log,
    });
    const stores = (): Promise<Stores> => this.#newStores(cluster);
    this.#backups = createBackups({ ...this.#parts, cluster, store: this.#store.calls, stores });
    return this.#store.calls;
  }

  async #startGateway(cluster: Cluster, keys: VerificationKeys): Promise<Thread<GatewayCalls>> {
    const { config, log } = this.#parts;
    const { identity, signIn, opened } = this.#accountsStarted();
    const admin = this.#admin;
    invariant(admin !== undefined, 'node.admin-started');
    const control = new MessageChannel();
    const main = new MessageChannel();
    const own: Omit<MainCalls, keyof (IdentityService & SignInService & MediaService)> = {
      metricsPage: () => this.#page.text(),
      connectStore: (port, node) => this.#connectStore(port, node),
      connectGateway: (port, place) => this.#gatewayLinks.connect(port, place),
      answerOperator: (call) => admin.answerOperator(call),
      ...Workers.calls(() => this.#workers),
    };
    serveCalls(main.port1, log, own, this.#files, identity, signIn);
    const options: GatewayThreadOptions = {
      ...gatewayOptions({
        config,
        cluster,
        secret: this.#keyFile?.secret,
        keys,
        // LIMIT: while the accounts database is unavailable, a session that ended shortly before startup is still
        // accepted.
        revoked:
          (await opened?.identity.revokedSince(REAL_CLOCK.nowMs() - config.accessTokenTtlMs)) ?? [],
      }),
      control: control.port2,
      main: main.port2,
      link: await this.#newLink(),
    };
    const worker = this.#spawn('gateway-thread', options, [
      options.control,
      options.main,
      options.link,
    ]);
    return { worker, calls: callsTo<GatewayCalls>(control.port1) };
  }

  #startWorkers(cluster: Cluster, keyWrap: SecretWrap, stores: Stores): void {
    const { identity } = this.#accountsStarted();
    const own = { ...this.#parts, identity, keyWrap, nodes: this.#operated, files: this.#files };
    const rows = async (): Promise<number> => (await this.#store?.calls.rows()) ?? 0;
    this.#workers = new Workers({ ...own, secret: this.#keyFile?.secret, stores, rows, cluster });
  }

  /** Reuses the `Stores` of the broker.v1 server if this node runs one. */
  async #newStores(cluster: Cluster): Promise<Stores> {
    if (this.#grpc !== undefined) return this.#grpc.stores;
    const parts = await this.#storesParts(cluster);
    if (this.#stores === undefined) {
      this.#stores = new MainStores(parts);
      this.#stores.start();
    }
    return this.#stores;
  }

  async #startGrpc(cluster: Cluster): Promise<GrpcFront> {
    const { config } = this.#parts;
    const { identity } = this.#accountsStarted();
    const media = this.#files;
    return grpcFront({ config, identity, media, ...(await this.#storesParts(cluster)) });
  }

  async #storesParts(cluster: Cluster): Promise<MainStoresParts> {
    const { config, log } = this.#parts;
    const connectStore = (port: MessagePort, node: number): Promise<void> =>
      this.#connectStore(port, node);
    return { log, cluster, port: await this.#newLink(), nodes: storesFor(config), connectStore };
  }

  /** Creates a Link to the first store and returns the caller's end. */
  async #newLink(): Promise<MessagePort> {
    const { port1, port2 } = new MessageChannel();
    await this.#connectStore(port2);
    return port1;
  }

  async #connectStore(port: MessagePort, node = storesFor(this.#parts.config)[0]): Promise<void> {
    if (node === this.#parts.config.nodeId) await this.#store?.calls.connect(transferred(port));
    else if (node !== undefined) await this.#links?.dial(node, 'gateway', port);
  }

  #spawn(name: string, workerData: object, transferList: Transferable[]): Worker {
    const { log, fatal } = this.#parts;
    const ended = (code: number): void => {
      if (!this.#isStopping) fatal(code);
    };
    return spawnThread({ name, workerData, transferList }, { log, fatal, ended });
  }

  #accountsStarted(): LateAccounts {
    const accounts = this.#accounts;
    invariant(accounts !== undefined, 'node.accounts-started');
    return accounts;
  }
}
