/** The broker queries that services use to read conversations. The server implements them over its Links. */
import type { ShardCount } from '../../core/shard-count.ts';
import type { Fields, Plain } from '../../proto/codec.ts';
import type { ChannelsQuery } from '../../proto/gen/parley/broker/v1/channel_link_pb.ts';
import type {
  ChangedAnswer,
  ChangedQuery,
  StandingAnswer,
  NoticesAnswer,
} from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type { TailAnswer, TailQuery } from '../../proto/gen/parley/broker/v1/search_link_pb.ts';
import type * as messages from '../../proto/gen/parley/client/v1/messages_pb.ts';
import type { Member, Row } from '../../proto/gen/parley/v1/types_pb.ts';
import type { Journal } from '../journal/contract.ts';
import type { Commit } from '../../api/methods/caller.ts';

/** The position up to which a conversation's rows have been copied (StandingQuery in link.proto). */
export interface CopyPosition {
  readonly through: number;
  readonly changesThrough: number;
}

export interface BrokerJournal extends Journal {
  /** Returns undefined if the conversation does not exist. */
  readState(
    conversation: Uint8Array,
    reached: CopyPosition,
  ): Promise<Plain<StandingAnswer> | undefined>;
}

export type PageQuery<Req, Res> = (
  key: Uint8Array,
  request: Fields<Req>,
  user?: Uint8Array,
) => Promise<Plain<Res>>;

export interface ConversationPages {
  readonly messages: PageQuery<messages.ListMessagesRequest, messages.ListMessagesResponse>;
  readonly rows: PageQuery<messages.ListRowsRequest, messages.ListRowsResponse>;
  readonly reactions: PageQuery<messages.ListReactionsRequest, messages.ListReactionsResponse>;
}

/** These queries require FEATURE_LEVEL.searchTail. */
export interface SearchQueries {
  /** Includes each conversation's newest and oldest row. */
  readonly readChanges: Journal['readChanges'];
  readonly readChanged: PageQuery<ChangedQuery, ChangedAnswer>;
  readonly readTail: PageQuery<TailQuery, TailAnswer>;
  /** Changes before any response that depends on a split. */
  getShardCount(): number;
  isUnavailable(conversation: Uint8Array): boolean;
}

export interface NoticeQuery {
  readonly conversation: Uint8Array;
  readonly after: number;
  readonly sinceIndex: number;
  readonly through?: number;
}

/** Every call rejects with a ParleyError if the shard does not currently have a leader. */
export interface Conversations {
  /** Queries a single shard. */
  queryNotices(
    shard: number,
    questions: readonly NoticeQuery[],
    user?: Uint8Array,
  ): Promise<Plain<NoticesAnswer>>;
  getShard(conversation: Uint8Array): number;
  /** All conversations that the user is in. */
  listConversations(user: Uint8Array): Promise<readonly Uint8Array[]>;
}

export interface BrokerQueries {
  propose(command: Uint8Array): Promise<Commit>;
  readonly search: SearchQueries;
  /** Reads pages of a conversation as seen by a given user, or the whole conversation if no user is given. */
  readonly pages: ConversationPages;
  /** The current state of conversations, for readers that keep their own copy. */
  readonly journal: BrokerJournal;
  /**
   * Rejects with FEATURE_DISABLED while the cluster includes a node running an older version. `key` is any ID that
   * belongs to the shard whose feature level should be checked.
   */
  requireLevel(key: Uint8Array, level?: number): Promise<void>;
  /** Returns the conversations that the user is or was a member of. */
  listConversations(user: Uint8Array): Promise<readonly Uint8Array[]>;
  isQuarantined(conversation: Uint8Array): Promise<boolean>;
  /** Whether a quarantine in any shard keeps a command by or about the user. */
  hasQuarantinedCommands(user: Uint8Array): Promise<boolean>;
  /** Returns the IDs of the matching channels, up to `search.limit` from each shard. */
  findChannels(shards: ShardCount, search: Fields<ChannelsQuery>): Promise<readonly string[]>;
  isDefaultChannel(conversation: Uint8Array): Promise<boolean>;
  /** Returns the current members. */
  listMembers(conversation: Uint8Array): Promise<readonly Plain<Member>[]>;
  /** Yields the rows that were erased while the conversation was on hold, page by page. */
  listHeldRows(conversation: Uint8Array): AsyncGenerator<Plain<Row>>;
}
