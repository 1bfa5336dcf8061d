import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import {
  ANA,
  BO,
  messages,
  textContent,
  getTexts,
  ClientFixture,
  type TestDevice,
} from '../../test/client-fixture.ts';

/** Sets up Ana's phone and three messages from Bo. */
async function setUpMessages(): Promise<{ world: ClientFixture; ana: TestDevice }> {
  const fixture = new ClientFixture();
  for (const text of ['one', 'two', 'three'])
    fixture.server.postMessage(fixture.server.direct(ANA, BO), BO, text);
  return { world: fixture, ana: await fixture.startDevice(ANA) };
}

describe('deleting for yourself', () => {
  it('hides a message immediately, even offline, and later on other devices, but not for other users', async () => {
    const { world, ana } = await setUpMessages();
    const tablet = await world.startDevice(ANA);
    const bo = await world.startDevice(BO);
    const [here, there, his] = [
      ana.client.direct(BO).timeline(),
      tablet.client.direct(BO).timeline(),
      bo.client.direct(ANA).timeline(),
    ];
    await world.advance(300);
    world.server.isUp = false;
    world.server.cut();
    await world.advance(100);
    const key = messages(here).at(-1)?.key ?? '';
    const ref = ana.client.direct(BO).remove(key, 'me');
    await world.advance(100);
    assert.deepEqual(getTexts(here), ['one', 'two']);
    assert.deepEqual(ref.state.get(), { is: 'SENT' });
    world.server.isUp = true;
    await world.advance(40_000);
    const talk = world.server.direct(ANA, BO);
    world.server.pushToUser(ANA, { conversations: { items: [talk.getResource(ANA)] } });
    await world.advance(300);
    assert.deepEqual(
      [getTexts(here), getTexts(there)],
      [
        ['one', 'two'],
        ['one', 'two'],
      ],
    );
    assert.deepEqual(getTexts(his), ['one', 'two', 'three']);
    const row = ana.client.conversations({ filter: 'all' }).get().rows[0];
    assert.equal(row?.last?.text, 'two');
  });

  it('keeps the message hidden after a restart from the cache and after an edit', async () => {
    const { world, ana } = await setUpMessages();
    const first = ana.client.direct(BO).timeline();
    await world.advance(300);
    ana.client.direct(BO).remove(messages(first)[0]?.key ?? '', 'me');
    await world.advance(300);
    await ana.client.stop();
    const talk = world.server.direct(ANA, BO);
    const again = await world.startDevice(ANA, { store: ana.store });
    const timeline = again.client.direct(BO).timeline();
    const edit = { target: { sequence: 1 }, message: { text: { body: 'one again' } } };
    world.server.append(talk, BO, { edit });
    await world.advance(500);
    assert.deepEqual(getTexts(timeline), ['two', 'three']);
  });

  it('cancels a message that has not been sent yet', async () => {
    const { world, ana } = await setUpMessages();
    const chat = ana.client.direct(BO);
    const timeline = chat.timeline();
    world.server.isUp = false;
    world.server.cut();
    await world.advance(100);
    const ref = chat.send(textContent('a slip'));
    ref.accepted.catch(() => undefined);
    await world.advance(50);
    chat.remove(ref.key, 'me');
    world.server.isUp = true;
    await world.advance(40_000);
    assert.deepEqual(getTexts(timeline), ['one', 'two', 'three']);
    assert.equal(world.server.direct(ANA, BO).head, 3);
  });

  it('clears the whole history, marks it as read and shows later messages', async () => {
    const { world, ana } = await setUpMessages();
    const chat = ana.client.direct(BO);
    const timeline = chat.timeline();
    await world.advance(300);
    chat.clear();
    await world.advance(300);
    assert.deepEqual(getTexts(timeline), []);
    assert.deepEqual([chat.info.get().unread, chat.info.get().first], [0, 4]);
    const row = ana.client.conversations({ filter: 'all' }).get().rows[0];
    assert.equal(row?.last, undefined);
    world.server.postMessage(world.server.direct(ANA, BO), BO, 'a new leaf');
    await world.advance(300);
    assert.deepEqual(getTexts(timeline), ['a new leaf']);
  });
});
