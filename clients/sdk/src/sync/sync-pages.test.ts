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
): Promise<{ fixture: ClientFixture; ana: TestDevice }> {
  const fixture = new ClientFixture();
  const conversation = fixture.server.direct(ANA, BO);
  for (let i = 1; i <= edits; i++) fixture.server.postMessage(conversation, BO, `m${i}`);
  const ana = await fixture.startDevice(ANA, o);
  const timeline = ana.client.direct(BO).timeline();
  await fixture.advance(300);
  timeline.close();
  fixture.server.isUp = false;
  fixture.server.cut();
  await fixture.advance(100);
  for (let n = 1; n <= edits; n++)
    fixture.server.append(conversation, BO, {
      edit: { target: { sequence: n }, message: { text: { body: `e${n}` } } },
    });
  // Send more messages than a resume can deliver.
  for (let i = 0; i < 260; i++) fixture.server.postMessage(conversation, BO, `away ${i}`);
  fixture.server.pageMessagesMax = 1;
  fixture.server.calls.length = 0;
  fixture.server.isUp = true;
  ana.host.emitSignal('online');
  return { fixture, ana };
}

function countCalls(fixture: ClientFixture, method: string): number {
  return fixture.server.calls.filter((each) => each === method).length;
}

describe('paginated sync', () => {
  it('reads an unusually large number of change pages once each and completes', async () => {
    const { fixture, ana } = await setUpOfflineEdits(450);
    await fixture.advance(20_000);
    assert.equal(countCalls(fixture, SYNC), 450);
    const timeline = ana.client.direct(BO).timeline({ sequence: 450 });
    await fixture.advance(1_000);
    assert.ok(getTexts(timeline).includes('e450'));
    assert.equal(countCalls(fixture, SYNC), 450);
  });

  it('retries after a delay when it fails after its first pages', async () => {
    const { fixture, ana } = await setUpOfflineEdits(20);
    let tries = 0;
    fixture.server.onRequest = (frame) => {
      const request = frame.call?.request as { pageToken?: string } | undefined;
      if (frame.call?.method !== SYNC || request?.pageToken === undefined) return undefined;
      tries += 1;
      return { error: { reason: 'OVERLOADED', retryAfterMs: 10_000 } };
    };
    // This also applies while the conversation is open. Viewing a conversation must not trigger requests to an
    // overloaded server.
    ana.client.direct(BO).timeline();
    await fixture.advance(9_000);
    assert.equal(tries, 1);
    await fixture.advance(3_000);
    assert.equal(tries, 2);
    fixture.server.onRequest = () => undefined;
    await fixture.advance(11_000);
    const timeline = ana.client.direct(BO).timeline({ sequence: 10 });
    await fixture.advance(1_000);
    assert.ok(getTexts(timeline).includes('e10'));
  });

  it('waits two seconds after a failure with no retry time, even if pages and rows arrived before it', async () => {
    const { fixture, ana } = await setUpOfflineEdits(20);
    const conversation = fixture.server.direct(ANA, BO);
    let tries = 0;
    fixture.server.onRequest = (frame) => {
      const request = frame.call?.request as { pageToken?: string } | undefined;
      if (frame.call?.method !== SYNC || request?.pageToken === undefined) return undefined;
      tries += 1;
      // Rows pushed during the sync do not trigger another sync.
      fixture.server.postMessage(conversation, BO, `pushed ${tries}`);
      return { error: { reason: 'BACKEND_UNAVAILABLE' } };
    };
    fixture.server.onFrame = (frame, connection) => {
      if (frame.error === undefined) return [frame];
      ana.host.after(500, () => connection.pushRaw(frame));
      return [];
    };
    await fixture.advance(20_000);
    assert.ok(tries >= 6 && tries <= 9, `${tries} tries`);
  });

  it('aborts when a page repeats, and retries every two seconds', async () => {
    const { fixture } = await setUpOfflineEdits(20);
    fixture.server.onRequest = (frame) => {
      const request = frame.call?.request as { pageToken?: string } | undefined;
      if (frame.call?.method !== SYNC || request?.pageToken === undefined) return undefined;
      fixture.server.calls.push(SYNC);
      return { result: { nextPageToken: request.pageToken } };
    };
    await fixture.advance(20_000);
    const calls = countCalls(fixture, SYNC);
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
    const { fixture, ana } = await setUpOfflineEdits(100, { store });
    fixture.server.onRequest = (frame) => {
      if (frame.call?.method === SYNC) isSlow = true;
      return undefined;
    };
    await fixture.advance(10_000);
    const pages = countCalls(fixture, SYNC);
    assert.ok(pages > 1 && pages < 20, `${pages} pages`);
    fixture.server.onRequest = () => undefined;
    isSlow = false;
    for (const release of waiting) release();
    await fixture.advance(10_000);
    assert.equal(countCalls(fixture, SYNC), 100);
    const timeline = ana.client.direct(BO).timeline({ sequence: 100 });
    await fixture.advance(1_000);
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
