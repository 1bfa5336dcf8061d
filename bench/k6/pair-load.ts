/**
 * Connects PAIRS pairs of users. In each pair, the sender keeps WINDOW messages of BYTES bytes in flight and the
 * receiver reports them as delivered. Each pair runs in one k6 virtual user, so that both ends use the same clock.
 */
import exec from 'k6/execution';
import type { Options } from 'k6/options';
import { setTimeout } from 'k6/timers';
import { createUsers, webSocketUrl, type Account } from './accounts.ts';
import { Device } from './device.ts';
import { TREND_STATS } from './metrics.ts';
import type { Connector } from './transport.ts';
import { count, SECONDS } from './environment.ts';

const PAIRS = count('PAIRS', 20);
const WINDOW = count('WINDOW', 8);
const DRAIN_MS = 2000;

export const PAIR_OPTIONS: Options = {
  scenarios: {
    pairs: {
      executor: 'per-vu-iterations',
      vus: PAIRS,
      iterations: 1,
      maxDuration: `${SECONDS + 30}s`,
    },
  },
  setupTimeout: '120s',
  summaryTrendStats: TREND_STATS,
};

export interface Prepared {
  readonly url: string;
  readonly users: readonly Account[];
}

export function preparePairs(): Prepared {
  return { url: webSocketUrl(), users: createUsers(PAIRS * 2) };
}

export function runPairLoad(open: Connector, { users }: Prepared): void {
  const first = (exec.vu.idInTest - 1) * 2;
  const [from, to] = [users[first], users[first + 1]];
  if (from === undefined || to === undefined) throw new TypeError('more virtual users than pairs');
  const until = Date.now() + SECONDS * 1000;
  let ready = 0;
  const start = (): void => {
    ready++;
    if (ready === 2) for (let i = 0; i < WINDOW; i++) sender.send(`direct:${to.userId}`);
  };
  const more = (): void => {
    if (Date.now() < until) sender.send(`direct:${to.userId}`);
  };
  const sender = new Device(open, from.accessToken, { onReady: start, onCommit: more });
  const receiver = new Device(open, to.accessToken, { onReady: start, onCommit: () => undefined });
  setTimeout(
    () => {
      sender.close();
      receiver.close();
    },
    SECONDS * 1000 + DRAIN_MS,
  );
}
