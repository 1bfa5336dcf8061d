/**
 * The frozen, fully populated slices of the configuration that each module receives. Modules declare the shape that
 * they need, and these slices match structurally, so modules do not have to import the server's types.
 */
import { FEATURES } from '../../api/methods/features.ts';
import type { AssistantSettings } from '../../services/team/assistant/contract.ts';
import type { Cluster } from '../data-directory/cluster.ts';
import type { Config, SignupMode } from './config-table.ts';
import { acceptsUploads } from './media-settings.ts';
import type { SpamSettings } from '../../api/validation/spam-limits.ts';

type SignInSlice = Pick<
  Config,
  | 'passwords'
  | 'publicUrl'
  | 'allowedOrigins'
  | 'oidcName'
  | 'oidcLink'
  | 'oidcUsernameDomain'
  | 'oidcRequiredGroup'
  | 'oidcAdminGroup'
  | 'signupCheck'
  | 'signupDomains'
  | 'signupsPerHour'
  | 'spamProtection'
  | 'secondFactor'
>;

export interface IdentitySlice extends SignInSlice {
  readonly signup: SignupMode;
  readonly workspaceType: Config['workspaceType'];
  readonly tokenIssuer: string;
  readonly accessTokenTtlMs: number;
  readonly refreshTtlMs: number;
  readonly refreshTotalTtlMs: number;
  readonly passwordQueueMax: number;
  readonly loginFailuresMax: number;
  readonly loginWindowMs: number;
  readonly vaultBytesMax: number;
  readonly erasedMs: number;
}

interface ConnectionSlice extends SpamSettings {
  readonly helloTimeoutMs: number;
  readonly pingIntervalMs: number;
  readonly pingTimeoutMs: number;
  readonly frameRate: number;
  readonly frameBurst: number;
  readonly requestRate: number;
  readonly rateLimits: 'on' | 'off';
  readonly inflightRequestsMax: number;
  readonly inflightSendsMax: number;
  readonly socketBufferSoftBytes: number;
  readonly socketBufferHardBytes: number;
  readonly connectionsMax: number;
  readonly scopedRoutesNodesMin: number;
  readonly deferredRecordsNodesMin: number;
  readonly electionTimeoutMs: number;
  readonly roundTripMs: number;
  readonly groupHeadsMembersMin: number;
  readonly syncTokenTtlMs: number;
}

interface HttpSlice {
  readonly host: string;
  readonly httpPort: number;
  readonly wsPort: number;
  readonly httpIdleTimeoutMs: number;
  readonly tlsCertFile: string;
  readonly tlsKeyFile: string;
  readonly allowedOrigins: readonly string[];
  readonly trustedProxies: readonly string[];
  readonly publicUrl: string;
  readonly webSocketUrl: string;
  readonly gatewayUrl: string;
  readonly region: string;
}

export function httpSlice(config: Config): HttpSlice {
  return pick(config, [
    'host',
    'httpPort',
    'wsPort',
    'httpIdleTimeoutMs',
    'tlsCertFile',
    'tlsKeyFile',
    'allowedOrigins',
    'trustedProxies',
    'publicUrl',
    'webSocketUrl',
    'gatewayUrl',
    'region',
  ]);
}

export function identitySlice(config: Config): IdentitySlice {
  return pick(config, [
    'signup',
    'workspaceType',
    'tokenIssuer',
    'accessTokenTtlMs',
    'refreshTtlMs',
    'refreshTotalTtlMs',
    'passwordQueueMax',
    'loginFailuresMax',
    'loginWindowMs',
    'vaultBytesMax',
    'passwords',
    'publicUrl',
    'allowedOrigins',
    'oidcName',
    'oidcLink',
    'oidcUsernameDomain',
    'oidcRequiredGroup',
    'oidcAdminGroup',
    'erasedMs',
    'signupCheck',
    'signupDomains',
    'signupsPerHour',
    'spamProtection',
    'secondFactor',
  ]);
}

export function connectionSlice(config: Config): ConnectionSlice {
  return pick(config, [
    'helloTimeoutMs',
    'pingIntervalMs',
    'pingTimeoutMs',
    'frameRate',
    'frameBurst',
    'requestRate',
    'rateLimits',
    'inflightRequestsMax',
    'inflightSendsMax',
    'socketBufferSoftBytes',
    'socketBufferHardBytes',
    'connectionsMax',
    'scopedRoutesNodesMin',
    'deferredRecordsNodesMin',
    'electionTimeoutMs',
    'roundTripMs',
    'groupHeadsMembersMin',
    'syncTokenTtlMs',
    'spamProtection',
    'channelCreators',
    'channelMentions',
  ]);
}

export function assistantSlice(config: Config): AssistantSettings {
  return {
    url: config.assistantUrl,
    model: config.assistantModel,
    reasoningEffort: config.assistantReasoningEffort,
    apiKey: config.assistantApiKey.reveal(),
    requestsPerMinute: config.assistantRate,
    inputBytesMax: config.assistantInputBytesMax,
    outputTokensMax: config.assistantOutputTokensMax,
    deadlineMs: config.assistantDeadlineMs,
  };
}

/** Returns a live view of the given settings. A worker thread receives a snapshot of their values. */
function pick<N extends keyof Config>(config: Config, names: readonly N[]): Pick<Config, N> {
  const slice: Partial<Pick<Config, N>> = {};
  for (const name of names)
    Object.defineProperty(slice, name, { enumerable: true, get: () => config[name] });
  // The loop above defines every name in N, but the Partial type cannot express that.
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return Object.freeze(slice) as Pick<Config, N>;
}

/** Returns the features that this version supports and that are enabled on this server. */
export function getEnabledFeatures(
  config: Config,
  { encryptionDefault }: Pick<Cluster, 'encryptionDefault'>,
): readonly string[] {
  const { featuresOff, presence } = config;
  const mode = config.encryption === 'auto' ? encryptionDefault : config.encryption;
  const encryption = featuresOff.includes('encryption') ? 'off' : mode;
  const off: readonly string[] = [
    ...featuresOff,
    ...(presence === 'off' ? ['presence'] : []),
    ...(encryption === 'on' ? [] : ['encryption']),
    ...(encryption === 'off' ? ['optionalEncryption'] : []),
    ...(config.assistantUrl === '' ? ['assistant'] : []),
    // Link previews depend on media, because their images are stored as files.
    ...(acceptsUploads(config) && !featuresOff.includes('media') ? [] : ['media', 'cards']),
    // Guest access depends on invitations, because guests join through invitation links.
    ...(featuresOff.includes('invites') ? ['guests'] : []),
  ];
  const enabled = FEATURES.filter((name) => !off.includes(name));
  return config.roundTripMs > 0 ? [...enabled, 'regions'] : enabled;
}
