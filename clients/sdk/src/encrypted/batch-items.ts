/**
 * Finds the rows, messages and resources in a sync batch. Their contents are modified in place, which is safe because
 * only this client holds the frames and responses.
 */
import type {
  Body,
  ConversationId,
  ConversationResource,
  LogRow,
  Message,
  MyMarks,
} from '../protocol/contract.ts';
import type { SyncEvent } from '../sync/sync-machine.ts';

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

export interface Item {
  readonly id: ConversationId;
  /** A message stores its content in `content`, and a pushed row in `body`. */
  readonly at: 'body' | 'content';
  readonly row: Mutable<Message & Pick<LogRow, 'body'>>;
  /** Set if this is the last message of a conversation resource, which is not added to the cache. */
  readonly isPreview?: true;
  /** Set if the item was created on this device and is still in its original form. */
  readonly isOwn?: true;
}

/** A conversation resource or a set of markers, with the counts reported by the server. */
export interface CountedItem {
  readonly id: ConversationId;
  readonly resource?: Mutable<ConversationResource>;
  readonly marks?: Mutable<MyMarks>;
}

export function* iterateItems(event: SyncEvent): Iterable<Item> {
  for (const { id, resource } of iterateCounted(event)) {
    if (resource?.lastMessage === undefined) continue;
    // Copy the message, because the log may hold the same object.
    const row = { ...resource.lastMessage };
    resource.lastMessage = row;
    yield { id, at: 'content', row, isPreview: true };
  }
  switch (event.is) {
    case 'frame':
      for (const { conversationId: id, rows = [] } of event.frame.rows?.items ?? [])
        for (const row of rows) yield { id, at: 'body', row };
      for (const { conversationId: id, lastMessage } of event.frame.heads?.items ?? [])
        if (lastMessage !== undefined)
          yield { id, at: 'content', row: lastMessage, isPreview: true };
      return;
    case 'synced': {
      const { changed = [], messages = [] } = event.answer;
      for (const row of [...changed, ...messages])
        yield { id: event.conversationId, at: 'content', row };
      return;
    }
    case 'page':
      for (const row of event.answer.messages ?? [])
        yield { id: event.conversationId, at: 'content', row };
      return;
    case 'committed':
      if (event.message !== undefined)
        yield { id: event.conversationId, at: 'content', row: event.message, isOwn: true };
      return;
    default:
  }
}

export function* iterateCounted(event: SyncEvent): Iterable<CountedItem> {
  const resources: readonly ConversationResource[] =
    event.is === 'resource'
      ? [event.resource]
      : event.is === 'listed'
        ? (event.answer.conversations ?? [])
        : event.is === 'synced' && event.answer.conversation !== undefined
          ? [event.answer.conversation]
          : event.is === 'frame'
            ? (event.frame.conversations?.items ?? [])
            : [];
  for (const resource of resources) yield { id: resource.conversationId, resource };
  const receipts = event.is === 'frame' ? event.frame.receipts : undefined;
  if (receipts?.me !== undefined) yield { id: receipts.conversationId, marks: receipts.me };
}

export function getContent({ row, at }: Item): Body | undefined {
  return row[at];
}

/** Updates the item with the message's current state. */
export function put({ row, at }: Item, { content, ...rest }: Message): void {
  Object.assign(row, rest, { [at]: content });
}

/** Returns the item as a message, regardless of its kind. */
export function toMessage({ row, at }: Item): Message {
  const { body: _body, content: _content, ...rest } = row;
  const content = row[at];
  return content === undefined ? rest : { ...rest, content };
}
