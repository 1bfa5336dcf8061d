/** Resolves an operator's reference to a message. A message id contains only the last part of its conversation's id. */
import { sameBytes } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { messageIdRaw, parseId, readMessageId, getSlot, splitRawIds } from '../../core/ids.ts';
import type { Journal } from './contract.ts';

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
  for await (const page of listConversations(journal, getSlot(raw) % shards)) {
    const conversation = page.find((one) => sameBytes(messageIdRaw(timeMs, sequence, one), raw));
    if (conversation !== undefined) return { conversation, sequence };
  }
  throw new ParleyError('MESSAGE_UNKNOWN', 'no message has this ID');
}

/** Yields the stored conversations first, then those that are not stored yet. */
async function* listConversations(
  journal: Journal,
  shard: number,
): AsyncGenerator<readonly Uint8Array[]> {
  let changedAfter: number | undefined;
  for (let after = new Uint8Array(0); ; ) {
    const { conversations, through } = await journal.stored(shard, after);
    changedAfter ??= through;
    const page = splitRawIds(conversations);
    const last = page.at(-1);
    if (last === undefined) break;
    yield page;
    after = last.slice();
  }
  for (let hasMore = true; hasMore; ) {
    const changes = await journal.readChanges(shard, changedAfter);
    yield splitRawIds(changes.conversations);
    hasMore = changes.hasMore && changes.through > changedAfter;
    changedAfter = changes.through;
  }
}
