import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { Contact, ServerFrame } from '../protocol/contract.ts';
import { ANA, BO, CY, ClientFixture } from '../../test/client-fixture.ts';

/** A fake server that stores Ana's contacts and notifies her devices of changes. */
class ContactsFixture extends ClientFixture {
  readonly contacts: Map<string, Contact> = new Map();
  timeMs = 1_000;

  constructor() {
    super();
    this.server.onFrame = (frame) => [
      frame.ready === undefined
        ? frame
        : { ...frame, ready: { ...frame.ready, features: ['contacts'] } },
    ];
    this.server.onRequest = ({ call }): ServerFrame | undefined => {
      const request = call?.request as Record<string, string> | undefined;
      if (call?.method === 'Users.SetContact')
        return { result: this.change(request?.['userId'] ?? '', request?.['state']) };
      if (call?.method !== 'Users.ListContacts') return undefined;
      const since = Number(request?.['since'] ?? 0);
      const all = [...this.contacts.values()];
      const contacts = all.filter(({ updateTimeMs = 0 }) => updateTimeMs > since);
      return { result: { contacts, syncToken: String(this.timeMs), whole: since === 0 } };
    };
  }

  change(userId: string, state: unknown): Contact {
    const contact = { userId, state, updateTimeMs: ++this.timeMs } as Contact;
    this.contacts.set(userId, contact);
    this.server.pushToUser(ANA, { contacts: { items: [contact] } });
    return contact;
  }
}

describe('contacts', () => {
  it('applies a block made on one device to the other, and prevents messaging the blocked user', async () => {
    const fixture = new ContactsFixture();
    const phone = await fixture.startDevice(ANA);
    const laptop = await fixture.startDevice(ANA);
    const { info } = laptop.client.direct(BO);
    assert.deepEqual([info.get().blocked, info.get().canSend], [false, true]);
    const blocked = phone.client.people.setContact(BO, 'blocked');
    await fixture.advance(100);
    await blocked;
    assert.deepEqual([...laptop.client.people.contacts.get()], [[BO, 'blocked']]);
    assert.deepEqual([info.get().blocked, info.get().canSend], [true, false]);
    const freed = phone.client.people.setContact(BO, 'none');
    await fixture.advance(100);
    await freed;
    assert.deepEqual([info.get().blocked, info.get().canSend], [false, true]);
  });

  it('are available offline, and missed changes are fetched afterwards', async () => {
    const fixture = new ContactsFixture();
    const first = await fixture.startDevice(ANA);
    fixture.change(BO, 'friend');
    fixture.change(CY, 'blocked');
    await fixture.advance(100);
    await first.client.stop();
    fixture.server.isUp = false;
    const again = await fixture.startDevice(ANA, { store: first.store });
    const contacts = (): Record<string, string> =>
      Object.fromEntries(again.client.people.contacts.get());
    assert.deepEqual(contacts(), { [BO]: 'friend', [CY]: 'blocked' });
    fixture.change(BO, 'none');
    fixture.server.isUp = true;
    await fixture.advance(60_000);
    assert.deepEqual(contacts(), { [CY]: 'blocked' });
  });

  it('includes the conversation and sequence when a message is reported', async () => {
    const fixture = new ClientFixture();
    const direct = fixture.server.direct(ANA, BO);
    fixture.server.postMessage(direct, BO, 'buy this');
    const ana = await fixture.startDevice(ANA);
    const timeline = ana.client.direct(BO).timeline();
    await fixture.advance(300);
    let reported: unknown;
    fixture.server.onRequest = ({ call }) => {
      if (call?.method !== 'Reports.Create') return undefined;
      reported = call.request;
      return { result: {} };
    };
    const done = ana.client.direct(BO).report(timeline.get().rows[0]?.key ?? '', 'spam');
    await fixture.advance(100);
    await done;
    const { requestId, ...rest } = reported as Record<string, unknown>;
    assert.match(String(requestId), /^[0-9a-f-]{36}$/);
    assert.deepEqual(rest, { conversationId: direct.id, sequences: [1], text: 'spam' });
  });
});
