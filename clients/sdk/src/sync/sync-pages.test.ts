import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { memoryStore } from '../storage/memory.ts';
import { bindMethods } from '../../test/store-methods.ts';
import {
  ANA,
  BO,
  type TestDevice,
  type TestDeviceOptions,
  getTexts,
  ClientFixture,
} from '../../test/client-fixture.ts';

const SYNC = 'Sync.SyncConversation';
const LIST = 'Sync.ListConversations';

/** Creates a phone that was offline while all of its cached messages were edited. Each sync page contains one edit. */
async function setUpOfflineEdits(
  edits: number,
  o: TestDeviceOptions = {},
): Promise<{ world: ClientFixture; ana: TestDevice }> {
  const fixture = new ClientFixture();
  const talk = fixture.server.direct(ANA, BO);
  for (let i = 1; i <= edits; i++) fixture.server.postMessage(talk, BO, `m${i}`);
  const ana = await fixture.startDevice(ANA, o);
  const timeline = ana.client.direct(BO).timeline();
  await fixture.advance(300);
  timeline.close();
  fixture.server.isUp = false;
  fixture.server.cut();
  await fixture.advance(100);
  for (let n = 1; n <= edits; n++)
    fixture.server.append(talk, BO, {
      edit: { target: { sequence: n }, message: { text: { body: `e${n}` } } },
    });
  // Send more messages than a resume can deliver.
  for (let i = 0; i < 260; i++) fixture.server.postMessage(talk, BO, `away ${i}`);
  fixture.server.pageMessagesMax = 1;
  fixture.server.calls.length = 0;
  fixture.server.isUp = true;
  ana.host.emitSignal('online');
  return { world: fixture, ana };
}

function count(fixture: ClientFixture, method: string): number {
  return fixture.server.calls.filter((each) => each === method).length;
}

describe('paginated sync', () => {
  it('reads an unusually large number of change pages once each and completes', async () => {
    const { world, ana } = await setUpOfflineEdits(450);
    await world.advance(20_000);
    assert.equal(count(world, SYNC), 450);
    const timeline = ana.client.direct(BO).timeline({ sequence: 450 });
    await world.advance(1_000);
    assert.ok(getTexts(timeline).includes('e450'));
    assert.equal(count(world, SYNC), 450);
  });

  it('retries after a delay when it fails after its first pages', async () => {
    const { world, ana } = await setUpOfflineEdits(20);
    let tries = 0;
    world.server.onRequest = (frame) => {
      const request = frame.call?.request as { pageToken?: string } | undefined;
      if (frame.call?.method !== SYNC || request?.pageToken === undefined) return undefined;
      tries += 1;
      return { error: { reason: 'OVERLOADED', retryAfterMs: 10_000 } };
    };
    // This also applies while the conversation is open. Viewing a conversation must not trigger requests to an
    // overloaded server.
    ana.client.direct(BO).timeline();
    await world.advance(9_000);
    assert.equal(tries, 1);
    await world.advance(3_000);
    assert.equal(tries, 2);
    world.server.onRequest = () => undefined;
    await world.advance(11_000);
    const timeline = ana.client.direct(BO).timeline({ sequence: 10 });
    await world.advance(1_000);
    assert.ok(getTexts(timeline).includes('e10'));
  });

  it('waits two seconds after a failure with no retry time, even if pages and rows arrived before it', async () => {
    const { world, ana } = await setUpOfflineEdits(20);
    const talk = world.server.direct(ANA, BO);
    let tries = 0;
    world.server.onRequest = (frame) => {
      const request = frame.call?.request as { pageToken?: string } | undefined;
      if (frame.call?.method !== SYNC || request?.pageToken === undefined) return undefined;
      tries += 1;
      // Rows pushed during the sync do not trigger another sync.
      world.server.postMessage(talk, BO, `pushed ${tries}`);
      return { error: { reason: 'BACKEND_UNAVAILABLE' } };
    };
    world.server.onFrame = (frame, connection) => {
      if (frame.error === undefined) return [frame];
      ana.host.after(500, () => connection.pushRaw(frame));
      return [];
    };
    await world.advance(20_000);
    assert.ok(tries >= 6 && tries <= 9, `${tries} tries`);
  });

  it('aborts when a page repeats, and retries every two seconds', async () => {
    const { world } = await setUpOfflineEdits(20);
    world.server.onRequest = (frame) => {
      const request = frame.call?.request as { pageToken?: string } | undefined;
      if (frame.call?.method !== SYNC || request?.pageToken === undefined) return undefined;
      world.server.calls.push(SYNC);
      return { result: { nextPageToken: request.pageToken } };
    };
    await world.advance(20_000);
    const calls = count(world, SYNC);
    assert.ok(calls >= 16 && calls <= 22, `${calls} calls`);
  });

  it('applies backpressure when storage is slower than the network', async () => {
    const inner = memoryStore();
    let isSlow = false;
    const waiting: (() => void)[] = [];
    const store = {
      ...bindMethods(inner),
      writeCache: async (...args: Parameters<typeof inner.writeCache>) => {
        if (isSlow) await new Promise<void>((resolve) => waiting.push(resolve));
        return inner.writeCache(...args);
      },
    };
    const { world, ana } = await setUpOfflineEdits(100, { store });
    world.server.onRequest = (frame) => {
      if (frame.call?.method === SYNC) isSlow = true;
      return undefined;
    };
    await world.advance(10_000);
    const pages = count(world, SYNC);
    assert.ok(pages > 1 && pages < 20, `${pages} pages`);
    world.server.onRequest = () => undefined;
    isSlow = false;
    for (const release of waiting) release();
    await world.advance(10_000);
    assert.equal(count(world, SYNC), 100);
    const timeline = ana.client.direct(BO).timeline({ sequence: 100 });
    await world.advance(1_000);
    assert.ok(getTexts(timeline).includes('e100'));
  });

  it('reads a list with an unusually large number of pages to the end, once', async () => {
    const fixture = new ClientFixture();
    fixture.server.postMessage(fixture.server.direct(ANA, BO), BO, 'hello');
    let pages = 0;
    fixture.server.onRequest = (frame) => {
      if (frame.call?.method !== LIST) return undefined;
      pages += 1;
      const { pageToken = '-450' } = frame.call.request as { pageToken?: string };
      if (pageToken === '0' || pages > 1_000) return undefined;
      return { result: { conversations: [], nextPageToken: String(Number(pageToken) + 1) } };
    };
    const ana = await fixture.startDevice(ANA);
    await fixture.advance(5_000);
    assert.equal(pages, 451);
    assert.equal(ana.client.connection.get().phase, 'live');
  });
});
