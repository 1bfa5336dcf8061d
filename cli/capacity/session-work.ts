/** The CPU time that online users cause without sending messages: reconnects, sync checks and token refreshes. */
import { CONFIG_TABLE } from '../../server/config/config-table.ts';
import type { Costs } from './costs.ts';
import type { Traffic } from './traffic.ts';
import { countResumes, mapParts, type Demand, type Part } from './work.ts';

/** Clients refresh a token halfway through its lifetime. */
const REFRESH_SECONDS = CONFIG_TABLE.accessTokenTtlMs.default / 2000;

/** Returns the cores that the whole cluster uses. */
export function computeSessionCores(
  { sessionUs, unitUs }: Costs,
  { reconnectRecords, measuredReconnectRecords }: Traffic,
  demand: Demand,
): Record<Part, number> {
  const { connections, reconnectsPerSecond = 0 } = demand;
  const { reconnect, refresh } = sessionUs;
  const resumes = countResumes(demand);
  // A larger cluster reads the same conversations with more records. Each record is priced like a message.
  const extraRecords = Math.max(0, reconnectRecords - measuredReconnectRecords);
  const storeUs =
    reconnect.store * Math.min(1, reconnectRecords / measuredReconnectRecords) +
    extraRecords * (unitUs.store.messages ?? 0);
  const gatewayRecords =
    resumes * reconnectRecords - reconnectsPerSecond * (reconnectRecords - extraRecords);
  return mapParts((part) => {
    // A refresh never reaches a store, so the time measured there is idle time.
    if (part === 'store') return (resumes * storeUs) / 1e6;
    const recordUs = part === 'gateway' ? gatewayRecords * (unitUs.gateway.messages ?? 0) : 0;
    const refreshUs = (connections / REFRESH_SECONDS) * refresh[part];
    return (reconnectsPerSecond * reconnect[part] + refreshUs + recordUs) / 1e6;
  });
}
