import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { Json } from './columns.ts';
import { pageByLastMessage } from './conversation-pages.ts';

/**
 * Sorted by latest message, with each pair of conversations sharing a timestamp. Every seventh conversation was updated
 * after the last message was sent.
 */
const ALL = Array.from({ length: 500 }, (_, i) => {
  const timeMs = 1000 - Math.floor(i / 2);
  const updateTimeMs = i % 7 === 6 ? 2000 + i : timeMs;
  return { conversationId: `cnv_${1000 + i}`, lastMessage: { timeMs }, updateTimeMs };
});
const BY_CHANGE = ALL.toSorted((a, b) => b.updateTimeMs - a.updateTimeMs);

function list({ pageSize, pageToken }: { pageSize: number; pageToken: string }): Promise<Json> {
  const end = Number(pageToken) + Math.min(pageSize, 200);
  const nextPageToken = end < ALL.length ? String(end) : '';
  return Promise.resolve({ conversations: BY_CHANGE.slice(Number(pageToken), end), nextPageToken });
}

describe('pages of conversations by last message', () => {
  it('contain each conversation once and in order, whatever the page size', async () => {
    for (const pageSize of [0, 7, 125, 1000]) {
      const found: Json[] = [];
      let pageToken = '';
      do {
        const page = await pageByLastMessage({ pageSize, pageToken }, list);
        found.push(...page.conversations);
        pageToken = page.nextPageToken;
      } while (pageToken !== '');
      assert.deepEqual(found, ALL);
    }
  });

  it('read no more of the listing than they need', async () => {
    let calls = 0;
    await pageByLastMessage({ pageSize: 10, pageToken: '' }, (request) => {
      calls++;
      return list(request);
    });
    assert.equal(calls, 2);
  });
});
