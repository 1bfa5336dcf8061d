import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import {
  ANA,
  BO,
  messages,
  type TestDevice,
  textContent,
  getTexts,
  ClientFixture,
} from '../../test/client-fixture.ts';
import type { Conversation } from '../conversation-interface.ts';
import type { LogRow } from '../protocol/contract.ts';
import type { OutboxEntry } from './outbox-entry.ts';
import { type CacheTable, type OwnTable, type StorePort, under } from '../storage/store-port.ts';
import { memoryStore } from '../storage/memory.ts';

const OWN: readonly OwnTable[] = ['meta', 'outbox', 'lanes', 'drafts', 'groups'];
const CACHE: readonly CacheTable[] = ['meta', 'conversations', 'messages', 'users'];

/** Takes a snapshot of a database. A snapshot that leaves out the cache also simulates the browser having cleared the cache. */
async function snapshotStore(store: StorePort, what: 'whole' | 'own'): Promise<StorePort> {
  const copy = memoryStore();
  const fence = await copy.claim();
  for (const table of OWN) {
    const puts = (await store.readOwn(table, under())).map((pair) => ({ table, ...pair }));
    await copy.writeOwn(puts, fence);
  }
  for (const table of what === 'own' ? [] : CACHE) {
    const puts = (await store.readCache(table, under())).map((pair) => ({ table, ...pair }));
    await copy.writeCache(puts, fence);
  }
  return copy;
}

/** Ana's phone and its backups. */
class RestoreFixture {
  readonly fixture: ClientFixture = new ClientFixture();
  readonly #store: StorePort = memoryStore();
  #seed = 90;

  first(): Promise<TestDevice> {
    return this.fixture.startDevice(ANA, { store: this.#store, deviceId: 'dev_ana' });
  }

  async offline(): Promise<void> {
    this.fixture.server.isUp = false;
    this.fixture.server.cut();
    await this.fixture.advance(100);
  }

  backup(): Promise<StorePort> {
    return snapshotStore(this.#store, 'own');
  }

  /**
   * Creates a backup that includes the cache. It contains some messages that were sent to Bo and one that was written
   * offline.
   */
  async wholeBackup(sent: readonly string[], kept: string): Promise<StorePort> {
    const ana = await this.first();
    for (const text of sent) ana.client.direct(BO).send(textContent(text));
    await this.fixture.advance(300);
    await this.offline();
    ana.client.direct(BO).send(textContent(kept));
    await this.fixture.advance(100);
    await ana.client.stop();
    this.fixture.server.isUp = true;
    return snapshotStore(this.#store, 'whole');
  }

  /**
   * Creates a backup without the cache. Its pending sends are queued behind a message that is later dropped, which
   * shifts all of their sequence numbers.
   */
  async skewedBackup(phone: TestDevice, chat: Conversation, write: () => void): Promise<StorePort> {
    await this.offline();
    const dropped = chat.send(textContent('dropped'));
    dropped.accepted.catch(() => undefined);
    write();
    await this.fixture.advance(100);
    const backup = await this.backup();
    assert.equal(dropped.cancel(), true);
    await this.live(phone, 5_000);
    return backup;
  }

  async live(phone: TestDevice, ms: number): Promise<void> {
    this.fixture.server.isUp = true;
    await this.fixture.advance(ms);
    await phone.client.stop();
  }

  /** Starts a phone from an old database, using a different random seed. Incoming frames are delayed. */
  restored(store: StorePort): TestDevice {
    const phone = this.fixture.createDevice(ANA, {
      store,
      deviceId: 'dev_ana',
      seed: this.#seed++,
    });
    const isOnItsWay = new WeakSet<object>();
    this.fixture.server.onFrame = (frame, connection) => {
      if (isOnItsWay.has(frame)) return [frame];
      isOnItsWay.add(frame);
      phone.host.after(100, () => connection.pushRaw(frame));
      return [];
    };
    return phone;
  }
}

/** Returns Ana's messages in log order. `-` marks a row without text. */
function getOwnTexts(rows: readonly LogRow[]): string[] {
  return rows
    .filter(({ senderUserId }) => senderUserId === ANA)
    .map(({ body }) => (body?.edit?.message ?? body?.message)?.text?.body ?? '-');
}

describe('a restored database', () => {
  it('settles existing messages by key and sends the rest under a new outbox when a number is reused (S5, case 11)', async () => {
    const r = new RestoreFixture();
    const backup = await r.wholeBackup(['1', '2'], 'kept');
    const first = await r.first();
    await r.fixture.advance(2_000);
    first.client.direct(BO).send(textContent('after the backup'));
    await r.live(first, 500);
    // The backup still has 'kept' in its queue, and the sequence numbers that it would assign next have already been
    // used.
    const restored = r.restored(backup);
    await restored.client.start();
    const timeline = restored.client.direct(BO).timeline();
    restored.client.direct(BO).send(textContent('new one'));
    await r.fixture.advance(5_000);
    const expected = ['1', '2', 'kept', 'after the backup', 'new one'];
    const { rows } = r.fixture.server.direct(ANA, BO);
    assert.deepEqual(getOwnTexts(rows), expected);
    assert.deepEqual(getTexts(timeline), expected);
    assert.notEqual(rows[4]?.outboxId, rows[0]?.outboxId);
  });

  it('finds existing messages even beyond pages that were truncated for size (S5)', async () => {
    const r = new RestoreFixture();
    const backup = await r.wholeBackup(['1'], 'kept');
    const first = await r.first();
    const later = Array.from({ length: 40 }, (_, i) => `later ${i}`);
    for (const text of later) first.client.direct(BO).send(textContent(text));
    await r.live(first, 5_000);
    // Send more messages than a resume can deliver.
    const conversation = r.fixture.server.direct(ANA, BO);
    for (let i = 0; i < 300; i++) r.fixture.server.postMessage(conversation, BO, `away ${i}`);
    r.fixture.server.pageMessagesMax = 40;
    const restored = r.restored(backup);
    await restored.client.start();
    await r.fixture.advance(10_000);
    assert.deepEqual(getOwnTexts(conversation.rows), ['1', 'kept', ...later]);
    assert.deepEqual(await restored.store.readOwn('outbox', under()), []);
  });

  for (const missed of [0, 40, 300])
    it(`does not duplicate pending messages that were sent after the backup, followed by ${missed} other messages (S5, case 11)`, async () => {
      const r = new RestoreFixture();
      const ana = await r.first();
      await r.offline();
      const texts = Array.from({ length: 30 }, (_, i) => `c${i}`);
      for (const text of texts) ana.client.direct(BO).send(textContent(text));
      await r.fixture.advance(100);
      const backup = await r.backup();
      await r.live(ana, 30_000);
      const conversation = r.fixture.server.direct(ANA, BO);
      for (let i = 0; i < missed; i++) r.fixture.server.postMessage(conversation, BO, `away ${i}`);
      const restored = r.restored(backup);
      await restored.client.start();
      // Loading a page of rows resolves some of the pending sends, but their sequence numbers do not prove anything
      // about the remaining sends.
      restored.client.direct(BO).timeline();
      restored.client.direct(BO).send(textContent('new'));
      await r.fixture.advance(30_000);
      assert.deepEqual(getOwnTexts(conversation.rows), [...texts, 'new']);
      assert.deepEqual(await restored.store.readOwn('outbox', under()), []);
    });

  it('draws no conclusion about higher numbers from a number skipped by a rejection (S5)', async () => {
    const r = new RestoreFixture();
    const ana = await r.first();
    const chat = ana.client.direct(BO);
    const { key } = chat.send(textContent('first'));
    await r.fixture.advance(300);
    await r.offline();
    chat.edit(key, textContent('edited')).accepted.catch(() => undefined);
    for (const text of ['c', 'd', 'e']) chat.send(textContent(text));
    await r.fixture.advance(100);
    const backup = await r.backup();
    const conversation = r.fixture.server.direct(ANA, BO);
    // Delete the target, so that the edit is rejected both before and after the restore.
    r.fixture.server.append(conversation, BO, { delete: { target: { sequence: 1 } } });
    await r.live(ana, 30_000);
    for (let i = 0; i < 60; i++) r.fixture.server.postMessage(conversation, BO, `away ${i}`);
    await r.restored(backup).client.start();
    await r.fixture.advance(30_000);
    assert.deepEqual(getOwnTexts(conversation.rows), ['-', 'c', 'd', 'e']);
  });

  it('is not compared with a conversation that the list has not included yet (S5)', async () => {
    const r = new RestoreFixture();
    const ana = await r.first();
    const group = ana.client.createGroup({ name: 'g', members: [BO] });
    group.send(textContent('one'));
    await r.fixture.advance(500);
    const backup = await r.skewedBackup(ana, group, () => void group.send(textContent('x')));
    let rejections = 0;
    r.fixture.server.onRequest = ({ call }) => {
      if (call?.method !== 'Sync.ListConversations' || rejections++ > 0) return undefined;
      return { error: { reason: 'OVERLOADED', retryAfterMs: 1_000 } };
    };
    await r.restored(backup).client.start();
    await r.fixture.advance(60_000);
    assert.ok(rejections > 1);
    const rows = r.fixture.server.conversations.get(group.id)?.rows ?? [];
    // The message that was dropped after the backup is now sent, because the backup predates the drop.
    assert.deepEqual(getOwnTexts(rows).slice(-3), ['one', 'x', 'dropped']);
  });

  it('finds a send that failed before the backup and was retried after it, however late (S5, S6)', async () => {
    const r = new RestoreFixture();
    const ana = await r.first();
    const chat = ana.client.direct(BO);
    chat.send(textContent('one'));
    await r.fixture.advance(300);
    await r.offline();
    const late = chat.send(textContent('x'));
    late.accepted.catch(() => undefined);
    await ana.host.advance(24 * 3_600_000 + 5_000);
    assert.equal(late.state.get().is, 'FAILED');
    const backup = await r.backup();
    r.fixture.server.isUp = true;
    await r.fixture.advance(40_000);
    chat.send(textContent('y'));
    await r.fixture.advance(1_000);
    late.retry();
    await r.live(ana, 1_000);
    const conversation = r.fixture.server.direct(ANA, BO);
    for (let i = 0; i < 500; i++) r.fixture.server.postMessage(conversation, BO, `away ${i}`);
    const restored = r.restored(backup);
    // Set the phone's clock several days ahead.
    const nowMs = restored.host.nowMs.bind(restored.host);
    restored.host.nowMs = () => nowMs() + 5 * 86_400_000;
    await restored.client.start();
    const timeline = restored.client.direct(BO).timeline();
    await r.fixture.advance(1_000);
    messages(timeline)
      .find((row) => row.content?.text?.body === 'x')
      ?.pending?.retry();
    await r.fixture.advance(30_000);
    assert.deepEqual(getOwnTexts(conversation.rows), ['one', 'y', 'x']);
    assert.deepEqual(await restored.store.readOwn('outbox', under()), []);
  });

  it('does not duplicate messages sent under a new outbox when the same backup is restored twice (S5)', async () => {
    const r = new RestoreFixture();
    const ana = await r.first();
    const group = ana.client.createGroup({ name: 'g', members: [BO] });
    await r.fixture.advance(500);
    await r.offline();
    const refs = ['x1', 'x2', 'x3'].map((text) => group.send(textContent(text)));
    await r.fixture.advance(100);
    const backup = await r.backup();
    // After the backup, use up more client sequence numbers, but only in the direct conversation. The backup does not
    // know about them.
    ana.client.direct(BO).send(textContent('unknown'));
    for (const ref of refs) {
      ref.accepted.catch(() => undefined);
      assert.equal(ref.cancel(), true);
    }
    await r.live(ana, 5_000);
    // Delay the first send to the group until a new outbox has been created.
    let isSlow = true;
    r.fixture.server.onRequest = ({ send }) => {
      if (send?.to !== group.id || !isSlow) return undefined;
      isSlow = false;
      return { error: { reason: 'SLOW_MODE', retryAfterMs: 3_000 } };
    };
    for (const text of ['new 1', 'new 2']) {
      const restored = r.restored(await snapshotStore(backup, 'own'));
      await restored.client.start();
      restored.client.direct(BO).send(textContent(text));
      await r.fixture.advance(10_000);
      await restored.client.stop();
      const rows = r.fixture.server.conversations.get(group.id)?.rows ?? [];
      const direct = getOwnTexts(r.fixture.server.direct(ANA, BO).rows);
      assert.equal(direct.at(-1), text);
      const texts = getOwnTexts(rows).filter((each) => each !== '-');
      assert.deepEqual(texts, ['x1', 'x2', 'x3']);
    }
  });

  for (const isNumbered of [false, true])
    it(`after rejoining, cannot read the rows that may hold ${isNumbered ? 'a number: it asks' : 'it: its writer decides'} (S5, S6)`, async () => {
      const r = new RestoreFixture();
      const ana = await r.first();
      const group = ana.client.createGroup({ name: 'g', members: [BO] });
      await r.fixture.advance(500);
      const conversation = r.fixture.server.conversations.get(group.id);
      assert.ok(conversation);
      // At the time of the backup, the message has either been sent with its response lost, or not been sent at all.
      r.fixture.server.onFrame = (frame) => (frame.commit === undefined ? [frame] : []);
      if (!isNumbered) await r.offline();
      group.send(textContent('x'));
      await r.fixture.advance(100);
      const backup = await r.backup();
      r.fixture.server.onFrame = (frame) => [frame];
      await r.live(ana, 5_000);
      for (let i = 0; i < 5; i++) r.fixture.server.postMessage(conversation, BO, `away ${i}`);
      const member = conversation.members.get(ANA);
      assert.ok(member);
      conversation.members.set(ANA, { ...member, historyFrom: conversation.head });
      const restored = r.restored(backup);
      await restored.client.start();
      const timeline = restored.client.conversation(group.id).timeline();
      await r.fixture.advance(10_000);
      assert.deepEqual(getOwnTexts(conversation.rows), ['x']);
      const x = (): ReturnType<typeof messages>[number] | undefined =>
        messages(timeline).find((row) => row.content?.text?.body === 'x');
      const unknown = { is: 'FAILED', reason: 'COMMIT_UNKNOWN', retryable: true };
      if (isNumbered) assert.deepEqual(await restored.store.readOwn('outbox', under()), []);
      else assert.deepEqual(x()?.state?.get(), unknown);
      // New messages are not blocked.
      restored.client.conversation(group.id).send(textContent('now'));
      await r.fixture.advance(1_000);
      assert.deepEqual(getOwnTexts(conversation.rows), ['x', 'now']);
      if (isNumbered) return;
      x()?.pending?.retry();
      await r.fixture.advance(1_000);
      assert.deepEqual(getOwnTexts(conversation.rows), ['x', 'now', 'x']);
    });

  it('searches for an edit only in the rows above those known when it was written (S5)', async () => {
    const r = new RestoreFixture();
    const ana = await r.first();
    const chat = ana.client.direct(BO);
    const { key } = chat.send(textContent('one'));
    const conversation = r.fixture.server.direct(ANA, BO);
    await r.fixture.advance(300);
    for (let i = 0; i < 20; i++) r.fixture.server.postMessage(conversation, BO, `before ${i}`);
    await r.fixture.advance(300);
    const backup = await r.skewedBackup(ana, chat, () => {
      for (const text of ['edited', 'edited again']) chat.edit(key, textContent(text));
    });
    // Place the second edit more than a full page of rows later.
    const [second] = conversation.rows.splice(22, 1);
    assert.equal(second?.body?.edit?.message?.text?.body, 'edited again');
    for (let i = 0; i < 450; i++) r.fixture.server.postMessage(conversation, BO, `away ${i}`);
    conversation.rows.push({ ...second, sequence: conversation.head + 1 });
    const cursors: unknown[] = [];
    r.fixture.server.onRequest = ({ call }) => {
      if (call?.method === 'Messages.ListRows')
        cursors.push((call.request as { cursor: { sequence: number } }).cursor.sequence);
      return undefined;
    };
    const restored = r.restored(backup);
    await restored.client.start();
    await r.fixture.advance(10_000);
    assert.deepEqual(getOwnTexts(conversation.rows), ['one', 'edited', 'edited again', 'dropped']);
    assert.deepEqual(await restored.store.readOwn('outbox', under()), []);
    assert.equal(cursors[0], 21);
  });

  it('ignores positions that were known in another epoch (S5)', async () => {
    const r = new RestoreFixture();
    const ana = await r.first();
    const chat = ana.client.direct(BO);
    chat.send(textContent('one'));
    await r.fixture.advance(300);
    const backup = await r.skewedBackup(ana, chat, () => void chat.send(textContent('two')));
    // Send more messages than a sync can deliver.
    const conversation = r.fixture.server.direct(ANA, BO);
    for (let i = 0; i < 60; i++) r.fixture.server.postMessage(conversation, BO, `away ${i}`);
    const fence = await backup.claim();
    for (const { key, value } of await backup.readOwn('outbox', under())) {
      const changed = { ...(value as OutboxEntry), above: { epoch: 6, sequence: 1_000 } };
      await backup.writeOwn([{ table: 'outbox', key, value: changed }], fence);
    }
    await r.restored(backup).client.start();
    await r.fixture.advance(10_000);
    assert.deepEqual(getOwnTexts(conversation.rows), ['one', 'two', 'dropped']);
  });

  it('needs one sync for a send that was only pending across a restart, and a page only if others sent messages (S5)', async () => {
    for (const missed of [0, 3]) {
      const r = new RestoreFixture();
      const ana = await r.first();
      ana.client.direct(BO).send(textContent('one'));
      await r.fixture.advance(300);
      await r.offline();
      ana.client.direct(BO).send(textContent('two'));
      await r.fixture.advance(100);
      await ana.client.stop();
      const conversation = r.fixture.server.direct(ANA, BO);
      for (let i = 0; i < missed; i++) r.fixture.server.postMessage(conversation, BO, `away ${i}`);
      r.fixture.server.isUp = true;
      const calls: string[] = [];
      r.fixture.server.onRequest = ({ call }) => {
        if (call?.method === 'Sync.SyncConversation' || call?.method === 'Messages.List')
          calls.push(`${call.method} ${String((call.request as { limit?: number }).limit)}`);
        return undefined;
      };
      await r.first();
      assert.deepEqual(getOwnTexts(conversation.rows), ['one', 'two']);
      const page = missed === 0 ? [] : [`Messages.List ${missed}`];
      assert.deepEqual(calls, ['Sync.SyncConversation 50', ...page]);
    }
  });
});
