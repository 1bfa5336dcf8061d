import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { REAL_RANDOM } from '../../platform/system/real-time.ts';
import { ApplicationProviders } from './application-providers.ts';
import type { Provider, PushResult } from './contract.ts';
import { TEST_MESSAGE } from './notice-text.ts';
import { getApnsUrl, getTokenUrl } from './providers/own-provider.ts';
import { Sender } from './sender.ts';

/** `keys` has each application's key, or '' if it has none. A provider responds with its key. */
function setUp(keys: Record<number, string>) {
  const time = new VirtualTime();
  const open: string[] = [];
  const createProvider = (text: string): Provider => {
    open.push(text);
    return {
      getFailureDomain: () => '',
      stop: async () => void open.splice(open.indexOf(text), 1),
      send: async (): Promise<PushResult> => {
        if (text === 'hanging') await new Promise(() => undefined);
        return text === 'throttled'
          ? { is: 'later', failure: 'outage', text, retryAfterMs: 600_000 }
          : { is: 'taken', text };
      },
    };
  };
  const applications = new ApplicationProviders({
    clock: time,
    timers: time,
    getCredentials: async (id) => {
      const key = keys[id] ?? assert.fail('unknown application');
      return key === '' ? {} : { fcm: { key, keyId: '', projectId: '', clientEmail: '' } };
    },
    create: async (_, { fcm }) => fcm && createProvider(fcm.key),
  });
  const providers = { fcm: createProvider('server') };
  const sender = new Sender({ providers, applications, clock: time, random: REAL_RANDOM });
  const target = { device: 'd', provider: 'fcm', token: 't', preview: 'full' } as const;
  const send = async (application: number): Promise<string> =>
    (await sender.send({ ...target, application }, TEST_MESSAGE)).text;
  return { time, open, sender, send };
}

describe("the providers for applications' push credentials", () => {
  it('keep sending while other applications hang or are throttled', async () => {
    const { send, sender } = setUp({ 1: 'hanging', 2: 'throttled', 3: 'good', 4: '' });
    for (let i = 0; i < 1100; i++) void send(1);
    assert.equal(await send(1), 'too many requests in flight');
    assert.equal(await send(2), 'throttled');
    assert.deepEqual(
      [await send(2), await send(3), await send(4)],
      ['the push service is unavailable', 'good', 'server'],
    );
    assert.partialDeepStrictEqual(sender.metrics()[0], {
      name: 'parley_push_places_away',
      value: 0,
    });
  });

  it("never fall back to the server's credentials after a failed lookup", async () => {
    assert.match(await setUp({}).send(1), /settings are unavailable/);
  });

  it('use a new key without a backoff, and close unused clients', async () => {
    const keys = { 1: 'throttled', 2: 'other' };
    const { send, time, open, sender } = setUp(keys);
    await send(1);
    keys[1] = 'new';
    await time.advance(1000);
    assert.deepEqual(await Promise.all([send(1), send(1)]), ['new', 'new']);
    assert.deepEqual(open, ['server', 'new']);
    await time.advance(2 * 3_600_000);
    await send(2);
    assert.deepEqual(open, ['server', 'other']);
    await sender.stop();
    await send(1);
    assert.deepEqual(open, []);
  });

  it("choose Apple's environment independently of the server's app", () => {
    const [live, sandbox] = ['https://api.push.apple.com', 'https://api.sandbox.push.apple.com'];
    assert.deepEqual([getApnsUrl(sandbox, false), getApnsUrl(live, true)], [live, sandbox]);
    assert.equal(getTokenUrl('https://fcm.googleapis.com'), 'https://oauth2.googleapis.com/token');
  });
});
