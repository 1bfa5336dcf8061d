/** The input and output types shared by all reads, and the ways that a caller can identify a conversation. */
import { directConversationRaw, parseId } from '../../core/ids.ts';
import type { Plain, Sparse } from '../../proto/codec.ts';
import type { QueryMethod } from '../../core/wire/query.ts';
import type { Queries } from '../../proto/queries.ts';
import type { PresenceNotifier } from '../runtime/contract.ts';
import type { StoreReads } from '../runtime/store-reads.ts';

export interface Caller {
  readonly user: Uint8Array;
  readonly device: Uint8Array;
}

export interface ReadContext {
  readonly reads: StoreReads;
  readonly caller: Caller;
  readonly notifyPresence?: PresenceNotifier | undefined;
}

/** The response to a read: either a message to encode or a function that encodes it. */
export interface ReadResult<T> {
  readonly response: Sparse<T> | (() => Uint8Array);
  readonly index: number;
}

export type Reads<Methods extends QueryMethod = QueryMethod> = {
  readonly [M in Methods]: (
    context: ReadContext,
    request: Plain<Queries[M]['request']>,
  ) => Promise<ReadResult<Queries[M]['response']>>;
};

/** A conversation as identified by a caller: by ID, or as the direct conversation with another user. */
export interface ConversationRef {
  readonly raw: Uint8Array;
  /**
   * True if the caller identified the conversation by the other user's ID. In that case, a conversation without
   * messages is treated as empty rather than unknown.
   */
  readonly direct: boolean;
}

export function parseConversationRef(
  text: string,
  caller: Caller,
  field = 'conversationId',
): ConversationRef {
  if (!text.startsWith('direct:')) return { raw: parseId('cnv', text, field), direct: false };
  const peer = parseId('usr', text.slice('direct:'.length), field);
  return { raw: directConversationRaw(caller.user, peer), direct: true };
}
