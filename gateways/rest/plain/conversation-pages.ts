/**
 * Paginates conversations by the time of their last message. Sync.ListConversations sorts by the time of the last
 * change instead, which includes edits and reactions. Since the last message is never newer than the last change, we
 * can stop scanning that list as soon as none of the remaining entries could belong on the page.
 */
import { PAGE_DEFAULT, PAGE_MAX } from '../../../api/validation/limits.ts';
import type { TimePosition } from '../../../core/paging/time-pages.ts';
import { asList, asNumber, asObject, asString, type Json } from './columns.ts';

interface PageRequest {
  /** 0 selects the default page size. */
  readonly pageSize: number;
  readonly pageToken: string;
}

interface Entry extends TimePosition {
  readonly conversation: Json;
  /** The Sync.ListConversations page that the conversation came from. */
  readonly source: { readonly number: number; readonly token: string };
}

/** Contains the sort key of the last result and the underlying list's page token. That list validates any other text. */
const PAGE_TOKEN = /^(\d{1,15})\.(\w+)\.(.*)$/;

export async function pageByLastMessage(
  request: PageRequest,
  list: (request: PageRequest) => Promise<Json>,
): Promise<{ readonly conversations: readonly Json[]; readonly nextPageToken: string }> {
  const size = Math.min(request.pageSize || PAGE_DEFAULT, PAGE_MAX);
  const [, time, id = '', start = request.pageToken] = PAGE_TOKEN.exec(request.pageToken) ?? [];
  const after = { timeMs: Number(time ?? Infinity), id };
  const entries: Entry[] = [];
  for (let source = { number: 0, token: start }; ;) {
    const page = await list({
      pageSize: Math.max(size + 1, PAGE_DEFAULT),
      pageToken: source.token,
    });
    const conversations = asList(page['conversations']);
    for (const conversation of conversations) {
      const key = getSortKey(conversation);
      if (compareNewestFirst(key, after) > 0) entries.push({ ...key, conversation, source });
    }
    entries.sort(compareNewestFirst);
    const token = asString(page['nextPageToken']);
    const scannedToMs = asNumber(conversations.at(-1)?.['updateTimeMs']) || Infinity;
    const isFull = entries.length > size && (entries[size - 1]?.timeMs ?? 0) > scannedToMs;
    if (token === '' || isFull) break;
    source = { number: source.number + 1, token };
  }
  const rest = entries.splice(size);
  const [resume] = rest.map(({ source }) => source).toSorted((a, b) => a.number - b.number);
  const last = entries.at(-1);
  return {
    conversations: entries.map(({ conversation }) => conversation),
    nextPageToken: last && resume ? `${last.timeMs}.${last.id}.${resume.token}` : '',
  };
}

/** A conversation without messages is sorted by its creation time. */
function getSortKey(conversation: Json): TimePosition {
  const timeMs = asObject(conversation['lastMessage'])['timeMs'] ?? conversation['createTimeMs'];
  return {
    timeMs: Math.min(asNumber(timeMs), asNumber(conversation['updateTimeMs'])),
    id: asString(conversation['conversationId']),
  };
}

function compareNewestFirst(a: TimePosition, b: TimePosition): number {
  return b.timeMs - a.timeMs || Number(a.id > b.id) - Number(a.id < b.id);
}
