import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA, BO, CY } from '../../test/client-fixture.ts';
import type { E2eeDevice } from '../../test/e2ee-device.ts';
import { DM, E2eeFixture } from '../../test/e2ee-fixture.ts';
import type { Body, ConversationId, Message } from '../protocol/contract.ts';
import { directConversationId } from '../protocol/ids.ts';
import { memoryStore } from '../storage/memory.ts';
import { decryptPush, type EncryptedPush } from './decrypt-push.ts';

/** Ana writes to Bo, whose app has been closed since he read her first message. */
class ClosedApp {
  readonly fixture = new E2eeFixture();
  ana!: E2eeDevice;
  bo!: E2eeDevice;
  id: ConversationId = DM;
  cached: Message[] = [];

  static async start(isGroup = false): Promise<ClosedApp> {
    const app = new ClosedApp();
    app.ana = await app.fixture.startReadyDevice(ANA, 'a1');
    app.bo = await app.fixture.startReadyDevice(BO, 'b1');
    if (isGroup) {
      await app.fixture.startReadyDevice(CY, 'c1');
      app.id = app.fixture.server.createGroup(1, [ANA, BO, CY]).id;
    }
    await app.ana.write(app.id, 'first');
    await app.bo.read(app.id);
    return app;
  }

  async write(text: string, from = this.ana): Promise<EncryptedPush> {
    const rows = (): readonly Message[] => this.fixture.server.logs.get(this.id)?.rows ?? [];
    const toRow = (sequence: number): EncryptedPush['encrypted'] => {
      const { senderUserId = '', clientMessageId = '', content } = rows()[sequence - 1] ?? {};
      const { mlsEpoch = 0, ciphertext = '', previous = 0 } = content?.sealed ?? {};
      return { senderUserId, clientMessageId, mlsEpoch, ciphertext, previous };
    };
    const sequence = await from.write(this.id, text);
    const row = toRow(sequence);
    const encrypted = { ...row, commit: toRow(row.mlsEpoch) };
    return { conversationId: this.id, sequence, encrypted };
  }

  async decrypt(push: EncryptedPush): ReturnType<typeof decryptPush> {
    const store = memoryStore();
    await store.open();
    const fence = await store.claim();
    const own = [...this.bo.storage.values()].map((pair) => ({ table: 'meta' as const, ...pair }));
    await store.writeOwn(own, fence);
    const resource = { kind: this.id === DM ? 'direct' : 'group', name: 'Crew' };
    await store.writeCache(
      [
        { table: 'conversations', key: [this.id], value: { resource } },
        ...this.cached.map((value) => ({
          table: 'messages' as const,
          key: [this.id, value.sequence],
          value,
        })),
      ],
      fence,
    );
    return decryptPush(push, { userId: BO, store });
  }

  async readText(push: EncryptedPush): Promise<string | undefined> {
    return (await this.decrypt(push))?.content.text?.body;
  }
}

function change(push: EncryptedPush, fields: object): EncryptedPush {
  return { ...push, encrypted: { ...push.encrypted, ...fields } };
}

describe('decrypting a push', () => {
  it('returns the message, unless the server changed its sender, conversation or content', async () => {
    const app = await ClosedApp.start();
    const push = await app.write('hello');
    assert.deepEqual(await app.decrypt(push), {
      senderUserId: ANA,
      content: { text: { body: 'hello' } },
    });
    const { ciphertext } = push.encrypted;
    const forged = [
      change(push, { senderUserId: CY }),
      change(push, { clientMessageId: 'another' }),
      change(push, { ciphertext: ciphertext.slice(0, 40) + ciphertext.slice(44) }),
      { ...change(push, { senderUserId: CY }), conversationId: directConversationId(BO, CY) },
      await app.write('Bo’s own message', app.bo),
    ];
    for (const each of forged) assert.equal(await app.decrypt(each), undefined);
  });

  it('returns nothing for other rows, or for a silent or disappearing message', async () => {
    const app = await ClosedApp.start();
    const push = await app.write('hello');
    const [text, target] = [{ body: 'hello' }, { sequence: 2 }];
    const bodies: Body[] = [
      { message: { text } },
      { edit: { target, message: { text } } },
      { reaction: { target, emoji: '👍', op: 'add' } },
      { message: { text, silent: true } },
      { message: { text, expireAfterMs: 60_000 } },
    ];
    const texts = bodies.map(async (body) => {
      const { sealed } = await app.ana.port.seal(DM, body, { key: push.encrypted.clientMessageId });
      return app.readText(change(push, { ciphertext: sealed?.ciphertext }));
    });
    assert.deepEqual(await Promise.all(texts), ['hello', ...bodies.slice(1).map(() => undefined)]);
  });

  it('returns nothing for a message that the device has at another position, or as deleted', async () => {
    const app = await ClosedApp.start();
    const push = await app.write('yes');
    const row = { sequence: push.sequence, clientMessageId: push.encrypted.clientMessageId };
    app.cached = [row];
    assert.equal(await app.readText(push), 'yes');
    assert.equal(await app.readText({ ...push, sequence: 9 }), undefined);
    app.cached = [{ ...row, deleted: true }];
    assert.equal(await app.readText(push), undefined);
  });

  it('applies one new commit, and rejects the keys from before a known commit', async () => {
    const app = await ClosedApp.start(true);
    const log = app.fixture.server.logs.get(app.id) ?? assert.fail();
    const before = await app.write('before');
    assert.equal(await app.readText(change(before, { senderUserId: CY })), undefined);
    app.fixture.server.changeMembers(log, CY, 'removed');
    const after = await app.write('after');
    assert.deepEqual(await app.decrypt(after), {
      senderUserId: ANA,
      group: { name: 'Crew' },
      content: { text: { body: 'after' } },
    });
    assert.equal(await app.readText(change(after, { commit: undefined })), undefined);
    app.fixture.server.changeMembers(log, CY, 'added');
    const later = await app.write('two commits later');
    assert.equal(await app.readText(later), undefined);
    assert.equal(await app.readText(before), 'before');
    await app.bo.read(app.id);
    assert.equal(await app.readText(later), 'two commits later');
    assert.equal(await app.readText(before), undefined);
  });

  it('returns nothing if the new commit gives the sender another key', async () => {
    const app = await ClosedApp.start(true);
    const log = app.fixture.server.logs.get(app.id) ?? assert.fail();
    const cy = await app.fixture.startDevice(CY, 'c2');
    app.fixture.server.changeMembers(log, CY, 'removed');
    await cy.e2ee.beginAnew();
    app.fixture.server.changeMembers(log, CY, 'added');
    const fromAna = await app.write('welcome back');
    const fromCy = await app.write('it is me', cy);
    assert.equal(fromCy.encrypted.mlsEpoch, fromAna.encrypted.mlsEpoch);
    assert.equal(await app.readText(fromAna), 'welcome back');
    assert.equal(await app.readText(fromCy), undefined);
  });
});
