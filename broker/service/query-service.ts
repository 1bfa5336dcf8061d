/**
 * Handles gateway queries: public API reads and the store's part of Resume (link.proto). Every read waits for its
 * shard's read index, so that it sees everything committed before the request.
 */
import { ParleyError, toParleyError } from '../../core/errors.ts';
import type { Clock } from '../../core/clock.ts';
import type { Logger } from '../../core/observe.ts';
import { QUERY, type QueryNumber } from '../../core/query.ts';
import { codecOf, type Codec, type Plain } from '../../proto/codec.ts';
import { DecodeError } from '../../proto/decode-error.ts';
import type { Message as ProtoMessage } from '@bufbuild/protobuf';
import type { GenMessage } from '@bufbuild/protobuf/codegenv2';
import * as link from '../../proto/gen/parley/broker/v1/link_pb.ts';
import * as conversationsPb from '../../proto/gen/parley/client/v1/conversations_pb.ts';
import * as messagesPb from '../../proto/gen/parley/client/v1/messages_pb.ts';
import * as syncPb from '../../proto/gen/parley/client/v1/sync_pb.ts';
import { ConversationSchema } from '../../proto/gen/parley/v1/types_pb.ts';
import type { QueryHandler, StoreReads } from '../runtime/contract.ts';
import { Arrivals } from './arrivals.ts';
import type { Asked, Caller, Read } from './asked.ts';
import { fits, getConversation, listMembers, membersById, views } from './conversation-reads.ts';
import { held } from './held-reads.ts';
import { invite, level, listInvites } from './invite-reads.ts';
import { logged } from './logged-reads.ts';
import { listMessages, listReceipts, listRows } from './message-reads.ts';
import { listReactions } from './reaction-reads.ts';
import { notices } from './notice-reads.ts';
import { PresenceBoard } from './presence-board.ts';
import { journal, standing, stored } from './standing-reads.ts';
import { catchUp, changed, directory, syncConversation } from './sync-reads.ts';

interface QueryResult {
  /** Encodes the response. The bytes are valid until the next response is encoded. */
  readonly encode: () => Uint8Array;
  /** The shard index at which the response was read, or 0 if it spans several shards. */
  readonly index: number;
}

type Handler = (asked: Asked, request: Uint8Array) => Promise<QueryResult>;

class QueryService {
  readonly #reads: StoreReads;
  readonly #handlers: ReadonlyMap<QueryNumber, Handler>;

  constructor(reads: StoreReads, clock: Clock) {
    this.#reads = reads;
    this.#handlers = new Map([...apiReads(), ...linkQuestions(clock)]);
  }

  /** Rejects with ParleyError. Any other error is an internal failure of this process. */
  async answer(method: number, caller: Caller, request: Uint8Array): Promise<QueryResult> {
    const handler = this.#handlers.get(method as QueryNumber);
    if (handler === undefined)
      throw new ParleyError('PROTOCOL_UNSUPPORTED', `this broker does not support query ${method}`);
    return handler({ reads: this.#reads, caller }, request);
  }
}

/** Adapts the service to the interface that a store calls. Logs any error that is not a request rejection. */
export function queryHandlerOf(reads: StoreReads, log: Logger, clock: Clock): QueryHandler {
  const service = new QueryService(reads, clock);
  return {
    query: ({ method: number, caller, device, request }, reply) => {
      const failed = (thrown: unknown): void => {
        const error = toParleyError(thrown);
        if (error.reason === 'INVARIANT')
          log.error('a query failed', { method: number, cause: String(error.cause) });
        reply.error(error);
      };
      service.answer(number, { user: caller, device }, request).then(({ encode, index }) => {
        let response: Uint8Array;
        try {
          response = encode();
        } catch (error) {
          return failed(error);
        }
        // Reply synchronously, because the next page reuses the buffer.
        reply.result(response, index);
      }, failed);
    },
  };
}

type Handlers = readonly (readonly [QueryNumber, Handler])[];

/** Returns the handlers for public API reads. */
function apiReads(): Handlers {
  return [
    [
      QUERY['Messages.List'],
      method(
        messagesPb.ListMessagesRequestSchema,
        messagesPb.ListMessagesResponseSchema,
        listMessages,
      ),
    ],
    [
      QUERY['Messages.ListRows'],
      method(messagesPb.ListRowsRequestSchema, messagesPb.ListRowsResponseSchema, listRows),
    ],
    [
      QUERY['Messages.ListReceipts'],
      method(
        messagesPb.ListReceiptsRequestSchema,
        messagesPb.ListReceiptsResponseSchema,
        listReceipts,
      ),
    ],
    [
      QUERY['Messages.ListReactions'],
      method(
        messagesPb.ListReactionsRequestSchema,
        messagesPb.ListReactionsResponseSchema,
        listReactions,
      ),
    ],
    [
      QUERY['Sync.SyncConversation'],
      method(
        syncPb.SyncConversationRequestSchema,
        syncPb.SyncConversationResponseSchema,
        syncConversation,
      ),
    ],
    [
      QUERY['Conversations.Get'],
      method(conversationsPb.GetConversationRequestSchema, ConversationSchema, getConversation),
    ],
    [
      QUERY['Conversations.ListMembers'],
      method(
        conversationsPb.ListMembersRequestSchema,
        conversationsPb.ListMembersResponseSchema,
        listMembers,
      ),
    ],
    [
      QUERY['Conversations.ListInvites'],
      method(
        conversationsPb.ListInvitesRequestSchema,
        conversationsPb.ListInvitesResponseSchema,
        listInvites,
      ),
    ],
  ];
}

function linkQuestions(clock: Clock): Handlers {
  const { exchange } = new PresenceBoard(clock);
  return [
    [
      QUERY['Link.Directory'],
      method(link.DirectoryQuerySchema, link.DirectoryAnswerSchema, directory),
    ],
    [QUERY['Link.Changed'], method(link.ChangedQuerySchema, link.ChangedAnswerSchema, changed)],
    [QUERY['Link.Views'], method(link.ViewsQuerySchema, link.ViewsAnswerSchema, views)],
    [QUERY['Link.CatchUp'], method(link.CatchUpQuerySchema, link.CatchUpAnswerSchema, catchUp)],
    [QUERY['Link.Members'], method(link.MembersQuerySchema, link.MembersAnswerSchema, membersById)],
    [QUERY['Link.Fits'], method(link.FitsQuerySchema, link.FitsAnswerSchema, fits)],
    [QUERY['Link.Level'], method(link.LevelQuerySchema, link.LevelAnswerSchema, level)],
    [QUERY['Link.Invite'], method(link.InviteQuerySchema, link.InviteAnswerSchema, invite)],
    [
      QUERY['Link.Arrivals'],
      method(link.ArrivalsQuerySchema, link.ArrivalsAnswerSchema, new Arrivals(clock).judge),
    ],
    [QUERY['Link.Presence'], method(link.PresenceQuerySchema, link.PresenceAnswerSchema, exchange)],
    [QUERY['Link.Journal'], method(link.JournalQuerySchema, link.JournalAnswerSchema, journal)],
    [QUERY['Link.Stored'], method(link.StoredQuerySchema, link.StoredAnswerSchema, stored)],
    [QUERY['Link.Standing'], method(link.StandingQuerySchema, link.StandingAnswerSchema, standing)],
    [QUERY['Link.Notices'], method(link.NoticesQuerySchema, link.NoticesAnswerSchema, notices)],
    [QUERY['Link.Logged'], method(link.LoggedQuerySchema, link.LoggedAnswerSchema, logged)],
    [QUERY['Link.Held'], method(link.HeldQuerySchema, link.HeldAnswerSchema, held)],
  ];
}

function method<Req extends ProtoMessage, Res extends ProtoMessage>(
  requestType: GenMessage<Req>,
  responseType: GenMessage<Res>,
  work: (asked: Asked, request: Plain<Req>) => Promise<Read<Res>>,
): Handler {
  const requests = codecOf(requestType);
  const responses = codecOf(responseType);
  return async (asked, bytes) => {
    const { response, index } = await work(asked, decode(requests, bytes));
    const encode = typeof response === 'function' ? response : () => responses.encode(response);
    return { encode, index };
  };
}

function decode<T>(codec: Codec<T>, bytes: Uint8Array): Plain<T> {
  try {
    return codec.decode(bytes);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    const reason = error.fault === 'unknown-field' ? 'UNKNOWN_FIELD' : 'MALFORMED';
    throw new ParleyError(
      reason,
      `${codec.typeName}: ${error.message}`,
      { field: error.path },
      { cause: error },
    );
  }
}
