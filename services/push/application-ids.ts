/** Adds an application's own IDs to its users' notifications, so that its app can open the right screen. */
import { BUILT_IN, getApplicationOfId } from '../../core/rules/application.ts';
import { encodeId } from '../../core/ids.ts';
import type { IdResolver } from '../accounts/applications/id-resolver.ts';
import type { Candidate } from './candidates.ts';
import type { PushMessage, PushTarget } from './contract.ts';
import { CONTENT_BYTES_MAX } from './providers/payload.ts';

/** The IDs are in their API form. */
interface PushSubject {
  readonly recipientUserId: string;
  readonly senderUserId: string;
  readonly conversationId: string;
}

export type PushIds = Pick<IdResolver, 'resolveUsers' | 'findConversation'>;
type IdWriter = (
  message: PushMessage,
  subject: PushSubject,
  target: Pick<PushTarget, 'preview'>,
) => PushMessage;

export function toSubject({ member, message, found }: Candidate): PushSubject {
  return {
    recipientUserId: encodeId('usr', member.user),
    senderUserId: message.senderUserId,
    conversationId: encodeId('cnv', found.notice.conversation),
  };
}

export async function loadApplicationIds(
  ids: PushIds,
  subjects: readonly PushSubject[],
): Promise<IdWriter> {
  const named = subjects.filter((one) => getApplicationOfId(one.recipientUserId) !== BUILT_IN);
  if (named.length === 0) return (message) => message;
  const conversationIds = [...new Set(named.map((one) => one.conversationId))];
  const [users, found] = await Promise.all([
    ids.resolveUsers(named.map((one) => one.senderUserId)),
    // An unavailable shard must not fail the other notifications of the batch.
    Promise.all(conversationIds.map((id) => ids.findConversation(id).catch(() => undefined))),
  ]);
  const conversations = new Map(conversationIds.map((id, i) => [id, found[i]]));
  return (message, { recipientUserId, senderUserId, conversationId }, { preview }) => {
    const application = getApplicationOfId(recipientUserId);
    // An ID can be an email address, so it is as private as a name.
    if (application === BUILT_IN || preview === 'none' || 'sealed' in message.data) return message;
    const [sender, conversation] = [users.get(senderUserId), conversations.get(conversationId)];
    const key = conversation?.application === application ? conversation.key : '';
    const externalId = sender?.application === application ? sender.externalId : '';
    return addIfFits(addIfFits(message, 'conversationKey', key), 'senderExternalId', externalId);
  };
}

function addIfFits(message: PushMessage, name: string, value: string): PushMessage {
  if (value === '') return message;
  const { title, body } = message;
  const data = { ...message.data, [name]: value };
  const bytes = Buffer.byteLength(JSON.stringify({ title, body, data }));
  return bytes > CONTENT_BYTES_MAX ? message : { ...message, data };
}
