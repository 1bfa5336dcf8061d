// @covers clients/sdk/src/encrypted clients/sdk/src/local/markers clients/sdk/src/workspace/threads
/** Tests what a sender sees when a recipient's device cannot decrypt a message. */
import assert from 'node:assert/strict';
import {
  type Client,
  type Conversation,
  createClient,
  type MessageRef,
  openThread,
  type Timeline,
} from '@parley/sdk';
import { createAuth } from '@parley/sdk/auth';
import { type EndToEnd, endToEnd } from '@parley/sdk/e2ee';
import { nodeWebSocket } from '@parley/sdk/node';
import { after, afterEach, before, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

interface Device {
  readonly client: Client;
  readonly e2ee: EndToEnd;
  readonly userId: string;
  readonly username: string;
}

describe('a message that its recipient cannot decrypt', () => {
  const server = new ServerUnderTest({ env: { PARLEY_ENCRYPTION: 'on' } });
  const clients: Client[] = [];
  let users = 0;
  before(() => server.start());
  afterEach(() => Promise.all(clients.splice(0).map((client) => client.stop())));
  after(() => server.remove());

  /** Signs up a user, or signs an existing user in on a new device, which has no keys. */
  async function startDevice(user?: Device, hasEncryption = true): Promise<Device> {
    const { url } = server;
    const auth = createAuth({ url });
    const username = user?.username ?? `user${++users}`;
    const account = { username, password: 'correct horse battery' };
    const { userId } = await (user ? auth.logIn(account) : auth.signUp(account));
    const e2ee = endToEnd();
    const transports = [await nodeWebSocket()];
    const credential: typeof auth.credential = (why) => auth.credential(why);
    const client = createClient({ url, credential, transports, ...(hasEncryption && { e2ee }) });
    clients.push(client);
    await client.start();
    await waitFor(() => client.connection.get().phase === 'live', 'the client is live');
    const phase = user ? 'locked' : 'ready';
    if (hasEncryption) await waitFor(() => e2ee.state.get().phase === phase, `keys are ${phase}`);
    return { client, e2ee, userId, username };
  }

  /** Ana writes to Bo, who has replaced the only device that has his keys. */
  async function writeToLockedDevice(hasEncryption = true) {
    const [ana, lost] = [await startDevice(), await startDevice()];
    const code = await lost.e2ee.newRecoveryCode();
    await lost.client.stop();
    const chat = ana.client.direct(lost.userId);
    const timeline = chat.timeline();
    const first = await send(chat, 'first');
    const bo = await startDevice(lost, hasEncryption);
    return { ana, bo, code, chat, timeline, first, theirs: bo.client.direct(ana.userId) };
  }

  /** Returns Bo's read marker on the server, after a later marker of his has taken the same path. */
  async function readMarker({ client, userId }: Device, { id }: Conversation): Promise<number> {
    const other = await startDevice(undefined, true);
    const group = other.client.createGroup({ name: 'Later', members: [userId] });
    const later = await send(group, 'later');
    await waitFor(() => client.conversation(group.id).info.get().unread === 1, 'it arrives');
    client.conversation(group.id).markRead((await later.accepted).sequence);
    await waitForState(later, 'READ');
    const { me } = await client.call<{ me: { readThrough?: number } }>('Conversations.Get', {
      conversationId: id,
    });
    return me.readThrough ?? 0;
  }

  it('is not read, and after a key reset its sender is warned and can resend it', async () => {
    const { ana, bo, chat, first, theirs } = await writeToLockedDevice();
    const { sequence } = await first.accepted;
    const shown = theirs.timeline();
    await waitFor(() => list(shown).includes('?'), 'the placeholder');
    theirs.markRead(sequence);
    assert.equal(theirs.info.get().unread, 0);
    assert.ok((await readMarker(bo, theirs)) < sequence);
    assert.deepEqual(first.state.get(), { is: 'DELIVERED' });

    await bo.e2ee.beginAnew();
    await waitFor(() => 'undecrypted' in first.state.get(), 'the warning');
    const ranges = [{ userId: bo.userId, from: sequence, through: sequence }];
    assert.deepEqual(chat.info.get().undecrypted, ranges);

    const copy = chat.resend(first.key);
    await waitFor(() => list(shown).join() === '?,first', 'the copy');
    assert.equal(theirs.info.get().unread, 1);
    theirs.markRead((await copy.accepted).sequence);
    await waitForState(copy, 'READ');
    assert.deepEqual(first.state.get(), { is: 'DELIVERED', undecrypted: true });
    const receipts = chat.receipts(sequence);
    const own = (await receipts.who()).find(({ userId }) => userId === bo.userId);
    assert.ok(own !== undefined && (own.readThrough ?? 0) < sequence);
    assert.equal(receipts.get().read, 0);
    assert.deepEqual(chat.info.get().resent, [[ana.userId, sequence]]);

    // A new device of the sender learns the same from the history.
    const code = await ana.e2ee.newRecoveryCode();
    const laptop = await startDevice(ana);
    await laptop.e2ee.recover(code);
    const again = laptop.client.direct(bo.userId).timeline();
    const getStates = (): string =>
      again
        .get()
        .rows.flatMap((row) => (row.is === 'message' ? [row.state?.get().is] : []))
        .join();
    await waitFor(() => getStates() === 'DELIVERED,READ', 'the states on the new device');
  });

  it('becomes unread again when its key arrives, and is then read normally', async () => {
    const { bo, code, chat, first, theirs } = await writeToLockedDevice();
    const { sequence } = await first.accepted;
    // No timeline is open, as when the user marks the conversation as read in the list.
    theirs.markRead(sequence);
    assert.ok((await readMarker(bo, theirs)) < sequence);
    assert.equal(theirs.info.get().unread, 0);
    await bo.e2ee.recover(code);
    await waitFor(() => theirs.info.get().unread === 1, 'the message is unread again');
    assert.ok((await readMarker(bo, theirs)) < sequence);
    theirs.markRead(sequence);
    await waitForState(first, 'READ');
    assert.equal(chat.info.get().undecrypted, undefined);
  });

  it('is not read by a client without encryption', async () => {
    const { bo, first, theirs } = await writeToLockedDevice(false);
    const { sequence } = await first.accepted;
    theirs.markRead(sequence);
    assert.equal(theirs.info.get().unread, 0);
    assert.ok((await readMarker(bo, theirs)) < sequence);
  });

  it('stays unread in a thread until it is reported', async () => {
    const { bo, chat, first, theirs } = await writeToLockedDevice();
    const root = (await first.accepted).sequence;
    const thread = openThread(theirs, root);
    const shown = thread.timeline();
    await thread.setFollowing(true);
    const reply = await send(openThread(chat, root), 'reply');
    const { sequence } = await reply.accepted;
    await waitFor(() => list(shown).join() === '?,?', 'the placeholders');
    await waitFor(() => thread.info.get().unread === 1, 'the unread reply');
    thread.markRead(sequence);
    await readMarker(bo, theirs);
    assert.equal(thread.info.get().unread, 1);
    await bo.e2ee.beginAnew();
    thread.markRead(sequence);
    await waitFor(() => 'undecrypted' in reply.state.get(), 'the warning');
    await waitFor(() => thread.info.get().unread === 0, 'the thread is read');
    chat.resend(reply.key);
    await waitFor(() => list(shown).join() === '?,?,reply', 'the copy');
  });

  it('is not read in a group, although every marker covers it', async () => {
    const [ana, lost, cy] = [await startDevice(), await startDevice(), await startDevice()];
    await lost.client.stop();
    const members = [lost.userId, cy.userId];
    const group = ana.client.encrypted?.createGroup({ name: 'Crew', members });
    assert.ok(group !== undefined);
    const first = await send(group, 'first');
    const bo = await startDevice(lost);
    await bo.e2ee.beginAnew();
    const second = await send(group, 'second');
    const { sequence } = await second.accepted;
    for (const { client } of [bo, cy]) {
      const theirs = client.conversation(group.id);
      await waitFor(() => theirs.info.get().head >= sequence, 'the second message');
      theirs.markRead(sequence);
    }
    await waitForState(second, 'READ');
    assert.deepEqual(first.state.get(), { is: 'DELIVERED', undecrypted: true });
    const receipts = group.receipts((await first.accepted).sequence);
    await receipts.who();
    assert.deepEqual([receipts.get().of, receipts.get().read], [2, 1]);
  });
});

async function send(chat: Conversation, body: string): Promise<MessageRef> {
  const ref = chat.send({ text: { body } });
  await ref.accepted;
  return ref;
}

function waitForState(ref: MessageRef, state: string): Promise<unknown> {
  return waitFor(() => ref.state.get().is === state, `the message is ${state}`);
}

/** Returns each message's text, or `?` for a placeholder. */
function list(timeline: Timeline): string[] {
  return timeline.get().rows.flatMap((row) => {
    if (row.is === 'waiting') return ['?'];
    return row.is === 'message' ? [row.content?.text?.body ?? ''] : [];
  });
}
