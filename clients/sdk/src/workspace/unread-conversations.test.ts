import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA, BO, ClientFixture, textContent } from '../../test/client-fixture.ts';
import { getEngine } from '../client.ts';
import { unreadConversations } from './unread-conversations.ts';

describe('unreadConversations', () => {
  it('notifies when a timed mute ends', async () => {
    const fixture = new ClientFixture();
    const { client } = await fixture.startDevice(ANA);
    (await fixture.startDevice(BO)).client.direct(ANA).send(textContent('hello'));
    await fixture.advance(300);
    client.direct(BO).notify('none', new Date(getEngine(client).host.nowMs() + 5_000));
    await fixture.advance(1_000);
    const store = unreadConversations(client);
    const changes: unknown[] = [];
    const stop = store.subscribe(() => changes.push(store.get()[0]?.muteExpired));
    changes.length = 0;
    await fixture.advance(5_000);
    stop();
    assert.deepEqual(changes, [true]);
  });
});
