/** The CPU time that online users cause without sending messages: reconnects, sync checks and token refreshes. */
import { AUTH_WARNING_MS } from '../../api/validation/limits.ts';
import { CONFIG_TABLE } from '../../platform/config/config-table.ts';
import { ACCOUNT_WRITES_MS, type ScaleStep } from '../../platform/config/scale-settings.ts';
import type { Costs } from './costs.ts';
import type { Traffic } from './traffic.ts';
import { countResumes, mapParts, type Demand, type Part } from './work.ts';

/** A device's last-seen time is stored this many times less often than its user's. */
const DEVICE_STEPS = 24;

/** Clients refresh a token when the server warns them that it will expire. */
export function countRefreshes(connections: number, steps: readonly ScaleStep[]): number {
  const ttlMs = steps.includes('accounts')
    ? ACCOUNT_WRITES_MS
    : CONFIG_TABLE.accessTokenTtlMs.default;
  return (connections * 1000) / (ttlMs - AUTH_WARNING_MS);
}

/** A refresh writes one row, and a reconnect the last-seen times of the user and the device, if they are due. */
export function countSessionRows(
  demand: Demand,
  users: number,
  steps: readonly ScaleStep[],
): number {
  const {
    connections,
    reconnectsPerSecond = 0,
    refreshesPerSecond = 0,
    opensPerSecond = 0,
  } = demand;
  const seenUsers = Math.min(users, connections + (opensPerSecond * ACCOUNT_WRITES_MS) / 1000);
  const countDue = (perStep: number): number =>
    Math.min(
      reconnectsPerSecond,
      steps.includes('accounts') ? (perStep * 1000) / ACCOUNT_WRITES_MS : Infinity,
    );
  return refreshesPerSecond + countDue(seenUsers) + countDue(users / DEVICE_STEPS);
}

/** Returns the cores that the whole cluster uses. */
export function computeSessionCores(
  { sessionUs, unitUs }: Costs,
  { reconnectRecords, measuredReconnectRecords }: Traffic,
  demand: Demand,
): Record<Part, number> {
  const { reconnectsPerSecond = 0, refreshesPerSecond = 0 } = demand;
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
    const refreshUs = refreshesPerSecond * refresh[part];
    return (reconnectsPerSecond * reconnect[part] + refreshUs + recordsUs) / 1e6;
  });
}
