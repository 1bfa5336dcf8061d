/**
 * Pagination for the fake server. Pages are contiguous, and are truncated if the total size of their messages would be
 * too large.
 */
import { getThreadFields, isHiddenReply } from '../src/log/thread-summary.ts';
import type { LogRow, Message } from '../src/protocol/contract.ts';
import type { FakeConversation } from './fake-conversation.ts';

function getChangeSequence({ changeSequence = 0 }: Message): number {
  return changeSequence;
}

/** Returns the first `most` messages up to `cursor` that have changed since `above`. */
export function buildChangedPage(
  conversation: FakeConversation,
  cursor: number,
  { above, most }: { readonly above: number; readonly most: number },
): object {
  const changed = conversation
    .listChangedAbove(cursor)
    .filter((each) => getChangeSequence(each) > above);
  changed.sort((a, b) => getChangeSequence(a) - getChangeSequence(b));
  const page = changed.slice(0, most);
  const last = page.at(-1);
  const isWhole = last === undefined || page.length === changed.length;
  return { changed: page, ...(isWhole ? {} : { nextPageToken: String(getChangeSequence(last)) }) };
}

/** Builds the List response, with at most `most` messages regardless of the request's limit. */
export function buildPage(
  conversation: FakeConversation,
  request: Record<string, unknown>,
  { first, most }: { readonly first: number; readonly most: number },
): object {
  const { head } = conversation;
  const from = Math.max(first, Number(request['notBefore'] ?? 0));
  if (request['omitThreadReplies'] === true && request['atTimeMs'] === undefined)
    return {
      ...buildMainPage(conversation, request, { first, most, from }),
      asOf: head,
      first,
      head,
    };
  const [older, newer] = splitAtPosition(conversation, request, first);
  const isCut = older.length + newer.length > most;
  const below = isCut ? older.slice(-Math.ceil(most / (newer.length === 0 ? 1 : 2))) : older;
  const above = isCut ? newer.slice(0, most - below.length) : newer;
  const messages = [...below, ...above];
  return { messages, asOf: head, first, head, ...(isCut ? { cut: true } : {}) };
}

/** Builds a page without thread replies, which covers the rows up to the next message on each side. */
export function buildMainPage(
  conversation: FakeConversation,
  request: Record<string, unknown>,
  {
    first,
    most,
    from = first,
  }: { readonly first: number; readonly most: number; readonly from?: number },
): {
  messages: Message[];
  coveredFrom: number;
  coveredThrough: number;
  oldestOmittedRoot: number;
  cut: boolean;
} {
  const { head } = conversation;
  const { before = Infinity, after, around, limit = 50 } = request as Record<string, number>;
  const size = Math.min(limit, most);
  const split = Math.min(after ?? around ?? before - 1, head);
  const isOmitted = (each: Message): boolean => isHiddenReply(getThreadFields(each), first);
  const main = conversation.getPage(from, head).filter((each) => !isOmitted(each));
  const at = main.findLastIndex(({ sequence }) => sequence <= split) + 1;
  const olderCount = after === undefined ? Math.ceil(size / (around === undefined ? 1 : 2)) : 0;
  const start = Math.max(0, at - olderCount);
  const end = (after ?? around) === undefined ? at : start + size;
  const coveredFrom = (main[start - 1]?.sequence ?? from - 1) + 1;
  const coveredThrough = (main[end]?.sequence ?? head + 1) - 1;
  const roots = conversation
    .getPage(coveredFrom, coveredThrough)
    .filter(isOmitted)
    .map((each) => getThreadFields(each).threadRoot ?? 0);
  const messages = main.slice(start, end);
  const oldestOmittedRoot = roots.length === 0 ? 0 : Math.min(...roots);
  const cut = size < limit && messages.length === size;
  return { messages, coveredFrom, coveredThrough, oldestOmittedRoot, cut };
}

/** Returns the older and the newer messages on either side of the requested position. */
function splitAtPosition(
  conversation: FakeConversation,
  request: Record<string, unknown>,
  first: number,
): readonly [older: Message[], newer: Message[]] {
  const { head } = conversation;
  const limit = Number(request['limit'] ?? 50);
  const at = (name: string): number => Number(request[name]);
  if (request['sequence'] !== undefined)
    return [[], conversation.getPage(at('sequence'), at('sequence'))];
  if (request['before'] !== undefined)
    return [conversation.getPage(first, at('before') - 1).slice(-limit), []];
  if (request['after'] !== undefined)
    return [[], conversation.getPage(at('after') + 1, head).slice(0, limit)];
  if (request['around'] === undefined && request['atTimeMs'] === undefined)
    return [conversation.getPage(first, head).slice(-limit), []];
  const isBefore = (row: LogRow): boolean => (row.timeMs ?? 0) <= at('atTimeMs');
  const then = conversation.rows.findLast(isBefore)?.sequence ?? 1;
  const place = request['around'] === undefined ? then : at('around');
  return [
    conversation.getPage(first, place - 1).slice(-Math.floor(limit / 2)),
    conversation.getPage(place, head).slice(0, Math.ceil(limit / 2)),
  ];
}
