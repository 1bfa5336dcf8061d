/** Resolves the conversation, sender and mentions of a send within the caller's application. */
import { decodeId, directConversationRaw, encodeId } from '../../../core/ids.ts';
import type { Content } from '../../../api/methods/contract.ts';
import { toFormattedText } from '../../../api/messages/markdown.ts';
import { badField } from '../../../api/validation/field-errors.ts';
import { MENTIONS_MAX } from '../../../api/validation/limits.ts';
import { getWorkContext } from '../../../platform/system/work-context.ts';
import { getCodec, type Plain } from '../../../proto/codec.ts';
import type { SendMessageRequest } from '../../../proto/gen/parley/server/v1/server_pb.ts';
import { ContentSchema, TextSchema } from '../../../proto/gen/parley/v1/content_pb.ts';
import type { ServerCallContext } from './contract.ts';
import { isDm, type ConversationAccess } from './conversation-access.ts';
import type { ResolvedSend, SendTarget } from './message-sender.ts';
import { decodeReference, PARLEY_PREFIX } from './request-rules.ts';
import { requireAccount, type UserLookup } from './request-targets.ts';

type Request = Plain<SendMessageRequest>;
type Target = Pick<Request, 'conversation' | 'recipient' | 'sender' | 'idempotencyKey'>;
type TextMessage = NonNullable<Content['message']>;
type Entity = NonNullable<TextMessage['text']>['entities'][number];

/** The cost of converting a character of Markdown to a work budget. */
const MARKDOWN_COST = 8;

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
  if (request.sender !== '') call.requireScope('act_as');
  const body = resolveMentions(parseBody(request), lookUp, call);
  if (body.message?.origin !== undefined) call.requireScope('import');
  return { ...(await resolveTarget(request, lookUp, access, call)), body };
}

/** The caller must have checked the `act_as` scope. */
export async function resolveTarget(
  request: Target,
  lookUp: UserLookup,
  access: ConversationAccess,
  call: ServerCallContext,
): Promise<SendTarget> {
  const { conversation, recipient, idempotencyKey } = request;
  if ((conversation === '') === (recipient === ''))
    throw badField('conversation', 'or recipient is required, but not both');
  const sender = request.sender === '' ? undefined : lookUp(request.sender);
  if (sender === undefined) await checkSystemTarget(conversation, access, call);
  const to =
    recipient === ''
      ? encodeId('cnv', await access.resolveForSend(conversation, call))
      : resolveDirect(request, lookUp, call);
  return { application: call.application.id, to, sender, idempotencyKey };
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

function parseBody({ text, markdown, body }: Request): Content {
  if (markdown !== '') {
    if (text !== '') throw badField('markdown', 'replaces text: set only one of them');
    return addMarkdown(body ?? getCodec(ContentSchema).fromJson({ message: {} }), markdown);
  }
  if ((text === '') === (body === undefined))
    throw badField('text', 'or body is required, but not both');
  return body ?? getCodec(ContentSchema).fromJson({ message: { text: { body: text } } });
}

function addMarkdown(body: Content, markdown: string): Content {
  const message = body.message ?? body.edit?.message;
  if (message === undefined || message.text !== undefined)
    throw badField('body', 'must have a message or edit.message without text when markdown is set');
  const text = getCodec(TextSchema).fromJson(toFormattedText(markdown));
  getWorkContext().charge?.(MARKDOWN_COST * markdown.length);
  return replaceMessage(body, { ...message, text });
}

function resolveDirect(
  { recipient, sender }: Target,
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
  return replaceMessage(body, { ...original, text: { ...original.text, entities } });
}

function replaceMessage(body: Content, message: TextMessage): Content {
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
