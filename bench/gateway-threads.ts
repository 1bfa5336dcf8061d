/** Measures how evenly a node's gateway threads share a load. */
import { fetchMetrics, round } from './fleet.ts';
import type { Scenario } from './options.ts';

export const GATEWAY_THREADS: readonly string[] = ['gateway', 'gateway-1', 'gateway-2'];

export function withThreadShares(load: Scenario): Scenario {
  const names = GATEWAY_THREADS.map((name) => `parley_thread_cpu_seconds_total{thread="${name}"}`);
  return async (server, options) => {
    const [url = server.url] = server.nodeUrls;
    const before = await fetchMetrics(url, names);
    const report = await load(server, options);
    const used = (await fetchMetrics(url, names)).map((seconds, i) => seconds - (before[i] ?? 0));
    const total = used.reduce((sum, seconds) => sum + seconds, 0);
    return {
      ...report,
      gatewayCpuSeconds: round(total),
      busiestThreadPercent: round((100 * Math.max(...used)) / total),
    };
  };
}
