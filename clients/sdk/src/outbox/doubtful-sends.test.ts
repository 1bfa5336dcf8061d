import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { FakeHost, settle } from '../../test/fake-host.ts';
import type { FakeServer } from '../../test/fake-server.ts';
import { OutboxScript } from '../../test/outbox-script.ts';
import { ANA, BO, type TestDevice, textContent, ClientFixture } from '../../test/client-fixture.ts';
import type { MessageRef } from '../message-interface.ts';
import type { ClientFrame, ServerFrame } from '../protocol/contract.ts';
import { ClientError } from '../protocol/errors.ts';
import type { OutboxEntry } from './outbox-entry.ts';
import { Outbox } from './outbox.ts';
import { createPlaintextPort } from '../protocol/content-port.ts';
import { ResilientStore } from '../storage/resilient-store.ts';
import { memoryStore } from '../storage/memory.ts';

/**
 * Creates a phone whose next send is rejected because its local database is out of date. `answer` supplies the server's
 * responses to the phone's calls.
 */
async function setUpRejectedSend(
  answer: (call: NonNullable<ClientFrame['call']>, server: FakeServer) => ServerFrame | undefined,
): Promise<{ fixture: ClientFixture; ana: TestDevice; refs: readonly MessageRef[] }> {
  const fixture = new ClientFixture();
  const ana = await fixture.startDevice(ANA);
  fixture.server.timeMs = ana.host.nowMs();
  const chat = ana.client.direct(BO);
  chat.send(textContent('1'));
  await fixture.advance(300);
  let isRefused = false;
  fixture.server.onRequest = (frame) => {
    if (frame.call !== undefined) return answer(frame.call, fixture.server);
    if (frame.send === undefined || isRefused) return undefined;
    isRefused = true;
    return { error: { reason: 'IDEMPOTENCY_CONFLICT' } };
  };
  const refs = [chat.send(textContent('2'))];
  await fixture.advance(100);
  refs.push(chat.send(textContent('3')));
  return { fixture, ana, refs };
}

function getTexts(fixture: ClientFixture): (string | undefined)[] {
  return fixture.server.direct(ANA, BO).texts;
}

describe('comparison of doubtful sends', () => {
  it('retries a failed comparison, but not before the time that the server requested (S5)', async () => {
    const atMs: number[] = [];
    const phones: TestDevice[] = [];
    const { fixture, ana, refs } = await setUpRejectedSend(({ method }) => {
      if (method !== 'Sync.SyncConversation') return undefined;
      atMs.push(phones[0]?.host.monotonicMs() ?? 0);
      if (atMs.length > 1) return undefined;
      return { error: { reason: 'OVERLOADED', retryAfterMs: 7_000 } };
    });
    phones.push(ana);
    await fixture.advance(6_500);
    assert.equal(atMs.length, 1);
    await fixture.advance(2_000);
    assert.deepEqual(getTexts(fixture), ['1', '2', '3']);
    for (const ref of refs) assert.equal(ref.state.get().is, 'SENT');
  });

  it('retries a timed-out comparison on the same connection (S5)', async () => {
    let lost = 0;
    const { fixture, refs } = await setUpRejectedSend(({ method }, server) => {
      if (method !== 'Sync.SyncConversation' || lost > 0) return undefined;
      server.onFrame = (frame) => {
        if (frame.result === undefined || lost > 0) return [frame];
        lost += 1;
        return [];
      };
      return undefined;
    });
    const { attempts } = fixture.server;
    await fixture.advance(30_000);
    assert.equal(lost, 1);
    assert.equal(fixture.server.attempts, attempts);
    for (const ref of refs) assert.equal(ref.state.get().is, 'SENT');
  });

  it('backs off on a comparison that keeps failing, until it succeeds (S5)', async () => {
    let tries = 0;
    let isBroken = true;
    const { fixture, refs } = await setUpRejectedSend(({ method }) => {
      if (method !== 'Sync.SyncConversation' || !isBroken) return undefined;
      tries += 1;
      return { error: { reason: 'RATE_LIMITED' } };
    });
    await fixture.advance(600_000);
    assert.ok(tries > 20 && tries < 60, `${tries} tries`);
    for (const ref of refs) assert.equal(ref.state.get().is, 'SENDING');
    isBroken = false;
    await fixture.advance(31_000);
    assert.deepEqual(getTexts(fixture), ['1', '2', '3']);
    for (const ref of refs) assert.equal(ref.state.get().is, 'SENT');
  });

  it('ignores a comparison that finishes after its connection has closed, without affecting the next connection’s comparison (S5)', () => {
    const script = new OutboxScript();
    script.connect();
    script.send('a');
    script.reject('a', { reason: 'IDEMPOTENCY_CONFLICT' });
    script.disconnect();
    script.compared('cnv', 'box-2');
    script.unreadable('cnv', 'NOT_A_MEMBER');
    script.step({ is: 'not-compared', conversationId: 'cnv', retryAfterMs: 60_000 });
    assert.equal(script.machine.outboxId, 'box-1');
    assert.equal(script.machine.getState('a')?.is, 'SENDING');
    script.connect();
    assert.deepEqual(script.comparisons, ['cnv', 'cnv']);
  });

  it('does not apply the previous connection’s server-requested delay to a new connection', () => {
    const script = new OutboxScript();
    script.connect();
    script.send('a');
    script.reject('a', { reason: 'TOO_OLD' });
    script.step({ is: 'not-compared', conversationId: 'cnv', retryAfterMs: 60_000 });
    script.advance(59_000);
    assert.deepEqual(script.comparisons, ['cnv']);
    script.disconnect();
    script.connect();
    assert.deepEqual(script.comparisons, ['cnv', 'cnv']);
    script.step({ is: 'not-compared', conversationId: 'cnv', retryAfterMs: 0 });
    script.advance(500);
    assert.deepEqual(script.comparisons, ['cnv', 'cnv', 'cnv']);
  });

  it('compares sends to an unknown conversation as soon as the list includes it (S5)', () => {
    const script = new OutboxScript();
    script.connect();
    script.send('a');
    script.reject('a', { reason: 'TOO_OLD' });
    script.step({ is: 'not-compared', conversationId: 'cnv', retryAfterMs: 0 });
    script.advance(500);
    script.step({ is: 'not-compared', conversationId: 'cnv', retryAfterMs: 60_000 });
    script.advance(1_000);
    assert.equal(script.comparisons.length, 2);
    script.step({ is: 'listed' });
    assert.equal(script.comparisons.length, 3);
  });

  it('never compares a conversation twice concurrently, even across reconnects (S5)', async () => {
    const { outbox, comparisons, host } = await createRejectedOutbox();
    assert.equal(comparisons.length, 1);
    outbox.disconnected();
    outbox.connected(undefined);
    await settle();
    assert.equal(comparisons.length, 1);
    comparisons[0]?.reject(new ClientError('BACKEND_UNAVAILABLE', 'the connection before'));
    await settle();
    await host.advance(1_000);
    assert.equal(comparisons.length, 2);
    comparisons[1]?.resolve(true);
    await settle();
    assert.equal(outbox.machine.getEntries('cnv')[0]?.number?.outboxId, outbox.machine.outboxId);
    await outbox.stop();
    assert.equal(host.timerCount, 0);
  });

  it('fails the send with COMMIT_UNKNOWN if the server permanently rejects the comparison (S5)', async () => {
    const { outbox, comparisons, host } = await createRejectedOutbox();
    comparisons[0]?.reject(new ClientError('BAD_FIELD', 'this version asks wrongly'));
    await host.advance(60_000);
    assert.equal(comparisons.length, 1);
    const failed = { is: 'FAILED', reason: 'COMMIT_UNKNOWN', retryable: true };
    assert.deepEqual(outbox.machine.getState('a'), failed);
    await outbox.stop();
  });
});

/**
 * Creates a standalone outbox with a single send. The send is rejected in a way that shows that the outbox's database
 * is out of date.
 */
async function createRejectedOutbox(): Promise<{
  outbox: Outbox;
  comparisons: { resolve(isWhole: boolean): void; reject(error: ClientError): void }[];
  host: FakeHost;
}> {
  const host = new FakeHost();
  const store = new ResilientStore(memoryStore(), {
    onLost: () => undefined,
    onFenced: () => undefined,
  });
  await store.open();
  await store.claim();
  const comparisons: { resolve(isWhole: boolean): void; reject(error: ClientError): void }[] = [];
  let rejections = 1;
  const outbox = new Outbox({
    former: undefined,
    content: createPlaintextPort(() => false),
    store,
    host,
    hooks: {
      server: { call: () => assert.fail() },
      request: (entries: readonly OutboxEntry[], answered) => {
        for (const entry of entries)
          if (rejections-- > 0) answered(entry, { error: { reason: 'IDEMPOTENCY_CONFLICT' } });
      },
      me: () => ({ userId: ANA, deviceId: 'dev_ana' }),
      committed: () => undefined,
      cached: () => undefined,
      failed: () => undefined,
      changed: () => undefined,
      compare: () => new Promise((resolve, reject) => comparisons.push({ resolve, reject })),
    },
  });
  await outbox.load();
  outbox.connected(undefined);
  const action = { is: 'message' as const, content: textContent('a') };
  outbox.add({ key: 'a', conversationId: 'cnv', to: 'cnv', action }, () => []);
  await settle();
  return { outbox, comparisons, host };
}
