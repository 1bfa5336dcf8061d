import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import type { Provider, PushResult, PushTarget } from './contract.ts';
import { TEST_MESSAGE } from './notice-text.ts';
import { Sender } from './sender.ts';

const random = { bytes: (count: number) => new Uint8Array(count), unit: () => 0 };

function createTarget(host: string): PushTarget {
  return { device: host, provider: 'webpush', token: host, preview: 'full' };
}

/** A fake push service whose hosts a test can make unavailable. */
function createService(downHosts: ReadonlySet<string>): {
  readonly provider: Provider;
  requestCount: number;
} {
  const made = {
    requestCount: 0,
    provider: {
      getFailureDomain: ({ token }: PushTarget) => token,
      send: async ({ token }: PushTarget): Promise<PushResult> => {
        made.requestCount++;
        await Promise.resolve();
        return downHosts.has(token)
          ? { is: 'later', failure: 'outage', text: '503' }
          : { is: 'taken', text: '201' };
      },
      stop: () => Promise.resolve(),
    },
  };
  return made;
}

describe('sending to push services', () => {
  it('sends very few of a thousand notifications to an unavailable host, and does not delay other hosts', async () => {
    const downHosts = new Set(['a']);
    const time = new VirtualTime();
    const made = createService(downHosts);
    const sender = new Sender({ providers: { webpush: made.provider }, clock: time, random });
    const answers = await Promise.all(
      Array.from({ length: 1000 }, () => sender.send(createTarget('a'), TEST_MESSAGE)),
    );
    assert.ok(answers.every(({ is }) => is === 'later'));
    assert.ok(made.requestCount < 20, `${made.requestCount} requests`);
    assert.equal((await sender.send(createTarget('b'), TEST_MESSAGE)).is, 'taken');
    downHosts.clear();
    time.skip(10_000);
    const later = await Promise.all(
      Array.from({ length: 500 }, () => sender.send(createTarget('a'), TEST_MESSAGE)),
    );
    assert.ok(later.every(({ is }) => is === 'taken'));
  });

  it('keeps its capacity for other devices while the retries of failing devices hang', async () => {
    const time = new VirtualTime();
    let failure = Promise.resolve<PushResult>({ is: 'later', failure: 'unclear', text: 'timeout' });
    const provider: Provider = {
      getFailureDomain: () => '',
      send: async ({ device }) => (device === 'good' ? { is: 'taken', text: '201' } : failure),
      stop: async () => undefined,
    };
    const sender = new Sender({ providers: { webpush: provider }, clock: time, random });
    const sendBad = (i: number): Promise<PushResult> =>
      sender.send(createTarget(`bad ${i % 50}`), TEST_MESSAGE, 'one user');
    for (let i = 0; i < 50; i++) await sendBad(i);
    assert.equal(sender.metrics()[0]?.value, 0, 'one user is no outage');
    time.skip(1_000);
    failure = new Promise(() => undefined);
    for (let i = 0; i < 2_000; i++) void sendBad(i);
    assert.equal((await sender.send(createTarget('good'), TEST_MESSAGE)).is, 'taken');
  });

  it('keeps the retries of throttled devices below ntfy’s ban threshold, and serves the others', async () => {
    const time = new VirtualTime();
    const devices = Array.from({ length: 20 }, (_, i) => `busy ${i}`);
    const throttled = new Set(devices);
    let errors = 0;
    const provider: Provider = {
      getFailureDomain: () => '',
      send: async ({ device }) => {
        if (!throttled.has(device)) return { is: 'taken', text: '201' };
        errors++;
        return { is: 'later', failure: 'unclear', text: '429', isThrottled: true };
      },
      stop: async () => undefined,
    };
    const sender = new Sender({ providers: { webpush: provider }, clock: time, random });
    const send = async (device: string): Promise<string> =>
      (await sender.send(createTarget(device), TEST_MESSAGE)).is;
    for (let seconds = 0; seconds < 600; seconds += 10) {
      assert.equal(await send('good'), 'taken');
      await Promise.all(devices.map(send));
      time.skip(10_000);
    }
    assert.ok(errors < 100, `${errors} errors in 10 minutes`);
    throttled.clear();
    time.skip(300_000);
    for (const device of devices) assert.equal(await send(device), 'taken');
  });

  it('rings a phone that has just come back, although its messages still wait', async () => {
    const answers: PushResult[] = [{ is: 'later', failure: 'item', text: '507' }];
    const provider: Provider = {
      ...createService(new Set()).provider,
      send: async () => answers.shift() ?? { is: 'taken', text: '201' },
    };
    const sender = new Sender({
      providers: { webpush: provider },
      clock: new VirtualTime(),
      random,
    });
    const results = [];
    for (const kind of ['message', 'message', 'call'] as const)
      results.push((await sender.send(createTarget('a'), { ...TEST_MESSAGE, kind })).is);
    assert.deepEqual(results, ['later', 'later', 'taken']);
  });

  it('rejects a device type without configured keys and names it', async () => {
    const sender = new Sender({ providers: {}, clock: new VirtualTime(), random });
    const { is, text } = await sender.send(
      { ...createTarget('a'), provider: 'apns' },
      TEST_MESSAGE,
    );
    assert.deepEqual([is, text], ['refused', 'this server has no credentials for apns']);
  });
});
