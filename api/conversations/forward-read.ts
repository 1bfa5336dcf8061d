/** Forwards a read to the store of its conversation. */
import { ParleyError } from '../../core/errors.ts';
import { encodeId } from '../../core/ids.ts';
import { parseAddress } from '../methods/address.ts';
import type { MethodsWith } from '../methods/method-table.ts';
import type { RequestOf } from '../methods/method-names.ts';
import { rawQuery, type Routine } from '../routines/routine.ts';
import type { Caller } from '../methods/caller.ts';
import type { Response, GatewayContext } from '../methods/contract.ts';
import { getConversationByKey, KEY_PREFIX } from './key-lookup.ts';
import { listInvites } from './guest-access.ts';

type ReadMethod = MethodsWith<{ handler: 'store' }> | 'Messages.List';

/** Reads from one conversation. A direct conversation that has no messages is treated as empty rather than not found. */
export function* forwardRead(
  method: ReadMethod,
  request: RequestOf<ReadMethod>,
  caller: Caller,
  context: GatewayContext,
): Routine<Response> {
  if (method === 'Conversations.Get' && request.conversationId.startsWith(KEY_PREFIX))
    return yield* getConversationByKey(request.conversationId, caller);
  const address = parseAddress(request.conversationId, caller.user, 'conversationId');
  const { conversation: key, conversationId, peer } = address;
  try {
    if (method === 'Conversations.ListInvites') return yield* listInvites(address, caller, context);
    return yield* rawQuery({ method, key, caller, request: { ...request, conversationId } });
  } catch (error) {
    const isUncreated = error instanceof ParleyError && error.reason === 'CONVERSATION_UNKNOWN';
    if (peer === undefined || !isUncreated) throw error;
    const isOneMessage =
      method === 'Messages.List' && 'sequence' in request && request.sequence !== undefined;
    if (isOneMessage) throw new ParleyError('MESSAGE_UNKNOWN', 'message not found', {});
    return emptyDirectResponse(method, conversationId, peer, context.epoch());
  }
}

function emptyDirectResponse(
  method: ReadMethod,
  conversationId: string,
  peer: Uint8Array,
  epoch: number,
): object {
  const conversation = {
    conversationId,
    kind: 'direct',
    encryption: 'none',
    peerUserId: encodeId('usr', peer),
    epoch,
  };
  switch (method) {
    case 'Conversations.Get':
      return conversation;
    case 'Sync.SyncConversation':
      return { conversation, cursor: { epoch, sequence: 0 } };
    case 'Messages.ListRows':
      return { cursor: { epoch, sequence: 0 } };
    case 'Messages.ListReceipts':
    case 'Messages.ListReactions':
      throw new ParleyError('MESSAGE_UNKNOWN', 'message not found', {});
    default:
      return {};
  }
}
