/** `sustained --restart`: restarts the node under its users, and follows them until all are back. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Histogram } from '../../load/histogram.ts';
import type { Report } from '../../options.ts';
import { describeLatency, type Latency } from './latency.ts';
import type { Run } from './node.ts';
import { subtractFields } from './observations.ts';
import { MIXES, type Rates } from './rates.ts';
import { readRssBytes, readStatusBytes, toThreeDigits } from './samples.ts';

export const RESTART_SIGNALS = { stop: 'SIGTERM', kill: 'SIGKILL' } as const;

const POLL_MS = 500;
const INTERVAL_MS = 5000;
const RETURN_MS_MAX = 600_000;
const SHARES = { half: 0.5, p99: 0.99, all: 1 };

interface Interval extends Latency {
  readonly seconds: number;
  readonly online: number;
  readonly deliveries: number;
  readonly generatorPauseMs: number;
}

/** Times are counted from the node's ready line. The load must have finished. */
export async function measureRestart(
  run: Run,
  how: keyof typeof RESTART_SIGNALS,
  rates: Rates,
): Promise<Report> {
  const { server, generators, holders, options } = run;
  await generators.expireTokens(options.expired / 100);
  const before = await generators.observe();
  const stoppedMs = performance.now();
  await server.restart(RESTART_SIGNALS[how]);
  const readyMs = performance.now();
  const ready = await generators.observe();
  // Scheduled reconnects would keep a few users offline at any time.
  await generators.start({
    rates: { ...rates, reconnects: 0 },
    mix: MIXES.chat,
    skipsOffline: true,
  });
  const backSeconds: Record<string, number | null> = { half: null, p99: null, all: null };
  const intervals: Interval[] = [];
  const all = new Histogram();
  let peakHolderBytes = 0;
  while (backSeconds['all'] === null && performance.now() - readyMs < RETURN_MS_MAX) {
    const latencies = new Histogram();
    let [seconds, online, generatorPauseMs] = [0, 0, 0];
    while (performance.now() - readyMs < (intervals.length + 1) * INTERVAL_MS || seconds === 0) {
      await sleep(POLL_MS);
      const now = await generators.observe();
      [seconds, online] = [toThreeDigits((performance.now() - readyMs) / 1000), now.online];
      latencies.merge(now.latencies);
      generatorPauseMs = Math.max(generatorPauseMs, now.pauseMs);
      for (const [name, share] of Object.entries(SHARES))
        if (online >= options.users * share) backSeconds[name] ??= seconds;
      peakHolderBytes = Math.max(peakHolderBytes, readRssBytes(holders.pids));
    }
    all.merge(latencies);
    const deliveries = latencies.total;
    const interval = {
      seconds,
      online,
      ...describeLatency(latencies),
      deliveries,
      generatorPauseMs,
    };
    intervals.push(interval);
    process.stderr.write(`After the restart: ${JSON.stringify(interval)}\n`);
  }
  const lost = await generators.finish();
  const end = await generators.observe();
  all.merge(end.latencies);
  const {
    attempts = 0,
    refused = 0,
    closed = 0,
    failedRequests = 0,
  } = subtractFields(ready.counts, end.counts);
  return {
    downSeconds: toThreeDigits((readyMs - stoppedMs) / 1000),
    attemptsWhileDown: ready.counts.attempts - before.counts.attempts,
    backSeconds,
    ...describeLatency(all),
    peakRssMb: Math.round((readStatusBytes(server.pid ?? 0, 'VmHWM') + peakHolderBytes) / 1e6),
    attempts,
    refused,
    retries: subtractFields(ready.retries, end.retries),
    lost,
    closed,
    failedRequests,
    failures: subtractFields(ready.failures, end.failures),
    intervals,
  };
}
