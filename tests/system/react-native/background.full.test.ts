// @gate
// @group conformance
/** Sending after the user leaves a React Native app, against a real server. */
import assert from 'node:assert/strict';
import { type Conversation, type MessageRef, platformHost } from '@parley/sdk';
import type { PushPort } from '@parley/sdk/react-native';
import { beforeEach, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { useSharedServer } from '../conformance/shared-server.ts';
import { findRow, type NodePhone } from './node-phone.ts';
import { usePhones } from './use-phones.ts';

describe('a React Native app in the background', () => {
  const server = useSharedServer();
  const createPhone = usePhones();
  let ana: NodePhone;
  let bo: NodePhone;
  let chat: Conversation;
  let boChat: Conversation;
  let reminders: string[];
  let endTime: (() => void) | undefined;

  const ignore = async (): Promise<void> => undefined;
  const push = (): PushPort => ({
    register: async () => 'on',
    listen: () => () => undefined,
    dismiss: ignore,
    setBadge: ignore,
    unregister: ignore,
    setUnsentReminder: async (isShown) => void reminders.push(isShown ? 'shown' : 'removed'),
    scheduleUnsentReminder: async () => void reminders.push('scheduled'),
  });

  /** Leaves the app while a file cannot be read yet. */
  async function leaveDuringUpload(): Promise<{ sent: MessageRef; finish: () => void }> {
    let finish = (): void => undefined;
    const file = await ana.attach(Buffer.from('pixels'), { name: 'photo' });
    ana.fileSystem.disk.gate = new Promise((resolve) => (finish = resolve));
    const sent = chat.send({}, { files: [file] });
    ana.setAppState('background');
    return { sent, finish };
  }

  /** Bo sends a message, and Ana's phone stores it. Returns a check for one of her receipts. */
  async function sendToAna(to: Conversation, body: string) {
    const { sequence } = await to.send({ text: { body } }).accepted;
    await findRow(ana.session.client.conversation(to.id), body);
    const hasReceipt = async (kind: 'deliveredThrough' | 'readThrough'): Promise<boolean> => {
      const { receipts = [] } = await bo.session.client.call<{
        receipts?: { userId: string; deliveredThrough?: number; readThrough?: number }[];
      }>('Messages.ListReceipts', { conversationId: to.id, sequence });
      return (receipts.find(({ userId }) => userId === ana.userId)?.[kind] ?? 0) >= sequence;
    };
    return { sequence, hasReceipt };
  }

  beforeEach(async () => {
    const base = platformHost();
    const after = (ms: number, fn: () => void): (() => void) => {
      if (ms === 25_000) endTime = fn;
      return base.after(ms, fn);
    };
    reminders = [];
    ana = await (await createPhone().launch({ push, host: { ...base, after } })).signIn(
      server().url,
    );
    bo = await (await createPhone().launch()).signIn(server().url);
    [chat, boChat] = [ana.session.client.direct(bo.userId), bo.session.client.direct(ana.userId)];
    await chat.send({ text: { body: 'First' } }).accepted;
    reminders = [];
  });

  it('disconnects at once if nothing is unsent', () => {
    ana.setAppState('background');
    assert.equal(ana.session.client.connection.get().phase, 'offline');
    assert.equal(ana.hasBackgroundTask, false);
  });

  it('finishes an upload, then disconnects, and never shows the reminder', async () => {
    const { finish } = await leaveDuringUpload();
    assert.ok(ana.hasBackgroundTask);
    finish();
    await findRow(boChat, 'photo');
    await ana.waitForPhase('offline');
    await waitFor(() => !ana.hasBackgroundTask, 'the end of the background task');
    assert.deepEqual(reminders, ['scheduled', 'removed']);
  });

  it('reminds the user of a send that fails, until the user returns', async () => {
    const waitForEnd = () =>
      waitFor(() => !ana.hasBackgroundTask, 'the end of the background task');
    ana.session.client.direct('usr_00000000000000000000000001').send({ text: { body: 'Lost' } });
    ana.setAppState('background');
    await waitForEnd();
    assert.equal(reminders.at(-1), 'shown');
    await chat.send({ text: { body: 'Late' } }).accepted;
    await waitForEnd();
    assert.equal(reminders.at(-1), 'shown');
    ana.setAppState('active');
    await ana.waitForPhase('live');
    assert.equal(reminders.at(-1), 'removed');

    // The user has now seen the failure.
    chat.send({ text: { body: 'Next' } });
    ana.setAppState('background');
    await waitForEnd();
    assert.deepEqual(reminders.slice(-2), ['scheduled', 'removed']);
  });

  it('connects again for a message that the app sends in the background', async () => {
    ana.setAppState('background');
    await chat.send({ text: { body: 'Late' } }).accepted;
    await ana.waitForPhase('offline');
  });

  it('withholds delivery receipts, so that pushes still arrive, until the user returns', async () => {
    const group = bo.session.client.createGroup({ name: 'Group', members: [ana.userId] });
    const seen = await sendToAna(group, 'Seen');
    const { finish } = await leaveDuringUpload();
    const { hasReceipt } = await sendToAna(boChat, 'Hello?');
    // This read receipt is reported together with the delivery receipt, or later.
    ana.session.client.conversation(group.id).markRead(seen.sequence);
    await waitFor(() => seen.hasReceipt('readThrough'), 'the read receipt');
    assert.equal(await hasReceipt('deliveredThrough'), false);
    ana.setAppState('active');
    await waitFor(() => hasReceipt('deliveredThrough'), 'the delivery receipt');
    finish();
  });

  it('gives up after 25 s and keeps the reminder, and sends when the user returns', async () => {
    const { sent, finish } = await leaveDuringUpload();
    endTime?.();
    assert.equal(ana.session.client.connection.get().phase, 'offline');
    await waitFor(() => !ana.hasBackgroundTask, 'the end of the background task');
    assert.deepEqual(reminders, ['scheduled']);
    ana.setAppState('active');
    finish();
    await sent.accepted;
    assert.deepEqual(reminders, ['scheduled', 'removed']);
  });
});
