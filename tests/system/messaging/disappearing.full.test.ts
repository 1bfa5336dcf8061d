// @covers clients/sdk/src/sync/expir clients/sdk/src/log/expiry clients/sdk/src/views/message- broker/conversation/message-timer
/** Tests disappearing messages with real clients, whose view of the timer can be out of date. */
import assert from 'node:assert/strict';
import type { Conversation, MessageRow, Timeline } from '@parley/sdk';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';
import { FamilyDevice } from '../encryption/family-device.ts';

const HOUR_MS = 3_600_000;

function listMessages(timeline: Timeline): MessageRow[] {
  return timeline.get().rows.filter((row) => row.is === 'message');
}

/** Waits for the texts, each followed by its lifetime if it has one. */
async function see(timeline: Timeline, expected: readonly string[]): Promise<void> {
  const read = (): string =>
    listMessages(timeline)
      .map(({ content }) => `${content?.text?.body ?? '(deleted)'}${content?.expireAfterMs ?? ''}`)
      .join();
  await waitFor(
    () => read() === expected.join(),
    () => `${expected.join()}, not ${read()}`,
  );
}

describe('disappearing messages', () => {
  const server = new ServerUnderTest({ env: { PARLEY_ENCRYPTION: 'optional' } });
  const devices: FamilyDevice[] = [];
  before(() => server.start());
  after(async () => {
    await Promise.all(devices.map(({ client }) => client.stop()));
    await server.remove();
  });

  async function createChat(isEncrypted: boolean) {
    const signUp = async (): Promise<FamilyDevice> => {
      const device = new FamilyDevice(server.url, `user${devices.length}`, 'phone');
      devices.push(device);
      return device.start('signUp', 'ready');
    };
    const [ana, bo] = [await signUp(), await signUp()];
    const group = { name: 'Family', members: [bo.userId] };
    const chat = (isEncrypted ? ana.client.encrypted : ana.client)?.createGroup(group);
    assert.ok(chat);
    await ana.send(chat.id, 'hello');
    assert.equal(chat.info.get().encrypted, isEncrypted);
    return { ana, bo, chat, theirs: bo.client.conversation(chat.id) };
  }

  async function setTimer(chat: Conversation, messageTimerMs: number, other: Conversation) {
    await chat.update({ messageTimerMs });
    await waitFor(() => other.info.get().messageTimerMs === messageTimerMs, 'the timer');
  }

  for (const isEncrypted of [false, true]) {
    const kind = isEncrypted ? 'an encrypted' : 'a plain';

    it(`get the timer that is set when the server accepts them, in ${kind} chat`, async () => {
      const { bo, chat, theirs } = await createChat(isEncrypted);
      await setTimer(chat, HOUR_MS, theirs);
      const expected = ['hello'];
      for (const messageTimerMs of [0, HOUR_MS, 2 * HOUR_MS]) {
        await bo.client.stop();
        await chat.update({ messageTimerMs });
        await bo.client.start();
        assert.notEqual(theirs.info.get().messageTimerMs, messageTimerMs);
        await theirs.send({ text: { body: 'queued' } }).accepted;
        expected.push(`queued${messageTimerMs || ''}`);
        for (const each of [chat, theirs]) await see(each.timeline(), expected);
      }
    });

    it(`leave no row, hit or unread count, unlike a deleted message's row, in ${kind} chat`, async () => {
      const { ana, bo, chat, theirs } = await createChat(isEncrypted);
      const mine = chat.timeline();
      await bo.client.stop();
      const regretted = chat.send({ text: { body: 'oops' } });
      await regretted.accepted;
      await chat.remove(regretted.key, 'all').accepted;
      await chat.update({ messageTimerMs: 1_000 });
      const { sequence } = await chat.send({ text: { body: 'secret' } }).accepted;
      await see(mine, ['hello', '(deleted)']);
      await waitFor(async () => {
        const request = { conversationId: chat.id, sequence };
        const { messages = [] } = (await ana.client.call('Messages.List', request)) as {
          messages?: { expired?: boolean }[];
        };
        return messages[0]?.expired === true;
      }, 'the server to erase the message');
      await bo.client.start();
      await waitFor(() => theirs.info.get().head > sequence, 'the sync');
      await see(theirs.timeline(), ['hello', '(deleted)']);
      await waitFor(() => theirs.info.get().unread === 1, 'one unread message');
      assert.equal(bo.client.conversations({ filter: 'all' }).get().rows[0]?.last, undefined);

      await chat.update({ messageTimerMs: HOUR_MS });
      const found = chat.send({ text: { body: 'needle' } });
      const { timeMs } = await found.accepted;
      await waitFor(async () => (await bo.search('needle')).hits.length === 1, 'the index');
      const search = bo.client.search({ text: 'needle' });
      search.subscribe(() => undefined);
      await waitFor(() => search.get().hits.length === 1, 'the hit');
      assert.equal(search.get().hits[0]?.expireTimeMs, timeMs + HOUR_MS);
      await chat.remove(found.key, 'all').accepted;
      await waitFor(() => search.get().hits.length === 0, 'the hit to go');
    });
  }
});
