/** A reminder is only a pointer, so its notification reads the message with the recipient's current access. */
import { getApplication } from '../../core/application.ts';
import { sameBytes } from '../../core/bytes.ts';
import { REMINDER_KEY_PREFIX } from '../../core/conversation-owner.ts';
import { encodeId, parseId } from '../../core/ids.ts';
import { deriveKeyedGroup } from '../../core/system-user.ts';
import type { Plain } from '../../proto/codec.ts';
import type { Message } from '../../proto/gen/parley/v1/types_pb.ts';
import type { NoticeFetcher } from './notice-fetcher.ts';

type MessageSource = Pick<NoticeFetcher, 'fetchConversation' | 'fetchMessage'>;

interface ReceivedMessage {
  readonly conversation: Uint8Array;
  readonly user: Uint8Array;
  readonly message: Plain<Message>;
}

export function isReminder({ conversation, user, message }: ReceivedMessage): boolean {
  if (message.content?.message?.custom?.schema !== 'parley.reminder/1') return false;
  const key = REMINDER_KEY_PREFIX + encodeId('usr', user);
  return sameBytes(conversation, deriveKeyedGroup(key, getApplication(user)));
}

/** Never rejects. The text is generic if the message is unavailable, hidden or disappearing, or its chat is now encrypted. */
export async function loadReminderText(
  notices: MessageSource,
  { user, message }: ReceivedMessage,
): Promise<string> {
  const pointer = new TextDecoder().decode(message.content?.message?.custom?.data);
  if (pointer.endsWith('/0')) return 'A scheduled message wasn’t sent.';
  const text = await readText(notices, user, pointer).catch(() => undefined);
  return text || 'You asked to be reminded about a message.';
}

async function readText(
  notices: MessageSource,
  user: Uint8Array,
  pointer: string,
): Promise<string | undefined> {
  const [id = '', position] = pointer.split('/');
  const sequence = Number(position);
  const conversation = parseId('cnv', id, 'conversationId');
  const [{ encryption, me }, found] = await Promise.all([
    notices.fetchConversation(conversation, user),
    notices.fetchMessage(conversation, sequence, user),
  ]);
  if (encryption === 'mls' || me?.hidden.includes(sequence)) return undefined;
  const member = found?.notice.members.find((one) => sameBytes(one.user, user));
  if (member === undefined || sequence < member.historyFrom) return undefined;
  const body = found?.notice.messages.find((one) => one.sequence === sequence)?.content?.message;
  if (body === undefined || body.expireAfterMs > 0) return undefined;
  return body.text?.body || body.fallback || body.attachments[0]?.name;
}
