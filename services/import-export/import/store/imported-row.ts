/** Validates an imported row. The server and the dry run share this code, so they reject the same rows. */
import { fieldError } from '../../../../core/errors.ts';
import { REMINDER_KEY_PREFIX } from '../../../../core/rules/conversation-owner.ts';
import {
  directConversationRaw,
  encodeId,
  encodeUuid,
  groupConversationRaw,
  parseId,
} from '../../../../core/ids.ts';
import { deriveKeyedGroup } from '../../../../core/rules/system-user.ts';
import type { PublishDependencies } from '../../../../api/runtime/service-send.ts';
import { type Caller, resolveCaller } from '../../../../api/methods/caller.ts';
import { KEEPS_GROUP_MENTIONS } from '../../../../api/messages/group-mentions.ts';
import { prepareSend, type PreparedSend } from '../../../../api/messages/send.ts';
import type { Plain } from '../../../../proto/codec.ts';
import type * as admin from '../../../../proto/gen/parley/admin/v1/admin_pb.ts';
import { deriveGroupRequestId } from '../../row-names.ts';

/** A placeholder has this text until it is deleted, directly after it is stored. */
export const PLACEHOLDER_TEXT = 'The first message of this thread is not in the export.';

/** `target` is the sequence number of the message that the row replies to or changes. */
export function prepareRow(
  request: Plain<admin.ImportRowsRequest>,
  { senderUserId, clientMessageId, body, inThread, editsMax }: Plain<admin.ImportedRow>,
  target: number | undefined,
  context: PublishDependencies['surroundings'],
): { readonly send: PreparedSend; readonly caller: Caller } {
  const caller = resolveCaller(senderUserId, ['act_as', 'import', KEEPS_GROUP_MENTIONS]);
  if (body?.delete !== undefined && editsMax === undefined)
    throw fieldError('body', 'an import cannot delete a message without editsMax');
  const prepared = prepareImportedSend(
    request,
    { clientMessageId, caller },
    withTarget(body, target, inThread),
    context,
  );
  const forwardUserId = body?.message?.forwardUserId ?? '';
  const { content } = prepared;
  // Earlier releases stored other forms of an emoji than the canonical one.
  if (content?.reaction?.op === 'remove')
    return { caller, send: { ...prepared, command: (veto) => prepared.command(veto, content) } };
  if (forwardUserId === '' || content?.message === undefined) return { caller, send: prepared };
  // `prepareSend` removes the author that a sender claims, but an import may write on behalf of any user.
  const attributed = { ...content, message: { ...content.message, forwardUserId } };
  return { caller, send: { ...prepared, command: (veto) => prepared.command(veto, attributed) } };
}

export function prepareImportedSend(
  { conversationId, directUserIds }: Plain<admin.ImportRowsRequest>,
  { clientMessageId, caller }: { readonly clientMessageId: Uint8Array; readonly caller: Caller },
  body: Body,
  context: PublishDependencies['surroundings'],
): PreparedSend {
  const senderUserId = caller.userId;
  const other = directUserIds.find((id) => id !== senderUserId) ?? senderUserId;
  if (directUserIds.length > 0) checkDirect(conversationId, caller.user, other);
  const to = directUserIds.length === 0 ? conversationId : `direct:${other}`;
  const request = {
    to,
    clientMessageId: encodeUuid(clientMessageId),
    outboxId: '',
    clientSeq: 0,
    after: 0,
    body,
  };
  // Disabling these features must not turn a forward into the sender's own words, or expose a placeholder.
  const isForced = body?.delete !== undefined || Boolean(body?.message?.forwardOf);
  const forced = isForced && { features: [...context.features, 'forwarding', 'delete'] };
  return prepareSend(request, caller, forced ? { ...context, ...forced } : context);
}

export function deriveConversationId(request: Plain<admin.ImportConversationRequest>): Uint8Array {
  const { members, remindersUserId, conversationId } = request;
  if (request.kind === 'direct') {
    const [one, other = one] = members.map(({ userId }) => parseId('usr', userId, 'members'));
    if (one === undefined || other === undefined || members.length > 2)
      throw fieldError('members', 'a direct conversation must have two members');
    return directConversationRaw(one, other);
  }
  if (remindersUserId !== '') return deriveKeyedGroup(REMINDER_KEY_PREFIX + remindersUserId);
  if (conversationId !== '') return parseId('cnv', conversationId, 'conversationId');
  const creator = parseId('usr', request.creatorUserId, 'creatorUserId');
  return groupConversationRaw(creator, deriveGroupRequestId(request.source, request.key));
}

/** The audit log records `conversationId`, so the row must not be written to any other conversation. */
function checkDirect(conversationId: string, sender: Uint8Array, peerId: string): void {
  const raw = directConversationRaw(sender, parseId('usr', peerId, 'directUserIds'));
  if (encodeId('cnv', raw) !== conversationId)
    throw fieldError('senderUserId', 'the sender is not a member of this direct conversation');
}

type Body = Plain<admin.ImportedRow>['body'];

/**
 * Returns the body with its target set to the sequence number of the message that it replies to or changes. A change
 * with a target of 0 is rejected.
 */
function withTarget(body: Body, sequence: number | undefined, inThread: boolean): Body {
  if (body === undefined) return undefined;
  const { message, edit, reaction, pin } = body;
  if (message !== undefined) {
    const replyTo = sequence ?? 0;
    const threadRoot = inThread ? replyTo : 0;
    const threadBroadcast = threadRoot > 0 && message.threadBroadcast;
    return { ...body, message: { ...message, replyTo, threadRoot, threadBroadcast } };
  }
  const target = { sequence: sequence ?? 0, clientSeq: 0 };
  if (edit !== undefined) return { ...body, edit: { ...edit, target } };
  if (reaction !== undefined) return { ...body, reaction: { ...reaction, target } };
  if (body.delete !== undefined) return { ...body, delete: { target } };
  return pin === undefined ? body : { ...body, pin: { ...pin, target } };
}
