/**
 * Background workers that run on the main thread and consume the broker's data to provide push notifications, the
 * message index, and the conversation tables in PostgreSQL. The accounts database must have been opened at least once.
 */
import { ParleyError } from '../../core/errors.ts';
import { encodeUuid } from '../../core/ids.ts';
import type { MetricSample } from '../../core/observe.ts';
import type { MessageModerator, SearchPort } from '../../api/routines/ports.ts';
import { UserGateways } from '../../api/store-client/user-gateways.ts';
import { findRunningDatabase } from '../accounts/accounts.ts';
import { GroupService } from '../../admin/groups.ts';
import { QuarantineService } from '../../admin/quarantine-service.ts';
import { Bots } from '../../services/team/bots/bots.ts';
import { BrokerReader } from '../../platform/broker-client/broker-reader.ts';
import { type Cluster, formatIdentity } from '../../platform/data-directory/cluster.ts';
import { getEnabledFeatures } from '../../platform/config/config-slices.ts';
import { hasRole } from '../../platform/config/config.ts';
import type { Config } from '../../platform/config/config-table.ts';
import { GatewayLiveUsers } from '../../services/push/live-users.ts';
import { Projections } from '../../services/indexes/projections/projections.ts';
import type { TopicCalls } from '../../services/backend/events/contract.ts';
import type { PushCalls } from '../../services/push/contract.ts';
import type { ExportCalls } from '../../services/import-export/export-calls.ts';
import { History } from '../../services/import-export/history.ts';
import { Privacy } from '../../services/accounts/privacy/privacy.ts';
import { Push } from '../../services/push/push.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../platform/system/real-time.ts';
import type { UsageHistory } from '../../services/team/usage/usage-history.ts';
import type { ModerationService } from '../../admin/moderation-service.ts';
import type { ApplicationCleaner } from '../../services/accounts/applications/cleaner.ts';
import { startCleaner } from '../../services/backend/cleanup/application-cleanup.ts';
import { startImportJobs, type RunningImportJobs } from './import-jobs.ts';
import { createGroupDeletion, createModeration } from './moderation.ts';
import type { ConversationFinder } from '../../services/indexes/queries/contract.ts';
import type { ConversationIndex } from '../../services/indexes/queries/conversation-index.ts';
import { createConversationIndex } from './queries.ts';
import { startUsageHistory } from './usage.ts';
import { Search } from '../../services/indexes/search/search.ts';
import { KafkaExport } from '../../services/backend/kafka/kafka.ts';
import { SendHooks } from '../../services/backend/webhooks/send-hooks.ts';
import type { IdResolver } from '../../services/accounts/applications/id-resolver.ts';
import { createIdResolver, createTopics } from './events.ts';
import type { ServiceTopics } from '../../services/backend/events/topic-service.ts';
import { MessageTrace } from '../../admin/trace/message-trace.ts';
import { Webhooks } from '../../services/backend/webhooks/webhooks.ts';
import { createSendContext } from '../../platform/broker-client/send-context.ts';
import type { WorkspaceCalls } from '../../services/team/contract.ts';
import type { WorkersOptions } from './workers-options.ts';
import { Workspace } from '../../services/team/workspace.ts';
import type { NameReservations } from '../../api/conversations/channel-names.ts';

export class Workers {
  readonly ids: IdResolver;
  readonly projections: Projections | undefined;
  push: Push | undefined;
  readonly trace: MessageTrace | undefined;
  search: Search | undefined;
  readonly conversationIndex: ConversationIndex | undefined;
  readonly topics: ServiceTopics | undefined;
  readonly webhooks: Webhooks | undefined;
  readonly kafka: KafkaExport | undefined;
  readonly history: History | undefined;
  readonly importJobs: RunningImportJobs | undefined;
  readonly groups: GroupService | undefined;
  readonly moderation: ModerationService | undefined;
  readonly quarantine: QuarantineService | undefined;
  readonly usage: UsageHistory | undefined;
  readonly bots: Bots | undefined;
  readonly privacy: Privacy | undefined;
  readonly workspace: Workspace | undefined;
  readonly sendHook: SendHooks;
  readonly #cleaner: ApplicationCleaner | undefined;
  readonly #gateways: UserGateways | undefined;
  readonly #config: Config;
  readonly #cluster: Cluster;
  /** Factories for the user-facing features that an operator can disable. */
  readonly #optionalFactories:
    | { readonly search: () => Search | undefined; readonly push: () => Push }
    | undefined;
  #isStopping = false;

  constructor(options: WorkersOptions) {
    const { config, stores, cluster, identity, secret, nodes, probe, log } = options;
    this.#config = config;
    this.#cluster = cluster;
    const broker = new BrokerReader(stores);
    this.ids = createIdResolver(options, broker);
    const lookups = { ...options, ids: this.ids, appUsers: options.accounts.appUsers };
    this.sendHook = new SendHooks({ ...lookups, clock: REAL_CLOCK, timers: REAL_TIMERS });
    const target = findRunningDatabase(config, options.isDatabaseOpen);
    if (target === undefined) return;
    const shards = (): number => cluster.shards;
    const worker = `node ${config.nodeId} of ${encodeUuid(cluster.clusterId)}`;
    const sources = { target, broker, shards, identity, log };
    this.topics = createTopics(options, { target, broker, worker, ids: this.ids });
    this.conversationIndex = createConversationIndex(options, broker, worker);
    this.history = new History({
      ...options,
      target,
      broker,
      shards,
      ids: this.ids,
      server: formatIdentity(cluster),
      surroundings: createSendContext(config, cluster),
      secret: options.secret ?? cluster.hashKey,
      channelNames: Workers.createChannelNames(() => this),
      getWorkspace: () => this.workspace,
    });
    this.importJobs = startImportJobs(options, target, broker);
    this.groups = new GroupService({ ...options, broker, shards, identity, clock: REAL_CLOCK });
    this.moderation = createModeration(options, this.groups);
    this.quarantine = new QuarantineService(options.stores);
    this.usage = startUsageHistory(options, target);
    this.privacy = new Privacy({
      ...options,
      target,
      broker,
      deletion: createGroupDeletion(options),
      redactWebhooks: async (userId) => this.webhooks?.redactErasedUser(userId),
      eraseReferences: async (userId) => {
        await this.#cleaner?.dismissErased(userId);
        await this.workspace?.eraseUser(userId);
      },
    });
    if (config.projections === 'on')
      this.projections = new Projections({ ...sources, holder: worker });
    const isHelper = !hasRole(config, 'worker');
    const { topics } = this.topics;
    const allowsPrivate = config.webhookPrivate === 'on';
    const shared = { target, worker, isHelper, probe, log };
    this.webhooks = new Webhooks({ ...options, ...shared, topics, allowsPrivate });
    if (!config.kafkaUrl.isEmpty()) {
      const { kafkaUrl: url, publicUrl } = config;
      this.kafka = new KafkaExport({ ...shared, topics, url, publicUrl });
    }
    this.#cleaner = startCleaner(options, {
      broker,
      ids: this.ids,
      privacy: this.privacy,
      conversations: this.conversationIndex,
      subscriptions: [this.webhooks, this.topics],
    });
    this.bots = new Bots({ ...shared, identity, broker, shards, allowsPrivate });
    const gateways = new UserGateways({ ...options, clock: REAL_CLOCK, timers: REAL_TIMERS });
    this.#gateways = gateways;
    const live = new GatewayLiveUsers(gateways, REAL_CLOCK);
    const hooks = { sendHook: this.sendHook, getPush: () => this.push, gateways };
    this.workspace = new Workspace({ ...options, ...shared, ...hooks, broker, shards });
    this.trace = new MessageTrace({
      ...{ broker, shards, identity, live },
      get nodes() {
        return options.membership.nodes;
      },
      fetchHops: (node, request) => nodes.fetchHops(node, request),
      push: () => this.push,
    });
    const { getRowCount } = options;
    this.#optionalFactories = {
      search: () =>
        secret &&
        new Search({
          ...shared,
          ...getSearchSettings(config),
          secret,
          broker,
          shards,
          getRowCount,
        }),
      push: () => new Push({ ...lookups, ...shared, broker, shards, live }),
    };
    void this.follow();
  }

  /** Starts and stops workers to match the currently enabled features. */
  async follow(): Promise<void> {
    if (this.#isStopping) return;
    const features = getEnabledFeatures(this.#config, this.#cluster);
    const { search, push } = this;
    if (features.includes('search')) this.search ??= this.#optionalFactories?.search();
    else this.search = undefined;
    if (!features.includes('push')) this.push = undefined;
    else if (push === undefined) {
      this.push = this.#optionalFactories?.push();
      this.push?.start();
    }
    await Promise.all([
      this.search === undefined ? search?.stop() : undefined,
      this.push === undefined ? push?.stop() : undefined,
    ]);
  }

  /** Returns the calls that gateways use. Gateways may start before the workers have been created. */
  static createCalls(
    workers: () => Workers | undefined,
  ): PushCalls & SearchPort & TopicCalls & ExportCalls & MessageModerator & WorkspaceCalls {
    const push = (): Push => {
      const started = workers();
      if (started?.push !== undefined) return started.push;
      throw started === undefined
        ? startingError()
        : new ParleyError('FEATURE_DISABLED', 'this server does not send notifications');
    };
    const topics = (): ServiceTopics => {
      const started = workers()?.topics;
      if (started !== undefined) return started;
      throw startingError();
    };
    const history = (): History => {
      const started = workers()?.history;
      if (started !== undefined) return started;
      throw startingError();
    };
    return {
      createExportLink: async (...args) => history().createExportLink(...args),
      openExport: async (...args) => history().openExport(...args),
      readExportChunk: async (...args) => history().readExportChunk(...args),
      closeExport: async (id) => history().closeExport(id),
      recordButtonPress: async (press) => topics().recordButtonPress(press),
      recordReport: async (reportId) => topics().recordReport(reportId),
      listTopics: async (...args) => topics().listTopics(...args),
      readTopic: async (...args) => topics().readTopic(...args),
      cancelTopicRead: async (readId) => topics().cancelTopicRead(readId),
      commitTopic: async (...args) => topics().commitTopic(...args),
      findParts: async (wanted) => {
        const started = workers();
        if (started?.search !== undefined) return started.search.findParts(wanted);
        throw started === undefined ? startingError() : searchDisabledError();
      },
      moderateMessage: async (message) => {
        const started = workers();
        // Reject messages during startup so that they cannot bypass the rules. Clients resend them.
        if (started === undefined) throw startingError();
        return started.sendHook.moderate(message);
      },
      handleWorkspaceCall: async (...args) =>
        requireWorkspace(workers()).handleWorkspaceCall(...args),
      handleChannelCall: async (...args) => requireWorkspace(workers()).handleChannelCall(...args),
      countOutreach: async (...args) => requireWorkspace(workers()).countOutreach(...args),
      webPushKey: async () => push().webPushKey(),
      testPush: async (...args) => push().testPush(...args),
      notify: async (...args) => push().notify(...args),
    };
  }

  static createChannelNames(workers: () => Workers | undefined): NameReservations {
    return {
      reserveName: async (wanted) => requireWorkspace(workers()).channelCalls.reserveName(wanted),
      releaseName: async (held) => workers()?.workspace?.channelCalls.releaseName(held),
    };
  }

  static createFinder(workers: () => Workers | undefined): ConversationFinder {
    return {
      find: (query) => workers()?.conversationIndex?.find(query) ?? Promise.reject(startingError()),
      markChanged: (conversation) => workers()?.conversationIndex?.markChanged(conversation),
    };
  }

  metrics(): readonly MetricSample[] {
    const { push, search, webhooks, kafka, bots, sendHook } = this;
    const parts = [push, search, webhooks, kafka, bots, sendHook, this.#gateways];
    return parts.flatMap((part) => part?.metrics() ?? []);
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all([
      this.importJobs?.stop(),
      this.history?.stop(),
      this.usage?.stop(),
      this.projections?.stop(),
      this.push?.stop(),
      this.search?.stop(),
      this.conversationIndex?.stop(),
      this.webhooks?.stop(),
      this.kafka?.stop(),
      this.topics?.stop(),
      this.bots?.stop(),
      this.privacy?.stop(),
      this.#cleaner?.stop(),
      this.workspace?.stop(),
    ]);
  }
}

function requireWorkspace(workers: Workers | undefined): Workspace {
  if (workers?.workspace === undefined) throw startingError();
  return workers.workspace;
}

function startingError(): ParleyError {
  return new ParleyError('BACKEND_UNAVAILABLE', 'the server is starting: try again in a moment');
}

function getSearchSettings(config: Config): { url: string; previousUrl: string; lazyRate: number } {
  return {
    url: config.searchUrl.reveal(),
    previousUrl: config.searchPreviousUrl.reveal(),
    lazyRate: config.searchLazyRate,
  };
}

function searchDisabledError(): ParleyError {
  return new ParleyError('FEATURE_DISABLED', 'this server has no search index');
}
