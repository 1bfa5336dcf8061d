// @no-rerun
// @covers clients/sdk/src/ gateways/live/protocol
/** Tests that the guarantees in docs/build/sdk.md hold against a real server, across kills and restarts. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { type Client, createClient, memoryStore, type StorePort, type Timeline } from '@parley/sdk';
import { type Auth, createAuth, memorySessions } from '@parley/sdk/auth';
import { nodeWebSocket } from '@parley/sdk/node';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

interface TestUser {
  readonly auth: Auth;
  readonly client: Client;
  readonly store: StorePort;
  readonly id: string;
}

const PASSWORD = 'correct horse battery';

describe('SDK', () => {
  const server = new ServerUnderTest();
  const running: Client[] = [];
  let count = 0;

  before(() => server.start());
  after(async () => {
    await Promise.all(running.map((client) => client.stop()));
    await server.remove();
  });

  async function person(name: string): Promise<TestUser> {
    const auth = createAuth({ url: server.url });
    const username = `${name}${++count}`;
    const user = await auth.signUp({ username, password: PASSWORD, displayName: name });
    const store = memoryStore();
    return { auth, store, id: user.userId, client: await connected(auth, store) };
  }

  async function connected(auth: Auth, store: StorePort): Promise<Client> {
    const client = createClient({
      url: server.url,
      credential: auth.credential,
      store,
      transports: [await nodeWebSocket()],
    });
    running.push(client);
    await client.start();
    await waitFor(() => client.connection.get().phase === 'live', 'live');
    return client;
  }

  it('gives two users SENT, DELIVERED and READ states, exact unread counts, names and consistent keys', async () => {
    const [ana, bo] = [await person('ana'), await person('bo')];
    const mine = ana.client.direct(bo.id).timeline();
    const theirs = bo.client.direct(ana.id).timeline();
    const ref = ana.client.direct(bo.id).send({ text: { body: 'Sails up?' } });
    assert.equal((await ref.accepted).sequence, 1);
    await waitFor(() => ref.state.get().is === 'DELIVERED', 'DELIVERED');
    assert.deepEqual(getTexts(theirs), ['Sails up?']);
    assert.deepEqual(getKeys(theirs), [ref.key]);
    assert.deepEqual(getKeys(mine), [ref.key]);
    const list = bo.client.conversations({ filter: 'all' });
    await waitFor(() => list.get().rows[0]?.name === 'ana', 'the name');
    assert.equal(list.get().rows[0]?.last?.text, 'Sails up?');
    assert.equal(bo.client.unread.get().messages, 1);
    bo.client.direct(ana.id).markRead(1);
    await waitFor(() => ref.state.get().is === 'READ', 'READ');
    assert.equal(bo.client.unread.get().messages, 0);
    ana.client.direct(bo.id).edit(ref.key, { text: { body: 'Sails down?' } });
    await waitFor(() => getTexts(theirs)[0] === 'Sails down?', 'the edit');
    ana.client.direct(bo.id).remove(ref.key, 'all');
    await waitFor(() => getTexts(theirs)[0] === '(deleted)', 'the removal');
    assert.deepEqual(getTexts(mine), ['(deleted)']);
  });

  it('delivers messages sent while creating a group of three in order to all members (case 3)', async () => {
    const [ana, bo, cy] = [await person('ana'), await person('bo'), await person('cy')];
    const group = ana.client.createGroup({ name: 'Crew', members: [bo.id, cy.id] });
    const refs = Array.from({ length: 20 }, (_, i) => group.send({ text: { body: `m${i}` } }));
    await Promise.all(refs.map((ref) => ref.accepted));
    const timeline = cy.client.conversation(group.id).timeline();
    await waitFor(() => getTexts(timeline).length === 20, 'all rows');
    assert.deepEqual(
      getTexts(timeline),
      Array.from({ length: 20 }, (_, i) => `m${i}`),
    );
    await group.members.load();
    assert.deepEqual(
      group.members
        .get()
        .items.map((member) => member.userId)
        .sort(),
      [ana.id, bo.id, cy.id].sort(),
    );
    for (const one of [bo, cy]) one.client.conversation(group.id).markRead(21);
    await waitFor(() => refs[19]?.state.get().is === 'READ', 'READ by all');
    await group.members.remove(cy.id);
    await waitFor(() => !cy.client.conversation(group.id).info.get().canSend, 'removal');
    group.send({ text: { body: 'not for cy' } });
    const ofBo = bo.client.conversation(group.id).timeline();
    await waitFor(() => getTexts(ofBo).at(-1) === 'not for cy', 'the others');
    assert.ok(!getTexts(timeline).includes('not for cy'));
  });

  it('delivers 300 sends once and in order across kill -9, with none FAILED (web case 5)', async () => {
    const [ana, bo] = [await person('ana'), await person('bo')];
    const chat = ana.client.direct(bo.id);
    const refs = Array.from({ length: 150 }, (_, i) => chat.send({ text: { body: `m${i}` } }));
    await refs[20]?.accepted;
    await server.kill();
    for (let i = 150; i < 300; i++) refs.push(chat.send({ text: { body: `m${i}` } }));
    await server.start();
    const accepted = await Promise.all(refs.map((ref) => ref.accepted));
    assert.deepEqual(
      accepted.map((each) => each.sequence),
      Array.from({ length: 300 }, (_, i) => i + 1),
    );
    const theirs = bo.client.direct(ana.id).timeline();
    await waitFor(() => getTexts(theirs).at(-1) === 'm299', 'the last row');
    await waitFor(() => bo.client.unread.get().messages === 300, 'exact unread');
    // A new device reads the whole history page by page.
    await bo.auth.logIn({ username: `bo${count}`, password: PASSWORD });
    const fresh = await connected(bo.auth, memoryStore());
    const paged = fresh.direct(ana.id).timeline();
    await waitFor(() => getTexts(paged).length >= 50, 'a page');
    const seen = new Set<string>();
    // The call returns immediately if the timeline is already loading, so this may take more than eight calls.
    for (let i = 0; i < 200 && seen.size < 300; i++) {
      for (const text of getTexts(paged)) seen.add(text);
      await paged.more('older');
      await new Promise((done) => setTimeout(done, 10));
    }
    assert.equal(seen.size, 300);
  });

  it('fetches missed messages and flushes its own queue on reconnect (S4, S7)', async () => {
    const [ana, bo] = [await person('ana'), await person('bo')];
    const timeline = bo.client.direct(ana.id).timeline();
    await ana.client.direct(bo.id).send({ text: { body: 'one' } }).accepted;
    await waitFor(() => getTexts(timeline).length === 1, 'the first');
    await bo.client.stop();
    for (let i = 0; i < 400; i++) ana.client.direct(bo.id).send({ text: { body: `away ${i}` } });
    await ana.client.direct(bo.id).send({ text: { body: 'last' } }).accepted;
    const again = await connected(bo.auth, bo.store);
    const reopened = again.direct(ana.id).timeline();
    await waitFor(() => getTexts(reopened).at(-1) === 'last', 'the newest');
    assert.equal(again.direct(ana.id).info.get().unread, 402);
  });

  it('neither duplicates nor loses messages when a restored phone reuses its numbers (case 11)', async () => {
    const [ana, bo] = [await person('ana'), await person('bo')];
    await ana.client.direct(bo.id).send({ text: { body: '1' } }).accepted;
    await ana.client.stop();
    const backup = await copyStore(ana.store);
    const later = await connected(ana.auth, ana.store);
    await later.direct(bo.id).send({ text: { body: '2' } }).accepted;
    await later.stop();
    const restored = await connected(ana.auth, backup);
    await restored.direct(bo.id).send({ text: { body: '3' } }).accepted;
    const theirs = bo.client.direct(ana.id).timeline();
    await waitFor(() => getTexts(theirs).length === 3, 'three');
    assert.deepEqual(getTexts(theirs), ['1', '2', '3']);
  });

  it('reports REPLACED and becomes a follower when the same device connects again (case 23)', async () => {
    const ana = await person('ana');
    await connected(ana.auth, memoryStore());
    await waitFor(() => ana.client.connection.get().passive, 'REPLACED');
    assert.equal(ana.client.connection.get().reason, 'REPLACED');
  });

  it('signs the device out when its session is revoked elsewhere (case 32)', async () => {
    const ana = await person('ana');
    const other = createAuth({ url: server.url });
    await other.logIn({ username: `ana${count}`, password: PASSWORD });
    const laptop = await connected(other, memoryStore());
    const sessions = await laptop.devices.sessions();
    const mine = sessions.find((session) => session.current !== true);
    assert.ok(mine);
    await laptop.devices.revoke(mine.sessionId);
    await waitFor(() => ana.client.connection.get().phase === 'stopped', 'sign-out');
    assert.equal(ana.client.connection.get().reason, 'SESSION_REVOKED');
  });

  it('finds users by name, and returns a changed profile on request', async () => {
    const [ana, bo] = [await person('ana'), await person('zebedee')];
    const found = await ana.client.people.search('zebed');
    assert.ok(found.some((user) => user.userId === bo.id));
    await bo.client.me.update({ displayName: 'Zeb' });
    assert.equal(bo.client.me.get().displayName, 'Zeb');
  });
});

describe('SDK with short-lived tokens', () => {
  const server = new ServerUnderTest({ env: { PARLEY_ACCESS_TOKEN_TTL_MS: '10000' } });
  let client: Client | undefined;

  before(() => server.start());
  after(async () => {
    await client?.stop();
    await server.remove();
  });

  it('survives token expiries on one connection, with one refresh each (S17, web case 10)', async () => {
    let refreshes = 0;
    const counting: typeof fetch = (input, init) => {
      if (input === `${server.url}/v1/auth/refresh`) refreshes += 1;
      return fetch(input, init);
    };
    const auth = createAuth({ url: server.url, fetch: counting });
    const user = await auth.signUp({ username: 'ana', password: PASSWORD });
    const made = createClient({
      url: server.url,
      credential: auth.credential,
      transports: [await nodeWebSocket()],
    });
    client = made;
    await made.start();
    await waitFor(() => made.connection.get().phase === 'live', 'live');
    const phases = new Set<string>();
    made.connection.subscribe(() => phases.add(made.connection.get().phase));
    await waitFor(() => refreshes >= 4, 'four refreshes', { timeoutMs: 90_000 });
    assert.ok(!phases.has('offline') && !phases.has('stopped'), [...phases].join());
    const sent = await made.direct(user.userId).send({ text: { body: 'note' } }).accepted;
    assert.equal(sent.sequence, 1);
    assert.ok(refreshes <= 5);
  });

  it('refreshes over its WebSocket, where a copied refresh token still ends the session', async () => {
    const auth = createAuth({ url: server.url });
    await auth.signUp({ username: 'bob', password: PASSWORD });
    const results: unknown[] = [];
    const made = createClient({
      url: server.url,
      credential: (why, url, refresh) =>
        auth.credential(
          why,
          url,
          refresh &&
            (async (token) => {
              const tokens = await refresh(token);
              results.push(tokens.expiresInMs);
              return tokens;
            }),
        ),
      transports: [await nodeWebSocket()],
    });
    await client?.stop();
    client = made;
    await made.start();
    const first = await auth.current();
    await waitFor(async () => (await auth.current()) !== first, 'a refresh', { timeoutMs: 30_000 });
    assert.deepEqual(results, [10_000]);

    const sessions = memorySessions();
    await sessions.save(await auth.current());
    const copy = createAuth({ url: server.url, sessions });
    for (let i = 0; i < 2; i++) await copy.credential('expiring');
    await waitFor(() => made.connection.get().phase === 'stopped', 'the end of the session', {
      timeoutMs: 30_000,
    });
    await assert.rejects(copy.credential('expiring'), { reason: 'SESSION_REVOKED' });
  });
});

function getTexts(timeline: Timeline): string[] {
  return timeline
    .get()
    .rows.flatMap((row) =>
      row.is !== 'message' ? [] : [row.deleted ? '(deleted)' : (row.content?.text?.body ?? '')],
    );
}

function getKeys(timeline: Timeline): string[] {
  return timeline.get().rows.map((row) => row.key);
}

async function copyStore(store: StorePort): Promise<StorePort> {
  const copy = memoryStore();
  const fence = await copy.claim();
  const all = { from: [], through: ['\uffff'] };
  for (const table of ['meta', 'outbox', 'lanes', 'drafts'] as const)
    await copy.writeOwn(
      (await store.readOwn(table, all)).map((pair) => ({ table, ...pair })),
      fence,
    );
  for (const table of ['meta', 'conversations', 'messages', 'users'] as const)
    await copy.writeCache(
      (await store.readCache(table, all)).map((pair) => ({ table, ...pair })),
      fence,
    );
  return copy;
}
