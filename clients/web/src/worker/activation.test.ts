import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import { afterEach, describe, it } from 'mocha';
import { waitForWorker } from './activation.ts';

describe('waiting for the service worker', () => {
  afterEach(() => void Reflect.deleteProperty(navigator, 'serviceWorker'));

  for (const last of ['activating', 'redundant'])
    it(`ends when the worker is ${last}`, async () => {
      const worker = Object.assign(new EventTarget(), { state: 'installing' });
      const registration = { installing: worker, active: null as object | null };
      const serviceWorker = { getRegistration: () => Promise.resolve(registration) };
      Object.assign(navigator, { serviceWorker });
      const ended = waitForWorker().then(() => worker.state);
      for (const state of ['installed', last]) {
        await setImmediate();
        worker.state = state;
        if (state === 'activating') registration.active = worker;
        worker.dispatchEvent(new Event('statechange'));
      }
      assert.equal(await ended, last);
    });
});
