import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA, BO, getTexts, ClientFixture } from '../../test/client-fixture.ts';
import type { ServerFrame } from '../protocol/contract.ts';

const GROUP = '11111111-1111-4111-8111-111111111111';

/** While `page` is set, the server returns it for every list. */
class PartialFixture extends ClientFixture {
  readonly lists: unknown[] = [];
  readonly methods: string[] = [];
  page: object | undefined;

  constructor() {
    super();
    this.server.onRequest = ({ call }) => {
      if (call !== undefined) this.methods.push(call.method);
      if (call?.method !== 'Sync.ListConversations') return undefined;
      this.lists.push(call.request);
      return this.page && { result: this.page };
    };
  }

  pushToAll(frame: ServerFrame): void {
    for (const connection of this.server.connections) connection.pushRaw(frame);
  }
}

describe('a server with unavailable conversations', () => {
  it('lets a new device go live with a partial list, and the list completes by itself', async () => {
    const fixture = new PartialFixture();
    const direct = fixture.server.direct(ANA, BO);
    fixture.server.postMessage(direct, BO, 'hi');
    const group = fixture.server.group(BO, GROUP, { name: 'Crew', members: [ANA] });
    const unavailable = { conversationIds: [group.id] };
    fixture.page = { conversations: [direct.getResource(ANA)], unavailable };
    const { client } = await fixture.startDevice(ANA);
    const all = client.conversations({ filter: 'all' });
    assert.deepEqual(fixture.lists[0], { pageSize: 30, allowPartial: true });
    assert.deepEqual([client.connection.get().phase, all.get().total], ['live', 1]);
    assert.deepEqual(client.connection.get().unavailable, unavailable);
    await fixture.advance(20_000);
    assert.equal(fixture.lists.length, 4, 'the delay doubles from 2 s');
    fixture.page = undefined;
    await fixture.advance(60_000);
    assert.deepEqual([all.get().total, fixture.lists.length], [2, 5]);
    assert.equal(client.connection.get().unavailable, undefined);
  });

  it('leaves cached conversations in place when a partial list omits them', async () => {
    const fixture = new PartialFixture();
    fixture.server.postMessage(fixture.server.direct(ANA, BO), BO, 'hi');
    const { client } = await fixture.startDevice(ANA);
    const timeline = client.direct(BO).timeline();
    await fixture.advance(1_000);
    fixture.page = { unavailable: { all: true } };
    fixture.methods.length = 0;
    fixture.pushToAll({ gap: { scope: 'all', reason: 'RESYNC' } });
    await fixture.advance(1_000);
    const { total, freshness } = client.conversations({ filter: 'all' }).get();
    assert.deepEqual([total, freshness, getTexts(timeline)], [1, 'cached', ['hi']]);
    assert.deepEqual(fixture.methods, ['Sync.ListConversations']);
  });

  it('reports the conversations of an `unavailable` frame until an empty frame arrives', async () => {
    const fixture = new PartialFixture();
    const { client } = await fixture.startDevice(ANA);
    const unavailable = { conversationIds: [fixture.server.direct(ANA, BO).id] };
    fixture.pushToAll({ unavailable });
    await fixture.advance(100);
    assert.deepEqual(client.connection.get().unavailable, unavailable);
    fixture.pushToAll({ unavailable: {} });
    await fixture.advance(100);
    assert.equal(client.connection.get().unavailable, undefined);
  });
});
