/** Finds the members whose read markers can pass imported rows without passing anything that was written on this server. */
import { splitIntoChunks } from '../../../../core/collections/chunks.ts';
import { ignoreReason } from '../../../../core/errors.ts';
import { encodeId } from '../../../../core/ids.ts';
import type { BrokerClient } from '../../../../platform/broker-client/broker-client.ts';

interface ImportedRange {
  readonly raw: Uint8Array;
  readonly epoch: number;
  /** The first row to check for thread replies, reactions and silent messages, which unread counts omit. */
  readonly first: number;
  readonly head: number;
}

const QUERIES_AT_ONCE = 64;
const PAGE = 200;
/** Imported rows are named by version 8 UUIDs (row-names.ts). */
const IMPORTED_NAME = /^.{14}8/;

export async function listCaughtUpMembers(
  broker: BrokerClient,
  range: ImportedRange,
  users: readonly Uint8Array[],
): Promise<readonly Uint8Array[]> {
  const { raw, head } = range;
  if (head === 0) return [];
  const request = { conversationId: encodeId('cnv', raw) };
  const markers = new Map<Uint8Array, number>();
  let lowest = head;
  const readMarker = async (user: Uint8Array): Promise<void> => {
    const view = await broker
      .query('Conversations.Get', raw, request, user)
      .catch(ignoreReason('NOT_A_MEMBER', 'CONVERSATION_UNKNOWN'));
    const me = view?.me;
    if (me === undefined || me.unreadCount > 0 || me.markedUnread) return;
    markers.set(user, me.readThrough);
    lowest = Math.min(lowest, me.readThrough);
  };
  for (const some of splitIntoChunks(users, QUERIES_AT_ONCE))
    await Promise.all(some.map(readMarker));
  const live = await findLastLiveRow(broker, {
    ...range,
    first: Math.max(range.first, lowest + 1),
  });
  return [...markers].flatMap(([user, marker]) => (marker >= live && marker < head ? [user] : []));
}

/** Returns 0 if users wrote nothing in the range. */
async function findLastLiveRow(
  broker: BrokerClient,
  { raw, epoch, first, head }: ImportedRange,
): Promise<number> {
  const conversationId = encodeId('cnv', raw);
  let live = 0;
  for (let sequence = first - 1; sequence < head;) {
    const request = {
      conversationId,
      cursor: { epoch, sequence },
      limit: Math.min(PAGE, head - sequence),
    };
    const { rows } = await broker.pages.rows(raw, request);
    for (const { body, clientMessageId, sequence: at } of rows) {
      const content = body?.message ?? body?.sealed ?? body?.reaction;
      if (content !== undefined && !IMPORTED_NAME.test(clientMessageId)) live = at;
    }
    sequence = rows.at(-1)?.sequence ?? head;
  }
  return live;
}
