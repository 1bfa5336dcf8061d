/**
 * Copies events to the ledgers of the applications' webhooks. They share one reader per topic, so an idle webhook costs
 * nothing. The reader never waits for a receiver.
 */
import type { Clock, Timers } from '../../../core/clock.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import type { Job } from '../../../platform/jobs/job.ts';
import type { TopicEvent } from '../events/contract.ts';
import { TopicFollower } from '../events/topic-follower.ts';
import type { TopicReader, Topics } from '../events/topics.ts';
import type { ApplicationSenders } from './application-senders.ts';
import type { WebhookTables } from './webhook-tables.ts';
import { DELIVERY_JOB } from './contract.ts';

interface ApplicationFanoutOptions {
  readonly ledger: Pick<
    WebhookTables,
    'listSharedTopics' | 'listByApplications' | 'listDueWebhooks' | 'addAll'
  >;
  readonly topics: Topics;
  readonly senders: ApplicationSenders;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

const READER: TopicReader = { audience: (owner) => owner !== 'workspace', namespace: 'server' };
const GROUP = 'webhooks';

export class ApplicationFanout {
  readonly #options: ApplicationFanoutOptions;
  readonly #topics: Topics;
  readonly #followers = new Map<string, TopicFollower>();

  constructor(options: ApplicationFanoutOptions) {
    this.#options = options;
    this.#topics = options.topics.withReader(READER);
  }

  /** Call this before inserting a webhook. A topic that no webhook uses yet starts at its newest event. */
  async pinTopic(topic: string): Promise<void> {
    // The end is read first, so that it precedes the events of any webhook that is inserted after the check.
    const end = await this.#topics.getEnd(topic);
    if (!(await this.#options.ledger.listSharedTopics()).includes(topic))
      await this.#topics.commit(topic, GROUP, end);
  }

  async isNeeded(): Promise<boolean> {
    return (await this.#options.ledger.listSharedTopics()).length > 0;
  }

  /** Runs on one worker at a time. Follows the topics that are in use, and starts the retries that are due. */
  async runRound(job: Job): Promise<void> {
    const { ledger, senders, clock } = this.#options;
    const topics = await ledger.listSharedTopics();
    // A reader finishes its current poll in the background, so that the worker can renew its leases.
    void this.#follow(topics);
    senders.start(job);
    const due = topics.length > 0 ? await ledger.listDueWebhooks(clock.nowMs()) : [];
    job.clearFailures((webhookId) => !due.includes(webhookId));
    senders.wake(due);
  }

  /** Never rejects. Another round starts the work again. */
  async stop(): Promise<void> {
    await Promise.all([this.#follow([]), this.#options.senders.stop()]);
  }

  async #follow(topics: readonly string[]): Promise<void> {
    const { timers, log } = this.#options;
    for (const topic of topics) {
      if (this.#followers.has(topic)) continue;
      const follower = new TopicFollower({
        ...{ ...DELIVERY_JOB, fields: { topic }, timers, log },
        ...{ topics: this.#topics, topic, group: GROUP },
        onEvents: (events) => this.#copy(topic, events),
      });
      this.#followers.set(topic, follower);
      follower.start();
    }
    const unused = [...this.#followers].filter(([topic]) => !topics.includes(topic));
    for (const [topic] of unused) this.#followers.delete(topic);
    await Promise.all(unused.map(([, follower]) => follower.stop()));
  }

  /** The webhooks are not cached, so a webhook that another node has just added misses no event. */
  async #copy(topic: string, events: readonly TopicEvent[]): Promise<void> {
    const { ledger, senders, clock } = this.#options;
    const owners = new Set(
      events.map(({ owner }) => owner).filter((owner) => typeof owner === 'number'),
    );
    const batches = (await ledger.listByApplications([...owners]))
      .filter(({ topics }) => topics.includes(topic))
      .map((webhook) => ({
        webhook,
        events: events.filter(({ owner }) => owner === webhook.application),
      }));
    if (batches.length === 0) return;
    await ledger.addAll(batches, clock.nowMs());
    senders.wake(batches.map(({ webhook }) => webhook.id));
  }
}
