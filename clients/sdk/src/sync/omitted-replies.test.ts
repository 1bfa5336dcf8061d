import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA, BO, ClientFixture, getTexts } from '../../test/client-fixture.ts';
import { getEngine } from '../client.ts';
import type { Timeline } from '../conversation-interface.ts';
import { memoryStore } from '../storage/memory.ts';
import { openThread } from '../workspace/threads.ts';

const MAIN = { hideThreadReplies: true };

function createThread(): { fixture: ClientFixture; edit(sequence: number): void } {
  const fixture = new ClientFixture();
  const { server } = fixture;
  const direct = server.direct(ANA, BO);
  server.postMessage(direct, BO, 'root');
  server.postMessage(direct, BO, 'reply', { threadRoot: 1 });
  server.postMessage(direct, BO, 'last');
  const edit = (sequence: number): void =>
    void server.append(direct, BO, {
      edit: { target: { sequence }, message: { text: { body: 'edited' } } },
    });
  return { fixture, edit };
}

describe('history without thread replies', () => {
  it('survives a restart, and receives the edits that were made meanwhile', async () => {
    const { fixture, edit } = createThread();
    const store = memoryStore();
    const open = async (): Promise<{ timeline: Timeline; stop(): Promise<void> }> => {
      const { client } = await fixture.startDevice(ANA, { store, deviceId: 'dev_ana' });
      const timeline = client.direct(BO).timeline('latest', MAIN);
      await fixture.advance(300);
      return { timeline, stop: () => client.stop() };
    };
    await (await open()).stop();
    edit(1);
    assert.deepEqual(getTexts((await open()).timeline), ['edited', 'last']);
    assert.equal(fixture.server.calls.filter((each) => each === 'Messages.List').length, 1);
  });

  it('shows the replies once their root is no longer readable', async () => {
    const { fixture } = createThread();
    const { client } = await fixture.startDevice(ANA);
    const timeline = client.direct(BO).timeline('latest', MAIN);
    await fixture.advance(300);
    const direct = fixture.server.direct(ANA, BO);
    for (const member of direct.members.values()) member.historyFrom = 2;
    fixture.server.append(direct, BO, { trim: { from: 1, through: 1 } });
    await fixture.advance(300);
    assert.deepEqual(getTexts(timeline), ['reply', 'last']);
  });

  it('does not present a thread as complete while offline', async () => {
    const { fixture } = createThread();
    const { client } = await fixture.startDevice(ANA);
    const chat = client.direct(BO);
    const direct = fixture.server.direct(ANA, BO);
    const root = direct.messages.get(1) ?? assert.fail();
    direct.messages.set(1, { ...root, thread: { replyCount: 1, lastSequence: 2 } });
    chat.timeline('latest', MAIN);
    await fixture.advance(300);
    fixture.server.isUp = false;
    fixture.server.cut();
    const thread = openThread(chat, 1).timeline();
    await fixture.advance(300);
    assert.deepEqual(getTexts(thread), ['root']);
    assert.equal(thread.get().failed, 'BACKEND_UNAVAILABLE');
  });

  it('loads from a server that rejects the fields, with one rejection per connection', async () => {
    const { fixture } = createThread();
    let rejections = 0;
    fixture.server.onRequest = ({ id = 0, call }) => {
      if (!Object.keys(call?.request ?? {}).some((key) => key.startsWith('omit'))) return undefined;
      rejections++;
      return { id, error: { reason: 'UNKNOWN_FIELD' } };
    };
    const { client } = await fixture.startDevice(ANA);
    const chat = client.direct(BO);
    const timeline = chat.timeline('latest', MAIN);
    await fixture.advance(300);
    await getEngine(client).history.readPage(chat.id, { omitThreadReplies: true });
    assert.deepEqual(getTexts(timeline), ['root', 'last']);
    assert.equal(rejections, 1);
  });
});
