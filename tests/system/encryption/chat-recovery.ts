/** Ordinary actions that hide a chat's keys or name from a device. encrypted.full.test.ts runs these tests on its server. */
import assert from 'node:assert/strict';
import type { Conversation } from '@parley/sdk';
import { afterEach, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import type { ServerUnderTest } from '../../harness/server-under-test.ts';
import { FamilyDevice } from './family-device.ts';

const NAME = 'The Rossis';

export function describeChatRecovery(server: ServerUnderTest): void {
  const started: FamilyDevice[] = [];
  let families = 0;

  function createDevice(user: string, name: string): FamilyDevice {
    const device = new FamilyDevice(server.url, `${user}${families}`, name);
    started.push(device);
    return device;
  }

  /** Mum has written `first` to a new group. */
  async function startFamily(dad: 'member' | 'outsider') {
    families++;
    const mum = await createDevice('mum', 'tablet').start('signUp', 'ready');
    const phone = await createDevice('dad', 'phone').start('signUp', 'ready');
    const members = dad === 'member' ? [phone.userId] : [];
    const group = mum.client.encrypted?.createGroup({ name: NAME, members }) ?? assert.fail();
    const first = group.send({ text: { body: 'first' } });
    await first.accepted;
    return { mum, phone, group, first };
  }

  /** Dad clears a group and other chats after a commit that his vault lacks, and loses his phone. Returns his recovery key. */
  async function clearAndLose(mum: FamilyDevice, phone: FamilyDevice, ids: readonly string[]) {
    const code = await phone.e2ee.newRecoveryCode();
    for (const id of ids) await phone.see(id, ['first']);
    await waitFor(() => phone.hasSavedName(ids[0] ?? ''), 'the vault to have the name');
    await mum.e2ee.changeKeys();
    for (const id of ids) {
      await mum.send(id, 'second');
      await phone.see(id, ['first', 'second']);
      phone.client.conversation(id).clear();
      await waitFor(async () => {
        const request = { conversationId: id };
        const { me } = await phone.client.call<{ me: object }>('Conversations.Get', request);
        return 'clearedThrough' in me;
      }, 'the server to clear the chat');
    }
    await phone.client.stop();
    return code;
  }

  describe('a chat recovers by itself', () => {
    afterEach(() => Promise.all(started.splice(0).map(({ client }) => client.stop())));

    it('on a new device after its history was cleared', async () => {
      const { mum, phone, group } = await startFamily('member');
      const ids = [group.id, mum.client.direct(phone.userId).id];
      await mum.send(ids[1] ?? '', 'first');
      const code = await clearAndLose(mum, phone, ids);
      for (const id of ids) await mum.send(id, 'third');
      // The name must not depend on another member.
      await mum.client.stop();
      const laptop = await createDevice('dad', 'laptop').start('logIn', 'locked');
      await laptop.e2ee.recover(code);
      for (const id of ids) {
        await laptop.see(id, ['third']);
        await laptop.send(id, 'reply');
      }
      await waitForName(laptop.client.conversation(group.id));
      await mum.start('logIn', 'ready');
      for (const id of ids) await mum.see(id, ['first', 'second', 'third', 'reply']);
    });

    it('after a member who joined by link resets encryption', async () => {
      const { mum, phone, group, first } = await startFamily('outsider');
      const joined = await phone.client.join((await group.invites.create()).link);
      const second = group.send({ text: { body: 'second' } });
      await phone.see(group.id, ['second']);
      joined.markRead((await second.accepted).sequence);
      await waitFor(() => second.state.get().is === 'READ', 'the receipt');
      await waitFor(() => first.state.get().is === 'SENT', 'the first message to have no reader');
      await phone.signOut();

      const laptop = await createDevice('dad', 'laptop').start('logIn', 'locked');
      await laptop.e2ee.beginAnew();
      await mum.send(group.id, 'third');
      await laptop.see(group.id, ['[reset]', 'third']);
      await laptop.send(group.id, 'reply');
      await mum.see(group.id, ['first', 'second', 'third', 'reply']);
      const timeline = mum.open(group.id);
      await waitFor(() => mum.readLines(timeline).length === 4, 'the history');
      const { rows } = timeline.get();
      const changed = rows.flatMap((row) => (row.is === 'service' && row.secured?.changed) || []);
      assert.deepEqual(changed, [laptop.userId]);
      await waitForName(laptop.client.conversation(group.id));
    });

    it('if a commit is gone for good, and warns the sender although nobody opens the chat', async () => {
      const { mum, phone, group } = await startFamily('member');
      const code = await clearAndLose(mum, phone, [group.id]);
      const third = group.send({ text: { body: 'third' } });
      await third.accepted;
      const laptop = createDevice('dad', 'laptop');
      laptop.missingThrough = (await third.accepted).sequence;
      await laptop.start('logIn', 'locked');
      await laptop.e2ee.recover(code);
      await waitFor(() => 'undecrypted' in third.state.get(), 'the warning');
      const theirs = laptop.client.conversation(group.id);
      assert.equal(theirs.info.get().unread, 1);
      await mum.see(group.id, ['first', 'second', 'third']);
      await group.resend(third.key).accepted;
      await laptop.see(group.id, ['[no-key]', 'third']);
      await waitForName(theirs);
    });
  });
}

function waitForName({ info }: Conversation): Promise<unknown> {
  return waitFor(() => info.get().name === NAME, 'the name');
}
