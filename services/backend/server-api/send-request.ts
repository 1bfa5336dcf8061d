/** Resolves the conversation, sender and mentions of a send within the caller's application. */
import { decodeId, directConversationRaw, encodeId } from '../../../core/ids.ts';
import type { Content } from '../../../api/methods/contract.ts';
import { badField } from '../../../api/validation/field-errors.ts';
import { MENTIONS_MAX } from '../../../api/validation/limits.ts';
import { getCodec, type Plain } from '../../../proto/codec.ts';
import type { SendMessageRequest } from '../../../proto/gen/parley/server/v1/server_pb.ts';
import { ContentSchema } from '../../../proto/gen/parley/v1/content_pb.ts';
import type { ServerCallContext } from './contract.ts';
import { isDm, type ConversationAccess } from './conversation-access.ts';
import type { ResolvedSend } from './message-sender.ts';
import { decodeReference, PARLEY_PREFIX } from './request-rules.ts';
import { requireAccount, type UserLookup } from './request-targets.ts';

type Request = Plain<SendMessageRequest>;
type TextMessage = NonNullable<Content['message']>;
type Entity = NonNullable<TextMessage['text']>['entities'][number];

/** Returns the references that `resolveSend` looks up. */
export function listSendUsers(
  { sender, recipient, body }: Request,
  call: ServerCallContext,
): string[] {
  const mentions = listMentions(body, call);
  const parties = [sender, recipient].filter((reference) => reference !== '');
  return mentions.length > MENTIONS_MAX ? parties : [...parties, ...mentions];
}

export async function resolveSend(
  request: Request,
  lookUp: UserLookup,
  access: ConversationAccess,
  call: ServerCallContext,
): Promise<ResolvedSend> {
  const { conversation, recipient, idempotencyKey } = request;
  if (request.sender !== '') call.requireScope('act_as');
  const body = resolveMentions(parseBody(request), lookUp, call);
  if (body.message?.origin !== undefined) call.requireScope('import');
  if ((conversation === '') === (recipient === ''))
    throw badField('conversation', 'or recipient is required, but not both');
  const sender = request.sender === '' ? undefined : lookUp(request.sender);
  if (sender === undefined) await checkSystemTarget(conversation, access, call);
  const to =
    recipient === ''
      ? encodeId('cnv', await access.resolveForSend(conversation, call))
      : resolveDirect(request, lookUp, call);
  return { application: call.application.id, to, sender, body, idempotencyKey };
}

/** The built-in application can read the workspace's DMs until it is tightened, but the system never writes there. */
async function checkSystemTarget(
  conversation: string,
  access: ConversationAccess,
  call: ServerCallContext,
): Promise<void> {
  if (call.application.isConfined || decodeReference('cnv', conversation) === undefined) return;
  const { details } = await access.open(conversation, call);
  if (isDm(details)) await access.requireOwned(details);
}

function parseBody({ text, body }: Request): Content {
  if ((text === '') === (body === undefined))
    throw badField('text', 'or body is required, but not both');
  return body ?? getCodec(ContentSchema).fromJson({ message: { text: { body: text } } });
}

function resolveDirect(
  { recipient, sender }: Request,
  lookUp: UserLookup,
  call: ServerCallContext,
): string {
  if (sender === '')
    throw badField(
      'sender',
      'is required with recipient: to send to a DM as the system, set conversation',
    );
  const from = requireAccount(lookUp(sender), 'sender');
  const to = requireAccount(lookUp(recipient), 'recipient');
  if (call.application.isConfined && !from.isAppUser && !to.isAppUser)
    throw badField('recipient', "or sender must be one of your application's users");
  call.addTarget(encodeId('cnv', directConversationRaw(from.raw, to.raw)));
  return `direct:${to.userId}`;
}

function resolveMentions(body: Content, lookUp: UserLookup, call: ServerCallContext): Content {
  const count = listMentions(body, call).length;
  const original = body.message ?? body.edit?.message;
  if (count === 0 || original?.text === undefined) return body;
  if (count > MENTIONS_MAX)
    throw badField('body', `must not mention more than ${MENTIONS_MAX} users`);
  const entities = original.text.entities.map((entity) => {
    const reference = toReference(entity, call);
    return reference === undefined ? entity : { ...entity, userId: lookUp(reference).userId };
  });
  const message = { ...original, text: { ...original.text, entities } };
  return body.edit === undefined
    ? { ...body, message }
    : { ...body, edit: { ...body.edit, message } };
}

function listMentions(body: Content | undefined, call: ServerCallContext): string[] {
  const entities = (body?.message ?? body?.edit?.message)?.text?.entities ?? [];
  return [...new Set(entities.flatMap((entity) => toReference(entity, call) ?? []))];
}

/** A mention can contain a bare Parley ID, as in a client's message. Only a confined application needs to check it. */
function toReference({ type, userId }: Entity, call: ServerCallContext): string | undefined {
  if (type !== 'mention' || userId === '') return undefined;
  if (decodeId('usr', userId) === undefined) return userId;
  return call.application.isConfined ? PARLEY_PREFIX + userId : undefined;
}
