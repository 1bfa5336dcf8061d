/** Reads the model's input as the caller, so the broker applies the same access rules as for the timeline. */
import { ParleyError } from '../../../core/errors.ts';
import { parseId } from '../../../core/ids.ts';
import type { Caller } from '../../../api/methods/caller.ts';
import { callIdentity, query, type Routine } from '../../../api/routines/routine.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { ListMessagesResponse } from '../../../proto/gen/parley/client/v1/messages_pb.ts';
import type { AssistantRequest, Transcript } from './contract.ts';
import { labelAuthors } from './prompt.ts';
import { readConversation } from '../../../api/routines/read-conversation.ts';

type Message = Plain<ListMessagesResponse>['messages'][number];

interface Page {
  readonly messages: readonly Message[];
  readonly root?: Message | undefined;
  /** The next page ends before this sequence number. 0 if there are no older messages. */
  readonly before: number;
}

const MESSAGES_MAX = { summary: 200, replies: 20 };
const PAGE_SIZE = 100;
const PAGES_MAX = 10;

export function* readTranscript(
  request: AssistantRequest,
  caller: Caller,
  nowMs: number,
): Routine<Transcript> {
  const key = parseId('cnv', request.conversationId, 'conversationId');
  if ((yield* readConversation(key, caller)).encryption === 'mls')
    throw new ParleyError(
      'ENCRYPTED_NO_SEARCH',
      'the assistant cannot read an end-to-end encrypted conversation: use it in an unencrypted one',
    );
  const countMax = MESSAGES_MAX[request.task];
  const hasText = (message: Message): boolean => getText(message, nowMs) !== '';
  const found: Message[] = [];
  let page: Page | undefined;
  let hasMore = true;
  for (let i = 0; i < PAGES_MAX && hasMore && found.length < countMax; i++) {
    page = yield* readPage(request, { key, caller }, page?.before);
    found.unshift(
      ...page.messages.filter((each) => each.sequence >= request.from && hasText(each)),
    );
    hasMore = page.before > request.from;
  }
  // Like the unread divider, an unread range starts at another user's message.
  while (request.from > 0 && found[0]?.senderUserId === caller.userId) found.shift();
  // Replies make little sense without their root, even if the user has read it.
  if (page?.root && hasText(page.root) && (found.length > 0 || page.root.sequence >= request.from))
    found.unshift(page.root);
  const kept = found.slice(-countMax);
  const authors = [...new Set(kept.map(({ senderUserId }) => senderUserId))];
  const names = labelAuthors(authors, yield* readNames(authors, caller), caller.userId);
  return {
    messages: kept.map((message) => ({
      sequence: message.sequence,
      author: names.get(message.senderUserId) ?? '',
      text: getText(message, nowMs),
    })),
    isTruncated: hasMore || kept.length < found.length,
  };
}

function* readPage(
  { conversationId, threadRoot }: AssistantRequest,
  target: { readonly key: Uint8Array; readonly caller: Caller },
  before: number | undefined,
): Routine<Page> {
  const request = { conversationId, before, limit: PAGE_SIZE };
  if (threadRoot > 0) {
    const { root, replies, hasOlder } = yield* query({
      ...target,
      method: 'Threads.Get',
      request: { ...request, root: threadRoot },
    });
    return { root, messages: replies, before: hasOlder ? (replies[0]?.sequence ?? 0) : 0 };
  }
  const { messages, first } = yield* query({
    ...target,
    method: 'Messages.List',
    request,
  });
  const oldest = messages[0]?.sequence ?? 0;
  return {
    // Like the timeline, this includes a thread reply only if it was broadcast or its root is unreadable.
    messages: messages.filter(
      ({ content }) =>
        content?.message?.threadBroadcast || (content?.message?.threadRoot ?? 0) < first,
    ),
    before: oldest > first ? oldest : 0,
  };
}

/** Returns '' for deleted, expired, call and system messages. */
function getText({ content, timeMs }: Message, nowMs: number): string {
  if (content?.message === undefined) return '';
  const { text, fallback, attachments, expireAfterMs, custom } = content.message;
  if (custom?.schema.startsWith('parley.call/')) return '';
  // The broker deletes an expired message with a delay.
  if (expireAfterMs > 0 && timeMs + expireAfterMs <= nowMs) return '';
  return `${text?.body || fallback}${attachments.length > 0 ? ' (attachment)' : ''}`.trim();
}

/** Returns no names while the accounts database is unavailable. */
function* readNames(ids: readonly string[], caller: Caller): Routine<Map<string, string>> {
  if (ids.length === 0) return new Map();
  const request = { ids: [...ids], query: '', pageSize: ids.length };
  try {
    const { users = [] } = yield* callIdentity('Users.Search', request, caller);
    return new Map(users.map((user) => [user.userId, user.displayName || user.username]));
  } catch (error) {
    if (error instanceof ParleyError && error.code === 'unavailable') return new Map();
    throw error;
  }
}
