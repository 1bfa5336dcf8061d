/** Measures the cost of push by running the same loads before and after every device registers with a mock push service. */
import { createECDH, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { ACK_WAIT_MS } from '../../services/push/decision.ts';
import { LOOPBACK } from '../../cluster/local/node-ports.ts';
import type { Costs, PushCost } from './costs.ts';
import { roundSignificant } from './fit.ts';
import { countRecipients } from './traffic.ts';
import type { Sample, Step, Trial } from './trial.ts';
import { trialError } from './trial-device.ts';
import { DEFAULT_USAGE } from './usage-profile.ts';
import { mapParts } from './work.ts';

const { groupShare, marks } = DEFAULT_USAGE;
/** A shorter load mostly measures JIT compilation, and includes a flush only by chance. */
const STEPS: Readonly<Record<Recipients, Step & { readonly repeats: number }>> = {
  online: { messagesPerSecond: 150, groupShare, marks, seconds: 15, repeats: 1 },
  // No conversation gets two messages in one repeat, so no notification supersedes another.
  offline: { messagesPerSecond: 140, groupShare, marks, seconds: 2, repeats: 6 },
};
/** Time for the worker to record its outcomes, and for PostgreSQL to update its statistics. */
const SETTLE_MS = 3000;
const LATE_MS = 60_000;
const POLL_MS = 100;

type Recipients = 'online' | 'offline';
type Interval = readonly [Sample, Sample];

export async function measurePush(trial: Trial): Promise<Costs['push']> {
  let received = 0;
  const service = createServer((request, response) => {
    request.resume();
    response.writeHead(201).end();
    received++;
  });
  await once(service.listen(0, LOOPBACK), 'listening');
  const send = async (to: Recipients, notifications = 0): Promise<void> => {
    const { repeats } = STEPS[to];
    received = 0;
    for (let repeat = 1; repeat <= repeats; repeat++) {
      await trial.sendAll(to, STEPS[to]);
      const isWaiting = (): boolean => received < (notifications * repeat) / repeats;
      for (let waitedMs = 0; isWaiting(); waitedMs += POLL_MS) {
        if (waitedMs > LATE_MS)
          throw trialError(`only ${received} of ${notifications} push notifications arrived`);
        await sleep(POLL_MS);
      }
    }
  };
  const measure = async (to: Recipients, notifications = 0): Promise<Interval> => {
    const before = await trial.takeSample();
    await send(to, notifications);
    await sleep(SETTLE_MS + (to === 'online' ? ACK_WAIT_MS : 0));
    return [before, await trial.takeSample()];
  };
  try {
    await trial.addOfflineUsers();
    await send('online');
    const [online, offline] = [await measure('online'), await measure('offline')];
    // All devices share one key pair, because the notifications are never decrypted.
    const keys = {
      p256dh: createECDH('prime256v1').generateKeys().toString('base64url'),
      auth: randomBytes(16).toString('base64url'),
    };
    const origin = `http://${LOOPBACK}:${(service.address() as AddressInfo).port}`;
    await trial.registerPush((i) => JSON.stringify({ endpoint: `${origin}/${i}`, keys }));
    // Warm up both paths. The second load also outlasts the recounts that a user's first notification starts.
    await send('offline', countPushes('offline'));
    await send('online');
    const skipping = await measure('online');
    const sending = await measure('offline', countPushes('offline'));
    return {
      skipped: toCost(online, skipping, countPushes('online')),
      sent: toCost(offline, sending, countPushes('offline')),
    };
  } finally {
    service.closeAllConnections();
    service.close();
  }
}

function countPushes(to: Recipients): number {
  const { messagesPerSecond, seconds, repeats } = STEPS[to];
  return repeats * Math.round(messagesPerSecond * seconds * countRecipients(DEFAULT_USAGE));
}

function toCost(without: Interval, withPush: Interval, count: number): PushCost {
  const each = (read: (sample: Sample) => number): number => {
    const spent = ([before, after]: Interval): number => read(after) - read(before);
    return roundSignificant(Math.max(0, spent(withPush) - spent(without)) / count);
  };
  return {
    us: mapParts((part) => each(({ cpu }) => cpu[part] * 1e6)),
    workerUs: each(({ pushCpu }) => pushCpu * 1e6),
    rows: each(({ rows }) => rows),
  };
}
