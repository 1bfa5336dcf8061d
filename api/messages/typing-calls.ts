/** Typing indicators and live previews from bots and backends. The conversation's leader applies the rules of sending. */
import { EMPTY, utf8 } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { parseId } from '../../core/ids.ts';
import { parseAddress } from '../methods/address.ts';
import type { Caller } from '../methods/caller.ts';
import type { GatewayContext } from '../methods/contract.ts';
import { requireFeature } from '../methods/features.ts';
import type { RequestOf } from '../methods/method-names.ts';
import { isUserTraffic } from '../roles/bots.ts';
import type { Handlers, Reply } from '../routines/handler.ts';
import { query, type QueryResponse, type Routine } from '../routines/routine.ts';
import { badField, checkCount, oneOf } from '../validation/field-errors.ts';
import { TYPING_STATES } from '../validation/limits.ts';
import { checkMarkdown } from '../validation/text-rules.ts';
import { parseUuid } from './send.ts';

export const TYPING_HANDLERS = {
  'Messages.SendTyping': handleBotTyping,
  'Messages.StopPreview': stopPreview,
} satisfies Partial<Handlers>;

/** Only for senders whose messages bypass the send hook, which never sees a preview. `idField` names the ID in errors. */
export function* sendTyping(
  request: RequestOf<'Messages.SendTyping'>,
  caller: Caller,
  { features }: Pick<GatewayContext, 'features'>,
  idField: string,
): Routine<QueryResponse<'Link.Typing'>> {
  const { conversationId, clientMessageId, threadRoot, replyTo } = request;
  requireFeature('typing', { features });
  if (threadRoot > 0) requireFeature('threads', { features });
  checkCount(threadRoot, 'threadRoot');
  checkCount(replyTo, 'replyTo');
  if (clientMessageId === '' && (request.markdown !== '' || threadRoot > 0 || replyTo > 0))
    throw badField(idField, 'is required for a preview: use the value that the message will have');
  return yield* query({
    method: 'Link.Typing',
    key: parseAddress(conversationId, caller.user, 'conversationId').conversation,
    caller,
    request: {
      conversationId,
      clientMessageId: clientMessageId === '' ? EMPTY : parseUuid(clientMessageId, idField),
      markdown: utf8(checkMarkdown(request.markdown)),
      threadRoot,
      replyTo,
      stopped: oneOf(request.state, TYPING_STATES, 'state') === 'stopped',
    },
  });
}

function* handleBotTyping(
  request: RequestOf<'Messages.SendTyping'>,
  caller: Caller,
  context: GatewayContext,
): Routine<Reply<'Messages.SendTyping'>> {
  if (isUserTraffic(caller))
    throw new ParleyError(
      'SCOPE_REQUIRED',
      'only bots can call this method: send a typing frame on the live connection instead',
    );
  const response = yield* sendTyping(request, caller, context, 'clientMessageId');
  return { response, replayed: false };
}

function* stopPreview(
  { conversationId, userId, clientMessageId }: RequestOf<'Messages.StopPreview'>,
  caller: Caller,
): Routine<Reply<'Messages.StopPreview'>> {
  yield* query({
    method: 'Link.StopPreview',
    key: parseAddress(conversationId, caller.user, 'conversationId').conversation,
    caller,
    request: {
      conversationId,
      sender: parseId('usr', userId, 'userId'),
      clientMessageId: parseUuid(clientMessageId, 'clientMessageId'),
    },
  });
  return { response: {}, replayed: false };
}
