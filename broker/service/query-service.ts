/**
 * Handles gateway queries: public API reads and the store's part of Resume (link.proto). Every read waits for its
 * shard's read index, so that it sees everything committed before the request.
 */
import { isZero, sameBytes } from '../../core/bytes.ts';
import { ParleyError, toParleyError } from '../../core/errors.ts';
import type { Clock } from '../../core/clock.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import { AS_STORED, QUERY, type QueryMethod, type QueryNumber } from '../../core/wire/query.ts';
import { getCodec, type Codec, type Plain } from '../../proto/codec.ts';
import { DecodeError } from '../../proto/decode-error.ts';
import { QUERY_SCHEMAS, type Queries } from '../../proto/queries.ts';
import type { Query, QueryHandler } from '../runtime/contract.ts';
import type { StoreReads } from '../runtime/store-reads.ts';
import { Arrivals } from './arrivals.ts';
import type { ReadContext, Reads } from './read-context.ts';
import { CONVERSATION_READS } from './conversation-reads.ts';
import { readHeld } from './held-reads.ts';
import { readTrimmed } from './trimmed-reads.ts';
import { INVITE_READS } from './invite-reads.ts';
import { CHANNEL_READS } from './channel-reads.ts';
import { LivePreviews } from './live-previews.ts';
import { readAccess, readLog } from './log-reads.ts';
import { MESSAGE_READS } from './message-reads.ts';
import { REACTION_READS } from './reaction-reads.ts';
import { readActivity } from './activity-reads.ts';
import { readNotices } from './notice-reads.ts';
import { PresenceTracker } from './presence-tracker.ts';
import { readJournal, readCurrentState, listStored, searchGroups } from './mirror-reads.ts';
import { SYNC_READS } from './sync-reads.ts';
import { readDetails, readUnread } from './backend-reads.ts';
import { SCAN_READS } from './scan-reads.ts';
import { readTail } from './tail-reads.ts';
import { THREAD_READS } from './thread-reads.ts';
import { readQuarantines } from './quarantine-reads.ts';
import { readSent } from './sent-reads.ts';
import { readShared } from './shared-reads.ts';

interface QueryResult {
  /** Encodes the response. The returned bytes are only valid until the next response is encoded. */
  readonly encode: () => Uint8Array;
  /** The shard index at which the response was read, or 0 if it spans several shards. */
  readonly index: number;
}

type Handler = (context: ReadContext, request: Uint8Array) => Promise<QueryResult>;

class QueryService {
  readonly #handlers: ReadonlyMap<QueryNumber, Handler>;

  constructor(all: Reads) {
    const methods = Object.keys(QUERY) as QueryMethod[];
    this.#handlers = new Map(methods.map((method) => [QUERY[method], createHandler(method, all)]));
  }

  /** Rejects with a ParleyError. Any other error type indicates an internal failure in this process. */
  async handle(
    { method, caller: user, device, request, notifyPresence }: Query,
    reads: StoreReads,
  ): Promise<QueryResult> {
    const handler = this.#handlers.get(method as QueryNumber);
    if (handler === undefined)
      throw new ParleyError('PROTOCOL_UNSUPPORTED', `this broker does not support query ${method}`);
    return handler({ reads, caller: { user, device }, notifyPresence }, request);
  }
}

/** Adapts the service to the interface that the store expects. Logs any error other than an ordinary rejected request. */
export function createQueryHandler(reads: StoreReads, log: Logger, clock: Clock): QueryHandler {
  const presence = new PresenceTracker(clock);
  const previews = new LivePreviews(clock);
  const service = new QueryService(createReads(clock, presence, previews));
  return {
    expire: () => {
      presence.expire();
      previews.expire();
    },
    onLeading: (shard) => presence.invalidate((user) => reads.getShard(user) === shard),
    query: (query, reply) => {
      const failed = (thrown: unknown): void => {
        const error = toParleyError(thrown);
        if (error.reason === 'INVARIANT')
          log.error('a query failed', { method: query.method, cause: String(error.cause) });
        reply.error(error);
      };
      const metered = reads.forQuery({ hidesOverdue: !readsStored(query) });
      service.handle(query, metered).then(({ encode, index }) => {
        let response: Uint8Array;
        try {
          response = encode();
        } catch (error) {
          return failed(error);
        }
        metered.meter.countResponse(response.length);
        // Reply synchronously, because the next page reuses the buffer.
        reply.result(response, index, metered.meter.costUs);
      }, failed);
    },
  };
}

/** Copies of the state, such as a backup's checksums, and jobs that request it read overdue messages. Nobody else does. */
function readsStored({ method, caller, device }: Query): boolean {
  return isZero(caller) && (method === QUERY['Link.Standing'] || sameBytes(device, AS_STORED));
}

function createReads(
  clock: Clock,
  presence: PresenceTracker,
  previews: LivePreviews,
): Reads<QueryMethod> {
  return {
    ...CHANNEL_READS,
    ...CONVERSATION_READS,
    ...INVITE_READS,
    ...MESSAGE_READS,
    ...REACTION_READS,
    ...SCAN_READS,
    ...SYNC_READS,
    ...THREAD_READS,
    'Link.Arrivals': new Arrivals(clock).assignPositions,
    'Link.Presence': presence.exchange,
    'Link.Typing': (context, request) => previews.update(context, request),
    'Link.StopPreview': (context, request) => previews.requestStop(context, request),
    'Link.Journal': readJournal,
    'Link.Stored': listStored,
    'Link.Groups': searchGroups,
    'Link.Standing': readCurrentState,
    'Link.Notices': readNotices,
    'Link.Logged': readLog,
    'Link.Access': readAccess,
    'Link.Held': readHeld,
    'Link.Trimmed': readTrimmed,
    'Link.Quarantine': readQuarantines,
    'Link.Details': readDetails,
    'Link.Activity': readActivity,
    'Link.Sent': readSent,
    'Link.Shared': readShared,
    'Link.Tail': readTail,
    'Link.Unread': readUnread,
  };
}

function createHandler<M extends QueryMethod>(method: M, reads: Reads<M>): Handler {
  const work = reads[method];
  const requests = getCodec<Queries[M]['request']>(QUERY_SCHEMAS[method].input);
  const responses = getCodec<Queries[M]['response']>(QUERY_SCHEMAS[method].output);
  return async (context, bytes) => {
    const { response, index } = await work(context, decode(requests, bytes));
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
