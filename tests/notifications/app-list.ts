/** Compares the mobile app's row, Unread filter and icon badge with the reference model. */
import assert from 'node:assert/strict';
import type { Client, ConversationRow, ListQuery } from '@parley/sdk';
import { countBadge, mergeRepliedRows, toRepliesQuery, unreadReplies } from '@parley/sdk/internal';
import { encodeId } from '../../core/ids.ts';
import { OBSERVER } from './reference-model.ts';
import type { Scenario } from './scenario.ts';

export function checkAppList({ model, id: raw }: Scenario, client: Client): void {
  const id = encodeId('cnv', raw);
  const replies = unreadReplies(client).get();
  const expected = model.listRowReplies(OBSERVER);
  const { count = 0, mentions = 0 } = replies.find((each) => each.conversationId === id) ?? {};
  assert.deepEqual(
    { count, mentions },
    {
      count: expected.length,
      mentions: expected.filter((each) => model.getReason(OBSERVER, each, 'device') === 'mention')
        .length,
    },
    'the replies in the app’s row',
  );
  const query = { filter: 'unread' } as const;
  const lists = [
    listRows(client, query),
    listRows(client, toRepliesQuery(query, replies)),
  ] as const;
  const unread = model.countUnread(OBSERVER, 'device').unread + expected.length;
  assert.equal(
    mergeRepliedRows(query, lists, replies).filter((row) => row.id === id).length,
    unread > 0 && !client.conversation(id).info.get().archived ? 1 : 0,
    'the app’s Unread filter',
  );
  assert.equal(
    countBadge(client) - client.unread.get().messages,
    model.getLevel(OBSERVER) === 'none' ? 0 : expected.length,
    'the replies in the app’s icon badge',
  );
}

function listRows(client: Client, query: ListQuery): readonly ConversationRow[] {
  const list = client.conversations(query);
  list.close();
  return list.get().rows;
}
