/** Reads one user's messages in a conversation, for an export or an erasure. */
import { ignoreReason } from '../../core/errors.ts';
import { encodeId, parseId } from '../../core/ids.ts';
import type { Plain } from '../../proto/codec.ts';
import type { SentAnswer } from '../../proto/gen/parley/broker/v1/privacy_link_pb.ts';
import type { BrokerClient } from './broker-client.ts';

const PAGE = 200;

interface SentOptions {
  readonly userId: string;
  readonly deletedSinceMs?: number | undefined;
  /** Includes the overdue messages that the store has not deleted yet. */
  readonly withOverdue?: boolean;
}

/** Yields the pages of Link.Sent. */
export async function* listSentMessages(
  broker: BrokerClient,
  conversation: Uint8Array,
  { userId, deletedSinceMs, withOverdue = false }: SentOptions,
): AsyncGenerator<Plain<SentAnswer>> {
  const sender = parseId('usr', userId, 'userId');
  const readUnfiltered = async (after: number): Promise<Plain<SentAnswer>> => {
    const request = { conversationId: encodeId('cnv', conversation), after, limit: PAGE };
    const { messages } = await broker.pages.messages(conversation, request);
    const own = messages.filter(({ senderUserId, deleted }) => senderUserId === userId && !deleted);
    return { messages: own, nextAfter: messages.at(-1)?.sequence ?? 0, deletedCount: 0 };
  };
  let after = 0;
  do {
    const request = { conversation, sender, after, deletedSinceMs };
    const sent = withOverdue
      ? broker.queryStored('Link.Sent', conversation, request)
      : broker.query('Link.Sent', conversation, request);
    // During a rolling upgrade, the shard's leader may not know the query.
    const page: Plain<SentAnswer> =
      (await sent.catch(ignoreReason('PROTOCOL_UNSUPPORTED'))) ?? (await readUnfiltered(after));
    yield page;
    after = page.nextAfter;
  } while (after > 0);
}
