import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA, BO, ClientFixture, textContent } from '../../test/client-fixture.ts';
import type { Client } from '../client-interface.ts';
import { getEngine } from '../client.ts';
import { Cell } from '../store.ts';
import { type ActivityItem, ActivityLoader } from './activity-loader.ts';
import { openNotifications } from './notifications.ts';

function createReply(conversationId: string, sequence: number): ActivityItem {
  return { kind: 'reply', conversationId, sequence, userId: BO, timeMs: 1 };
}

describe('alerts', () => {
  it('are not repeated when the server lists an ordinary message as Activity', async () => {
    const fixture = new ClientFixture();
    const { client } = await fixture.startDevice(ANA);
    const chat = client.direct(BO);
    chat.send(textContent('root'));
    await fixture.advance(300);
    const items: ActivityItem[] = [];
    const alerts: number[] = [];
    const features = new Set(['activity', 'notifications', 'notification_settings']);
    Object.assign(client.features, { get: () => features });
    Object.assign(client, { call: async () => ({ items }) });
    const notifications = openNotifications(client, {
      host: getEngine(client).host,
      onAlert: ({ sequence }) => alerts.push(sequence),
    });
    await fixture.advance(1_000);
    // Without cached rows, the loader has to query the server.
    Object.assign(chat, { readCached: async () => [] });
    items.push(createReply(chat.id, 2));
    fixture.server.postMessage(fixture.server.direct(ANA, BO), BO, 'reply');
    await fixture.advance(2_000);
    notifications.close();
    assert.equal(notifications.activity.get().items.length, 1);
    assert.deepEqual(alerts, [2]);
  });

  for (const trigger of ['pending load', 'thread change', 'reload'])
    it(`skip the messages before a rejoin, despite a ${trigger} after the removal`, async () => {
      const fixture = new ClientFixture();
      const id = 'cnv_crew';
      const member = { id, role: 'member', head: 1, onServer: true, memberCount: 2, mentions: 0 };
      const info = new Cell<object>(member);
      const items: ActivityItem[] = [];
      const live: number[] = [];
      const loader = new ActivityLoader({
        client: {
          connection: new Cell({ phase: 'live' }),
          features: new Cell(new Set(['activity'])),
          conversation: () => ({
            info,
            context: { getLog: () => undefined },
            readCached: async () => [],
          }),
          call: async () => ({ items: [...items] }),
        } as unknown as Client,
        host: getEngine((await fixture.startDevice(ANA)).client).host,
        getKeywords: () => [],
        listRecent: () => [id],
        onChange: () => undefined,
        onLiveItem: ({ sequence }) => live.push(sequence),
      });
      loader.reload();
      await fixture.advance(1_000);
      if (trigger === 'pending load') loader.onConversationChange(id);
      info.set({ ...member, role: undefined });
      loader.onRemoved(id);
      if (trigger === 'thread change') loader.onThreadChange(id);
      if (trigger === 'reload') loader.reload();
      await fixture.advance(1_000);
      // The user rejoins at row 4.
      for (const sequence of [3, 5]) {
        items.push(createReply(id, sequence));
        info.set({ ...member, head: sequence + 1 });
        loader.onConversationChange(id);
        await fixture.advance(1_000);
      }
      assert.deepEqual([live, loader.getItems()], [[5], items]);
    });
});
