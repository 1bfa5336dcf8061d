import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA, BO, CY, getTexts, messages, textContent } from '../../test/client-fixture.ts';
import { decryptBody, FakeEncryption, FakeKeys } from '../../test/fake-encryption.ts';
import { SharedTabsFixture, type Tab } from '../../test/shared-tabs-fixture.ts';
import { getEngine } from '../client.ts';
import { mediaFiles } from '../media/media-files.ts';
import { under } from '../storage/store-port.ts';
import { electTab } from './shared-tabs.ts';

async function openTwo(): Promise<{ profile: SharedTabsFixture; leader: Tab; follower: Tab }> {
  const profile = new SharedTabsFixture();
  profile.server.postMessage(profile.server.direct(ANA, BO), BO, 'hello');
  return { profile, leader: await profile.open(), follower: await profile.open() };
}

function getSent({ server }: SharedTabsFixture): unknown[] {
  return server.direct(ANA, BO).texts;
}

describe('shared tabs (S21)', () => {
  it('read and send in both tabs over one connection', async () => {
    const { profile, leader, follower } = await openTwo();
    const timelines = [follower, leader].map(({ client }) => client.direct(BO).timeline());
    const ref = follower.client.direct(BO).send(textContent('from the follower'));
    await profile.advance(300);
    leader.client.direct(BO).send(textContent('from the leader'));
    await profile.advance(300);
    profile.server.postMessage(profile.server.direct(ANA, BO), BO, 'reply');
    await profile.advance(300);
    for (const timeline of timelines)
      assert.deepEqual(getTexts(timeline), [
        'hello',
        'from the follower',
        'from the leader',
        'reply',
      ]);
    assert.equal((await ref.accepted).sequence, 2);
    assert.equal(profile.server.attempts, 1);
    const { phase, passive, readOnly } = follower.client.connection.get();
    assert.deepEqual([phase, passive, readOnly], ['live', false, false]);
  });

  it('upload a photo with its thumbnail in both tabs, as for a scheduled message', async () => {
    const profile = new SharedTabsFixture();
    profile.server.onRequest = ({ call }) => {
      if (!call?.method?.startsWith('Media.')) return undefined;
      const { mimeType } = call.request as { mimeType?: string };
      return { result: { media: { mediaId: mimeType, state: 'ready' }, state: 'ready' } };
    };
    const thumbnail = { blob: new Blob(['a'], { type: 'image/webp' }), width: 1, height: 1 };
    for (const media of [mediaFiles(), mediaFiles()]) {
      await profile.open({ media });
      let isDone = false;
      const photo = media
        .upload({ blob: new Blob(['ab'], { type: 'image/png' }), thumbnail })
        .finally(() => (isDone = true));
      while (!isDone) await profile.advance(10);
      assert.equal((await photo).thumbnail?.mediaId, 'image/webp');
    }
  });

  it('share read markers, settings, drafts and new groups', async () => {
    const { profile, leader, follower } = await openTwo();
    const conversation = follower.client.direct(BO);
    conversation.markRead(1);
    conversation.arrange({ pinned: true });
    conversation.draft.set({ text: 'half a' });
    const group = follower.client.createGroup({ name: 'Crew', members: [CY] });
    group.send(textContent('welcome'));
    await profile.advance(1_000);
    assert.equal(profile.server.direct(ANA, BO).members.get(ANA)?.read, 1);
    assert.equal(profile.server.direct(ANA, BO).getResource(ANA).me?.pinned, true);
    assert.equal(leader.client.unread.get().messages, 0);
    assert.equal(leader.client.direct(BO).draft.get().text, 'half a');
    assert.equal(profile.server.conversations.get(group.id)?.texts.at(-1), 'welcome');
    leader.client.direct(BO).send(textContent('half a word'));
    await profile.advance(1_000);
    assert.equal(conversation.draft.get().text, '');
    assert.deepEqual(await profile.store.readOwn('drafts', under()), []);
  });

  it('show pending messages in every tab, and send them after the leader crashes offline', async () => {
    const { profile, leader, follower } = await openTwo();
    const timeline = follower.client.direct(BO).timeline();
    await profile.advance(300);
    profile.server.isUp = false;
    profile.server.cut();
    leader.client.direct(BO).send(textContent('one'));
    const second = follower.client.direct(BO).send(textContent('two'));
    const canceled = follower.client.direct(BO).send(textContent('never'));
    assert.equal(canceled.cancel(), true);
    await profile.advance(300);
    assert.deepEqual(getTexts(timeline), ['hello', 'one', 'two']);
    leader.crash();
    const third = follower.client.direct(BO).send(textContent('three'));
    await profile.advance(300);
    assert.deepEqual(getTexts(timeline), ['hello', 'one', 'two', 'three']);
    profile.server.isUp = true;
    await profile.advance(5_000);
    assert.deepEqual(getSent(profile), ['hello', 'one', 'two', 'three']);
    assert.deepEqual([(await second.accepted).sequence, (await third.accepted).sequence], [3, 4]);
  });

  it('apply an edit to a message that the leader sent while the follower still showed it as pending', async () => {
    const { profile, leader, follower } = await openTwo();
    const timeline = leader.client.direct(BO).timeline();
    profile.server.isUp = false;
    profile.server.cut();
    const { key } = follower.client.direct(BO).send(textContent('typo'));
    await profile.advance(300);
    follower.freeze();
    profile.server.isUp = true;
    await profile.advance(5_000);
    follower.client.direct(BO).edit(key, textContent('fixed'));
    follower.resume();
    await profile.advance(1_000);
    assert.equal(messages(timeline).at(-1)?.content?.text?.body, 'fixed');
    assert.deepEqual(await profile.store.readOwn('outbox', under()), []);
  });

  it('replace a frozen leader, which follows when it wakes and keeps the message that it could not store', async () => {
    const { profile, leader, follower } = await openTwo();
    leader.freeze();
    leader.client.direct(BO).send(textContent('unsaved'));
    follower.client.direct(BO).send(textContent('queued'));
    await profile.advance(7_000);
    assert.deepEqual(getSent(profile), ['hello', 'queued']);
    leader.resume();
    await profile.advance(1_000);
    leader.client.direct(BO).send(textContent('awake'));
    await profile.advance(1_000);
    assert.deepEqual(getSent(profile), ['hello', 'queued', 'unsaved', 'awake']);
  });

  it('complete a request that waited while its own tab took over', async () => {
    const { profile, leader, follower } = await openTwo();
    profile.server.isUp = false;
    const claim = profile.store.claim.bind(profile.store);
    let response: Promise<unknown> | undefined;
    profile.store.claim = () => {
      response ??= getEngine(follower.client)
        .callWhenReady('Users.Get', {})
        .catch((error: unknown) => error);
      return claim();
    };
    leader.crash();
    await profile.advance(300);
    profile.server.isUp = true;
    await profile.advance(5_000);
    assert.equal(((await response) as { userId?: string }).userId, ANA);
  });

  it('apply the conversation in a response that arrives after its own tab took over', async () => {
    const { profile, leader, follower } = await openTwo();
    const { server } = profile;
    const resource = {
      conversationId: 'cnv_group',
      kind: 'group',
      epoch: 1,
      head: 1,
      me: { role: 'member' },
    };
    server.onRequest = ({ call }) =>
      call?.method === 'Conversations.OpenGroupDm' ? { result: resource } : undefined;
    server.isUp = false;
    const engine = getEngine(follower.client);
    const claim = profile.store.claim.bind(profile.store);
    let role: Promise<unknown> | undefined;
    profile.store.claim = () => {
      role ??= engine.openGroupDm([BO, CY]).then(({ id }) => engine.getLog(id)?.resource.me?.role);
      return claim();
    };
    leader.crash();
    await profile.advance(300);
    server.isUp = true;
    await profile.advance(5_000);
    assert.equal(await role, 'member');
  });

  it('encrypt the name and messages of a group that was created while the new leader was loading', async () => {
    const profile = new SharedTabsFixture();
    const { server, store } = profile;
    const keys = new FakeKeys(server);
    server.features = ['encryption'];
    let isCreateRejected = true;
    server.onRequest = (frame, connection) =>
      isCreateRejected && frame.call?.method === 'Conversations.Create'
        ? { error: { reason: 'BACKEND_UNAVAILABLE' } }
        : keys.handleRequest(frame, connection);
    for (const user of [ANA, BO]) keys.ready.add(user);
    const leader = await profile.open({ e2ee: new FakeEncryption() });
    const follower = await profile.open({ e2ee: new FakeEncryption() });
    leader.freeze();
    const readCache = store.readCache.bind(store);
    let finishLoading = (): void => undefined;
    const loading = new Promise<void>((resolve) => (finishLoading = resolve));
    store.readCache = async (table, range) => {
      if (table === 'users') await loading;
      return readCache(table, range);
    };
    void profile.create({ e2ee: new FakeEncryption() }).client.start();
    await profile.advance(2_600);
    const group = follower.client.encrypted?.createGroup({ name: 'Crew', members: [BO] });
    group?.send(textContent('secret'));
    await profile.advance(100);
    finishLoading();
    await profile.advance(2_000);
    isCreateRejected = false;
    await profile.advance(15_000);
    const bodies = server.conversations.get(group?.id ?? '')?.rows.map(({ body }) => body) ?? [];
    assert.deepEqual(
      bodies.filter((body) => body?.message),
      [],
    );
    assert.equal(bodies.filter((body) => body?.sealed?.countable).length, 1);
    const updates = bodies.map((body) => body?.sealed && decryptBody(body).update);
    assert.equal(updates.find(Boolean)?.name, 'Crew');
  });

  it('send what a closed tab left in the queue at the next start', async () => {
    const { profile, leader, follower } = await openTwo();
    leader.freeze();
    follower.client.direct(BO).send(textContent('left behind'));
    await profile.advance(100);
    follower.crash();
    leader.crash();
    await profile.open();
    assert.deepEqual(getSent(profile), ['hello', 'left behind']);
  });

  it('elect the tab with the highest priority, and do not wait forever for a frozen tab', async () => {
    const { profile, leader, follower } = await openTwo();
    const first = Promise.all([electTab(leader.client, 'a'), electTab(follower.client, 'a', 1)]);
    assert.deepEqual(await first, [false, true]);
    follower.freeze();
    const second = Promise.all([electTab(leader.client, 'b'), electTab(follower.client, 'b', 1)]);
    await profile.advance(2_000);
    follower.resume();
    assert.deepEqual(await second, [true, false]);
  });

  it('sign out together and leave nothing behind', async () => {
    const { profile, leader, follower } = await openTwo();
    const third = await profile.open();
    const ended: unknown[] = [];
    for (const { client } of [leader, third])
      client.on('signedOut', ({ reason }) => ended.push(reason));
    const conversation = third.client.direct(BO);
    conversation.draft.set({ text: 'secret' });
    await follower.client.signOut(true);
    await profile.advance(7_000);
    assert.deepEqual(ended, ['SESSION_REVOKED', 'SESSION_REVOKED']);
    for (const table of ['meta', 'drafts'] as const)
      assert.deepEqual(await profile.store.readOwn(table, under()), []);
    assert.deepEqual(await profile.store.readCache('conversations', under()), []);
    assert.equal(profile.server.connections.size, 0);
    for (const { host } of profile.tabs)
      assert.deepEqual([host.timerCount, host.listenerCount], [0, 0]);
  });

  it('become passive while a tab without the `tabs` option has the data, and resume when it closes', async () => {
    const { profile, leader, follower } = await openTwo();
    leader.freeze();
    follower.client.direct(BO).send(textContent('queued'));
    await profile.advance(100);
    const alone = await profile.open({ isAlone: true });
    leader.resume();
    alone.client.direct(BO).send(textContent('alone'));
    await profile.advance(10_000);
    const getPassive = (tabs: Tab[]): boolean[] =>
      tabs.map(({ client }) => client.connection.get().passive);
    assert.deepEqual(getPassive([leader, follower, alone]), [true, true, false]);
    await alone.client.stop();
    await profile.advance(3_000);
    assert.deepEqual(getPassive([leader, follower]), [false, false]);
    assert.deepEqual(getSent(profile), ['hello', 'alone', 'queued']);
  });

  it('take over from a tab without the `tabs` option at startup', async () => {
    const profile = new SharedTabsFixture();
    const alone = await profile.open({ isAlone: true });
    const { client } = await profile.open();
    client.direct(BO).send(textContent('new'));
    await profile.advance(1_000);
    assert.equal(alone.client.connection.get().passive, true);
    assert.deepEqual(getSent(profile), ['new']);
  });

  it('take over from a leader that is too old to follow', async () => {
    const profile = new SharedTabsFixture();
    const old = await profile.open();
    profile.rewrite = (message) => {
      if (message.is === 'snapshot') Reflect.deleteProperty(message.state, 'featureLevel');
    };
    const { client } = await profile.open();
    client.direct(BO).send(textContent('new'));
    await profile.advance(1_000);
    assert.equal(old.client.connection.get().passive, true);
    assert.deepEqual(getSent(profile), ['new']);
  });
});
