/** The CPU time of distinct users that a trial with a few busy senders cannot observe. */
import { CONFIG_TABLE } from '../../platform/config/config-table.ts';
import type { UserCosts } from './costs.ts';
import type { Traffic } from './traffic.ts';
import { mapParts, type Demand, type Part } from './work.ts';

/** A connection that sends more often than this is a program, which does not type or switch conversations. */
const TYPING_SECONDS = 3;

/** Returns the cores that the whole cluster uses. */
export function computeUserCores(
  { us, tlsUs, databaseUs }: UserCosts,
  { deliveries, marks }: Traffic,
  { messagesPerSecond, connections, handshakesPerSecond = 0 }: Demand,
  hasTls: boolean,
): Record<Part, number> {
  const typed = Math.min(messagesPerSecond, connections / TYPING_SECONDS);
  const pings = (connections * 1000) / CONFIG_TABLE.pingIntervalMs.default;
  const frames = messagesPerSecond * (1 + deliveries + 2 * marks) + 2 * pings;
  const encryptionUs = hasTls ? handshakesPerSecond * tlsUs.handshake + frames * tlsUs.frame : 0;
  const extraUs: Partial<Record<Part, number>> = { gateway: encryptionUs, database: databaseUs };
  return mapParts((part) => {
    const { connection, message, marker } = us[part];
    const usersUs = connections * connection + typed * (message + marks * marker);
    return (usersUs + (extraUs[part] ?? 0)) / 1e6;
  });
}
