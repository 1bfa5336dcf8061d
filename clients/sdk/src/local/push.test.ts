import assert from 'node:assert/strict';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { type BrowserPush, DevicePush } from './push.ts';

describe('push notifications for this device', () => {
  const { fetch } = globalThis;
  let requests: { method: string; request: object }[];
  let keys: string[];

  beforeEach(() => {
    requests = [];
    keys = [];
    globalThis.fetch = async () => Response.json({ push: { webPushKey: 'key' } });
  });
  afterEach(() => {
    globalThis.fetch = fetch;
  });

  function push(browser: Partial<BrowserPush>): DevicePush {
    const subscription = {
      toJSON: () => ({ endpoint: 'https://push.example' }),
      unsubscribe: async () => keys.pop() !== undefined,
    };
    return new DevicePush({
      url: 'https://chat.example/',
      deviceId: () => 'dev_1',
      ask: async (method, request) => void requests.push({ method, request }),
      browser: {
        permission: 'granted',
        mustBeInstalled: false,
        requestPermission: async () => 'granted',
        getManager: async () => ({
          getSubscription: async () => (keys.length === 0 ? null : subscription),
          subscribe: async ({ applicationServerKey }) => {
            if (keys.some((key) => key !== applicationServerKey)) throw new TypeError('other key');
            keys = [applicationServerKey];
            return subscription;
          },
        }),
        ...browser,
      },
    });
  }

  it('subscribes the browser with the server’s key and registers the subscription with the server', async () => {
    const device = push({});
    assert.equal(device.get(), 'ask');
    await device.enable();
    assert.equal(device.get(), 'on');
    const token = '{"endpoint":"https://push.example"}';
    const request = {
      deviceId: 'dev_1',
      device: { push: { provider: 'webpush', token } },
      updateMask: ['push'],
    };
    assert.deepEqual(requests, [{ method: 'Devices.Update', request }]);
  });

  it('drops a subscription for another server’s key', async () => {
    keys = ['old'];
    await push({}).enable();
    assert.deepEqual(keys, ['key']);
  });

  it('leaves nothing in the browser or on the server once disabled', async () => {
    const device = push({});
    await device.enable();
    await device.disable();
    assert.deepEqual(keys, []);
    assert.deepEqual(requests[1]?.request, {
      deviceId: 'dev_1',
      device: {},
      updateMask: ['push'],
    });
    assert.equal(device.get(), 'ask');
  });

  it('reports why notifications are unavailable', async () => {
    assert.equal(push({ permission: 'denied' }).get(), 'denied');
    assert.equal(push({ permission: undefined }).get(), 'unsupported');
    assert.equal(push({ permission: undefined, mustBeInstalled: true }).get(), 'install-first');
    await assert.rejects(push({ permission: 'denied' }).enable(), { reason: 'FEATURE_DISABLED' });
  });
});
