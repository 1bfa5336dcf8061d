/**
 * Topics that are computed from the shards' logs at read time, so that nothing has to be stored in case a reader shows
 * up. A position is an index in a shard's log.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Clock } from '../../core/clock.ts';
import type { Conversations } from '../push/contract.ts';
import type { EventSource, GroupPosition, ShardLogs, SourcePage } from './contract.ts';
import { buildEvents, toKindMask, LOG_TOPICS } from './log-events.ts';
import { NOTIFICATION_TOPIC, buildNotifications, NOTIFYING_ROWS } from './notification-events.ts';

interface LogSourceOptions {
  readonly logs: ShardLogs;
  readonly conversations: Pick<Conversations, 'queryNotices'>;
  readonly shards: number;
  readonly clock: Clock;
}

const POLL_INTERVAL_MS = 100;
const NOW = Number.MAX_SAFE_INTEGER;

export class LogSource implements EventSource {
  readonly topics: readonly string[] = [...Object.keys(LOG_TOPICS), NOTIFICATION_TOPIC];
  readonly #options: LogSourceOptions;
  #ends: Promise<ReadonlyMap<number, number>> | undefined;

  constructor(options: LogSourceOptions) {
    this.#options = options;
  }

  get shards(): number {
    return this.#options.shards;
  }

  async read(topic: string, at: GroupPosition): Promise<SourcePage> {
    const { logs, conversations, clock } = this.#options;
    const { shard, epoch, position: after } = at;
    const logTopic = LOG_TOPICS[topic];
    const kinds = toKindMask(logTopic ?? NOTIFYING_ROWS);
    const answer = await logs.readLogged(shard, {
      after,
      epoch,
      kinds,
      marks: logTopic?.hasMarks === true,
    });
    const events =
      logTopic === undefined
        ? await buildNotifications(shard, answer, conversations, clock.nowMs())
        : buildEvents(topic, answer);
    const next = { shard, epoch: answer.epoch, position: answer.through };
    return { events, next, hasMore: answer.hasMore };
  }

  async getEnd(shard: number): Promise<GroupPosition> {
    const range = { after: NOW, epoch: 0, kinds: 0, marks: false };
    const { epoch, through: position } = await this.#options.logs.readLogged(shard, range);
    return { shard, epoch, position };
  }

  pollEnds(): Promise<ReadonlyMap<number, number>> {
    this.#ends ??= sleep(POLL_INTERVAL_MS)
      .then(() => this.#fetchEnds())
      .finally(() => (this.#ends = undefined));
    return this.#ends;
  }

  /** Omits shards that do not currently have a leader. */
  async #fetchEnds(): Promise<ReadonlyMap<number, number>> {
    const found = await Promise.allSettled(
      Array.from({ length: this.shards }, (_, shard) => this.getEnd(shard)),
    );
    return new Map(
      found.flatMap((one) =>
        one.status === 'fulfilled' ? [[one.value.shard, one.value.position] as const] : [],
      ),
    );
  }
}
