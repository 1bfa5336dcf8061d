/**
 * The settings that a cluster needs as it grows. `parley capacity` assumes and prints them, and `parley doctor` warns of
 * missing ones. Each step that relieves PostgreSQL comes before the primary would limit the modeled chat workload.
 */
import type { Config } from './config-table.ts';

export type ScaleStep =
  'accounts' | 'rotation' | 'search' | 'redis' | 'standbys' | 'nats' | 'elections';

interface ScaleSettings {
  readonly brokersMin: number;
  /** Lines of a settings file. */
  readonly settings: readonly string[];
  /** Follows "to". */
  readonly purpose: string;
  /** A sentence that accompanies every recommendation of the settings. */
  readonly risk?: string;
  readonly isMissing: (config: Config) => boolean;
}

/** The token lifetime and the last-seen step of the `accounts` step. */
export const ACCOUNT_WRITES_MS = 3_600_000;
/** The time between two replacements of a refresh token with the `rotation` step. */
export const ROTATION_MS = 86_400_000;
const ELECTION_TIMEOUT_MS = 1000;

const usesDatabase = ({ roles }: Config): boolean =>
  roles.includes('gateway') || roles.includes('worker');

export const SCALE_SETTINGS: Readonly<Record<ScaleStep, ScaleSettings>> = {
  redis: {
    brokersMin: 40,
    settings: ['PARLEY_PUSH_REDIS_URL=<url>', 'PARLEY_PUSH_TRACE=off'],
    purpose: 'move the writes of push notifications out of PostgreSQL',
    isMissing: (config) =>
      usesDatabase(config) && (config.pushRedisUrl.isEmpty() || config.pushTrace === 'on'),
  },
  standbys: {
    brokersMin: 44,
    settings: ['PARLEY_POSTGRES_STANDBY_URL=<url>'],
    purpose: 'move reads off the PostgreSQL primary',
    isMissing: (config) => usesDatabase(config) && config.postgresStandbyUrl.isEmpty(),
  },
  search: {
    brokersMin: 80,
    settings: ['PARLEY_SEARCH_URL=<url>'],
    purpose: 'move the search index out of PostgreSQL',
    isMissing: (config) =>
      usesDatabase(config) && !config.featuresOff.includes('search') && config.searchUrl.isEmpty(),
  },
  accounts: {
    brokersMin: 160,
    settings: ['PARLEY_PRESET=large-cluster'],
    purpose: 'reduce token refreshes and last-seen writes',
    risk: 'With the preset, a stolen access token works for up to an hour, unless its session is revoked.',
    // An operator who overrides the preset has made a choice.
    isMissing: ({ roles, preset, accessTokenTtlMs, lastSeenStepMs }) =>
      roles.includes('gateway') &&
      preset === 'none' &&
      Math.min(accessTokenTtlMs, lastSeenStepMs) < ACCOUNT_WRITES_MS,
  },
  rotation: {
    brokersMin: 800,
    settings: [`PARLEY_REFRESH_ROTATION_MS=${ROTATION_MS}`],
    purpose: 'stop writing a row for every token refresh',
    risk: 'With daily rotation, a stolen refresh token can work unnoticed for a day longer, so the preset does not select it.',
    isMissing: ({ roles, refreshRotationMs }) =>
      roles.includes('gateway') && refreshRotationMs === 0,
  },
  nats: {
    brokersMin: 512,
    settings: ['PARLEY_LINKS_NATS_URL=<url>'],
    purpose: 'merge the network writes between gateways and brokers',
    isMissing: ({ linksNatsUrl }) => linksNatsUrl.length === 0,
  },
  elections: {
    brokersMin: 2000,
    settings: [`PARLEY_ELECTION_TIMEOUT_MS=${ELECTION_TIMEOUT_MS}`],
    purpose: 'prevent elections while a broker plans shard moves',
    isMissing: ({ electionTimeoutMs }) => electionTimeoutMs < ELECTION_TIMEOUT_MS,
  },
};

export function listScaleSteps(brokers: number): ScaleStep[] {
  const steps = Object.keys(SCALE_SETTINGS) as ScaleStep[];
  return steps.filter((step) => brokers >= SCALE_SETTINGS[step].brokersMin);
}
