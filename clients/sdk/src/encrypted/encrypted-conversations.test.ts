import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { Found } from '../client-interface.ts';
import type { Body } from '../protocol/contract.ts';
import {
  FakeEncryption,
  createCommit,
  FakeKeys,
  decryptBody,
  encryptBody,
} from '../../test/fake-encryption.ts';
import type { FakeConversation } from '../../test/fake-conversation.ts';
import {
  ANA,
  BO,
  messages,
  type TestDevice,
  textContent,
  getTexts,
  ClientFixture,
} from '../../test/client-fixture.ts';

class SealedWorld extends ClientFixture {
  readonly talk: FakeConversation = this.server.direct(ANA, BO);
  readonly keys: FakeKeys = new FakeKeys(this.server);

  constructor() {
    super();
    this.server.features = ['encryption', 'search'];
    this.keys.ready.add(ANA).add(BO);
    this.server.onRequest = this.keys.handleRequest;
  }

  async encrypted(
    user: string,
    more: Parameters<ClientFixture['createDevice']>[1] = {},
  ): Promise<TestDevice & { readonly e2ee: FakeEncryption }> {
    const e2ee = new FakeEncryption();
    return { ...(await this.startDevice(user, { ...more, e2ee })), e2ee };
  }

  /** Appends a row as if it came from another device, such as Bo's second device. */
  theirs(body: Body): number {
    if (this.talk.head === 0) this.server.append(this.talk, BO, createCommit(0));
    return this.server.append(this.talk, BO, encryptBody(body, this.talk.mlsCommit)).sequence;
  }
}

function searched(phone: TestDevice, text: string): () => Found {
  const found = phone.client.search({ text });
  found.subscribe(() => undefined);
  return () => found.get();
}

describe('encrypted conversations', () => {
  it('encrypt a DM from its first message, so that the server can read none of it', async () => {
    const world = new SealedWorld();
    const ana = await world.encrypted(ANA);
    const bo = await world.encrypted(BO);
    const heard: (string | undefined)[] = [];
    bo.client.on('message', ({ row }) => heard.push(row.content?.text?.body));
    const chat = ana.client.direct(BO);
    const timeline = chat.timeline();
    const question = chat.send(textContent('How are you?'));
    await world.advance(1_000);
    assert.equal(chat.info.get().encrypted, true);
    const theirs = bo.client.direct(ANA);
    const seen = theirs.timeline();
    await world.advance(500);
    const [row] = messages(seen);
    assert.equal(row?.key, question.key);
    theirs.send(textContent('Fine'), { replyTo: row.key });
    theirs.react(row.key, '👍', true);
    theirs.pin(row.key, true);
    await world.advance(1_000);
    chat.edit(question.key, textContent('How are you, Bo?'));
    await world.advance(1_000);
    for (const open of [timeline, seen]) {
      assert.deepEqual(getTexts(open), ['How are you, Bo?', 'Fine']);
      const [first, second] = messages(open);
      assert.equal(first?.edited, true);
      assert.deepEqual(
        first?.reactions.map(({ emoji, count }) => [emoji, count]),
        [['👍', 1]],
      );
      assert.equal(second?.quote?.text, 'How are you, Bo?');
      const [begin] = open.get().rows;
      assert.deepEqual(begin?.is === 'service' && begin.secured, { began: true });
    }
    assert.deepEqual(chat.info.get().pins, [row.sequence]);
    assert.deepEqual(await chat.reactors(question.key), [{ userId: BO, emojis: ['👍'] }]);
    assert.deepEqual(heard, ['How are you?']);
    assert.equal(ana.client.conversations({ filter: 'all' }).get().rows[0]?.last?.text, 'Fine');
    assert.ok(world.talk.written.every(({ body }) => body?.sealed !== undefined));
    chat.remove(question.key, 'all');
    await world.advance(500);
    assert.deepEqual(getTexts(seen), ['(deleted)', 'Fine']);
    for (const phone of [ana, bo]) {
      const kept = await phone.store.readCache('meta', { from: ['change'], through: ['changf'] });
      assert.ok(!JSON.stringify(kept).includes('How are you'), 'what was deleted is kept nowhere');
      await phone.client.stop();
      assert.equal(phone.host.timerCount, 0);
    }
  });

  it('keep an edit that arrives together with a duplicate push of its message (S7)', async () => {
    const world = new SealedWorld();
    const ana = await world.encrypted(ANA);
    const sequence = world.theirs({ message: textContent('first') });
    await world.advance(500);
    // This message is processed first, while the remaining frames are still arriving.
    world.theirs({ message: textContent('second') });
    const { id: conversationId, epoch, head, rows } = world.talk;
    const again = { conversationId, epoch, head, rows: rows.slice(sequence - 1) };
    world.server.pushToUser(ANA, { rows: { items: [again] } });
    world.theirs({ edit: { target: { sequence }, message: textContent('edited') } });
    await world.advance(500);
    const timeline = ana.client.direct(BO).timeline();
    await world.advance(500);
    assert.deepEqual(getTexts(timeline), ['edited', 'second']);
  });

  it('hold a message until its key arrives, then show it with its changes', async () => {
    const world = new SealedWorld();
    const ana = await world.encrypted(ANA);
    ana.e2ee.hasKeys = false;
    const heard: (string | undefined)[] = [];
    ana.client.on('message', ({ row }) => heard.push(row.content?.text?.body));
    const first = world.theirs({ message: textContent('secret') });
    world.theirs({ reaction: { target: { sequence: first }, emoji: '❤' } });
    world.theirs({ edit: { target: { sequence: first }, message: textContent('open secret') } });
    const chat = ana.client.direct(BO);
    const timeline = chat.timeline();
    await world.advance(1_000);
    assert.deepEqual(
      timeline.get().rows.map(({ is }) => is),
      ['waiting'],
    );
    assert.equal(chat.info.get().unread, 1);
    ana.e2ee.hasKeys = true;
    ana.e2ee.client?.onKeysReady(chat.id);
    await world.advance(1_000);
    assert.deepEqual(getTexts(timeline), ['open secret']);
    assert.equal(messages(timeline)[0]?.reactions[0]?.emoji, '❤');
    assert.deepEqual(heard, ['open secret']);
    assert.equal(
      ana.client.conversations({ filter: 'all' }).get().rows[0]?.last?.text,
      'open secret',
    );
  });

  it('show a row that arrived before earlier rows and its key once both arrive', async () => {
    const world = new SealedWorld();
    const ana = await world.encrypted(ANA);
    world.theirs({ message: textContent('one') });
    await world.advance(1_000);
    const { id: conversationId, head } = world.talk;
    const gap = { scope: 'conversation' as const, conversationId, from: head + 1, head: head + 1 };
    world.server.onFrame = (frame) => (frame.rows === undefined ? [frame] : [{ gap }]);
    world.theirs({ message: textContent('two') });
    let deliver = (): void => undefined;
    world.server.onFrame = (frame, connection) => {
      if ((frame.result as { readonly cursor?: unknown } | undefined)?.cursor === undefined)
        return [frame];
      const late = structuredClone(frame);
      deliver = () => connection.pushRaw(late);
      return [];
    };
    await world.advance(500);
    ana.e2ee.hasKeys = false;
    world.theirs({ message: textContent('three') });
    await world.advance(100);
    ana.e2ee.hasKeys = true;
    ana.e2ee.client?.onKeysReady(conversationId);
    await world.advance(100);
    deliver();
    await world.advance(1_000);
    const timeline = ana.client.direct(BO).timeline();
    await world.advance(500);
    assert.deepEqual(getTexts(timeline), ['one', 'two', 'three']);
  });

  it('do not block on keys that are slow to arrive', async () => {
    const world = new SealedWorld();
    const ana = await world.encrypted(ANA);
    let come = (): void => undefined;
    ana.e2ee.delay = new Promise((resolve) => {
      come = resolve;
    });
    world.theirs({ message: textContent('late') });
    world.server.postMessage(world.server.direct(ANA, ANA), ANA, 'a note');
    await world.advance(4_000);
    const rows = ana.client.conversations({ filter: 'all' }).get().rows;
    assert.deepEqual(new Set(rows.map(({ last }) => last?.text)), new Set(['', 'a note']));
    come();
    await world.advance(1_000);
    const timeline = ana.client.direct(BO).timeline();
    await world.advance(500);
    assert.deepEqual(getTexts(timeline), ['late']);
  });

  it('re-encrypt messages that used old keys, once and in order', async () => {
    const world = new SealedWorld();
    const ana = await world.encrypted(ANA);
    const chat = ana.client.direct(BO);
    chat.send(textContent('zero'));
    await world.advance(1_000);
    // Ana sends her messages before she has received the commit row.
    world.server.onFrame = (frame) => (frame.rows === undefined ? [frame] : []);
    world.server.append(world.talk, BO, createCommit(world.talk.mlsEpoch));
    const refs = ['one', 'two', 'three'].map((text) => chat.send(textContent(text)));
    await world.advance(20);
    world.server.onFrame = (frame) => [frame];
    await world.advance(5_000);
    assert.deepEqual(new Set(ana.e2ee.refusals), new Set(['STALE_MLS_EPOCH']));
    const sent = world.talk.written.flatMap(({ body, senderUserId }) =>
      senderUserId === ANA && body?.sealed?.kind === 'app'
        ? [decryptBody(body).message?.text?.body]
        : [],
    );
    assert.deepEqual(sent, ['zero', 'one', 'two', 'three']);
    for (const ref of refs) assert.equal(ref.state.get().is, 'SENT');
  });

  it('still deliver a plaintext message if the peer encrypted the DM in the meantime', async () => {
    const world = new SealedWorld();
    const ana = await world.encrypted(ANA);
    const chat = ana.client.direct(BO);
    world.server.features = [];
    world.server.cut();
    await world.advance(3_000);
    assert.equal(chat.info.get().plainBecause, 'server');
    let isFirst = true;
    world.server.onRequest = (frame) => {
      if (frame.send !== undefined && isFirst) {
        isFirst = false;
        world.theirs({ message: textContent('I was first') });
      }
      return undefined;
    };
    const ref = chat.send(textContent('hello'));
    await world.advance(3_000);
    assert.equal(ref.state.get().is, 'SENT');
    assert.deepEqual(ana.e2ee.refusals, ['ENCRYPTION_MISMATCH']);
    const timeline = chat.timeline();
    await world.advance(500);
    assert.deepEqual(getTexts(timeline), ['I was first', 'hello']);
  });

  it('report the reason when a send is rejected repeatedly', async () => {
    const world = new SealedWorld();
    const ana = await world.encrypted(ANA);
    let count = 0;
    world.server.onRequest = (frame, connection) => {
      if (frame.send === undefined) return world.keys.handleRequest(frame, connection);
      count += 1;
      return { error: { reason: 'STALE_MLS_EPOCH' } };
    };
    const ref = ana.client.direct(BO).send(textContent('never'));
    await world.advance(120_000);
    const state = ref.state.get();
    assert.equal(state.is === 'FAILED' && state.reason, 'STALE_MLS_EPOCH');
    assert.equal(count, 6);
  });

  it('are read in full in the background, so that no change is missed', async () => {
    const world = new SealedWorld();
    const old = world.theirs({ message: textContent('old') });
    for (let i = 0; i < 300; i++) world.theirs({ message: textContent(`m${i}`) });
    world.theirs({ edit: { target: { sequence: old }, message: textContent('old, changed') } });
    for (let i = 0; i < 300; i++) world.theirs({ message: textContent(`n${i}`) });
    const ana = await world.encrypted(ANA);
    const timeline = ana.client.direct(BO).timeline({ sequence: old });
    await world.advance(300);
    assert.equal(getTexts(timeline)[0], 'old');
    await world.advance(10_000);
    assert.equal(getTexts(timeline)[0], 'old, changed');
    const pages = (): number =>
      world.server.calls.filter((method) => method === 'Messages.List').length;
    assert.ok(pages() < 12, `${pages()} pages`);
    // The client remembers what it has read across a restart.
    await ana.client.stop();
    const before = pages();
    const again = await world.encrypted(ANA, { store: ana.store });
    await world.advance(10_000);
    assert.equal(pages(), before);
    await again.client.stop();
  });

  it('count a mention in an encrypted message until it is read', async () => {
    const world = new SealedWorld();
    const ana = await world.encrypted(ANA);
    const entities = [{ type: 'mention', length: 4, userId: ANA }];
    const mention = { message: { text: { body: '@ana', entities } } };
    world.theirs(mention);
    world.theirs({ message: textContent('nobody') });
    await world.advance(500);
    assert.deepEqual(ana.client.unread.get(), { messages: 2, mentions: 1 });
    await ana.client.stop();
    // A second device fetches everything from scratch.
    const tablet = await world.encrypted(ANA);
    await world.advance(5_000);
    assert.deepEqual(tablet.client.unread.get(), { messages: 2, mentions: 1 });
    tablet.client.direct(BO).markRead(world.talk.head);
    await world.advance(1_000);
    assert.deepEqual(tablet.client.unread.get(), { messages: 0, mentions: 0 });
  });

  it('include local matches in search, both alongside server results and offline', async () => {
    const world = new SealedWorld();
    const ana = await world.encrypted(ANA);
    world.theirs({ message: textContent('Der Schlüssel liegt unter der Matte') });
    world.theirs({ message: textContent('Danke') });
    await world.advance(3_000);
    const hit = {
      conversationId: 'cnv_other',
      sequence: 1,
      senderUserId: BO,
      snippet: 'Schlüssel',
    };
    world.server.onRequest = (frame) =>
      frame.call?.method === 'Messages.Search'
        ? { result: { hits: [{ ...hit, timeMs: 1, highlights: [{ length: 9 }] }] } }
        : undefined;
    const found = searched(ana, 'schluessel');
    await world.advance(500);
    assert.deepEqual(
      found().hits.map(({ conversationId }) => conversationId),
      [world.talk.id, 'cnv_other'],
    );
    const [first] = found().hits;
    const [place] = first?.highlights ?? [];
    const start = place?.offset ?? 0;
    assert.equal(first?.snippet.slice(start, start + (place?.length ?? 0)), 'Schlüssel');
    world.server.isUp = false;
    world.server.cut();
    await world.advance(100);
    const offline = searched(ana, 'matte');
    await world.advance(100);
    assert.deepEqual([offline().hits.length, offline().hasMore], [1, true]);
  });

  it('return local search matches when the server has no index', async () => {
    const world = new SealedWorld();
    world.server.features = ['encryption'];
    const ana = await world.encrypted(ANA);
    world.theirs({ message: textContent('under the doormat') });
    await world.advance(3_000);
    const found = searched(ana, 'doormat');
    await world.advance(100);
    assert.deepEqual([found().hits.length, found().state], [1, 'found']);
    assert.ok(!world.server.calls.includes('Messages.Search'));
  });

  it('are exported as this device decrypts them, in the import format', async () => {
    const world = new SealedWorld();
    const ana = await world.encrypted(ANA);
    const first = world.theirs({ message: textContent('old') });
    for (let i = 0; i < 250; i++) world.theirs({ message: textContent(`m${i}`) });
    world.theirs({ edit: { target: { sequence: first }, message: textContent('old, changed') } });
    world.theirs({ reaction: { target: { sequence: first }, emoji: '❤' } });
    await world.advance(10_000);
    const lines: Record<string, unknown>[] = [];
    const reading = (async (): Promise<void> => {
      for await (const line of ana.client.encrypted?.history() ?? [])
        lines.push(JSON.parse(line) as Record<string, unknown>);
    })();
    await world.advance(2_000);
    await reading;
    const typed = (type: string): typeof lines => lines.filter((line) => line['type'] === type);
    assert.equal(typed('message').length, 251);
    const changed = typed('message').find(({ id }) => id === `${first}`);
    const reacted = [{ emoji: '❤', people: [BO] }];
    assert.deepEqual(
      [changed?.['text'], changed?.['sender'], changed?.['reactions']],
      ['old, changed', BO, reacted],
    );
    assert.deepEqual(typed('conversation')[0]?.['members'], [ANA, BO]);
    assert.deepEqual(new Set(typed('person').map((line) => line['id'])), new Set([ANA, BO]));
  });

  it('explain in info why a DM is not encrypted', async () => {
    const world = new SealedWorld();
    const ana = await world.encrypted(ANA);
    const why = async (): Promise<string | undefined> => {
      const phone = await world.encrypted(ANA, { store: ana.store });
      const { info } = phone.client.direct(BO);
      assert.equal(
        info.get().plainBecause,
        world.server.features.length > 0 ? undefined : 'server',
      );
      await world.advance(500);
      const { plainBecause } = info.get();
      await phone.client.stop();
      return plainBecause;
    };
    await ana.client.stop();
    assert.equal(await why(), undefined);
    world.keys.ready.delete(BO);
    assert.equal(await why(), 'there');
    world.keys.ready.delete(ANA);
    assert.equal(await why(), 'here');
    world.keys.ready.add(ANA).add(BO);
    world.server.postMessage(world.talk, BO, 'in the clear');
    assert.equal(await why(), 'older');
    world.server.features = [];
    assert.equal(await why(), 'server');
  });
});
