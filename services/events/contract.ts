/** Types for the topics that other services consume: their events, readers and sources. */
import type { Plain } from '../../proto/codec.ts';
import type { LoggedAnswer } from '../../proto/gen/parley/broker/v1/link_pb.ts';

export interface TopicEvent {
  /** A redelivered event has the same ID. */
  readonly eventId: string;
  readonly topic: string;
  readonly type: string;
  /** Events with the same key are delivered in order. */
  readonly key: string;
  readonly timeMs: number;
  readonly data: Readonly<Record<string, string>>;
}

export interface TopicPage {
  readonly events: readonly TopicEvent[];
  /** The position after the last event, which the reader should commit. */
  readonly position: string;
}

export interface ReadOptions {
  /** Continues after this position, whether or not it was committed. '' continues after the last commit. */
  readonly after?: string;
  /** Where a group with no commits starts: '' for new events only, or `earliest` for the oldest event. */
  readonly from?: string;
  /** The reader's name, if several readers share the group's shards. '' reads all shards. */
  readonly member?: string;
}

/** A group's progress in one shard of a topic. */
export interface GroupPosition {
  readonly shard: number;
  /** 0 matches any epoch. It is used for a position at the very beginning. */
  readonly epoch: number;
  readonly position: number;
}

export interface SourcePage {
  readonly events: readonly TopicEvent[];
  /** The position after everything that was scanned. */
  readonly next: GroupPosition;
  readonly hasMore: boolean;
}

/** The source of events for some topics. Each call rejects with a ParleyError while the source is unavailable. */
export interface EventSource {
  readonly topics: readonly string[];
  readonly shards: number;
  read(topic: string, at: GroupPosition): Promise<SourcePage>;
  /** Returns the position after which new events will appear. */
  getEnd(shard: number): Promise<GroupPosition>;
  /** Returns each shard's end after a short delay. All waiting readers share one query. */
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

/** The calls that gateways make. Each rejects with SCOPE_REQUIRED unless the token belongs to a service that may read events. */
export interface TopicCalls {
  listTopics(serviceToken: string): Promise<readonly string[]>;
  readTopic(
    serviceToken: string,
    request: ReadOptions & {
      readonly topic: string;
      readonly group: string;
      readonly waitMs: number;
    },
  ): Promise<TopicPage>;
  commitTopic(
    serviceToken: string,
    done: { readonly topic: string; readonly group: string; readonly position: string },
  ): Promise<void>;
}
