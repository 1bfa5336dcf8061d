import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import type { Provider, PushResult, PushTarget } from './contract.ts';
import { TEST_MESSAGE } from './notice-text.ts';
import { Sender } from './sender.ts';

const random = { bytes: (count: number) => new Uint8Array(count), unit: () => 0 };

function targetAt(host: string): PushTarget {
  return { device: host, provider: 'webpush', token: host, preview: 'full' };
}

/** A fake push service whose hosts a test can make unavailable. */
function service(away: ReadonlySet<string>): { readonly provider: Provider; asked: number } {
  const made = {
    asked: 0,
    provider: {
      getFailureDomain: ({ token }: PushTarget) => token,
      send: async ({ token }: PushTarget): Promise<PushResult> => {
        made.asked++;
        await Promise.resolve();
        return away.has(token)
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
    const away = new Set(['a']);
    const time = new VirtualTime();
    const made = service(away);
    const sender = new Sender({ providers: { webpush: made.provider }, clock: time, random });
    const answers = await Promise.all(
      Array.from({ length: 1000 }, () => sender.send(targetAt('a'), TEST_MESSAGE)),
    );
    assert.ok(answers.every(({ is }) => is === 'later'));
    assert.ok(made.asked < 20, `${made.asked} requests`);
    assert.equal((await sender.send(targetAt('b'), TEST_MESSAGE)).is, 'taken');
    away.clear();
    time.skip(10_000);
    const later = await Promise.all(
      Array.from({ length: 500 }, () => sender.send(targetAt('a'), TEST_MESSAGE)),
    );
    assert.ok(later.every(({ is }) => is === 'taken'));
  });

  it('rejects a device type without configured keys and names it', async () => {
    const sender = new Sender({ providers: {}, clock: new VirtualTime(), random });
    const { is, text } = await sender.send({ ...targetAt('a'), provider: 'apns' }, TEST_MESSAGE);
    assert.deepEqual([is, text], ['refused', 'this server has no credentials for apns']);
  });
});
