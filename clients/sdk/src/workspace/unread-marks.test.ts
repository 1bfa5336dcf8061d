import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA, BO, ClientFixture, messages } from '../../test/client-fixture.ts';
import { syncUserData } from './user-data.ts';

const MENTION = {
  text: { body: '@ana', entities: [{ type: 'mention', length: 4, userId: ANA }] },
} as const;

describe('an unread mark', () => {
  it('follows deletions and edits, also those made while the device is offline', async () => {
    const fixture = new ClientFixture();
    const { server } = fixture;
    const direct = server.direct(ANA, BO);
    for (let i = 0; i < 4; i++) server.append(direct, BO, { message: MENTION });
    const { client } = await fixture.startDevice(ANA);
    const loading = syncUserData(client);
    const chat = client.direct(BO);
    const timeline = chat.timeline();
    const expectCounts = async (unread: number, mentions: number): Promise<void> => {
      await fixture.advance(5_000);
      assert.deepEqual([chat.info.get().unread, chat.info.get().mentions], [unread, mentions]);
    };
    await fixture.advance(300);
    chat.markRead(4);
    await expectCounts(0, 0);
    (await loading).unread.set(chat, timeline, 1);
    await expectCounts(4, 4);
    chat.remove(messages(timeline).at(-1)?.key ?? '', 'me');
    timeline.close();
    await expectCounts(3, 3);
    server.append(direct, BO, { delete: { target: { sequence: 1 } } });
    await expectCounts(2, 2);
    server.cut();
    server.append(direct, BO, {
      edit: { target: { sequence: 2 }, message: { text: { body: 'x' } } },
    });
    await expectCounts(2, 1);
    server.append(direct, BO, { edit: { target: { sequence: 2 }, message: MENTION } });
    await expectCounts(2, 2);
  });
});
