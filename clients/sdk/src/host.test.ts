import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { memoryStore } from './storage/memory.ts';
import { FakeHost } from '../test/fake-host.ts';
import { ANA, BO, textContent, ClientFixture } from '../test/client-fixture.ts';
import { type HostSignal, platformHost } from './host.ts';

describe('the platform', () => {
  const platform = globalThis as { document?: EventTarget & { visibilityState: string } };

  it('wakes the client when the page becomes visible, but not when it is hidden', () => {
    const page = Object.assign(new EventTarget(), { visibilityState: 'hidden' });
    platform.document = page;
    const signals: HostSignal[] = [];
    const stop = platformHost().onSignal((signal) => signals.push(signal));
    delete platform.document;
    page.dispatchEvent(new Event('visibilitychange'));
    assert.deepEqual(signals, []);
    page.visibilityState = 'visible';
    page.dispatchEvent(new Event('visibilitychange'));
    assert.deepEqual(signals, ['wake']);
    stop();
    page.dispatchEvent(new Event('visibilitychange'));
    assert.deepEqual(signals, ['wake']);
  });

  it('requests persistent storage once, after the first message is sent', async () => {
    const fixture = new ClientFixture();
    let calls = 0;
    const host = Object.assign(new FakeHost(), { keepStorage: () => (calls += 1) });
    const ana = fixture.createDevice(ANA, { host, store: memoryStore() });
    await ana.client.start();
    await fixture.advance(1_000);
    assert.equal(calls, 0);
    ana.client.direct(BO).send(textContent('one'));
    ana.client.direct(BO).send(textContent('two'));
    await fixture.advance(500);
    assert.equal(calls, 1);
  });
});
