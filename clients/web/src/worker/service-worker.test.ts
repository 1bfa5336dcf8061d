import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import { describe, it } from 'mocha';

describe('a click on a notification', () => {
  const handlers = new Map<string, (event: object) => void>();
  const emit = (name: string, event: object): void => handlers.get(name)?.(event);
  let windows: readonly object[] = [];
  const scope = {
    addEventListener: handlers.set.bind(handlers),
    clients: {
      // The worker does not control the page that installed it.
      matchAll: (query: { includeUncontrolled?: boolean }) =>
        Promise.resolve(query.includeUncontrolled ? windows : []),
      openWindow: () => Promise.resolve(),
    },
  };

  async function click(): Promise<void> {
    Object.assign(globalThis, scope);
    await import('./service-worker.ts');
    emit('notificationclick', {
      notification: { data: 'cnv_1', close: () => undefined },
      waitUntil: () => undefined,
    });
    await setImmediate();
    for (const name of Object.keys(scope)) Reflect.deleteProperty(globalThis, name);
  }

  it('reaches the page of a first visit, even if focusing it fails', async () => {
    const received: unknown[] = [];
    const focus = (): Promise<void> => Promise.reject(new TypeError('focus failed'));
    windows = [{ focus, postMessage: (data: unknown) => received.push(data) }];
    await click();
    emit('message', { data: 'opened' });
    assert.deepEqual(received, ['cnv_1']);
  });

  it('reaches a page that starts afterwards, and no later page', async () => {
    const received: unknown[] = [];
    const source = { postMessage: (data: unknown): number => received.push(data) };
    windows = [];
    await click();
    for (const data of ['listening', 'opened', 'listening']) emit('message', { data, source });
    assert.deepEqual(received, ['cnv_1']);
  });
});
