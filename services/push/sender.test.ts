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
          ? { is: 'later', isAway: true, text: '503' }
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

  it('rejects a device type without configured keys and names it', async () => {
    const sender = new Sender({ providers: {}, clock: new VirtualTime(), random });
    const { is, text } = await sender.send(
      { ...createTarget('a'), provider: 'apns' },
      TEST_MESSAGE,
    );
    assert.deepEqual([is, text], ['refused', 'this server has no credentials for apns']);
  });
});
