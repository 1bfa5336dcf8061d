/**
 * Background workers on the main thread that follow the broker and serve users and operators: push notifications, the
 * message index, and the conversation tables in PostgreSQL. The accounts database must have been opened at least once.
 */
import { ParleyError } from '../../core/errors.ts';
import { encodeUuid } from '../../core/ids.ts';
import type { Logger, MetricSample } from '../../core/observe.ts';
import type { MessageJudge, SearchPort } from '../../gateways/ports.ts';
import type { Stores } from '../../gateways/stores.ts';
import type { AuditLog, AuditStore } from '../../services/audit/contract.ts';
import type { IdentityService } from '../../services/identity/contract.ts';
import type { KeyWrap } from '../../services/identity/ports.ts';
import type { MediaReading, MediaService } from '../../services/media/contract.ts';
import { databaseOf } from '../accounts/accounts.ts';
import { Groups } from '../admin/groups.ts';
import { Bots } from '../../services/bots/bots.ts';
import { BrokerReader } from '../broker-client/broker-reader.ts';
import { type Cluster, identityOf } from '../storage/cluster.ts';
import { offeredFeatures } from '../config/config-slices.ts';
import { clusterAddresses, hasRole } from '../config/config.ts';
import type { Config } from '../config/config-table.ts';
import type { ClusterService } from '../admin/cluster-service.ts';
import { AskedGateways } from '../../services/push/live-people.ts';
import { Projections } from '../../services/projections/projections.ts';
import type { TopicCalls } from '../../services/events/contract.ts';
import type { PushCalls } from '../../services/push/contract.ts';
import type { ExportCalls } from '../../services/history/export-calls.ts';
import { History } from '../../services/history/history.ts';
import { Privacy } from '../../services/privacy/privacy.ts';
import { Push } from '../../services/push/push.ts';
import { REAL_CLOCK } from '../../services/system/real-time.ts';
import { Search } from '../../services/search/search.ts';
import { KafkaCopy } from '../../services/kafka/kafka.ts';
import { type SendHook, sendHookOf } from '../../services/webhooks/send-hook.ts';
import { ServiceTopics } from '../../services/events/topic-service.ts';
import { MessageTrace } from '../trace/message-trace.ts';
import { Webhooks } from '../../services/webhooks/webhooks.ts';
import { sendingParts } from '../broker-client/sending-parts.ts';

export interface WorkersParts {
  readonly config: Config;
  readonly stores: Stores;
  /** The number of rows that this node's store has appended, or 0 if the node has no store. */
  readonly rows: () => Promise<number>;
  readonly cluster: Cluster;
  readonly identity: IdentityService;
  readonly keyWrap: KeyWrap;
  /** The secret from the key file. */
  readonly secret: Uint8Array | undefined;
  readonly files: MediaService & MediaReading;
  /** Queries each node about the users that it serves. */
  readonly nodes: Pick<ClusterService, 'liveAt' | 'hopsAt'>;
  readonly audit: Pick<AuditLog, 'note'> & Pick<AuditStore, 'list'>;
  readonly log: Logger;
}

export class Workers {
  readonly projections: Projections | undefined;
  push: Push | undefined;
  readonly trace: MessageTrace | undefined;
  search: Search | undefined;
  readonly topics: ServiceTopics | undefined;
  readonly webhooks: Webhooks | undefined;
  readonly kafka: KafkaCopy | undefined;
  readonly history: History | undefined;
  readonly groups: Groups | undefined;
  readonly bots: Bots | undefined;
  readonly privacy: Privacy | undefined;
  /** Undefined if the operator has not configured any message rules. */
  readonly sendHook: SendHook | undefined;
  readonly #config: Config;
  readonly #cluster: Cluster;
  /** Factories for the user-facing features that an operator can disable. */
  readonly #optional:
    | { readonly search: () => Search | undefined; readonly push: () => Push }
    | undefined;
  #isStopping = false;

  constructor(parts: WorkersParts) {
    const { config, stores, cluster, identity, keyWrap, secret, nodes, log } = parts;
    this.#config = config;
    this.#cluster = cluster;
    if (config.sendHookUrl !== '') this.sendHook = sendHookOf(config, log);
    const target = databaseOf(config);
    if (target === undefined) return;
    const { shards } = cluster;
    const worker = `node ${config.nodeId} of ${encodeUuid(cluster.clusterId)}`;
    const broker = new BrokerReader(stores);
    this.topics = new ServiceTopics({ target, broker, shards, identity, worker, log });
    this.history = new History({
      ...parts,
      target,
      broker,
      shards,
      server: identityOf(cluster),
      surroundings: sendingParts(config, cluster),
      secret: parts.secret ?? cluster.hashKey,
    });
    this.groups = new Groups({ broker, shards, identity, clock: REAL_CLOCK });
    this.privacy = new Privacy({ ...parts, target, broker });
    if (config.projections === 'on')
      this.projections = new Projections({
        target,
        broker,
        identity,
        shards,
        holder: worker,
        log,
      });
    const isHelper = !hasRole(config, 'worker');
    const { topics } = this.topics;
    const allowsPrivate = config.webhookPrivate === 'on';
    const shared = { target, worker, isHelper, log };
    this.webhooks = new Webhooks({ ...shared, topics, keyWrap, allowsPrivate });
    if (!config.kafkaUrl.isEmpty()) {
      const { kafkaUrl: url, publicUrl } = config;
      this.kafka = new KafkaCopy({ ...shared, topics, url, publicUrl });
    }
    this.bots = new Bots({ ...shared, identity, broker, shards, allowsPrivate });
    const others = [...clusterAddresses(config).keys()];
    const all = others.length === 0 ? [config.nodeId] : others;
    const live = new AskedGateways({
      nodes: all,
      ask: (node, users) => nodes.liveAt(node, users),
      clock: REAL_CLOCK,
    });
    this.trace = new MessageTrace({
      ...{ broker, shards, identity, live },
      nodes: all,
      hopsAt: (node, request) => nodes.hopsAt(node, request),
      push: () => this.push,
    });
    this.#optional = {
      search: () => secret && new Search({ ...shared, secret, broker, shards, rows: parts.rows }),
      push: () => new Push({ ...shared, config, keyWrap, identity, broker, shards, live }),
    };
    void this.follow();
  }

  /** Starts and stops workers to match the currently enabled features. */
  async follow(): Promise<void> {
    if (this.#isStopping) return;
    const features = offeredFeatures(this.#config, this.#cluster);
    const { search, push } = this;
    if (features.includes('search')) this.search ??= this.#optional?.search();
    else this.search = undefined;
    if (!features.includes('push')) this.push = undefined;
    else if (push === undefined) {
      this.push = this.#optional?.push();
      this.push?.start();
    }
    await Promise.all([
      this.search === undefined ? search?.stop() : undefined,
      this.push === undefined ? push?.stop() : undefined,
    ]);
  }

  /** The calls used by gateways, which may start before the workers exist. */
  static calls(
    workers: () => Workers | undefined,
  ): PushCalls & SearchPort & TopicCalls & ExportCalls & MessageJudge {
    const push = (): Push => {
      const started = workers();
      if (started?.push !== undefined) return started.push;
      throw started === undefined
        ? starting()
        : new ParleyError('FEATURE_DISABLED', 'this server does not send notifications');
    };
    const topics = (): ServiceTopics => {
      const started = workers()?.topics;
      if (started !== undefined) return started;
      throw starting();
    };
    const history = (): History => {
      const started = workers()?.history;
      if (started !== undefined) return started;
      throw starting();
    };
    return {
      exportLink: async (...asked) => history().exportLink(...asked),
      openExport: async (...asked) => history().openExport(...asked),
      nextOfExport: async (...asked) => history().nextOfExport(...asked),
      listTopics: async (...asked) => topics().listTopics(...asked),
      readTopic: async (...asked) => topics().readTopic(...asked),
      commitTopic: async (...asked) => topics().commitTopic(...asked),
      findParts: async (wanted) => {
        const started = workers();
        if (started?.search !== undefined) return started.search.findParts(wanted);
        throw started === undefined ? starting() : noSearch();
      },
      judgeMessage: async (message) => {
        const started = workers();
        // Reject messages during startup so that they cannot bypass the rules. Clients resend them.
        if (started === undefined) throw starting();
        return started.sendHook?.judge(message) ?? { is: 'allow' };
      },
      webPushKey: async () => push().webPushKey(),
      testPush: async (...asked) => push().testPush(...asked),
      notify: async (...asked) => push().notify(...asked),
    };
  }

  metrics(): readonly MetricSample[] {
    const { push, search, webhooks, kafka, bots, sendHook } = this;
    return [push, search, webhooks, kafka, bots, sendHook].flatMap((part) => part?.metrics() ?? []);
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all([
      this.history?.stop(),
      this.projections?.stop(),
      this.push?.stop(),
      this.search?.stop(),
      this.webhooks?.stop(),
      this.kafka?.stop(),
      this.topics?.stop(),
      this.bots?.stop(),
      this.privacy?.stop(),
    ]);
  }
}

function starting(): ParleyError {
  return new ParleyError('BACKEND_UNAVAILABLE', 'the server is starting: try again in a moment');
}

function noSearch(): ParleyError {
  return new ParleyError('FEATURE_DISABLED', 'this server has no search index');
}
