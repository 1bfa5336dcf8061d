/** The CPU time that online users cause without sending messages: reconnects, sync checks and token refreshes. */
import { AUTH_WARNING_MS } from '../../api/validation/limits.ts';
import { CONFIG_TABLE } from '../../platform/config/config-table.ts';
import type { Costs } from './costs.ts';
import type { Traffic } from './traffic.ts';
import { countResumes, mapParts, type Demand, type Part } from './work.ts';

/** Clients refresh a token when the server warns them that it will expire. */
const REFRESH_SECONDS = (CONFIG_TABLE.accessTokenTtlMs.default - AUTH_WARNING_MS) / 1000;

export function countRefreshes({ connections }: Demand): number {
  return connections / REFRESH_SECONDS;
}

/** Returns the cores that the whole cluster uses. */
export function computeSessionCores(
  { sessionUs, unitUs }: Costs,
  { reconnectRecords, measuredReconnectRecords }: Traffic,
  demand: Demand,
): Record<Part, number> {
  const { reconnectsPerSecond = 0 } = demand;
  const { reconnect, refresh } = sessionUs;
  const resumes = countResumes(demand);
  // A larger cluster reads the same conversations with more records. Each record is priced like a message at a gateway.
  const recordUs = unitUs.gateway.messages ?? 0;
  const extraRecords = Math.max(0, reconnectRecords - measuredReconnectRecords);
  const storeUs =
    reconnect.store * Math.min(1, reconnectRecords / measuredReconnectRecords) +
    extraRecords * recordUs;
  const gatewayRecords =
    resumes * reconnectRecords - reconnectsPerSecond * (reconnectRecords - extraRecords);
  return mapParts((part) => {
    // A refresh never reaches a store, so the time measured there is idle time.
    if (part === 'store') return (resumes * storeUs) / 1e6;
    const recordsUs = part === 'gateway' ? gatewayRecords * recordUs : 0;
    const refreshUs = countRefreshes(demand) * refresh[part];
    return (reconnectsPerSecond * reconnect[part] + refreshUs + recordsUs) / 1e6;
  });
}
