/** Types for the topics that other services consume, including their events, readers and sources. */
import type { SystemButtonPress } from '../../../api/routines/routine.ts';
import type { ApplicationId } from '../../../core/rules/application.ts';
import type { JobKind } from '../../../platform/jobs/job.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { LoggedAnswer } from '../../../proto/gen/parley/broker/v1/link_pb.ts';
import type { Assignment, ReadAhead } from '../../../proto/gen/parley/events/v1/events_pb.ts';
import type { ConversationIds } from '../../accounts/applications/id-resolver.ts';

export const ACTION_TOPIC = 'action-events';
export const KAFKA_GROUP = 'kafka';
/** A webhook's group is this prefix and its ID. */
export const WEBHOOK_GROUP_PREFIX = 'webhook-';
export const PROGRESS_TIMEOUT_MS = { min: 1_000, default: 60_000, max: 3_600_000 } as const;

/** An event belongs to the owner of its conversation or, if it has none, of its user. */
export type EventOwner = ApplicationId | 'workspace';

/** Returns whether a reader may see this owner's events. */
export type Audience = (owner: EventOwner) => boolean;

export interface TopicEvent {
  /** The ID stays the same when an event is redelivered. */
  readonly eventId: string;
  readonly topic: string;
  readonly type: string;
  /** Events with the same key are delivered in order. */
  readonly key: string;
  readonly timeMs: number;
  readonly data: Readonly<Record<string, string>>;
  /** Set when the event is selected for a reader. It never leaves the server. */
  readonly owner?: EventOwner;
}

export interface SourceEvent extends TopicEvent {
  readonly conversation?: ConversationIds;
  /** When the shard's leader flushed the event's entry. */
  readonly flushTimeMs?: number;
}

export interface Renewal {
  /** Only for a consumer that reads ahead. */
  readonly assignment?: Plain<Assignment>;
}

export interface TopicPage extends Renewal {
  readonly events: readonly TopicEvent[];
  /** The position after the last event, which the reader should commit. */
  readonly position: string;
}

export interface ReadOptions {
  /**
   * The position to continue reading after, whether or not it was committed. Use '' to continue after the last
   * committed position.
   */
  readonly after?: string;
  /** Where to start if the group has not committed anything yet: '' for new events only, or `earliest` for the oldest event. */
  readonly from?: string;
  /** The reader's name, if several readers share the group's shards. Use '' to read all shards. */
  readonly member?: string;
  /** Defined only if the server reads for a stream. Use 0 for the default. */
  readonly progressTimeoutMs?: number;
  /** The stream is full. The call keeps the member's share, and returns no events. */
  readonly isBlocked?: boolean;
  readonly readAhead?: Plain<ReadAhead> | undefined;
  /** For the server's own readers. Expired events are recorded as a loss, and the read continues after them. */
  readonly skipsExpired?: boolean;
  /** Ends the wait for events early. */
  readonly signal?: AbortSignal;
}

/** A place in a member's stream. */
export interface StreamPage {
  readonly streamId: string;
  /** The number of pages with events so far. */
  readonly page: number;
}

/** A group's progress in one shard of a topic. */
export interface GroupPosition {
  readonly shard: number;
  /** An epoch of 0 matches any epoch, and is used for a position at the very beginning. */
  readonly epoch: number;
  readonly position: number;
}

export interface StartPosition extends GroupPosition {
  /**
   * Set for two hours after a group starts at the oldest event, which is always about to expire. Events up to this position
   * may expire during that time without counting as a loss.
   */
  readonly replayEnd?: number;
}

/** These times enclose events that have expired. */
export interface LostPeriod {
  readonly fromMs: number;
  readonly untilMs: number;
}

export interface SourceGap extends LostPeriod {
  /** The position of the last expired event. */
  readonly through: number;
}

export interface ShardLoss extends LostPeriod {
  readonly shard: number;
  /** The group's committed position when it lost the events. */
  readonly position: number;
}

export interface StoredPosition extends StartPosition {
  /** How often an operator has moved the group. */
  readonly seeks: number;
}

export interface SourcePage {
  readonly events: readonly SourceEvent[];
  /** The position after the last entry that was scanned. */
  readonly next: GroupPosition;
  readonly hasMore: boolean;
  /** Set if events before this page have expired. They can belong to any audience. */
  readonly gap?: SourceGap | undefined;
  /** Returns an event's `flushTimeMs`, which is removed when the event is selected for a reader. */
  readonly findFlushTime?: (eventId: string) => number | undefined;
}

/** Provides the events for one or more topics. While the source is unavailable, every call rejects with a ParleyError. */
export interface EventSource {
  readonly topics: readonly string[];
  readonly shards: number;
  /** The number of shards before the first split. Absent if the source never splits. */
  readonly initialShards?: number | undefined;
  read(topic: string, at: GroupPosition): Promise<SourcePage>;
  /** Returns the position before the oldest retained event. */
  getStart(topic: string, shard: number): Promise<GroupPosition>;
  /** Returns the position after which new events will appear. */
  getEnd(shard: number): Promise<GroupPosition>;
  /** Waits briefly, then returns the end position of each shard. All waiting readers share a single query. */
  pollEnds(): Promise<ReadonlyMap<number, number>>;
}

/** Reads the entries that a shard appended after an index (LoggedQuery in link.proto). */
export interface ShardLogs {
  readLogged(
    shard: number,
    range: {
      readonly after: number;
      readonly epoch: number;
      readonly kinds: number;
      readonly marks: boolean;
    },
  ): Promise<Plain<LoggedAnswer>>;
}

/**
 * The methods that gateways call. Those that take a token reject with SCOPE_REQUIRED unless the token is
 * allowed to read events.
 */
export interface TopicCalls {
  /** The caller must have checked that the user can see the button. */
  recordButtonPress(press: SystemButtonPress): Promise<void>;
  recordReport(reportId: string): Promise<void>;
  listTopics(serviceToken: string): Promise<readonly string[]>;
  readTopic(
    serviceToken: string,
    request: Omit<ReadOptions, 'signal' | 'skipsExpired'> & {
      readonly topic: string;
      readonly group: string;
      readonly waitMs: number;
    },
    readId: string,
  ): Promise<TopicPage>;
  /** Ends the wait of a read, unless the read has already returned. */
  cancelTopicRead(readId: string): Promise<void>;
  renewTopic(
    serviceToken: string,
    busy: Pick<ReadOptions, 'readAhead'> & {
      readonly topic: string;
      readonly group: string;
      readonly member: string;
    },
  ): Promise<Renewal>;
  commitTopic(
    serviceToken: string,
    done: {
      readonly topic: string;
      readonly group: string;
      readonly position: string;
      readonly skippedShards?: readonly number[];
    },
  ): Promise<void>;
}

export const STATUS_JOB: JobKind = {
  name: 'publishing status events',
  table: 'parley_events.groups',
};
export const LAG_JOB: JobKind = { name: 'measuring consumer lag', table: 'parley_events.groups' };
export const KAFKA_JOB: JobKind = {
  name: 'copying events to Kafka',
  table: 'parley_consumers.positions',
};
