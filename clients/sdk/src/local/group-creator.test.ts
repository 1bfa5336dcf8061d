import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { under } from '../storage/store-port.ts';
import { ANA, BO, CY, textContent, ClientFixture } from '../../test/client-fixture.ts';

describe('groups created offline', () => {
  it('hold their sends until Create has succeeded, then send them in order (case 3)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    fixture.server.isUp = false;
    fixture.server.cut();
    await fixture.advance(100);
    const newGroup = ana.client.createGroup({ name: 'Crew', members: [BO, CY] });
    assert.equal(newGroup.info.get().name, 'Crew');
    assert.equal(newGroup.info.get().onServer, false);
    newGroup.send(textContent('one'));
    newGroup.send(textContent('two'));
    await fixture.advance(100);
    await ana.client.stop();
    fixture.server.isUp = true;
    const again = await fixture.startDevice(ANA, { store: ana.store });
    await fixture.advance(1_000);
    const group = fixture.server.conversations.get(newGroup.id);
    assert.deepEqual(
      group?.rows.map((row) => row.body?.message?.text?.body ?? 'created'),
      ['created', 'one', 'two'],
    );
    assert.equal(again.client.conversation(newGroup.id).info.get().onServer, true);
    assert.equal(again.client.conversations({ filter: 'groups' }).get().total, 1);
  });

  it('number their sends in the current outbox when they are messaged after a reload (S5)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    fixture.server.onRequest = (frame) =>
      frame.call === undefined ? undefined : { error: { reason: 'OVERLOADED', retryAfterMs: 500 } };
    const { id } = ana.client.createGroup({ name: 'Crew', members: [BO] });
    await fixture.advance(100);
    ana.crash();
    const again = await fixture.startDevice(ANA, { store: ana.store });
    const ref = again.client.conversation(id).send(textContent('one'));
    const outboxes: (string | undefined)[] = [];
    fixture.server.onRequest = (frame) => {
      if (frame.send !== undefined) outboxes.push(frame.send.outboxId);
      return undefined;
    };
    await fixture.advance(10_000);
    assert.equal((await ref.accepted).sequence, 2);
    assert.deepEqual(
      outboxes.map((outbox) => outbox?.length),
      [36],
    );
  });

  it('keep their sends and report the error if the group is rejected', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    fixture.server.onRequest = (frame) =>
      frame.call?.method === 'Conversations.Create'
        ? { error: { reason: 'USER_UNKNOWN' } }
        : undefined;
    const group = ana.client.createGroup({ name: 'Crew', members: ['usr_nobody'] });
    const ref = group.send(textContent('hello?'));
    await fixture.advance(500);
    assert.equal(group.info.get().failed, 'USER_UNKNOWN');
    assert.equal(group.info.get().canSend, false);
    assert.equal(ref.state.get().is, 'SENDING');
  });

  it('reject their sends if the creator left the group before learning that it was created', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    fixture.server.onRequest = (frame) =>
      frame.call?.method === 'Conversations.Create' || frame.send !== undefined
        ? { error: { reason: 'NOT_A_MEMBER' } }
        : undefined;
    const group = ana.client.createGroup({ name: 'Crew', members: [BO] });
    const ref = group.send(textContent('hello?'));
    await fixture.advance(500);
    assert.deepEqual(ref.state.get(), { is: 'FAILED', reason: 'NOT_A_MEMBER', retryable: true });
    assert.equal(group.info.get().canSend, false);
    assert.deepEqual(await ana.store.readOwn('groups', under()), []);
  });
});
