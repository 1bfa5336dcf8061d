/** The real node and the measurement that both parts of `node-share` use. */
import { tmpdir } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { TrialNodes } from '../../cli/capacity/trial-nodes.ts';
import { CONFIG_TABLE } from '../../platform/config/config-table.ts';
import { fetchMetric } from '../../tests/harness/metrics-page.ts';
import type { BenchOptions } from '../options.ts';

/** Sends leave in bursts, because a node at its capacity handles many per wakeup. */
const BURST = 16;
/** Long enough for the last read markers and their deferred receipts. */
export const SETTLE_MS = 1500;

type Load = Pick<BenchOptions, 'rate' | 'seconds'>;
type Totals<Name extends string> = Readonly<Record<Name, number>>;

export async function withNode<T>(
  use: (node: TrialNodes) => Promise<T>,
  settings: Readonly<Record<string, string>> = {},
): Promise<T> {
  const context = { directory: tmpdir(), signal: new AbortController().signal };
  const node = new TrialNodes(context, {
    ...{ nodes: 1, isCluster: true, hasSearch: false, settings },
    // Flush rarely, because a flush adds its cost to one of the turns.
    flushIntervalMs: CONFIG_TABLE.flushIntervalMs.max,
  });
  try {
    await node.start();
    return await use(node);
  } finally {
    await node.stop();
  }
}

export function fetchResidentBytes({ addresses }: TrialNodes): Promise<number> {
  return fetchMetric(addresses[0]?.url ?? '', 'parley_process_process_resident_memory_bytes');
}

/** Returns the number of sends. */
export async function sendBursts({ rate, seconds }: Load, send: () => void): Promise<number> {
  const beganMs = performance.now();
  let sent = 0;
  for (; sent < rate * seconds; sent += BURST) {
    await sleep(Math.max(0, beganMs + (sent * 1000) / rate - performance.now()));
    for (let i = 0; i < BURST; i++) send();
  }
  await sleep(SETTLE_MS);
  return sent;
}

/** Returns how much each total grows per idle second, and per message above that. */
export async function measureAboveIdle<Name extends string>(
  load: Load,
  read: () => Promise<Totals<Name>>,
  send: () => void,
): Promise<{ readonly perIdleSecond: Totals<Name>; readonly perMessage: Totals<Name> }> {
  const [start, startMs] = [await read(), performance.now()];
  await sleep(load.seconds * 1000);
  const [idle, idleMs] = [await read(), performance.now()];
  const sent = await sendBursts(load, send);
  const [end, endMs] = [await read(), performance.now()];
  const map = (compute: (name: Name) => number): Totals<Name> =>
    Object.fromEntries(
      Object.keys(start).map((name) => [name, Number(compute(name as Name).toFixed(2))]),
    ) as Totals<Name>;
  const perIdleMs = (name: Name): number => (idle[name] - start[name]) / (idleMs - startMs);
  return {
    perIdleSecond: map((name) => perIdleMs(name) * 1000),
    perMessage: map((name) => (end[name] - idle[name] - perIdleMs(name) * (endMs - idleMs)) / sent),
  };
}
