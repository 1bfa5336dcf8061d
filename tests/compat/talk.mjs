/**
 * Two people through a released SDK, by its public names alone: `node talk.mjs <url> <names>`. What it prints in
 * the end is what the test compares. Nothing in here follows the SDK of today.
 */
import { ClientError, createClient, directConversationId, memoryStore } from '@parley/sdk';
import { createAuth, memorySessions } from '@parley/sdk/auth';
import { indexedDbStore } from '@parley/sdk/indexeddb';
import { nodeWebSocket } from '@parley/sdk/node';

const [url, names] = process.argv.slice(2);

async function user(username) {
  const auth = createAuth({ url, sessions: memorySessions() });
  const { userId } = await auth.signUp({ username, password: 'correct horse battery' });
  const client = createClient({
    url,
    credential: auth.credential,
    store: memoryStore(),
    transports: [await nodeWebSocket()],
  });
  await client.start();
  return { auth, client, id: userId };
}

async function until(store, isSo) {
  if (isSo(store.get())) return;
  await new Promise((done) => {
    const stop = store.subscribe(() => {
      if (!isSo(store.get())) return;
      stop();
      done();
    });
  });
}

const bodies = (timeline) =>
  timeline.get().rows.flatMap((row) => row.content?.text?.body ?? (row.deleted ? ['deleted'] : []));

const ana = await user(`${names}_ana`);
const bob = await user(`${names}_bob`);
const theirs = bob.client.direct(ana.id).timeline();
const chat = ana.client.direct(bob.id);
const sent = chat.send({ text: { body: 'Hello Bob' } });
const { conversationId, sequence } = await sent.accepted;
await until(theirs, () => bodies(theirs).length === 1);
await until(sent.state, ({ is }) => is === 'DELIVERED');
const unread = bob.client.unread.get().messages;
bob.client.conversation(conversationId).markRead(sequence);
await until(sent.state, ({ is }) => is === 'READ');
bob.client.direct(ana.id).send({ text: { body: 'Hello Ana' } }, { replyTo: sent.key });
chat.edit(sent.key, { text: { body: 'Hello, Bob' } });
await until(theirs, () => bodies(theirs).join() === 'Hello, Bob,Hello Ana');

// Another device of hers reads the history from the server.
const other = createClient({
  url,
  credential: ana.auth.credential,
  transports: [await nodeWebSocket()],
});
await ana.client.stop();
await other.start();
const list = other.conversations({ filter: 'all' });
await until(list, ({ total }) => total === 1);
const history = other.conversation(list.get().rows[0].id).timeline();
await until(history, () => bodies(history).length === 2);
const quoted = history.get().rows.find((row) => row.quote !== undefined)?.quote.sequence;
await Promise.all([other.stop(), bob.client.stop()]);

const result = {
  isDerivedId: conversationId === directConversationId(ana.id, bob.id),
  sequence,
  unread,
  history: bodies(history),
  quoted,
  names: [typeof indexedDbStore, typeof ClientError],
};
process.stdout.write(`${JSON.stringify(result)}\n`);
