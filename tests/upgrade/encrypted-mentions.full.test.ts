// @requires git-history
// @no-rerun
// @covers api/encryption broker/service/listed-mentions clients/sdk/src/outbox/transmit
/** Version 0.7.0 rejects the list of mentions in a request, and could not read it in a stored message. */
import assert from 'node:assert/strict';
import { after, describe, it } from 'mocha';
import { waitFor } from '../../core/testing/wait-for.ts';
import { loadCurrentSdk, SdkDevice } from '../compat/sdk-device.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { startVersion } from './upgrade-steps.ts';
import { CURRENT_VERSION, extractRelease } from './versions.ts';

describe('encrypted mentions after a rollback to version 0.7.0', () => {
  const server = new ServerUnderTest({ env: { PARLEY_ENCRYPTION: 'on' } });
  const devices: SdkDevice[] = [];
  after(async () => {
    for (const device of devices) await device.stop();
    await server.remove();
  });

  it('stay readable and counted, and can still be sent', async () => {
    const [released, sdk] = [await extractRelease('e0ba3683'), await loadCurrentSdk()];
    await startVersion(server, released);
    await server.stop();
    await startVersion(server, CURRENT_VERSION);
    const ana = await new SdkDevice(sdk, server.url).signUp('ana');
    const away = await new SdkDevice(sdk, server.url).signUp('ben');
    devices.push(ana);
    const state = await away.stop();
    const { userId } = away;
    const chat = ana.client.encrypted?.createGroup({ name: 'Crew', members: [userId] });
    assert.ok(chat);
    const message = {
      text: { body: '@ben', entities: [{ type: 'mention' as const, length: 4, userId }] },
    };
    await chat.send(message).accepted;
    await server.stop();
    await waitFor(() => ana.client.connection.get().phase !== 'live', 'the disconnect');
    const queued = chat.send(message);
    await startVersion(server, released);
    await queued.accepted;
    await chat.send(message).accepted;
    const ben = await new SdkDevice(sdk, server.url).restore(state);
    devices.push(ben);
    await ben.expectTexts(chat.id, ['@ben', '@ben', '@ben']);
    await waitFor(() => ben.client.unread.get().mentions === 3, 'the device’s count');
    const { me } = await ben.client.call<{ me: { mentionCount?: number } }>('Conversations.Get', {
      conversationId: chat.id,
    });
    assert.equal(me.mentionCount, 1);
  });
});
