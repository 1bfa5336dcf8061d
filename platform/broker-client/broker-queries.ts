/** The parts of the broker client that services depend on separately, so that their tests can implement them. */
import type { Fields, Plain } from '../../proto/codec.ts';
import type {
  ChangedAnswer,
  ChangedQuery,
  LoggedAnswer,
  StandingAnswer,
  NoticesAnswer,
} from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type { TailAnswer, TailQuery } from '../../proto/gen/parley/broker/v1/search_link_pb.ts';
import type * as messages from '../../proto/gen/parley/client/v1/messages_pb.ts';
import type { Conversation, Message } from '../../proto/gen/parley/v1/types_pb.ts';
import type { Journal } from '../journal/contract.ts';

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

export interface SearchQueries {
  /** Includes each conversation's newest and oldest row. */
  readonly readChanges: Journal['readChanges'];
  /** Returns a page of the shard's rows after a journal position, of every kind and application. */
  readonly readLog: (shard: number, after: number) => Promise<Plain<LoggedAnswer>>;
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
  /** Returns the conversation as the user sees it. Rejects if the user has no access. */
  getConversation(conversation: Uint8Array, user: Uint8Array): Promise<Plain<Conversation>>;
  getRow(conversation: Uint8Array, sequence: number): Promise<Plain<Message> | undefined>;
  getShard(conversation: Uint8Array): number;
  /** All conversations that the user is in. */
  listConversations(user: Uint8Array): Promise<readonly Uint8Array[]>;
}
