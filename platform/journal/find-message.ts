/** Resolves an operator's reference to a message. A message id contains only the last part of its conversation's id. */
import { sameBytes } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { parseId, readMessageId, getSlot } from '../../core/ids.ts';
import { messageIdRaw } from '../../core/portable/id-format.ts';
import type { Journal } from './contract.ts';
import { scanConversations } from './scan-conversations.ts';

interface MessageLocation {
  readonly conversation: Uint8Array;
  readonly sequence: number;
}

/** Accepts `msg_…`, or a conversation and a sequence number (`cnv_…/12`). Scans all conversations in one shard. */
export async function findMessage(
  message: string,
  { journal, shards }: { readonly journal: Journal; readonly shards: number },
): Promise<MessageLocation> {
  const [, conversationId = '', number = ''] = /^(cnv_\w+)\/(\d{1,15})$/.exec(message) ?? [];
  if (conversationId !== '')
    return {
      conversation: parseId('cnv', conversationId, 'message'),
      sequence: Number(number),
    };
  const raw = parseId('msg', message, 'message');
  const { timeMs, sequence } = readMessageId(raw);
  for await (const page of scanConversations(journal, getSlot(raw) % shards)) {
    const conversation = page.find((one) => sameBytes(messageIdRaw(timeMs, sequence, one), raw));
    if (conversation !== undefined) return { conversation, sequence };
  }
  throw new ParleyError('MESSAGE_UNKNOWN', 'no message has this ID');
}
