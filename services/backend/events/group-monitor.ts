/** Lets operators inspect, move and remove consumer groups. One node at a time measures their lag and finds their losses. */
import type { ApplicationId } from '../../../core/rules/application.ts';
import type { Clock, Timers } from '../../../core/clock.ts';
import { fieldError } from '../../../core/errors.ts';
import { gauge, type Logger, type MetricSample } from '../../../core/monitoring/observe.ts';
import { Job, type Wait } from '../../../platform/jobs/job.ts';
import { renewWhile } from '../../../platform/jobs/lease.ts';
import { RENEW_MS } from '../../../platform/journal/contract.ts';
import type { SharedPositions } from '../../../platform/journal/shared-positions.ts';
import type { AdminHandlers } from '../../../platform/service/admin-calls.ts';
import type { ApplicationDirectory } from '../../accounts/applications/contract.ts';
import { KAFKA_GROUP, LAG_JOB, WEBHOOK_GROUP_PREFIX } from './contract.ts';
import { nameLosses, parseGroupName } from './event-losses.ts';
import type { EventTables, StoredGroup } from './event-tables.ts';
import { LagScanner, type Lag } from './lag-scanner.ts';
import type { Topics } from './topics.ts';

type GroupTopics = Pick<Topics, 'readShard' | 'seek' | 'getCommitted' | 'skipEmpty'>;

interface GroupMonitorOptions {
  readonly tables: Pick<EventTables, 'listGroups' | 'deleteGroup' | 'listLosses' | 'recordLosses'>;
  readonly applications: Pick<ApplicationDirectory, 'get'>;
  readonly getTopics: (application: ApplicationId, group: string) => GroupTopics;
  /** The topics as the operator's webhooks read them. */
  readonly topics: Topics;
  readonly isReservedGroup: (group: string) => boolean;
  readonly lease: Pick<SharedPositions, 'prepare' | 'acquire' | 'renew'>;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

interface ConsumerGroup extends StoredGroup {
  /** The name that operators see. */
  readonly name: string;
  readonly topics: GroupTopics;
  readonly isWebhook: boolean;
  readonly application: string;
  readonly topic: string;
  readonly group: string;
}

const ROUND_MS = 30_000;
/** The pause after a long round is this many times its duration, which limits the load on the shards. */
const REST_FACTOR = 9;
/** How often a round includes webhooks and inactive groups, and commits ranges without events. Events expire hourly. */
const FULL_ROUND_MS = 600_000;
/** A consumer that passes its own position need not commit, so its group's position matters only once it stays away. */
const CURSOR_MS = 7 * 24 * 3_600_000;
const PAGE_MAX = 10;
const SERIES_MAX = 1_000;

export class GroupMonitor {
  readonly job: Job;
  readonly #options: GroupMonitorOptions;
  readonly #scanner: LagScanner;
  #samples: readonly MetricSample[] = [];
  #dueMs = -Infinity;
  #fullDueMs = -Infinity;
  #isPrepared = false;

  constructor(options: GroupMonitorOptions) {
    const { clock, timers, log } = options;
    this.#options = options;
    this.#scanner = new LagScanner(clock);
    this.job = new Job({ ...LAG_JOB, timers, log, run: () => this.#runTurn() });
  }

  metrics(): readonly MetricSample[] {
    return this.job.isFailing ? [] : this.#samples;
  }

  readonly listGroups: AdminHandlers['listConsumerGroups'] = async ({ after, limit }) => {
    const { tables, applications } = this.#options;
    const losses = nameLosses(await tables.listLosses(), (id) => applications.get(id)?.name);
    const consumers = new Map((await this.#listConsumers()).map((one) => [one.name, one]));
    const active = consumers
      .values()
      .filter(({ isActive }) => isActive)
      .map(({ name }) => name);
    const rest = [...new Set([...active, ...losses.keys()])]
      .filter((name) => name > after)
      .toSorted();
    const groups = [];
    for (const name of rest.splice(0, limit > 0 ? Math.min(limit, PAGE_MAX) : PAGE_MAX)) {
      const [one, loss] = [consumers.get(name), losses.get(name)];
      const { application = '', topic = '', group = '' } = one ?? {};
      const lost = { lostFromTimeMs: loss?.fromMs ?? 0, lostUntilTimeMs: loss?.untilMs ?? 0 };
      groups.push({
        name,
        application,
        topic,
        group,
        ...lost,
        ...(one && (await this.#measure(one))),
      });
    }
    return { groups, hasMore: rest.length > 0 };
  };

  readonly removeGroup: AdminHandlers['removeConsumerGroup'] = async ({ name }) => {
    await this.#options.tables.deleteGroup((await this.#find(name)).storedName);
    return {};
  };

  readonly seekGroup: AdminHandlers['seekConsumerGroup'] = async ({ name, to }) => {
    if (to !== 'earliest' && to !== 'latest' && to !== 'retained')
      throw fieldError('to', 'to must be earliest, latest or retained');
    const { tables, topics: own } = this.#options;
    const lost = (await tables.listLosses())
      .filter(({ isServerReader }) => isServerReader)
      .map(({ storedName }) => parseGroupName(storedName))
      .filter(({ group }) => group === name);
    if (lost.length === 0) {
      const { topics, topic, group } = await this.#find(name);
      await topics.seek(topic, group, to);
      return {};
    }
    if (to !== 'retained')
      throw fieldError(
        'to',
        'webhooks and the Kafka export cannot be moved: seek to retained to accept their loss',
      );
    for (const { topic, namespace, group } of lost)
      await own
        .withReader({ audience: () => false, ...(namespace && { namespace }) })
        .seek(topic, group, to);
    return {};
  };

  async #find(name: string): Promise<ConsumerGroup> {
    const found = (await this.#listConsumers()).find((one) => one.name === name);
    if (found === undefined)
      throw fieldError(
        'name',
        'there is no consumer group with this name: run "consumer list" to see the names',
      );
    return found;
  }

  async #listConsumers(): Promise<readonly ConsumerGroup[]> {
    return (await this.#list()).filter(({ isWebhook }) => !isWebhook);
  }

  /** Omits the server's readers that never pause, because they find their losses themselves. */
  async #list(): Promise<readonly ConsumerGroup[]> {
    const { tables, applications, isReservedGroup, getTopics } = this.#options;
    return (await tables.listGroups()).flatMap((stored) => {
      const { topic, namespace, applicationId, group } = parseGroupName(stored.storedName);
      const isWebhook = namespace === undefined && isReservedGroup(group);
      const application = applications.get(applicationId)?.name;
      if (application === undefined || (isWebhook && !group.startsWith(WEBHOOK_GROUP_PREFIX)))
        return [];
      const topics = isWebhook ? this.#options.topics : getTopics(applicationId, group);
      const name = `${application}/${topic}/${group}`;
      return [{ ...stored, name, topics, isWebhook, application, topic, group }];
    });
  }

  async #measure(one: ConsumerGroup, isFullRound = false): Promise<Lag> {
    const { tables, clock } = this.#options;
    const { storedName, topics, topic, group, isWebhook, cursorMs } = one;
    const committed = await topics.getCommitted(topic, group);
    const { losses, ...lag } = await this.#scanner.measure(storedName, committed, (at) =>
      topics.readShard(topic, at),
    );
    // This can be the position of a Kafka export that is turned off. Its audience is wider than the one that was scanned.
    if (storedName === `${topic} ${KAFKA_GROUP}`) return lag;
    if (losses.length > 0 && clock.nowMs() - cursorMs > CURSOR_MS)
      await tables.recordLosses(storedName, losses, isWebhook);
    if (isFullRound) {
      const moves = this.#scanner.listEmpty(storedName, committed);
      await topics.skipEmpty(topic, group, { moves, shards: committed.length });
    }
    return lag;
  }

  async #runTurn(): Promise<Wait> {
    const { lease, clock, timers } = this.#options;
    const startMs = clock.monotonicMs();
    if (startMs < this.#dueMs) {
      await lease.renew();
      return RENEW_MS;
    }
    const groups = await this.#list();
    if (groups.length === 0 || !(await this.#acquireLease())) {
      this.#samples = [];
      return ROUND_MS;
    }
    this.#samples = await renewWhile(
      timers,
      RENEW_MS,
      () => lease.renew(),
      () => this.#sample(groups),
    );
    const endMs = clock.monotonicMs();
    this.#dueMs = endMs + Math.max(ROUND_MS, REST_FACTOR * (endMs - startMs));
    return 0;
  }

  async #acquireLease(): Promise<boolean> {
    const { lease } = this.#options;
    if (!this.#isPrepared) await lease.prepare();
    this.#isPrepared = true;
    return (await lease.acquire()).length > 0;
  }

  async #sample(groups: readonly ConsumerGroup[]): Promise<readonly MetricSample[]> {
    const help =
      "The age of a consumer group's oldest uncommitted event. One node reports it, for the 1,000 groups with the most lag.";
    const samples: MetricSample[] = [];
    const startMs = this.#options.clock.monotonicMs();
    const isFullRound = startMs >= this.#fullDueMs;
    if (isFullRound) this.#fullDueMs = startMs + FULL_ROUND_MS;
    for (const one of groups) {
      if (this.job.isStopped) break;
      const { application, topic, group } = one;
      const hasMetric = one.isActive && !one.isWebhook;
      if (!hasMetric && !isFullRound) continue;
      const { lagMs } = await this.#measure(one, isFullRound);
      this.job.recordProgress();
      if (!hasMetric) continue;
      samples.push({
        ...gauge('parley_consumer_lag_seconds', help, lagMs / 1000),
        labels: { application, topic, group },
      });
    }
    return samples.toSorted((a, b) => b.value - a.value).slice(0, SERIES_MAX);
  }
}
