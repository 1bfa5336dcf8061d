/** Compares the counts that the web client displays with the reference model, in both layouts. */
import assert from 'node:assert/strict';
import { type Client, unreadConversations } from '@parley/sdk';
import { countBeyondEdges, countUnread } from '../../clients/web/src/unread/counts.ts';
import { encodeId } from '../../core/ids.ts';
import { OBSERVER } from './reference-model.ts';
import { getProbeDm, getRawId, type Scenario } from './scenario.ts';

/** The user has the scenario's conversation and the DM with the probes. */
export function checkScreenCounts(scenario: Scenario, client: Client, isArchived: boolean): void {
  const { model, probes, world } = scenario;
  const id = encodeId('cnv', scenario.id);
  const dm = encodeId('cnv', getProbeDm(getRawId(OBSERVER)));
  const conversations = unreadConversations(client).get();
  for (const isWorkspace of [true, false]) {
    const options = { isWorkspace, remindersId: '', nowMs: world.node.time.nowMs() };
    const { rows, ...totals } = countUnread(conversations, options);
    const row = model.countRow(OBSERVER, isWorkspace);
    const listed = isArchived ? 0 : row;
    assert.deepEqual([rows.get(id) ?? 0, rows.get(dm) ?? 0], [row, probes], 'the rows');
    assert.deepEqual(
      totals,
      {
        chats: row + probes,
        listed: listed + probes,
        dms: (model.isDm ? listed : 0) + probes,
        later: 0,
      },
      'Unread and the tabs',
    );
    const { chats, later } = countUnread(conversations, { ...options, remindersId: dm });
    assert.deepEqual([chats, later], [row, probes], 'the tabs, with the probes as reminders');
    const lines = ['heading', id, 'heading', dm, 'read'].map((each) => ({ id: each }));
    const markers = lines.map((_, line) => {
      const { above, below } = countBeyondEdges(lines, rows, { first: line, last: line });
      return `${above.count} ${below.count}`;
    });
    assert.deepEqual(
      markers,
      [`0 ${row + probes}`, `0 ${probes}`, `${row} ${probes}`, `${row} 0`, `${row + probes} 0`],
      'the edge markers',
    );
  }
}
