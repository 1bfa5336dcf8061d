import assert from 'node:assert/strict';
import type { ConversationSummary } from '@parley/sdk';
import { describe, it } from 'mocha';
import { buildSidebarItems } from './sections.ts';

function summarize(id: string, more: Partial<ConversationSummary> = {}): ConversationSummary {
  const flags = { hasUnread: false, hasMentions: false, markedUnread: false, isDirect: false };
  return {
    id,
    name: id,
    pinned: false,
    archivedForAll: false,
    notify: 'all',
    muteUntilMs: 0,
    ...flags,
    ...more,
  };
}

function listIds(
  summaries: readonly ConversationSummary[],
  options: Partial<Parameters<typeof buildSidebarItems>[1]>,
): string {
  const defaults = { folders: [], collapsed: [], selected: undefined, nowMs: 1_000 };
  return buildSidebarItems(summaries, { ...defaults, ...options })
    .map(({ id }) => id)
    .join(' ');
}

describe('the sidebar’s sections', () => {
  it('list each conversation once, and a star takes precedence over a folder', () => {
    const summaries = [
      summarize('a', { pinned: true }),
      summarize('b', { isDirect: true }),
      summarize('c', { isDirect: true }),
      summarize('d'),
      summarize('e', { archivedForAll: true }),
    ];
    const folders = [{ id: 'work', name: 'Work', conversationIds: ['a', 'b', 'gone'] }];
    assert.equal(listIds(summaries, { folders }), 'starred a work b channels d direct c');
  });

  it('keep only the open conversation and those that need attention while collapsed', () => {
    const summaries = [
      summarize('read'),
      summarize('open'),
      summarize('unread', { hasUnread: true }),
      summarize('marked', { markedUnread: true }),
      summarize('muted', { hasUnread: true, notify: 'mentions' }),
      summarize('mentioned', { hasUnread: true, hasMentions: true, notify: 'none' }),
      summarize('expired', { hasUnread: true, notify: 'mentions', muteUntilMs: 999 }),
    ];
    assert.equal(
      listIds(summaries, { collapsed: ['channels'], selected: 'open' }),
      'channels open unread marked mentioned expired direct',
    );
  });
});
