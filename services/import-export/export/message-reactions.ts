/** Reads the users who reacted to a page of messages. */
import { ignoreReason } from '../../../core/errors.ts';
import { encodeId } from '../../../core/ids.ts';
import type { BrokerClient } from '../../../platform/broker-client/broker-client.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { ListReactionsResponse } from '../../../proto/gen/parley/client/v1/messages_pb.ts';
import type { Message } from '../../../proto/gen/parley/v1/types_pb.ts';

interface ExportedReaction {
  readonly emoji: string;
  readonly people: readonly string[];
}

const PAGE = 200;

/** Returns the reactions of each message that has any, by its sequence number. */
export async function fetchReactions(
  broker: BrokerClient,
  { raw, reader }: { readonly raw: Uint8Array; readonly reader: Uint8Array | undefined },
  messages: readonly Plain<Message>[],
): Promise<ReadonlyMap<number, readonly ExportedReaction[]>> {
  const conversationId = encodeId('cnv', raw);
  const readPage = (sequence: number, pageToken = ''): Promise<Plain<ListReactionsResponse>> =>
    broker.pages.reactions(raw, { conversationId, sequence, pageSize: PAGE, pageToken }, reader);
  const sequences = messages.filter((one) => one.reactions.length > 0).map((one) => one.sequence);
  const found = new Map<number, ExportedReaction[]>();
  let firstPages: Plain<ListReactionsResponse>[] | undefined = [];
  for (const [i, sequence] of sequences.entries()) {
    if (firstPages?.length === 0) {
      const request = { conversationId, sequences: sequences.slice(i) };
      // During a rolling upgrade, the shard's leader may not know the query.
      firstPages = await broker
        .query('Link.Reactors', raw, request, reader)
        .then(({ pages }) => pages, ignoreReason('PROTOCOL_UNSUPPORTED'));
    }
    let page = firstPages?.shift() ?? (await readPage(sequence));
    const reactors = [...page.reactors];
    while (page.nextPageToken !== '') {
      page = await readPage(sequence, page.nextPageToken);
      reactors.push(...page.reactors);
    }
    found.set(sequence, groupByEmoji(reactors));
  }
  return found;
}

function groupByEmoji(reactors: Plain<ListReactionsResponse>['reactors']): ExportedReaction[] {
  const pairs = reactors.flatMap(({ userId, emojis }) =>
    emojis.map((emoji) => ({ emoji, userId })),
  );
  return [...Map.groupBy(pairs, ({ emoji }) => emoji)].map(([emoji, same]) => ({
    emoji,
    people: same.map(({ userId }) => userId),
  }));
}
