/** The workloads of `sustained`, as actions per second. */
import { getModuleUrl } from '../../../tests/harness/checkout.ts';
import { SEARCHES_PER_MESSAGE } from '../../load/community.ts';
import { WORKLOADS } from '../../load/sizing-workloads.ts';

export const WORKLOAD_NAMES = ['chat', 'messenger', 'idle'] as const;
export const ACTIONS = ['messages', 'reconnects', 'refreshes', 'searches'] as const;

export type WorkloadName = (typeof WORKLOAD_NAMES)[number];
export type Rates = Readonly<Record<(typeof ACTIONS)[number], number>>;

export interface Mix {
  readonly groupShare: number;
  /** Groups always have the dataset's share of offline recipients. */
  readonly offlineShare: number;
}

export const MIXES: Readonly<Record<'chat' | 'onlineDirects' | 'offlineDirects', Mix>> = {
  chat: { groupShare: WORKLOADS.chat.groupShare, offlineShare: 0.2 },
  onlineDirects: { groupShare: 0, offlineShare: 0 },
  offlineDirects: { groupShare: 0, offlineShare: 1 },
};

export function getMessageRate(workload: WorkloadName, users: number): number {
  return workload === 'idle' ? 0 : users / WORKLOADS[workload].usersPerRate;
}

export function getRates(
  workload: WorkloadName,
  users: number,
  refreshSeconds: number,
  messages: number = getMessageRate(workload, users),
): Rates {
  return {
    messages,
    reconnects: workload === 'idle' ? 0 : (users * WORKLOADS[workload].reconnectsPerHour) / 3600,
    refreshes: users / refreshSeconds,
    searches: messages * SEARCHES_PER_MESSAGE,
  };
}

/**
 * Returns the time between a device's token refreshes on the server under test. That server issues day-long tokens
 * here, because users who have all just connected would otherwise all refresh in the same minute.
 */
export async function readRefreshSeconds(): Promise<number> {
  const { CONFIG_TABLE } = (await import(getModuleUrl('platform/config/config-table.ts'))) as {
    CONFIG_TABLE: { accessTokenTtlMs: { default: number } };
  };
  const { AUTH_WARNING_MS } = (await import(getModuleUrl('api/validation/limits.ts'))) as {
    AUTH_WARNING_MS: number;
  };
  const lifeMs = Number(
    process.env['PARLEY_ACCESS_TOKEN_TTL_MS'] ?? CONFIG_TABLE.accessTokenTtlMs.default,
  );
  const seconds = Math.max(lifeMs / 2, lifeMs - AUTH_WARNING_MS) / 1000;
  if (seconds > 0) return seconds;
  throw new TypeError(
    'cannot determine the token lifetime: set PARLEY_ACCESS_TOKEN_TTL_MS to a number of milliseconds',
  );
}
