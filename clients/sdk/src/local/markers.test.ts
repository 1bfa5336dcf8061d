import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { under } from '../storage/store-port.ts';
import { ANA, BO, ClientFixture, userId } from '../../test/client-fixture.ts';

describe('unread counts and markers', () => {
  it('counts unread as the server’s count plus later messages, and 0 after reading to the head (S8)', async () => {
    const fixture = new ClientFixture();
    const conversation = fixture.server.direct(ANA, BO);
    for (let i = 1; i <= 70; i++) fixture.server.postMessage(conversation, BO, `m${i}`);
    const ana = await fixture.startDevice(ANA);
    const chat = ana.client.direct(BO);
    // None of the messages are loaded on this device.
    assert.equal(chat.info.get().unread, 70);
    fixture.server.postMessage(conversation, BO, 'live');
    await fixture.advance(200);
    assert.equal(chat.info.get().unread, 71);
    fixture.server.postMessage(conversation, BO, 'silent', { silent: true });
    await fixture.advance(200);
    assert.equal(chat.info.get().unread, 71);
    chat.markRead(72);
    assert.equal(chat.info.get().unread, 0);
    await fixture.advance(500);
    assert.equal(chat.info.get().unread, 0);
    chat.markRead(5);
    assert.equal(chat.info.get().readThrough, 72);
    fixture.server.postMessage(conversation, BO, 'again');
    await fixture.advance(200);
    assert.equal(chat.info.get().unread, 1);
  });

  it('clears the other device’s badge after reading on one device (S8, web case 18, case 43)', async () => {
    const fixture = new ClientFixture();
    const conversation = fixture.server.direct(ANA, BO);
    fixture.server.postMessage(conversation, BO, 'hi');
    const phone = await fixture.startDevice(ANA);
    const laptop = await fixture.startDevice(ANA);
    assert.equal(laptop.client.unread.get().messages, 1);
    phone.client.direct(BO).markRead(1);
    await fixture.advance(500);
    assert.equal(laptop.client.unread.get().messages, 0);
  });

  it('keeps the higher marker when two devices read offline, and both show the same count (web case 19)', async () => {
    const fixture = new ClientFixture();
    const conversation = fixture.server.direct(ANA, BO);
    for (let i = 1; i <= 10; i++) fixture.server.postMessage(conversation, BO, `m${i}`);
    const phone = await fixture.startDevice(ANA);
    const laptop = await fixture.startDevice(ANA);
    fixture.server.isUp = false;
    fixture.server.cut();
    await fixture.advance(100);
    phone.client.direct(BO).markRead(7);
    laptop.client.direct(BO).markRead(4);
    await phone.client.stop();
    fixture.server.isUp = true;
    const again = await fixture.startDevice(ANA, { store: phone.store });
    laptop.host.emitSignal('online');
    await fixture.advance(3_000);
    assert.equal(conversation.members.get(ANA)?.read, 7);
    assert.equal(again.client.unread.get().messages, 3);
    assert.equal(laptop.client.unread.get().messages, 3);
  });

  it('reports a read made just before the network dropped once it is back (S9)', async () => {
    const fixture = new ClientFixture();
    const conversation = fixture.server.direct(ANA, BO);
    fixture.server.postMessage(conversation, BO, 'hi');
    const ana = await fixture.startDevice(ANA);
    // Wait long enough that an automatic resend cannot deliver the read marker.
    await fixture.advance(12_000);
    ana.client.direct(BO).markRead(1);
    fixture.server.isUp = false;
    fixture.server.cut();
    await fixture.advance(500);
    assert.equal(conversation.members.get(ANA)?.read ?? 0, 0);
    fixture.server.isUp = true;
    ana.host.emitSignal('online');
    await fixture.advance(3_000);
    assert.equal(conversation.members.get(ANA)?.read, 1);
  });

  it('resends a marker that the server did not accept when the server next mentions the conversation, not sooner (S9)', async () => {
    const fixture = new ClientFixture();
    const conversation = fixture.server.direct(ANA, BO);
    fixture.server.postMessage(conversation, BO, 'hi');
    const ana = await fixture.startDevice(ANA);
    await fixture.advance(300);
    const reports: number[] = [];
    fixture.server.onRequest = ({ receipt }) => {
      if (receipt === undefined) return undefined;
      reports.push(receipt.read?.[0]?.sequence ?? 0);
      // The server is too busy and does not respond.
      return reports.length === 1 ? {} : undefined;
    };
    ana.client.direct(BO).markRead(1);
    await fixture.advance(500);
    assert.equal(conversation.members.get(ANA)?.read ?? 0, 0);
    const speak = (): void => {
      const items = [conversation.getResource(ANA)];
      for (const connection of fixture.server.connections)
        connection.push({ conversations: { items } });
    };
    speak();
    await fixture.advance(500);
    assert.deepEqual(reports, [1]);
    await fixture.advance(10_000);
    speak();
    await fixture.advance(500);
    assert.deepEqual(reports, [1, 1]);
    assert.equal(conversation.members.get(ANA)?.read, 1);
    // By this point, the marker has been confirmed.
    await fixture.advance(10_000);
    speak();
    await fixture.advance(500);
    assert.deepEqual(reports, [1, 1]);
  });

  it('reports delivery once a message is stored, and resends the markers of the last 10 s after a disconnect (S9)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const conversation = fixture.server.direct(ANA, BO);
    fixture.server.postMessage(conversation, BO, 'one');
    await fixture.advance(300);
    assert.equal(conversation.members.get(ANA)?.delivered, 1);
    ana.client.direct(BO).markRead(1);
    await fixture.advance(300);
    assert.equal(conversation.members.get(ANA)?.read, 1);
    // The marker is confirmed, so nothing is pending locally.
    assert.deepEqual(await ana.store.readOwn('marks', under()), []);
    // The server crashes and loses the markers that it had not persisted.
    const member = conversation.members.get(ANA);
    assert.ok(member);
    member.read = 0;
    member.delivered = 0;
    fixture.server.cut();
    await fixture.advance(3_000);
    assert.equal(member.delivered, 1);
    assert.equal(member.read, 1);
  });
});

describe('markers in a busy group', () => {
  async function openGroup(size: number) {
    const fixture = new ClientFixture();
    const members = [ANA, ...Array.from({ length: size - 2 }, (_, i) => userId(10 + i))];
    const group = fixture.server.group(BO, crypto.randomUUID(), { name: 'all', members });
    const chat = (await fixture.startDevice(ANA)).client.conversation(group.id);
    chat.timeline().subscribe(() => undefined);
    await fixture.advance(2_000);
    const getMarkers = () => [group.members.get(ANA)?.delivered, group.members.get(ANA)?.read];
    /** Posts and reads a message every 250 ms. Returns how often the server's markers moved. */
    const post = async (count: number): Promise<number> => {
      const seen = new Set([getMarkers().join()]);
      for (let i = 0; i < count; i++) {
        fixture.server.postMessage(group, BO, 'hi');
        // `advance` adds time for the client to settle.
        await fixture.advance(50);
        chat.markRead(group.head);
        await fixture.advance(100);
        seen.add(getMarkers().join());
      }
      return seen.size - 1;
    };
    return { fixture, group, getMarkers, post };
  }

  it('are reported once per second after ten reports, and promptly again after a pause', async () => {
    const { fixture, group, getMarkers, post } = await openGroup(100);
    assert.equal(await post(10), 10);
    assert.equal(await post(22), 5);
    await fixture.advance(1_000);
    assert.deepEqual(getMarkers(), [group.head, group.head]);
    await fixture.advance(2_000);
    assert.equal(await post(5), 5);
  });

  it('are not slowed down in a smaller group', async () => {
    assert.equal(await (await openGroup(99)).post(20), 20);
  });

  it('do not delay the markers of other conversations', async () => {
    const { fixture, post } = await openGroup(100);
    const direct = fixture.server.direct(ANA, BO);
    await post(11);
    fixture.server.postMessage(direct, BO, 'hi');
    await fixture.advance(200);
    assert.equal(direct.members.get(ANA)?.delivered, 1);
  });
});
