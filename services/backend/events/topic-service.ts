/** Serves events to other services (services/backend/events), which must present a token to read them. */
import { BUILT_IN, type ApplicationId } from '../../../core/rules/application.ts';
import { ParleyError } from '../../../core/errors.ts';
import type { ApplicationDirectory } from '../../accounts/applications/contract.ts';
import { SharedPositions } from '../../../platform/journal/shared-positions.ts';
import type { IdentityService } from '../../accounts/identity/identity.ts';
import { ActionEvents, type ActionEventsOptions } from './action-events.ts';
import { ApplicationGroups } from './application-groups.ts';
import type { Audience, TopicCalls } from './contract.ts';
import { selectEvents } from './event-audience.ts';
import { ACTIVE_GROUPS, EventTables } from './event-tables.ts';
import { GroupMembers } from './group-members.ts';
import { GroupMonitor } from './group-monitor.ts';
import { MemberProgress } from './member-progress.ts';
import { LogSource } from './log-source.ts';
import { RecordedSource, STATUS_TOPIC } from './recorded-source.ts';
import { StatusRecorder } from './status-recorder.ts';
import { Topics } from './topics.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../../platform/system/real-time.ts';
import { requireScope } from '../../accounts/identity/service-tokens/service-scope.ts';
import { LeaderPresenceBoard } from './leader-presence-board.ts';
import type { MetricSample } from '../../../core/monitoring/observe.ts';
import type { AdminHandlers } from '../../../platform/service/admin-calls.ts';
import { getSettingsKey } from '../../../broker/placement/shard-settings.ts';
import type { ServiceOptions } from '../../../platform/service/descriptor.ts';

interface ServiceTopicsOptions extends ServiceOptions, Omit<ActionEventsOptions, 'tables'> {
  readonly applications: ApplicationDirectory;
  /** Whether the server itself reads under this group name, in which case a token must not move that position. */
  readonly isReservedGroup: (group: string) => boolean;
  readonly identity: Pick<IdentityService, 'verifyServiceToken'>;
}

export class ServiceTopics implements TopicCalls {
  readonly #options: ServiceTopicsOptions;
  readonly #actions: ActionEvents;
  readonly #groups: ApplicationGroups;
  readonly #recorder: StatusRecorder;
  readonly #monitor: GroupMonitor;
  readonly #reads = new Map<string, AbortController>();
  /** For internal server components, which do not need a token. */
  readonly topics: Topics;

  constructor(options: ServiceTopicsOptions) {
    const { database, broker, shards, cluster, worker, isCutOff, probe, log } = options;
    const tables = new EventTables(database);
    const lease = { database, isHelper: false };
    this.#options = options;
    this.#actions = new ActionEvents({ ...options, tables });
    this.#groups = new ApplicationGroups({ database, tables, clock: REAL_CLOCK });
    const logs = new LogSource({
      logs: {
        readLogged: (shard, range) =>
          broker.query('Link.Logged', getSettingsKey(shard), { shard, ...range }),
      },
      conversations: broker.createEventSource(shards),
      shards,
      initialShards: cluster.initialShards ?? cluster.shards,
      clock: REAL_CLOCK,
      timers: REAL_TIMERS,
    });
    const progress = new MemberProgress({
      database,
      tables,
    });
    this.topics = new Topics({
      progress,
      tables,
      sources: [logs, new RecordedSource(tables, this.#actions)],
      select: (events, audience) => selectEvents(options, events, audience),
      members: new GroupMembers({
        progress,
        clock: REAL_CLOCK,
        createLease: (group, member, count) =>
          new SharedPositions({
            ...lease,
            consumer: `events ${group}`,
            worker: member,
            shards: count,
          }),
      }),
      clock: REAL_CLOCK,
    });
    this.#monitor = new GroupMonitor({
      ...options,
      tables,
      topics: this.topics,
      getTopics: (application, group) => this.#getTopics(application, group),
      lease: new SharedPositions({
        ...lease,
        consumer: 'consumer lag',
        worker,
        isCutOff,
        shards: 1,
      }),
    });
    this.#recorder = new StatusRecorder({
      tables,
      lease: new SharedPositions({ ...lease, consumer: 'statuses', worker, isCutOff, shards: 1 }),
      whenFollowed: probe.whenExists(`${ACTIVE_GROUPS} and name like '${STATUS_TOPIC} %'`),
      board: new LeaderPresenceBoard(broker),
      clock: REAL_CLOCK,
      timers: REAL_TIMERS,
      log,
    });
  }

  start(): void {
    this.#recorder.start();
    this.#monitor.job.start();
  }

  async stop(): Promise<void> {
    await Promise.all([this.#recorder.stop(), this.#monitor.job.stop()]);
  }

  readonly metrics = (): readonly MetricSample[] => this.#monitor.metrics();

  readonly listConsumerGroups: AdminHandlers['listConsumerGroups'] = (request) =>
    this.#monitor.listGroups(request);

  readonly removeConsumerGroup: AdminHandlers['removeConsumerGroup'] = (request) =>
    this.#monitor.removeGroup(request);

  readonly seekConsumerGroup: AdminHandlers['seekConsumerGroup'] = (request) =>
    this.#monitor.seekGroup(request);

  /** Deletes the consumer groups of a deleted application. */
  removeApplication(application: ApplicationId): Promise<void> {
    return this.#groups.removeAll(application);
  }

  recordButtonPress: TopicCalls['recordButtonPress'] = (press) =>
    this.#actions.recordButtonPress(press);

  recordReport: TopicCalls['recordReport'] = (reportId) => this.#actions.recordReport(reportId);

  listTopics: TopicCalls['listTopics'] = async (serviceToken) =>
    (await this.#authorize(serviceToken, '')).list();

  readTopic: TopicCalls['readTopic'] = async (serviceToken, request, readId) => {
    const { topic, group, waitMs, ...options } = request;
    const canceled = new AbortController();
    this.#reads.set(readId, canceled);
    try {
      const topics = await this.#authorize(serviceToken, group);
      return await topics.read(topic, group, waitMs, {
        ...options,
        signal: canceled.signal,
      });
    } finally {
      this.#reads.delete(readId);
    }
  };

  cancelTopicRead: TopicCalls['cancelTopicRead'] = async (readId) =>
    this.#reads.get(readId)?.abort();

  commitTopic: TopicCalls['commitTopic'] = async (
    serviceToken,
    { topic, group, position, skippedShards },
  ) => (await this.#authorize(serviceToken, group)).commit(topic, group, position, skippedShards);

  renewTopic: TopicCalls['renewTopic'] = async (
    serviceToken,
    { topic, group, member, readAhead },
  ) => (await this.#authorize(serviceToken, group)).renew(topic, group, member, readAhead);

  /** Returns the topics with the token's events and groups. */
  async #authorize(serviceToken: string, group: string): Promise<Topics> {
    const { identity, applications } = this.#options;
    const { application } = await requireScope(identity, serviceToken, 'events:read');
    if ((await applications.find(application)) === undefined)
      throw new ParleyError(
        'TOKEN_INVALID',
        "the token's application was deleted: use another token",
      );
    return this.#getTopics(application, group);
  }

  #getTopics(application: ApplicationId, group: string): Topics {
    const { applications, isReservedGroup } = this.#options;
    const namespace = String(application);
    if (application !== BUILT_IN)
      return this.topics.withReader({
        audience: (owner) => owner === application,
        application: applications.get(application)?.name,
        namespace,
        admit: (name, member) => this.#groups.admit(name, member),
      });
    // Tightening also applies to a read that is already waiting.
    const audience: Audience = (owner) =>
      owner === BUILT_IN ||
      (owner === 'workspace' && applications.get(BUILT_IN)?.isConfined === false);
    return this.topics.withReader(isReservedGroup(group) ? { audience, namespace } : { audience });
  }
}
