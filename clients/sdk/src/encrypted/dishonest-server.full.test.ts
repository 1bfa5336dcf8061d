// @gate
// @group sdk
/** Tests the whole client with real encryption against a server that lies about flags and members. */
import assert from 'node:assert/strict';
import { afterEach, describe, it } from 'mocha';
import { FakeKeys } from '../../test/fake-encryption.ts';
import { FakeConversation } from '../../test/fake-conversation.ts';
import { type AnyRequest, E2eeServer } from '../../test/e2ee-server.ts';
import {
  ANA,
  BO,
  CY,
  messages,
  type TestDevice,
  textContent,
  getTexts,
  ClientFixture,
} from '../../test/client-fixture.ts';
import { holdResponse } from '../../test/hold-response.ts';
import { SignalCodec } from '../calls/signal-codec.ts';
import { createClient, getEngine } from '../client.ts';
import type { Conversation } from '../conversation-interface.ts';
import type { EndToEnd } from '../e2ee/e2ee-interface.ts';
import { endToEnd } from '../e2ee/end-to-end.ts';
import { mediaFiles } from '../media/media-files.ts';
import type { MessageRef } from '../message-interface.ts';
import type { ClientFrame, ServerFrame } from '../protocol/contract.ts';
import { getReason } from '../protocol/errors.ts';
import { groupConversationId } from '../protocol/ids.ts';

type Device = TestDevice & { readonly e2ee: EndToEnd };

const STEPS_MAX = 20_000;

class EncryptionFixture extends ClientFixture {
  readonly keys = new E2eeServer();
  /** Every frame that a client sent, as JSON. */
  received = '';
  /** May modify a request or respond in place of the server. */
  tamper: (frame: ClientFrame) => ServerFrame | undefined = () => undefined;
  readonly clients: TestDevice['client'][] = [];

  constructor() {
    super();
    this.server.features = ['encryption', 'search'];
    const sends = new FakeKeys(this.server);
    this.server.onRequest = (frame, connection) => {
      this.received += JSON.stringify(frame);
      const lie = this.tamper(frame);
      const { method = '', request } = frame.call ?? {};
      if (lie !== undefined || !method.startsWith('Keys.'))
        return lie ?? sends.handleRequest(frame, connection);
      try {
        const { userId, deviceId } = connection;
        return {
          result: this.keys.call(userId, deviceId, method, request as AnyRequest) as object,
        };
      } catch (error) {
        return { error: { reason: getReason(error) } };
      }
    };
  }

  async until(isDone: () => boolean): Promise<void> {
    for (let step = 0; !isDone(); step++) {
      assert.ok(step < STEPS_MAX, `never happened: ${isDone.toString()}`);
      await this.advance(5);
    }
  }

  /** Resolves with the rejection reason, or with `ok` if the promise is fulfilled. */
  async outcome(promise: Promise<unknown>): Promise<string> {
    let outcome = '';
    void promise.then(() => 'ok', getReason).then((result) => (outcome = result));
    await this.until(() => outcome !== '');
    return outcome;
  }

  async sent(ref: MessageRef): Promise<MessageRef> {
    assert.equal(await this.outcome(ref.accepted), 'ok');
    return ref;
  }

  async device(user: string): Promise<Device> {
    const e2ee = endToEnd({ packagesMax: 3 });
    const phone = await this.startDevice(user, { e2ee });
    this.clients.push(phone.client);
    await this.until(() => e2ee.state.get().phase !== 'starting');
    return { ...phone, e2ee };
  }

  async group(owner: Device): Promise<[Conversation, FakeConversation]> {
    const group = owner.client.encrypted?.createGroup({ name: 'Crew', members: [BO] });
    assert.ok(group !== undefined);
    await this.sent(group.send(textContent('hello')));
    return [group, this.server.conversations.get(group.id) as FakeConversation];
  }
}

describe('a client on a dishonest server', () => {
  let fixture: EncryptionFixture;
  const twoUsers = async (): Promise<[Device, Device]> => {
    fixture = new EncryptionFixture();
    return [await fixture.device(ANA), await fixture.device(BO)];
  };
  afterEach(async () => {
    for (const client of fixture.clients) await client.stop();
  });

  it('sends during a database outage, but never plaintext to an encrypted group', async () => {
    const [ana, bo] = await twoUsers();
    const [group] = await fixture.group(ana);
    const cy = await fixture.startDevice(CY);
    fixture.clients.push(cy.client);
    await fixture.sent(cy.client.direct(BO).send(textContent('anyone there?')));
    fixture.tamper = ({ call }) =>
      call?.method.startsWith('Keys.') ? { error: { reason: 'BACKEND_UNAVAILABLE' } } : undefined;
    await fixture.sent(bo.client.direct(CY).send(textContent('still here')));
    await fixture.sent(group.send(textContent('a secret')));
    assert.match(fixture.received, /still here/);
    assert.doesNotMatch(fixture.received, /a secret/);
  });

  it('reports each member that the server adds without a row, and remembers them', async () => {
    const [ana, bo] = await twoUsers();
    await fixture.device(CY);
    const [made, log] = await fixture.group(ana);
    const views = [made, bo.client.conversation(made.id)].map((chat) => {
      chat.members.subscribe(() => undefined);
      return { members: chat.members, timeline: chat.timeline() };
    });
    const commitWith = async (users: readonly string[]): Promise<void> => {
      fixture.tamper = ({ call }) => {
        if (call?.method !== 'Conversations.ListMembers') return undefined;
        fixture.tamper = () => undefined;
        return { result: { members: users.map((userId) => ({ userId })) } };
      };
      assert.equal(await fixture.outcome(ana.e2ee.changeKeys()), 'ok');
    };
    await fixture.until(() => views.every(({ members }) => members.get().items.length === 2));
    for (const count of [1, 2]) {
      await commitWith([ANA, BO, CY]);
      for (const { members, timeline } of views) {
        const notices = (): unknown[] =>
          timeline
            .get()
            .rows.filter((row) => row.is === 'service' && row.secured?.added?.includes(CY));
        await fixture.until(() => notices().length === count && members.get().items.length === 3);
        assert.deepEqual(members.get().items.at(-1), { userId: CY, unlisted: true });
      }
      await commitWith([ANA, BO]);
      for (const { members } of views) {
        await fixture.until(() => members.get().items.length === 2);
        assert.deepEqual(members.get().former, [CY]);
      }
    }
    assert.ok(log.written.every(({ body }) => body?.member === undefined));
  });

  for (const [outcome, response] of [
    ['late', undefined],
    ['lost', { error: { reason: 'COMMIT_UNKNOWN' } }],
  ] as const)
    for (const hasBody of [true, false])
      it(`decrypts a new DM if its first row arrives ${hasBody ? 'with' : 'without'} a body and the response is ${outcome}`, async () => {
        const [ana, bo] = await twoUsers();
        const { rows } = fixture.server.direct(ANA, BO);
        fixture.server.onFrame = (frame) => {
          const item = frame.rows?.items?.[0];
          const isFirst = hasBody && item !== undefined && rows.length === 1;
          return [isFirst ? { rows: { items: [{ ...item, rows }] } } : frame];
        };
        const respond = holdResponse(fixture.server, 'Messages.Send', response);
        const [own, theirs] = [ana.client.direct(BO), bo.client.direct(ANA)];
        const timelines = [own.timeline(), theirs.timeline()];
        const question = own.send(textContent('question'));
        await fixture.until(() => rows.length === 1);
        await fixture.sent(theirs.send(textContent('early')));
        await fixture.advance(500);
        respond();
        await fixture.sent(question);
        await fixture.sent(theirs.send(textContent('answer')));
        for (const timeline of timelines) {
          await fixture.until(() => getTexts(timeline).includes('answer'));
          assert.deepEqual(getTexts(timeline), ['early', 'question', 'answer']);
        }
        assert.ok(rows.every(({ body }) => body?.sealed !== undefined));
      });

  it('rejects call signals that are unencrypted, rerouted or under superseded keys', async () => {
    const [ana, bo] = await twoUsers();
    const [{ id }, log] = await fixture.group(ana);
    const sender = new SignalCodec(getEngine(ana.client), id);
    const recipient = new SignalCodec(getEngine(bo.client), id);
    const from = { userId: ANA, participantId: 'a' };
    const to = { userId: BO, participantId: 'b' };
    const route = { callId: 'c', from, to };
    const settle = <T>(work: Promise<T>): Promise<T> => fixture.outcome(work).then(() => work);
    const decode = async (text: string, change = {}): Promise<unknown> => {
      await fixture.until(() => bo.client.conversation(id).info.get().head === log.head);
      return settle(recipient.decode({ ...route, ...change }, text));
    };
    const signal = { sdp: 'offer' };
    const payload = await settle(sender.encode(route, signal));
    assert.deepEqual(await decode(payload), signal);
    assert.equal(await decode(JSON.stringify(signal)), undefined);
    assert.equal(await decode(payload, { callId: 'other' }), undefined);
    for (const change of [{ userId: CY }, { participantId: 'other' }]) {
      assert.equal(await decode(payload, { from: { ...from, ...change } }), undefined);
      assert.equal(await decode(payload, { to: { ...to, ...change } }), undefined);
    }
    // Another member knows the secret, but cannot sign as the sender.
    assert.equal(await decode(await settle(recipient.encode(route, signal))), undefined);
    await settle(ana.e2ee.changeKeys());
    assert.equal(await decode(payload), undefined);
    assert.deepEqual(await decode(await settle(sender.encode(route, signal))), signal);
  });

  it('shows a removed member whom the server keeps in the tree as a reader', async () => {
    const [ana] = await twoUsers();
    const [group, log] = await fixture.group(ana);
    const timeline = group.timeline();
    group.members.subscribe(() => undefined);
    log.members.delete(BO);
    fixture.server.append(log, ANA, { member: { change: 'removed', userIds: [BO] } });
    await fixture.until(() => group.members.get().former?.includes(BO) === true);
    const removal = log.head;
    fixture.tamper = ({ call }) =>
      call?.method === 'Conversations.ListMembers'
        ? { result: { members: [{ userId: ANA }, { userId: BO }] } }
        : undefined;
    await fixture.sent(group.send(textContent('without Bo')));
    fixture.tamper = () => undefined;
    // Any subsequent membership row triggers another commit.
    fixture.server.append(log, ANA, { member: { change: 'removed', userIds: [] } });
    await fixture.advance(1_000);
    const notices = timeline
      .get()
      .rows.filter((row) => row.is === 'service' && row.sequence > removal && row.secured?.added);
    assert.deepEqual(
      notices.map((row) => row.is === 'service' && row.secured?.added),
      [[BO]],
    );
    assert.deepEqual(group.members.get().items, [{ userId: ANA }, { userId: BO, unlisted: true }]);
  });

  it('shows the readers of a group if the server withholds the member list', async () => {
    const [ana] = await twoUsers();
    await fixture.device(CY);
    const [group] = await fixture.group(ana);
    fixture.tamper = ({ call }) =>
      call?.method === 'Conversations.ListMembers'
        ? { result: { members: [ANA, BO, CY].map((userId) => ({ userId })) } }
        : undefined;
    assert.equal(await fixture.outcome(ana.e2ee.changeKeys()), 'ok');
    fixture.tamper = ({ call }) =>
      call?.method === 'Conversations.ListMembers'
        ? { error: { reason: 'OVERLOADED' } }
        : undefined;
    group.members.subscribe(() => undefined);
    await fixture.advance(500);
    assert.deepEqual(
      group.members.get().items,
      [ANA, BO, CY].map((userId) => ({ userId })),
    );
  });

  it('sends nothing to a group that the server presents as a DM', async () => {
    const [ana] = await twoUsers();
    await fixture.device(CY);
    const log = new FakeConversation(groupConversationId(BO, crypto.randomUUID()), 'direct');
    const member = {
      role: 'member',
      joinSequence: 0,
      read: 0,
      delivered: 0,
      historyFrom: 1,
    } as const;
    for (const user of [ANA, BO, CY]) log.members.set(user, { ...member });
    log.encryption = 'mls';
    log.service({ created: {} }, fixture.server.tick());
    fixture.server.conversations.set(log.id, log);
    fixture.server.pushToUser(ANA, { conversations: { items: [log.getResource(ANA)] } });
    await fixture.advance(500);
    const chat = ana.client.conversation(log.id);
    const { accepted } = chat.send(textContent('for Bo only'));
    const outcome = await fixture.outcome(accepted);
    assert.doesNotMatch(fixture.received, /"kind":"app"/);
    assert.equal(outcome, 'ENCRYPTION_MISMATCH');
  });

  it('keeps a DM between two users if the server presents it as a group for one commit', async () => {
    const [ana] = await twoUsers();
    await fixture.device(CY);
    const chat = ana.client.direct(BO);
    await fixture.sent(chat.send(textContent('first')));
    const log = fixture.server.direct(ANA, BO);
    const { peerUserId: _peer, ...resource } = log.getResource(ANA);
    fixture.tamper = ({ call }) => {
      if (call?.method === 'Conversations.Get') return { result: { ...resource, kind: 'group' } };
      if (call?.method !== 'Conversations.ListMembers') return undefined;
      return { result: { members: [ANA, BO, CY].map((userId) => ({ userId })) } };
    };
    fixture.server.pushToUser(ANA, { conversations: { items: [{ ...resource, kind: 'group' }] } });
    await fixture.advance(500);
    fixture.received = '';
    assert.equal(await fixture.outcome(ana.e2ee.changeKeys()), 'ok');
    assert.ok(!fixture.received.includes(CY), 'no key package of the third user is claimed');
    assert.deepEqual([chat.info.get().kind, chat.info.get().peer], ['direct', BO]);
  });

  it('removes a third reader from a DM that a device first saw as a group', async () => {
    const [ana] = await twoUsers();
    await fixture.device(CY);
    const log = fixture.server.direct(ANA, BO);
    log.encryption = 'mls';
    log.service({ created: {} }, fixture.server.tick());
    const honest = log.getResource.bind(log);
    log.getResource = (user) => ({ ...honest(user), kind: 'group', peerUserId: '' });
    fixture.tamper = ({ call }) =>
      call?.method === 'Conversations.ListMembers'
        ? { result: { members: [ANA, BO, CY].map((userId) => ({ userId })) } }
        : undefined;
    fixture.server.pushToUser(ANA, { conversations: { items: [log.getResource(ANA)] } });
    await fixture.advance(500);
    await fixture.sent(ana.client.conversation(log.id).send(textContent('to a group of three')));
    const withCy = log.mlsCommit;
    await ana.client.stop();
    await ana.store.wipe('cache');
    log.getResource = honest;
    const deviceId = `dev_${ANA}_0`;
    const { client } = await fixture.startDevice(ANA, {
      e2ee: endToEnd(),
      store: ana.store,
      deviceId,
    });
    fixture.clients.push(client);
    await fixture.sent(client.direct(BO).send(textContent('for Bo only')));
    assert.ok((log.written.at(-1)?.body?.sealed?.mlsEpoch ?? 0) > withCy);
  });

  it('re-enables encryption after the server is restored from an earlier backup', async () => {
    const [ana] = await twoUsers();
    const { server } = fixture;
    const log = server.direct(ANA, BO);
    const before = server.postMessage(log, BO, 'before');
    fixture.tamper = ({ call }) => {
      if (call?.method !== 'Conversations.Update') return undefined;
      server.append(server.direct(ANA, BO), ANA, { update: { fields: ['encryption'] } });
      return { result: {} };
    };
    const chat = ana.client.direct(BO);
    const timeline = chat.timeline();
    assert.equal(await fixture.outcome(ana.e2ee.enable(chat.id)), 'ok');
    await fixture.until(() => chat.info.get().encrypted);
    await fixture.advance(500);
    const restored = new FakeConversation(log.id, 'direct');
    for (const [user, member] of log.members) restored.members.set(user, member);
    restored.epoch = log.epoch + 1;
    restored.add(before);
    server.conversations.set(log.id, restored);
    server.pushToUser(ANA, { conversations: { items: [restored.getResource(ANA)] } });
    await fixture.advance(1_000);
    assert.deepEqual(getTexts(timeline), ['before']);
    await fixture.sent(chat.send(textContent('secret')));
    await fixture.until(() => getTexts(timeline).includes('secret'));
    assert.deepEqual(getTexts(timeline), ['before', 'secret']);
    assert.doesNotMatch(fixture.received, /secret/);
  });

  it('sends no plaintext to a new group whose encryption flag the server drops', async () => {
    const [ana] = await twoUsers();
    fixture.tamper = ({ call }) => {
      if (call?.method === 'Conversations.Create')
        Object.assign(call.request as object, { encryption: 'none' });
      return undefined;
    };
    const group = ana.client.encrypted?.createGroup({ name: 'secret name', members: [BO] });
    assert.ok(group !== undefined);
    const { accepted } = group.send(textContent('secret text'));
    accepted.catch(() => undefined);
    await fixture.until(() => group.info.get().onServer);
    await fixture.advance(200_000);
    assert.equal(await fixture.outcome(accepted), 'ENCRYPTION_MISMATCH');
    assert.equal(group.info.get().encrypted, true);
    assert.doesNotMatch(fixture.received, /secret/);
  });

  it('sends no plaintext when only another device of the account has seen encryption', async () => {
    const [ana] = await twoUsers();
    const plain = fixture.server.group(BO, '00000000-0000-4000-8000-000000000001', {
      name: 'Crew',
      members: [ANA],
    });
    const files = mediaFiles();
    const e2ee = endToEnd({ packagesMax: 3 });
    const laptop = createClient({
      url: 'http://fake',
      credential: async () => ({ token: 'token', userId: ANA, deviceId: 'laptop' }),
      transports: [fixture.server.createTransport(ANA, 'laptop')],
      ...{ host: ana.host, e2ee, media: files },
    });
    fixture.clients.push(laptop);
    await laptop.start();
    await fixture.until(() => e2ee.state.get().phase === 'locked');
    const chat = laptop.conversation(plain.id);
    await fixture.sent(chat.send(textContent('not encrypted yet')));
    // Only notify the first device that the group is now encrypted.
    const resource = { ...plain.getResource(ANA), encryption: 'mls' as const };
    fixture.server
      .getConnections(ANA)
      .find(({ deviceId }) => deviceId !== 'laptop')
      ?.push({ conversations: { items: [resource] } });
    await fixture.until(() => fixture.keys.vaults.get(ANA)?.has('encrypted') === true);
    await fixture.advance(61_000);
    assert.equal(chat.info.get().encrypted, false);
    chat.send(textContent('secret text'), {
      files: [{ blob: new Blob(['x']), name: 'secret file', plain: true }],
    });
    chat.send(textContent('secret text'));
    chat.update({ name: 'secret name' }).catch(() => undefined);
    laptop.search({ text: 'secret', in: chat.id }).subscribe(() => undefined);
    assert.equal(await fixture.outcome(chat.bots.run(BO, 'secret command')), 'ENCRYPTION_MISMATCH');
    await fixture.until(
      () => fixture.received.includes('Media.Create') && chat.info.get().encrypted,
    );
    await fixture.advance(2_000);
    assert.doesNotMatch(fixture.received, /secret/);
  });

  it('keeps the plaintext history if the vault reports encryption before the server does', async () => {
    const [ana] = await twoUsers();
    const log = fixture.server.group(BO, '00000000-0000-4000-8000-000000000002', {
      name: 'Crew',
      members: [ANA],
    });
    const chat = ana.client.conversation(log.id);
    const timeline = chat.timeline();
    fixture.keys.vaults.get(ANA)?.set('encrypted', { version: 1, sealed: btoa(log.id) });
    fixture.server.cut();
    await fixture.until(() => chat.info.get().encrypted);
    fixture.server.pushToUser(ANA, { conversations: { items: [log.getResource(ANA)] } });
    fixture.server.postMessage(log, BO, 'in plaintext');
    await fixture.advance(500);
    assert.deepEqual(getTexts(timeline), ['in plaintext']);
    fixture.server.append(log, BO, { update: { fields: ['encryption'] } });
    await fixture.sent(chat.send(textContent('encrypted')));
    await fixture.until(() => getTexts(timeline).includes('encrypted'));
    assert.deepEqual(getTexts(timeline), ['in plaintext', 'encrypted']);
  });

  it('sends nothing to an encrypted conversation if it was created without encryption', async () => {
    const [ana] = await twoUsers();
    const [{ id }] = await fixture.group(ana);
    const { client } = await fixture.startDevice(BO);
    fixture.clients.push(client);
    const chat = client.conversation(id);
    for (const attempt of [
      () => chat.send(textContent('secret')).accepted,
      () => chat.update({ name: 'secret' }),
      () => chat.bots.run(ANA, 'secret'),
    ])
      assert.equal(await fixture.outcome(attempt()), 'ENCRYPTION_MISMATCH');
    assert.doesNotMatch(fixture.received, /secret/);
  });

  it('gives an edit the expiry of its message', async () => {
    const [ana] = await twoUsers();
    const [group, log] = await fixture.group(ana);
    group.timeline();
    const { key } = await fixture.sent(
      group.send({ ...textContent('first'), expireAfterMs: 3_600_000 }),
    );
    const endMs = (log.written.at(-1)?.timeMs ?? 0) + 3_600_000;
    await fixture.sent(group.edit(key, textContent('second')));
    const { timeMs = 0, body } = log.written.at(-1) ?? {};
    const editEndMs = timeMs + (body?.sealed?.expireAfterMs ?? Infinity);
    // The fake server's clock does not advance, but the client's does.
    assert.ok(editEndMs <= endMs + 1_000 && editEndMs > endMs - 600_000, `${editEndMs - endMs}`);
  });

  for (const deleter of ['its author', 'an admin while the author is offline'])
    it(`deletes all edits of a message that is deleted by ${deleter}`, async () => {
      const [ana, bo] = await twoUsers();
      const [admin, log] = await fixture.group(ana);
      const author = bo.client.conversation(admin.id);
      const timeline = admin.timeline();
      author.timeline();
      const { key } = await fixture.sent(author.send(textContent('first')));
      const first = log.head;
      for (const text of ['second', 'third'])
        await fixture.sent(author.edit(key, textContent(text)));
      await fixture.until(() => getTexts(timeline).includes('third'));
      if (deleter === 'its author') await ana.client.stop();
      else await bo.client.stop();
      const remaining = deleter === 'its author' ? author : admin;
      const shown = remaining.timeline();
      await fixture.sent(remaining.remove(key, 'all'));
      await fixture.until(() =>
        log.rows.slice(first - 1).every(({ body }) => body?.sealed === undefined),
      );
      await fixture.advance(1_000);
      assert.equal(
        messages(shown).filter((row) => row.deleted).length,
        1,
        'edits leave no placeholder',
      );
    });
});
