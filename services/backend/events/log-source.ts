/**
 * Topics that are computed from the shards' logs at read time, so that nothing has to be stored in case a reader shows
 * up. A position is an index in a shard's log.
 */
import type { Clock, Timers } from '../../../core/clock.ts';
import {
  LOGGED_PER_MEMBER,
  LOGGED_WITH_APPLICATIONS,
  LOGGED_WITH_START,
} from '../../../core/wire/query.ts';
import { countShards, type ShardCount } from '../../../core/shard-count.ts';
import type { Journal } from '../../../platform/journal/contract.ts';
import { NoticeFetcher } from '../../push/notice-fetcher.ts';
import type { EventSource, GroupPosition, ShardLogs, SourcePage } from './contract.ts';
import { buildEvents, toKindMask, LOG_TOPICS } from './log-events.ts';
import { NOTIFICATION_TOPIC, buildNotifications, NOTIFYING_ROWS } from './notification-events.ts';
import type { Conversations } from '../../../platform/broker-client/broker-queries.ts';

interface LogSourceOptions {
  readonly logs: ShardLogs;
  readonly conversations: Conversations & Pick<Journal, 'listen'>;
  readonly shards: ShardCount;
  readonly initialShards?: number | undefined;
  readonly clock: Clock;
  readonly timers: Timers;
}

const POLL_INTERVAL_MS = 100;
/** Without a hint for this long, the shards are idle. They are still polled at this interval, because a hint may be lost. */
const IDLE_MS = 2_000;
/** Limits how long an idle read can exceed its requested wait. */
const IDLE_WAIT_MS = 250;
const NOW = Number.MAX_SAFE_INTEGER;

export class LogSource implements EventSource {
  readonly topics: readonly string[] = [...Object.keys(LOG_TOPICS), NOTIFICATION_TOPIC];
  readonly #options: LogSourceOptions;
  readonly #notices: NoticeFetcher;
  #ends: Promise<ReadonlyMap<number, number>> | undefined;
  #hintMs = -Infinity;
  #fetchedMs = -Infinity;
  #wake: (() => void) | undefined;

  constructor(options: LogSourceOptions) {
    this.#options = options;
    this.#notices = new NoticeFetcher(options.conversations, options.timers);
    options.conversations.listen?.(() => {
      this.#hintMs = options.clock.monotonicMs();
      this.#wake?.();
    });
  }

  get initialShards(): number | undefined {
    return this.#options.initialShards;
  }

  get shards(): number {
    return countShards(this.#options.shards);
  }

  async read(topic: string, at: GroupPosition): Promise<SourcePage> {
    const { logs, clock } = this.#options;
    const { shard, epoch, position: after } = at;
    const logTopic = LOG_TOPICS[topic];
    const kinds =
      toKindMask(logTopic ?? NOTIFYING_ROWS) |
      LOGGED_WITH_APPLICATIONS |
      (logTopic ? 0 : LOGGED_PER_MEMBER);
    const answer = await logs.readLogged(shard, {
      after,
      epoch,
      kinds,
      marks: logTopic?.hasMarks === true,
    });
    const events =
      logTopic === undefined
        ? await buildNotifications(shard, answer, this.#notices, clock.nowMs())
        : buildEvents(topic, answer);
    const next = { shard, epoch: answer.epoch, position: answer.through };
    const findFlushTime = (id: string) => events.find(({ eventId }) => eventId === id)?.flushTimeMs;
    return { events, next, hasMore: answer.hasMore, gap: answer.gap, findFlushTime };
  }

  async getStart(_topic: string, shard: number): Promise<GroupPosition> {
    const range = { after: NOW, epoch: 0, kinds: LOGGED_WITH_START, marks: false };
    const { epoch, trimmedThrough: position } = await this.#options.logs.readLogged(shard, range);
    return { shard, epoch, position };
  }

  async getEnd(shard: number): Promise<GroupPosition> {
    const range = { after: NOW, epoch: 0, kinds: 0, marks: false };
    const { epoch, through: position } = await this.#options.logs.readLogged(shard, range);
    return { shard, epoch, position };
  }

  pollEnds(): Promise<ReadonlyMap<number, number>> {
    this.#ends ??= this.#waitForEnds().finally(() => (this.#ends = undefined));
    return this.#ends;
  }

  async #waitForEnds(): Promise<ReadonlyMap<number, number>> {
    const { clock, timers } = this.#options;
    const isIdle = (): boolean => clock.monotonicMs() - this.#hintMs >= IDLE_MS;
    await new Promise<void>((done) => {
      this.#wake = isIdle() ? done : undefined;
      timers.after(isIdle() ? IDLE_WAIT_MS : POLL_INTERVAL_MS, done);
    });
    if (isIdle() && clock.monotonicMs() - this.#fetchedMs < IDLE_MS) return new Map();
    this.#fetchedMs = clock.monotonicMs();
    return this.#fetchEnds();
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
